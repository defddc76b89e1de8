/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Parses and formats the numbers, durations, sizes and names that users enter. */
#include "lib/util/parse.h"

#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#define DURATION_MAX_US (365ULL * 24 * 3600 * 1000000)
#define NAME_LEN_MAX	31

static const struct unit {
	const char *name;
	uint64_t us;
} units[] = {
	{"d", 24ULL * 3600 * 1000000},
	{"h", 3600ULL * 1000000},
	{"m", 60ULL * 1000000},
	{"s", 1000000},
	{"ms", 1000},
	{"us", 1},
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

static const struct unit *find_duration_unit(const char *name)
{
	for (size_t i = 0; i < sizeof units / sizeof *units; i++)
		if (strcmp(units[i].name, name) == 0)
			return &units[i];
	return NULL;
}

int parse_duration_us(const char *s, uint64_t *ret_us)
{
	const struct unit *unit;
	uint64_t integer = 0, thousandths = 0, part;
	int r = read_digits(&s, &integer);

	if (r < 0)
		return r;
	r = read_thousandths(&s, &thousandths);
	if (r < 0)
		return r;
	while (*s == ' ')
		s++;
	if (*s == '\0' && integer == 0 && thousandths == 0) {
		*ret_us = 0;
		return 0;
	}
	unit = find_duration_unit(s);
	if (!unit)
		return -EINVAL;
	if (integer > DURATION_MAX_US / unit->us)
		return -ERANGE;
	part = thousandths * unit->us;
	if (part % 1000)
		return -EINVAL;
	if (integer * unit->us + part / 1000 > DURATION_MAX_US)
		return -ERANGE;
	*ret_us = integer * unit->us + part / 1000;
	return 0;
}

char *format_duration(char buf[DURATION_STRLEN], uint64_t us)
{
	for (size_t i = 0; i < sizeof units / sizeof *units; i++)
		if (us && us % units[i].us == 0) {
			(void)snprintf(buf, DURATION_STRLEN, "%" PRIu64 "%s", us / units[i].us,
				       units[i].name);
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
	for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
		if (strcmp(s, sizes[i].name) != 0)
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
	static const char allowed[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
				      "0123456789_-.";
	size_t n = strlen(s);

	if (n == 0 || n > NAME_LEN_MAX || s[0] == '-' || s[0] == '.')
		return -EINVAL;
	return strspn(s, allowed) == n ? 0 : -EINVAL;
}
