/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Parses and formats the numbers, durations, sizes and names that users enter. */
#include "lib/util/parse.h"

#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#define LETTERS		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
#define NAME_LEN_MAX	31
#define SECOND_US	1000000ULL
#define DAY_US		(24 * 3600 * SECOND_US)
#define DURATION_MAX_US (100 * 365 * DAY_US)

/* The first name is the one that is printed. Weeks and years are only read. */
#define FIRST_PRINTED_UNIT 2
static const struct unit {
	const char *names[6];
	uint64_t us;
} units[] = {
	{{"y", "yr", "year", "years"}, 365 * DAY_US},
	{{"w", "week", "weeks"}, 7 * DAY_US},
	{{"d", "day", "days"}, DAY_US},
	{{"h", "hr", "hrs", "hour", "hours"}, 3600 * SECOND_US},
	{{"m", "min", "mins", "minute", "minutes"}, 60 * SECOND_US},
	{{"s", "sec", "secs", "second", "seconds"}, SECOND_US},
	{{"ms", "msec", "millisecond", "milliseconds"}, 1000},
	{{"us", "usec", "microsecond", "microseconds"}, 1},
};

static bool is_digit(char c)
{
	return c >= '0' && c <= '9';
}

/* Parses the decimal number at *s, and advances *s past it. Returns 0, -EINVAL or -ERANGE. */
static int read_digits(const char **s, uint64_t *ret_value)
{
	uint64_t v = 0;

	if (!is_digit(**s))
		return -EINVAL;
	for (; is_digit(**s); (*s)++) {
		uint64_t d = (uint64_t)(**s - '0');

		if (v > (UINT64_MAX - d) / 10)
			return -ERANGE;
		v = v * 10 + d;
	}
	*ret_value = v;
	return 0;
}

int parse_u64(const char *s, uint64_t min, uint64_t max, uint64_t *ret_value)
{
	uint64_t v = 0;
	int r = read_digits(&s, &v);

	if (r < 0)
		return r;
	if (*s)
		return -EINVAL;
	if (v < min || v > max)
		return -ERANGE;
	*ret_value = v;
	return 0;
}

int parse_boolean(const char *s)
{
	static const char *const words[] = {"false", "true", "no", "yes", "off", "on", "0", "1"};

	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		if (strcasecmp(s, words[i]) == 0)
			return i % 2;
	return -EINVAL;
}

/* Reads an optional fraction ".ddd" at *s as thousandths. */
static int read_thousandths(const char **s, uint64_t *ret_value)
{
	uint64_t v = 0, scale = 100;

	if (**s == '.') {
		(*s)++;
		if (!is_digit(**s))
			return -EINVAL;
		for (; is_digit(**s); (*s)++, scale /= 10) {
			if (scale == 0)
				return -EINVAL;
			v += scale * (uint64_t)(**s - '0');
		}
	}
	*ret_value = v;
	return 0;
}

/* Reads the unit at *s, in any case. "M" is none, because systemd reads it as months. */
static const struct unit *read_duration_unit(const char **s)
{
	const char *word = *s + strspn(*s, " ");
	size_t n = strspn(word, LETTERS);

	*s = word + n + strspn(word + n, " ");
	if (n == 1 && *word == 'M')
		return NULL;
	for (const struct unit *unit = units; unit < units + sizeof units / sizeof *units; unit++)
		for (const char *const *name = unit->names; *name; name++)
			if (strlen(*name) == n && strncasecmp(*name, word, n) == 0)
				return unit;
	return NULL;
}

/* Adds one number with its unit to *us. The unit must be smaller than *previous, if that is set. */
static int read_duration_part(const char **s, const struct unit **previous, uint64_t *us)
{
	const struct unit *unit;
	uint64_t integer = 0, thousandths = 0, fraction;
	int r = read_digits(s, &integer) ?: read_thousandths(s, &thousandths);

	if (r < 0)
		return r;
	if (!*previous && integer == 0 && thousandths == 0 && !(*s)[strspn(*s, " ")]) {
		*s += strlen(*s);
		return 0;
	}
	unit = read_duration_unit(s);
	if (!unit || (*previous && unit <= *previous))
		return -EINVAL;
	if (integer > DURATION_MAX_US / unit->us)
		return -ERANGE;
	fraction = thousandths * unit->us;
	if (fraction % 1000)
		return -EINVAL;
	*previous = unit;
	*us += integer * unit->us + fraction / 1000;
	return *us > DURATION_MAX_US ? -ERANGE : 0;
}

int parse_duration_us(const char *s, uint64_t *ret_us)
{
	const struct unit *previous = NULL;
	uint64_t us = 0;
	int r;

	do
		r = read_duration_part(&s, &previous, &us);
	while (r >= 0 && *s);
	if (r >= 0)
		*ret_us = us;
	return r;
}

const char *parse_explain_ambiguity(const char *s)
{
	const char *unit = s + strspn(s, "0123456789. ");

	if (unit == s)
		return NULL;
	if (*unit == ',' && is_digit(unit[1]))
		return "the comma could separate decimals or thousands. Write 1.5 or 1500";
	if (strcmp(unit, "M") == 0)
		return "M could mean minutes or months. Write min, or a number of days";
	if (strncasecmp(unit, "mo", 2) == 0)
		return "a month has no fixed length. Write a number of days, such as 30d";
	return NULL;
}

char *format_duration(char buf[DURATION_STRLEN], uint64_t us)
{
	for (size_t i = FIRST_PRINTED_UNIT; i < sizeof units / sizeof *units; i++)
		if (us && us % units[i].us == 0) {
			(void)snprintf(buf, DURATION_STRLEN, "%" PRIu64 "%s", us / units[i].us,
				       units[i].names[0]);
			return buf;
		}
	(void)snprintf(buf, DURATION_STRLEN, "0");
	return buf;
}

char *format_time_span(char buf[DURATION_STRLEN], uint64_t us)
{
	static const struct {
		/*
		 * `us` is the length of a time unit in microseconds. `tenths` is the upper limit
		 * for durations printed in this unit, in tenths of the unit.
		 */
		uint64_t us, tenths;
		const char *name;
	} spans[] = {
		{1000, 10000, "ms"},
		{1000000, 600, "s"},
		{60000000, 600, "min"},
		{3600000000, 480, "h"},
		{86400000000, UINT64_MAX, "days"},
	};
	uint64_t tenths;
	size_t i = 0;

	if (us > 0 && us < 500) {
		(void)snprintf(buf, DURATION_STRLEN, "less than 1 ms");
		return buf;
	}
	tenths = (us / 1000 + (us % 1000 >= 500)) * 10; /* Round to whole milliseconds. */
	while (tenths >= spans[i].tenths) {
		uint64_t unit = spans[++i].us;

		tenths = us / unit * 10 + (us % unit * 10 + unit / 2) / unit;
	}
	if (tenths % 10)
		(void)snprintf(buf, DURATION_STRLEN, "%" PRIu64 ".%u %s", tenths / 10,
			       (unsigned int)(tenths % 10), spans[i].name);
	else
		(void)snprintf(buf, DURATION_STRLEN, "%" PRIu64 " %s", tenths / 10,
			       us ? spans[i].name : "s");
	return buf;
}

static const struct {
	const char *name;
	uint64_t bytes;
} sizes[] = {
	{"TiB", 1ULL << 40},   {"GiB", 1ULL << 30}, {"MiB", 1ULL << 20},
	{"T", 1ULL << 40},     {"G", 1ULL << 30},   {"M", 1ULL << 20},
	{"TB", 1000000000000}, {"GB", 1000000000},  {"MB", 1000000},
};

int parse_size(const char *s, uint64_t *ret_bytes)
{
	uint64_t integer = 0, thousandths = 0;
	int r = read_digits(&s, &integer);

	if (r >= 0)
		r = read_thousandths(&s, &thousandths);
	if (r < 0)
		return r;
	while (*s == ' ')
		s++;
	if (strcmp(s, "Mb") == 0 || strcmp(s, "Gb") == 0 || strcmp(s, "Tb") == 0)
		return -EINVAL; /* These are the symbols for bits. */
	for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
		if (strcasecmp(s, sizes[i].name) != 0)
			continue;
		if (integer >= (1ULL << 62) / sizes[i].bytes)
			return -ERANGE;
		*ret_bytes = integer * sizes[i].bytes + thousandths * sizes[i].bytes / 1000;
		return 0;
	}
	return -EINVAL;
}

char *format_size(char buf[SIZE_STRLEN], uint64_t bytes)
{
	size_t i = 0;

	while (i < 2 && (bytes == 0 || bytes % sizes[i].bytes))
		i++;
	(void)snprintf(buf, SIZE_STRLEN, "%" PRIu64 "%s", bytes / sizes[i].bytes, sizes[i].name);
	return buf;
}

int parse_object_name(const char *s)
{
	static const char allowed[] = LETTERS "0123456789_-.";
	size_t n = strlen(s);

	if (n == 0 || n > NAME_LEN_MAX || s[0] == '-' || s[0] == '.')
		return -EINVAL;
	return strspn(s, allowed) == n ? 0 : -EINVAL;
}
