/* The command line: how the list looks, which command line ends with which code, and what status says. */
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
