#include "fixture.h"

int main(void)
{
    return health_tests() + redirect_tests() + status_tests() + metrics_tests();
}
