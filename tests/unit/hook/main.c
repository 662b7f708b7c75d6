#include "fixture.h"
#include "lib/c/as_root.h"

int main(int argc, char **argv)
{
    int failed;

    as_root_select_tests(argc, argv);
    if (set_up(NULL) != 0)
        return 1;
    failed = contract_tests() + directory_tests() + backup_tests() + tree_tests() + termination_tests();
    return tear_down(NULL) != 0 ? 1 : failed;
}
