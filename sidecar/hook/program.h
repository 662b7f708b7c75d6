#pragma once
/* Can the kernel start this file? If not it only says "No such file or directory", and means the first line.
 */

/* 0, or 1 with what is wrong with it and how to mend that. */
int program_check(const char *path, char *ret_reason, unsigned size);

/* 1 with @ret_reason: it is a shell script, and some of its lines were pasted from Windows. Else 0. */
int program_doubt(const char *path, char *ret_reason, unsigned size);
