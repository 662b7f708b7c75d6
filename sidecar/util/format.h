#pragma once
/* Values as text. */
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#define FORMAT_TIME_SIZE 32

/* Writes the shortest exact text of @ns: "1500ms", "20s". */
const char *format_duration(uint64_t ns, char *buf, size_t size);

/* Like snprintf(), but returns @buf. */
[[gnu::format(printf, 3, 4)]] const char *format_text(char *buf, size_t size, const char *format, ...);

/* The same, in memory that lasts until the end of the enclosing block. */
#define FORMAT_DURATION(ns) format_duration(ns, (char[32]){""}, 32)
#define FORMAT(size, ...)   format_text((char[size]){""}, size, __VA_ARGS__)

/* strftime() in UTC. Returns @ret, which is empty if @seconds is out of range. */
const char *format_utc(time_t seconds, const char *format, char ret[FORMAT_TIME_SIZE]);

/* "2026-01-31 12:00:00.250" in UTC, with @separator (' ' or 'T') before the hour. Returns @ret. */
const char *format_utc_ms(uint64_t ms, char separator, char ret[FORMAT_TIME_SIZE]);

/* @buf has room for 2 * @count + 1 bytes. */
void format_hex(const uint8_t *bytes, size_t count, char *buf);
void format_hex_upper(const uint8_t *bytes, size_t count, char *buf);

/* @length bytes of @text, with each one that is not printable ASCII as \xNN. Cuts what does not fit. */
const char *format_escaped(const char *text, size_t length, char *buf, size_t size);

#define ESCAPED(size, text, length) format_escaped(text, length, (char[size]){""}, size)

#define FORMAT_AGE_SIZE 24

/* "0.4s", "12m", "5h", "3d". Returns @ret. */
const char *format_age(uint64_t ms, char ret[FORMAT_AGE_SIZE]);

#define FORMAT_BYTES_SIZE 24

/* "512 B", "39.1 KB", "64.0 MB". Returns @ret. */
const char *format_bytes(uint64_t bytes, char ret[FORMAT_BYTES_SIZE]);

/* A word with only these characters needs no quotes in a command. */
#define FORMAT_SHELL_SAFE "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789/._+@:,=%-"

/*
 * @text as one word of an advised command. Returns @placeholder if that does not fit into @buf, or cannot be
 * printed: a shortened path would name another file. Choose @size so that the message is not cut, either.
 */
const char *format_shell_word(const char *text, const char *placeholder, char *buf, size_t size);

#define SHELL_WORD(size, text, placeholder) format_shell_word(text, placeholder, (char[size]){""}, size)
#define SHELL_PATH(path)                    SHELL_WORD(512, path, "PATH")
