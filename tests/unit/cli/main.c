/* Tests the command line: the format of the list, the exit codes, and the output of status. */
#include "fixture.h"

int main(void)
{
    int failed;

    if (fixture_setup() < 0)
        return 1;
    failed = cli_list() + cli_command_line() + cli_status();
    fixture_teardown();
    return failed;
}
