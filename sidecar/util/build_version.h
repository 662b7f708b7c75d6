#pragma once
/*
 * The version of this build, as packaging/version prints it. It is a variable, not a macro, so that a new
 * commit recompiles only one file.
 */
extern const char build_version[];
