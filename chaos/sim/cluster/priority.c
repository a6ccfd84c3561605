/* Simulated managers leave the priority of the simulator's process alone. */
#include "node/host/priority.h"

void priority_raise(void)
{
}

void priority_restore(void)
{
}
