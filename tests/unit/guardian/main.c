#include "fixture.h"
#include "lib/c/as_root.h"

int main(int argc, char **argv)
{
    int failed;

    as_root_select_tests(argc, argv);
    if (group_set_up(NULL) != 0)
        return 1;
    failed = deadline_tests() + sidecar_tests() + kill_tests() + orphan_tests() + resources_tests();
    return group_tear_down(NULL) != 0 ? 1 : failed;
}
