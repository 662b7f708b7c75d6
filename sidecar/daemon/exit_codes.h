#pragma once
/* The exit codes of the sidecar, besides 0. */
#define EXIT_RUN_FAILED    1
#define EXIT_RUN_CONFIG    2
#define EXIT_RUN_DUPLICATE 6 /* another sidecar has this member's name */
