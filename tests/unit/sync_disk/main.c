#include "fixture.h"

#include "lib/c/as_root.h"

int main(int argc, char **argv)
{
    as_root_select_tests(argc, argv);
    return edit_tests() + format_tests() + scan_tests() + guard_tests() + access_tests() + aside_tests() +
           apply_tests() + keep_tests() + dry_run_tests() + quiet_tests() + gap_tests() + disk_tests();
}
