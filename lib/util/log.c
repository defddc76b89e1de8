/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Writes log lines to standard error with a syslog level prefix ("<3>"), which the journal
 * understands.
 */
#include "lib/util/log.h"

#include "lib/util/utf8.h"

#include <poll.h>
#include <string.h>
#include <unistd.h>

static enum log_level max_level = LOG_LEVEL_INFO;
static const char *program_name = "holdfast";
static FILE *output;
static unsigned long dropped; /* Lines dropped since the last report. */
/*
 * The PID of the process that dropped the lines, so that a forked child does not report them again.
 */
static pid_t dropped_by;

void log_set_level(enum log_level level)
{
	max_level = level;
}

void log_set_name(const char *name)
{
	program_name = name;
}

void log_set_output(FILE *out)
{
	output = out;
}

/*
 * Returns whether standard error can be written without blocking. If not, log lines are dropped, so
 * that a stuck reader cannot stall this process.
 */
static _Bool is_stderr_writable(void)
{
	struct pollfd p = {.fd = STDERR_FILENO, .events = POLLOUT};

	return poll(&p, 1, 0) <= 0 ? 0 : (p.revents & POLLOUT) != 0;
}

static void write_log_line(enum log_level level, const char *line)
{
	if (output)
		(void)fprintf(output, "%s: %s\n", program_name, line);
	else if (isatty(STDERR_FILENO))
		(void)fprintf(stderr, "%s: %s\n", program_name, line);
	else
		(void)fprintf(stderr, "<%d>%s\n", (int)level, line);
}

static void count_dropped_line(void)
{
	dropped = dropped_by == getpid() ? dropped + 1 : 1;
	dropped_by = getpid();
}

void log_report_dropped(void)
{
	char line[96];

	if (dropped == 0 || output || !is_stderr_writable())
		return;
	(void)snprintf(line, sizeof line,
		       "%lu log line%s dropped because the log was not read fast enough", dropped,
		       dropped == 1 ? " was" : "s were");
	if (dropped_by == getpid())
		write_log_line(LOG_LEVEL_WARNING, line);
	dropped = 0;
}

void log_at_level(enum log_level level, const char *format, ...)
{
	char text[1024], line[sizeof text];
	va_list ap;
	int n;

	if (level > max_level)
		return;
	va_start(ap, format);
	n = vsnprintf(text, sizeof text, format, ap);
	va_end(ap);
	/* Replace control characters, so that untrusted text cannot forge a log line. */
	if (n > 0)
		(void)utf8_sanitize(line, sizeof line, text, strlen(text));
	else
		line[0] = '\0';
	log_report_dropped();
	if (n < 0 || (!output && !is_stderr_writable()))
		count_dropped_line();
	else
		write_log_line(level, line);
}

_Bool log_ratelimit(struct log_ratelimit *limit, unsigned long long now_us,
		    unsigned int *ret_suppressed)
{
	if (now_us - limit->window_start_us >= LOG_RATELIMIT_INTERVAL_US) {
		limit->window_start_us = now_us;
		limit->logged = 0;
	}
	if (limit->logged >= LOG_RATELIMIT_BURST) {
		limit->suppressed++;
		return 0;
	}
	limit->logged++;
	*ret_suppressed = limit->suppressed;
	limit->suppressed = 0;
	return 1;
}
