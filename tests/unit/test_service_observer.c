/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the observer concludes from a written file (G16d). See also tests/e2e/test_observer.py. */
#include "agent/helpers/observer/observer.h"
#include "tests/unit/step_fixture.h"

static struct observed_service service = {.resource = "app", .unit = "app.service"};

static int setup(void **)
{
	service.exempt = json_pack("[s, s]", "/var/lib/app/disk", "/var/lib/accepted");
	service.profile_values = json_pack("{s:[s], s:[s], s:[s]}", "data", "/var/cache/app/K*",
					   "caches", "/var/cache/app", "not_data", "/var/www");
	service.profile = message_decode(profile, service.profile_values);
	return scratch_new(NULL);
}

static int teardown(void **state)
{
	json_decref((json_t *)(uintptr_t)service.exempt);
	json_decref(service.profile_values);
	return scratch_remove(state);
}

TEST(only_a_standard_or_a_declaration_makes_a_file_harmless, setup, teardown)
{
	static const struct {
		const char *file;
		enum write_kind kind;
	} cases[] = {
		{"/var/log/app/a", WRITE_HARMLESS},
		{"/var/tmp/a", WRITE_HARMLESS},
		{"/opt/app/app.pid", WRITE_HARMLESS},
		{"/var/lib/accepted/a/b", WRITE_HARMLESS},
		{"/var/cache/app/page", WRITE_HARMLESS},
		{"/var/lib/dpkg/alternatives/php-fpm.sock", WRITE_HARMLESS},
		{"/var/lib/aptly/db/CURRENT", WRITE_DATA},
		{"/var/cache/bind/Ka.private", WRITE_DOUBTFUL},
		{"/var/lib/app/000003.log", WRITE_DOUBTFUL},
		{"/opt/app/__pycache__/a.pyc", WRITE_DOUBTFUL},
		{"/var/lib/containers/storage/db.sql", WRITE_DOUBTFUL},
		{"/var/lib/containers/storage/volumes/a/_data/a", WRITE_DATA},
		{"/var/cache/app/Ka.private", WRITE_DATA},
		{"/var/www/uploads/a.png", WRITE_DATA},
		{"/var/lib/accepted2/a", WRITE_DATA},
		{"/var/logbook/a", WRITE_DATA},
		{"/etc/cups/printers.conf", WRITE_DATA},
	};

	EACH (c, cases)
		if (rules_classify(&service, c->file) != c->kind)
			fail_msg("%s is misjudged", c->file);
}

static const char *choose(const char *file)
{
	char directory[EVENT_TEXT_SIZE];

	rules_choose_directory(&service, file, directory);
	return format_text("%s", directory);
}

TEST(reported_directory_is_the_tree_of_one_owner, setup, teardown)
{
	if (geteuid() != 0)
		skip();
	cover_directory("/var");
	shell("cd /var; mkdir -p mail lib/a/b/c lib/app/disk lib/app/other/a "
	      "www/site/uploads/2027/01");
	assert_string_equal(choose("/var/mail/root"), "/var/mail");
	assert_string_equal(choose("/var/lib/a/b/c/file"), "/var/lib/a");
	assert_string_equal(choose("/var/lib/app/other/a/file"), "/var/lib/app/other");
	assert_string_equal(choose("/var/lib/app/file"), "/var/lib/app/file");
	assert_string_equal(choose("/var/lib/file"), "/var/lib/file");
	/* A user namespace may have no second account. */
	if (chown("/var/www/site", 1, 1) == 0)
		assert_string_equal(choose("/var/www/site/uploads/2027/01/a"),
				    "/var/www/site/uploads");
	assert_int_equal(umount2("/var", MNT_DETACH), 0);
}

TEST(reported_directory_can_be_pasted_into_a_command, setup, teardown)
{
	static const char *const names[] = {"a'b", "a,b", "a\nb", "a\033b", "a\377b"};

	EACH (name, names)
		assert_string_equal(choose(format_text("/missing/a/%s/file", *name)), "/missing/a");
	assert_string_equal(choose(format_text("/missing/a/%0100d/file", 1)), "/missing/a");
	assert_string_equal(choose("/a,b/file"), "/");
}

static void clear_findings(struct findings *findings)
{
	while (findings->n)
		findings_remove(findings, 0);
	free(findings->entries);
	*findings = (struct findings){0};
}

TEST(findings_are_bounded_and_outlast_a_restart, setup, teardown)
{
	struct findings findings = {0};

	findings_add(&findings, "a", WRITE_DOUBTFUL, "/var/lib/a", "/var/lib/a/1.log");
	assert_true(findings_cover(&findings, "a", WRITE_DOUBTFUL, "/var/lib/a/2.log"));
	assert_false(findings_cover(&findings, "a", WRITE_DATA, "/var/lib/a/table"));
	for (unsigned int i = 0; i < 100; i++)
		findings_add(&findings, "a", WRITE_DATA, format_text("/home/%u", i), "/home/\377");
	findings_add(&findings, "b", WRITE_DATA, "/srv/b/c", "/srv/b/c/d");
	findings_add(&findings, "b", WRITE_DATA, "/srv/b", "/srv/b/d");
	assert_int_equal(findings.n, 1 + FINDINGS_PER_UNIT + 1);

	findings_save(&findings, in_scratch("missing/file"));
	findings_save(&findings, in_scratch("file"));
	clear_findings(&findings);
	findings_load(&findings, in_scratch("file"));
	assert_int_equal(findings.n, 1 + FINDINGS_PER_UNIT + 1);
	assert_true(findings_cover(&findings, "b", WRITE_DATA, "/srv/b/e"));
	assert_false(findings_cover(&findings, "a", WRITE_DATA, "/srv/b/e"));
	assert_false(findings.entries[0].is_new);
	clear_findings(&findings);

	scratch_write("file", "{\"findings\": [1, {\"directory\": \"a\"}]}", 0600);
	findings_load(&findings, in_scratch("file"));
	assert_int_equal(findings.n, 0);
}
