#pragma once
/*
 * One line per event, key=value, for people and for machines.
 *
 *     log_info("role", "The role changed", NULL, "lease=%s from=%s to=%s", lease, from, to);
 *
 * The event comes first, then the fields, msg (what happened) and hint (what to do, or NULL). msg and hint
 * are constant texts without quotes.
 *
 * Pass values that may contain spaces through log_quote(). Only daemon, cli and the guardian log. Library
 * code returns enough for its caller to log. Any thread; one line is one write.
 */
#include <stddef.h>

enum log_level { LOG_LEVEL_ERROR, LOG_LEVEL_WARNING, LOG_LEVEL_INFO, LOG_LEVEL_DEBUG };

/*
 * Gets the finished message, without time and level. @fields has lines of the form NAME=value, for the
 * journal. False: the message goes to stderr instead.
 */
typedef bool (*log_backend_fn)(enum log_level level, const char *event, const char *message,
                               const char *fields);

void log_set_level(enum log_level level);     /* any time, any thread */
bool log_set_level_by_name(const char *name); /* "error", "warning", "info" or "debug"; false: none of them */
void log_set_backend(log_backend_fn backend); /* NULL: stderr */

/*
 * Makes the log non-blocking. If a pipe, terminal or socket is full, the line is dropped. The number of
 * dropped lines is reported when writing works again. Reopens stderr if possible, because O_NONBLOCK belongs
 * to the open file, which other processes may share.
 */
void log_set_nonblocking(void);

[[gnu::format(printf, 5, 6)]] void log_emit(enum log_level level, const char *event, const char *msg,
                                            const char *hint, const char *format, ...);

/* A line that a hook has printed. The journal also gets @hook and @line in fields of their own. */
void log_hook_output(enum log_level level, const char *lease, const char *hook, const char *step,
                     const char *line);

/* @text with quotes around it and everything unprintable replaced, in @buf; returns @buf. */
const char *log_quote(const char *text, char *buf, size_t size);

/* The same with a buffer that lasts until the end of the block. */
#define LOG_QUOTE_SIZE  2048
#define LOG_QUOTE(text) log_quote(text, (char[LOG_QUOTE_SIZE]){""}, LOG_QUOTE_SIZE)

#define log_error(event, ...)   log_emit(LOG_LEVEL_ERROR, event, __VA_ARGS__)
#define log_warning(event, ...) log_emit(LOG_LEVEL_WARNING, event, __VA_ARGS__)
#define log_info(event, ...)    log_emit(LOG_LEVEL_INFO, event, __VA_ARGS__)
#define log_debug(event, ...)   log_emit(LOG_LEVEL_DEBUG, event, __VA_ARGS__)

/* ------------------------------------------------------------------ the journal */

/*
 * Under systemd, sends log messages to the journal, with fields. Does nothing elsewhere.
 *
 * We implement the protocol ourselves, because sd_journal_send() blocks while the journal is stuck. That
 * would block the loop, and the lease would expire. If the socket is full, the message goes to stderr,
 * without fields. If that is full, too, it is dropped, and counted in a later message.
 */

#define JOURNAL_SOCKET        "/run/systemd/journal/socket"
#define JOURNAL_STREAM_SOCKET "/run/systemd/journal/stdout"
#define JOURNAL_HOOK_FIELD    "GALERA_LEASE_HOOK"
#define JOURNAL_LINE_FIELD    "GALERA_LEASE_LINE"

bool journal_is_used(void);

/* Makes the journal at @socket_path the log's backend when stderr is connected to one. */
void journal_init(const char *lease, const char *socket_path);
