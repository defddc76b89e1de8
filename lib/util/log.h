/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_LOG_H
#define HF_LIB_UTIL_LOG_H

/*
 * Writes log lines to standard error with a syslog level prefix ("<3>"), which the journal
 * understands. On a terminal the prefix is left out. By convention, a failure is logged once, by
 * the layer that decides how to handle it. Code without I/O, such as the core state machine, never
 * logs.
 */

#include <stdarg.h>
#include <stdio.h>

/* Begins a line that quotes another program's output. Reports omit such lines by default (BK9). */
#define LOG_OUTPUT_OF "output of "

enum log_level {
	LOG_LEVEL_ERR = 3,
	LOG_LEVEL_WARNING,
	LOG_LEVEL_NOTICE,
	LOG_LEVEL_INFO,
	LOG_LEVEL_DEBUG
};

/*
 * Sets the most verbose level that is logged; the default is LOG_LEVEL_INFO. Logging never blocks,
 * so lines are also dropped while standard error is not writable.
 */
void log_set_level(enum log_level level);

/*
 * Sets the program name that is printed before each log line on a terminal. `name` is not copied
 * and must stay valid.
 */
void log_set_name(const char *name);

/*
 * Redirects the log to `out`, for programs whose log is their output. Lines then have the program
 * name as a prefix, and no level. The caller keeps ownership of `out`. NULL restores standard
 * error.
 */
void log_set_output(FILE *out);

/*
 * Logs the number of dropped lines, once standard error is writable again. Does nothing if no line
 * was dropped. log_at_level() calls this before each line, and daemons also call it periodically.
 */
void log_report_dropped(void);

void log_at_level(enum log_level level, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

#define log_err(...)	 log_at_level(LOG_LEVEL_ERR, __VA_ARGS__)
#define log_warning(...) log_at_level(LOG_LEVEL_WARNING, __VA_ARGS__)
#define log_notice(...)	 log_at_level(LOG_LEVEL_NOTICE, __VA_ARGS__)
#define log_info(...)	 log_at_level(LOG_LEVEL_INFO, __VA_ARGS__)
#define log_debug(...)	 log_at_level(LOG_LEVEL_DEBUG, __VA_ARGS__)

/*
 * Rate limiter for messages that an untrusted peer can trigger: at most LOG_RATELIMIT_BURST lines
 * per LOG_RATELIMIT_INTERVAL_US. log_ratelimit() returns true if the caller may log, and then sets
 * *ret_suppressed to the number of lines suppressed since the last logged line.
 */
struct log_ratelimit {
	unsigned long long window_start_us;
	unsigned int logged;
	unsigned int suppressed;
};
#define LOG_RATELIMIT_BURST	  10
#define LOG_RATELIMIT_INTERVAL_US 10000000ULL
_Bool log_ratelimit(struct log_ratelimit *limit, unsigned long long now_us,
		    unsigned int *ret_suppressed);

#endif
