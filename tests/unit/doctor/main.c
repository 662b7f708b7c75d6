/* The doctor: what it says of what it has found. */
#include "kit.h"

int main(void)
{
    return doctor_verdicts() + doctor_provider() + doctor_stall() + doctor_watchdog();
}
