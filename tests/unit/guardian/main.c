#include "fixture.h"

int main(void)
{
    int failed;

    if (group_set_up(NULL) != 0)
        return 1;
    failed = deadline_tests() + sidecar_tests() + kill_tests() + orphan_tests() + resources_tests();
    return group_tear_down(NULL) != 0 ? 1 : failed;
}
