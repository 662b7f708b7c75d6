#include "fixture.h"

int main(void)
{
    int failed = 1;

    if (fixture_setup(NULL) == 0) {
        failed = db_live_schema(); /* in this order: each uses the tables that the previous one left */
        failed += db_live_rows();
        failed += db_live_takeover();
        failed += db_live_replication();
        failed += db_live_session();
        failed += db_live_pulse();
        failed += db_live_previous();
        failed += db_live_connection();
    }
    fixture_teardown(NULL); /* also after a failed setup */
    return failed;
}
