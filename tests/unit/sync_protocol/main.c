/* What the simulator cannot pin of file sync (R18): stored formats, retention, times, and rare sequences. */
#include "fixture.h"

int main(void)
{
    return formats_tests() + retention_tests() + pace_tests() + torn_tests() + ownership_tests() +
           corrections_tests() + package_tests();
}
