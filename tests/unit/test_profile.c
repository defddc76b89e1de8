/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the parser of application profiles. */
#include "agent/operations/steps/application.h"
#include "lib/util/file.h"
#include "tests/unit/test.h"

#include <glob.h>

#define UNITS "units = [ \"a.service\" ];\n"

TEST(shipped_profiles_are_valid)
{
	_cleanup_(globfree) glob_t files = {0};

	assert_int_equal(glob("agent/operations/profiles/*.conf", 0, NULL, &files), 0);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		_cleanup_free_ char *text = NULL;
		char errmsg[PROFILE_ERRMSG_SIZE];
		size_t n;

		assert_int_equal(file_load(files.gl_pathv[i], PROFILE_SIZE_MAX, &text, &n, NULL),
				 0);
		json_auto_t *profile = profile_parse(text, errmsg);

		if (!profile)
			fail_msg("%s:%s", files.gl_pathv[i], errmsg);
	}
}

TEST(errors_name_the_line_and_the_key)
{
	static const char *const cases[][2] = {
		{"", "1: the key units is missing"},
		{"units = \"a\";", "1: units must be a list of strings"},
		{UNITS "date = [ \"/a\" ];", "2: date is not a key of a profile"},
		{UNITS "data = [ \"var/a\" ];", "2: data must be a list of full paths"},
		{UNITS "rhel = { rhel = { }; };", "2: rhel must be a group at the top level"},
		{UNITS "rhel = {\ncheck = { port = 0; expect = \"a\"; }; };",
		 "3: port must be a number from 1 to 65535"},
		{UNITS "durability = \"../a.sh\";",
		 "2: durability must be the name of a file in the directory of the profile"},
		{UNITS "advice = 1;", "2: advice must be a string in UTF-8"},
		{UNITS "check = { port = 1; };",
		 "2: check must be a group with one of the keys protocol, expect and command"},
		{UNITS "check = {\nprotocol = \"ssh\"; };",
		 "3: protocol must be a protocol that holdfast.conf(5) lists"},
		{UNITS "check = { expect = \"%\"; };",
		 "2: expect must be a string with two hexadecimal digits after each %"},
		{UNITS "check = { command = [ ]; };",
		 "2: command must be a list that begins with the full path of a program"},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		char errmsg[PROFILE_ERRMSG_SIZE];

		assert_null(profile_parse(cases[i][0], errmsg));
		assert_string_equal(errmsg, cases[i][1]);
	}
}
