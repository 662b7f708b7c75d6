#include "fixture.h"

int main(void)
{
    int failed;

    if (group_set_up(NULL) != 0)
        return 1;
    failed = text_tests() + disk_tests() + saver_tests() + machine_tests();
    return group_tear_down(NULL) != 0 ? 1 : failed;
}
