/* Tests the findings of `check`, without a database. */
#include "fixture.h"

int main(void)
{
    return check_findings_tests() + check_provider_tests() + check_stall_tests() + check_sync_tests() +
           check_watchdog_tests();
}
