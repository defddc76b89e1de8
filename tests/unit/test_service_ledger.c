/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The versions of followed files, and what a standby concludes from them (G16f). */
#include "agent/operations/steps/ledger.h"
#include "tests/unit/test.h"

#include <string.h>

TEST(edit_is_later_although_the_clock_was_set_back)
{
	const char *first = version_add_edit("", "n1", 500),
		   *second = version_add_edit(first, "n1", 100);

	assert_true(version_includes(second, first));
	assert_false(version_includes(first, second));
}

TEST(edits_on_two_nodes_do_not_include_each_other)
{
	const char *common = version_add_edit("", "n1", 1);
	const char *here = version_add_edit(common, "n1", 2),
		   *there = version_add_edit(common, "n10", 9);

	assert_false(version_includes(here, there));
	assert_false(version_includes(there, here));
	assert_true(version_includes(there, common));
}

static struct record make_file(const char *content, const char *version, uint64_t flags)
{
	return (struct record){.path = "/srv/a",
			       .type = ENTRY_FILE,
			       .mode = 0644,
			       .user = "root",
			       .group = "root",
			       .content = content,
			       .version = version,
			       .flags = flags};
}

/* n2 compares itself with n1. */
static enum verdict judge(struct record own, struct record owners)
{
	char *none[] = {NULL};
	json_auto_t *nodes = json_pack("{s:[], s:[]}", "n1", "n2");
	const struct standby s = {.unit = "app.service",
				  .owner = "n1",
				  .state_directory = "/nonexistent",
				  .mounts = none,
				  .local_directories = none,
				  .following = {.self = "n2", .addresses = nodes}};
	struct remote_ledger theirs = {0};
	struct ledger ours = {0};

	(void)ledger_append(&ours, own);
	(void)ledger_append(&theirs.differing, owners);
	theirs.differs[ledger_get_bucket(own.path)] = true;
	_cleanup_(divergences_free) const struct divergences all =
		divergence_find_all(&s, &ours, &theirs);

	return all.n ? all.items[0].verdict : VERDICT_IGNORE;
}

TEST(only_a_file_without_an_edit_of_its_own_is_replaced)
{
	const struct record owners = make_file("new", "n1=5 ", 0);

	assert_int_equal(judge(make_file("old", "", 0), owners), VERDICT_COPY);
	assert_int_equal(judge(make_file("old", "n1=4 ", 0), owners), VERDICT_COPY);
	assert_int_equal(judge(make_file("own", "n1=4 n2=1 ", 0), owners), VERDICT_CONFLICT);
	assert_int_equal(judge(make_file("later", "n1=6 ", 0), owners), VERDICT_CONFLICT);
	assert_int_equal(judge(make_file("new", "n2=1 ", 0), owners), VERDICT_IGNORE);
}

TEST(nothing_follows_from_a_missing_tree)
{
	const struct record old = make_file("old", "", 0);

	assert_int_equal(judge(old, make_file("new", "n1=5 ", RECORD_UNAVAILABLE)), VERDICT_HELD);
	assert_int_equal(
		judge(make_file("old", "", RECORD_UNAVAILABLE), make_file("new", "n1=5 ", 0)),
		VERDICT_HELD);
}

TEST(file_of_another_package_version_stays_unless_the_owner_has_edited_its_own)
{
	const struct record upgraded = make_file("2", "n2=1 ", RECORD_PACKAGED);

	assert_int_equal(judge(upgraded, make_file("1", "", RECORD_PACKAGED)), VERDICT_OWN);
	assert_int_equal(judge(upgraded, make_file("edited", "n1=1 ", 0)), VERDICT_CONFLICT);
}

TEST(truncated_ledger_is_refused)
{
	const struct record file = make_file("a", "n1=5 ", 0);
	_cleanup_free_ char *text = NULL;
	struct ledger ledger = {0};
	size_t n = 0;
	FILE *out = open_memstream(&text, &n);

	record_write(ledger_append(&ledger, file), out);
	assert_int_equal(fclose(out), 0);
	assert_true(ledger_parse(text, n, &ledger));
	assert_true(record_has_same_entry(ledger.records, &file));
	while (--n) {
		text[n] = '\0';
		assert_false(ledger_parse(text, n, &ledger));
	}
}
