#include "fixture.h"

int main(void)
{
    int failed = 1;

    if (fixture_setup(NULL) == 0) {
        failed = db_live_schema(); /* in this order: each goes on with the tables that the one before left */
        failed += db_live_rows();
        failed += db_live_replication();
        failed += db_live_session();
        failed += db_live_pulse();
        failed += db_live_connection();
    }
    fixture_teardown(NULL); /* also when it began only in part */
    return failed;
}
