/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/ocf/position.h"

#include "lib/util/parse.h"

#include <stdio.h>
#include <string.h>

#define STREAM_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
#define SEPARATORS	  " \t\r\n"

/* Parses "STREAM:OFFSET". */
static bool add_point(struct position *p, enum point_kind kind, const char *text)
{
	struct position_point point = {.kind = kind};
	size_t n = strspn(text, STREAM_CHARACTERS);

	if (n == 0 || n >= sizeof point.stream || text[n] != ':' ||
	    p->n_points == POSITION_POINTS_MAX ||
	    parse_u64(text + n + 1, 0, UINT64_MAX, &point.offset) < 0)
		return false;
	memcpy(point.stream, text, n);
	p->points[p->n_points++] = point;
	return true;
}

static bool parse_word(struct position *p, const char *word, bool *none)
{
	static const char *const keys[] = {[POINT_CURRENT] = "position=",
					   [POINT_HISTORY] = "history=",
					   [POINT_ALIAS] = "alias="};
	const struct {
		const char *word;
		bool *flag, value;
	} flags[] = {
		{POSITION_UNKNOWN, &p->unknown, true}, {POSITION_NONE, none, true},
		{"data=empty", &p->empty, true},       {"writes=failing", &p->writes_failing, true},
		{"link=up", &p->link_up, true},	       {"link=down", &p->link_up, false}};

	for (size_t i = 0; i < sizeof flags / sizeof *flags; i++)
		if (strcmp(word, flags[i].word) == 0) {
			*flags[i].flag = flags[i].value;
			return true;
		}
	for (enum point_kind kind = POINT_CURRENT; kind <= POINT_ALIAS; kind++)
		if (strncmp(word, keys[kind], strlen(keys[kind])) == 0)
			return add_point(p, kind, word + strlen(keys[kind]));
	return false;
}

static bool has_point(const struct position *p, enum point_kind kind)
{
	for (size_t i = 0; i < p->n_points; i++)
		if (p->points[i].kind == kind)
			return true;
	return false;
}

bool position_parse(const char *text, struct position *ret)
{
	char copy[POSITION_TEXT_SIZE], *rest = NULL;
	struct position p = {0};
	bool none = false;

	*ret = p;
	if (!text || snprintf(copy, sizeof copy, "%s", text) >= (int)sizeof copy)
		return false;
	for (const char *word = strtok_r(copy, SEPARATORS, &rest); word;
	     word = strtok_r(NULL, SEPARATORS, &rest)) {
		size_t n = strlen(p.text);

		if (!parse_word(&p, word, &none))
			return false;
		(void)snprintf(p.text + n, sizeof p.text - n, "%s%s", n ? " " : "", word);
	}
	if (p.n_points ? none || p.unknown || !has_point(&p, POINT_CURRENT) : none == p.unknown)
		return false;
	*ret = p;
	return true;
}

static bool has_reached(const struct position *p, const char *stream, uint64_t offset)
{
	for (size_t i = 0; i < p->n_points; i++)
		if (strcmp(p->points[i].stream, stream) == 0 && p->points[i].offset >= offset)
			return true;
	return false;
}

static bool has_reached_all(const struct position *a, const struct position *b,
			    enum point_kind kind)
{
	for (size_t i = 0; i < b->n_points; i++)
		if (b->points[i].kind == kind &&
		    !has_reached(a, b->points[i].stream, b->points[i].offset))
			return false;
	return has_point(b, kind);
}

bool position_contains(const struct position *a, const struct position *b)
{
	return has_reached_all(a, b, POINT_CURRENT) || has_reached_all(a, b, POINT_ALIAS);
}

bool position_went_back(const struct position *now, const struct position *earlier)
{
	for (size_t i = 0; i < earlier->n_points; i++) {
		const struct position_point *point = &earlier->points[i];

		if (point->kind == POINT_CURRENT && has_reached(now, point->stream, 0) &&
		    !has_reached(now, point->stream, point->offset))
			return true;
	}
	return false;
}

static bool is_current_stream(const struct position *p, const char *stream)
{
	for (size_t i = 0; i < p->n_points; i++)
		if (p->points[i].kind == POINT_CURRENT && strcmp(p->points[i].stream, stream) == 0)
			return true;
	return false;
}

bool position_returned_to_history(const struct position *now, const struct position *earlier)
{
	if (!has_reached_all(now, earlier, POINT_CURRENT) ||
	    !has_reached_all(earlier, now, POINT_CURRENT))
		return false;
	for (size_t i = 0; i < earlier->n_points; i++)
		if (earlier->points[i].kind == POINT_CURRENT &&
		    !is_current_stream(now, earlier->points[i].stream))
			return true;
	return false;
}
