#include "fixture.h"

int main(void)
{
    return trace_file_ring() + trace_file_writer() + trace_file_replay();
}
