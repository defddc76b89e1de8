/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Only the meaning of each event is written by hand in docs/man/holdfast-events.7. The rest of the
 * page is generated from this file and the event catalogue. The test fails if the page is out of
 * date or an event lacks its meaning. To regenerate the page, run:
 *     build/test/test_event_man --write
 */
#include "include/event.h"
#include "tests/unit/test.h"
#include "lib/util/file.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PAGE	 "docs/man/holdfast-events.7"
#define PAGE_MAX (1024 * 1024)

static char *page; /* The current contents of the page. */

static const char *const head =
	".\\\" SPDX-License-Identifier: GPL-3.0-or-later\n"
	".\\\" Edit only what an event means: tests/unit/test_event_man.c prints the rest.\n"
	".Dd November 24, 2025\n"
	".Dt HOLDFAST-EVENTS 7\n"
	".Os\n"
	".Sh NAME\n"
	".Nm holdfast-events\n"
	".Nd catalogue of Holdfast events\n"
	".Sh DESCRIPTION\n"
	"Holdfast logs an event for every automatic action and every change of state\n"
	"in a cluster.\n"
	"Events are shown by\n"
	".Ql holdfast events\n"
	"and\n"
	".Ql holdfast explain ,\n"
	"are stored in a ring buffer on every node, and are sent to the journal.\n"
	"The number and name of an event never change, and numbers are not reused.\n"
	".Pp\n"
	"Each event records the node that reported it (its origin) and the time on\n"
	"the clock of that node.\n"
	"Where applicable, an event also records the affected node, group and resource,\n"
	"up to four arguments, and a text with details.\n"
	"Arguments are numbers, and times are given in microseconds.\n"
	"In a bit mask, bit\n"
	".Em i\n"
	"represents node or link number\n"
	".Em i .\n"
	".Pp\n"
	"The severity indicates how urgently you need to act.\n"
	".Em error :\n"
	"a service is down or cannot fail over; act now.\n"
	".Em warning :\n"
	"services are running with reduced protection; act today.\n"
	".Em notice :\n"
	"a normal change.\n"
	".Em info :\n"
	"an intermediate step.\n"
	".Pp\n"
	"Each entry has the meaning, the message, and the arguments in brackets.\n"
	"Words in braces are placeholders for these values.\n"
	".Ql {text}\n"
	"is replaced by a colon and the event text, if the event has a text.\n"
	".Ql {named}\n"
	"is replaced by the event text without a colon.\n"
	".Ql {1?a|b}\n"
	"is replaced by either a or b, depending on the value of argument 1.\n"
	".Sh EVENTS\n";

static const char *const tail = ".Sh SEE ALSO\n"
				".Xr holdfast.conf 5 ,\n"
				".Xr holdfast 8 ,\n"
				".Xr holdfastd 8\n";

/* Prints one character, escaping those that are special to roff. */
static size_t print_char(FILE *f, char c)
{
	if (c == '\\')
		(void)fputs("\\e", f);
	else if (c == '\'')
		(void)fputs("\\(aq", f);
	else
		(void)fputc(c, f);
	return c == '\\' || c == '\'' ? 4 : 1;
}

/* Prints text in mdoc style: lines of at most 79 bytes, with each sentence on a new line. */
static void print_text(FILE *f, const char *s)
{
	size_t column = 0;

	while (*s) {
		size_t word = strcspn(s, " ");
		bool ends = word > 0 && s[word - 1] == '.';

		if (column && column + 1 + word > 75) {
			(void)fputc('\n', f);
			column = 0;
		} else if (column) {
			column += print_char(f, ' ');
		}
		if (column == 0 && (*s == '.' || *s == '\''))
			(void)fputs("\\&", f);
		for (size_t i = 0; i < word; i++)
			column += print_char(f, s[i]);
		s += word + strspn(s + word, " ");
		if (ends && *s) {
			(void)fputc('\n', f);
			column = 0;
		}
	}
	(void)fputc('\n', f);
}

/*
 * Finds the lines between the heading of an event's entry and its message. Returns their length, or
 * 0 if there is no entry.
 */
static int find_meaning(const struct event_info *row, const char **ret)
{
	char mark[32];
	const char *entry, *end, *next;

	(void)snprintf(mark, sizeof mark, "\n.It %u Sy ", row->id);
	entry = strstr(page, mark);
	end = entry ? strstr(entry, "\n.Bd ") : NULL;
	next = entry ? strstr(entry + 1, "\n.It ") : NULL;
	if (next && (!end || next < end)) /* A new entry has no message yet. */
		end = next;
	*ret = end ? strchr(entry + 1, '\n') + 1 : "";
	return end ? (int)(end + 1 - *ret) : 0;
}

static void print_event_entry(FILE *f, const struct event_info *row)
{
	const char *meaning;
	int n = find_meaning(row, &meaning);

	(void)fprintf(f, ".It %u Sy %s Pq %s\n", row->id, row->name,
		      event_severity_to_string(row->severity));
	(void)fprintf(f, "%.*s.Bd -ragged -compact -offset 2n\n", n, meaning);
	print_text(f, row->message);
	(void)fputs(".Ed\n", f);
	for (size_t i = 0; i < 4 && row->arg[i]; i++) {
		(void)fprintf(f, "[%zu]\n", i);
		print_text(f, row->arg[i]);
	}
}

static void print_page(FILE *f)
{
	static const char *const chapters[] = {"",
					       "The node itself",
					       "Nodes and heartbeats",
					       "Membership, quorum and fencing",
					       "Groups and resources",
					       "Commands and configuration",
					       "Monitors",
					       "Volumes and sites",
					       "Databases and shared disks"};
	const struct event_info *row;
	unsigned int chapter = 0;

	(void)fputs(head, f);
	for (size_t i = 0; (row = event_info_by_index(i)); i++) {
		if (row->id / 100U != chapter) {
			if (chapter)
				(void)fputs(".El\n", f);
			chapter = row->id / 100U;
			(void)fprintf(f, ".Ss %s\n.Bl -tag -width Ds\n",
				      chapter < 9 ? chapters[chapter] : "Others");
		}
		print_event_entry(f, row);
	}
	(void)fputs(".El\n", f);
	(void)fputs(tail, f);
}

TEST(page_is_up_to_date)
{
	char *want = NULL;
	size_t n = 0;
	FILE *f = open_memstream(&want, &n);

	assert_non_null(f);
	print_page(f);
	assert_int_equal(fclose(f), 0);
	if (strcmp(page, want) != 0)
		fail_msg("%s differs from the catalogue: run build/test/test_event_man --write",
			 PAGE);
	free(want);
}

TEST(each_event_has_a_meaning)
{
	const struct event_info *row;

	for (size_t i = 0; (row = event_info_by_index(i)); i++) {
		const char *meaning;
		int n = find_meaning(row, &meaning);

		if (n <= 11 || meaning[n - 2] != '.')
			fail_msg("%s needs a sentence on what %s means", PAGE, row->name);
	}
}

int main(int argc, char **argv)
{
	FILE *f;

	if (file_load(PAGE, PAGE_MAX, &page, &(size_t){0}, &(mode_t){0}) < 0) {
		(void)fputs("cannot read " PAGE "\n", stderr);
		return 1;
	}
	if (argc != 2 || strcmp(argv[1], "--write") != 0)
		return tests_run(NULL, NULL);
	f = fopen(PAGE, "we");
	if (f)
		print_page(f);
	return f && fclose(f) == 0 ? 0 : 1;
}
