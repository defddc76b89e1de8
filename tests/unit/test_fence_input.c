/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the parameters of fence agents: parsing of standard input and of the command line, and
 * validation errors that name the parameter.
 */
#include "fence/agents/api_internal.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

static const struct fence_param params[] = {
	{.name = "ip", .old_name = "ipaddr", .letter = 'a', .text = "address"},
	{.name = "port",
	 .letter = 'u',
	 .kind = FENCE_KIND_INTEGER,
	 .default_value = "623",
	 .min = 1,
	 .max = 65535,
	 .text = "port"},
	{.name = "password", .old_name = "passwd", .letter = 'p', .secret = true, .text = "secret"},
	{.name = "mode",
	 .kind = FENCE_KIND_SELECT,
	 .options = "fast|slow",
	 .default_value = "slow",
	 .text = "mode"},
	{.name = "plus", .kind = FENCE_KIND_BOOLEAN, .text = "flag"},
};
static const struct fence_driver driver = {
	.name = "fence_test",
	.short_text = "test",
	.long_text = "a < b & \"c\"",
	.params = params,
	.n_params = FENCE_LENGTH(params),
	.actions = FENCE_ACTION_BIT(FENCE_ACTION_OFF) | FENCE_ACTION_BIT(FENCE_ACTION_STATUS),
};

/*
 * Parses and validates the input. Returns the error message, or "". The buffer is static because
 * the values point into it.
 */
static const char *parse_stdin_text(struct fence_args *args, const char *text)
{
	static char buffer[4096];
	static struct fence_error error;

	error.text[0] = '\0';
	assert_true(strlen(text) < sizeof buffer);
	strcpy(buffer, text);
	assert_int_equal(fence_args_init(args, &driver, &error), 0);
	if (fence_args_parse_stdin(args, buffer, strlen(text), &error) == 0 &&
	    fence_args_validate(args, &error) == 0)
		return "";
	assert_true(error.text[0] != '\0');
	return error.text;
}

TEST(valid_input_is_parsed)
{
	struct fence_args a;

	assert_string_equal(
		parse_stdin_text(&a, "# a comment\n\n  action=OFF\nip=10.0.0.1\nip=10.0.0.2\n"
				     "password=a=b #c \nnodename=n1\nplus=yes\npower_timeout=1.5\n"
				     "pcmk_host_map=x\nport=\n"),
		"");
	assert_int_equal(fence_args_get_action(&a), FENCE_ACTION_OFF);
	assert_string_equal(fence_args_get_string(&a, "ip"), "10.0.0.2"); /* The last value wins. */
	/* A password is taken verbatim. */
	assert_string_equal(fence_args_get_string(&a, "password"), "a=b #c ");
	/* An empty value counts as unset. */
	assert_int_equal(fence_args_get_integer(&a, "port"), 623);
	assert_true(fence_args_get_bool(&a, "plus"));
	assert_int_equal(fence_args_get_duration_us(&a, "power_timeout"), 1500000);
	assert_int_equal(fence_args_get_duration_us(&a, "login_timeout"), 5000000);
	assert_null(a.unknown);
	/* Deprecated names, no final newline, and an empty password. */
	assert_string_equal(parse_stdin_text(&a, "option=status\nipaddr=::1\npasswd="), "");
	assert_string_equal(fence_args_get_string(&a, "ip"), "::1");
	assert_string_equal(fence_args_get_string(&a, "password"), "");
	assert_int_equal(fence_args_get_action(&a), FENCE_ACTION_STATUS);
	assert_string_equal(parse_stdin_text(&a, "action=off\nfrob=1\n"), "");
	/* An unknown key is reported but causes no error, as the fence agent API requires. */
	assert_string_equal(a.unknown, "frob");
}

TEST(invalid_input_is_rejected)
{
	static const struct {
		const char *text, *complaint;
	} rows[] = {
		{"", "action is missing"},
		{"action=frob\n", "action=frob is not supported by fence_test"},
		{"action=on\n", "action=on is not supported"}, /* This driver lacks "on". */
		{"action=\n", "action is missing"},
		{"action=off\nport=0\n", "port=0 is not a number from 1 to 65535"},
		{"action=off\nport=65536\n", "port=65536"},
		{"action=off\nport=6x\n", "port=6x"},
		{"action=off\nmode=quick\n", "mode=quick is not one of fast|slow"},
		{"action=off\nmode=fast|slow\n", "mode=fast|slow is not one"},
		{"action=off\nmode=slo\n", "mode=slo is not one"},
		{"action=off\nplus=maybe\n", "plus=maybe must be yes or no"},
		{"action=off\npower_timeout=-1\n", "power_timeout=-1 must be a number of seconds"},
		{"action=off\npower_timeout=1x\n", "power_timeout=1x"},
		{"action=off\npower_timeout=86401\n", "power_timeout=86401"},
		{"action=off\nretry_on=101\n", "retry_on=101"},
		{"action=off\nsecretword\n", "line 2 of the standard input has no '='"},
		{"action=off\n=x\n", "line 2 of the standard input has no name"},
		{"action=off\na b=x\n", "line 2 of the standard input has no name"},
		{"action=off\r\nport=0\r\n", "port=0 is not a number"},
		{"action=off\nip=a\rb\n", "ip contains a control character"},
		{"action=validate-all\nport=x\n", "port=x"},
	};
	struct fence_args a;

	for (size_t i = 0; i < FENCE_LENGTH(rows); i++) {
		const char *message = parse_stdin_text(&a, rows[i].text);

		if (!strstr(message, rows[i].complaint))
			fail_msg("%s: said \"%s\"", rows[i].text, message);
		/* The message must not quote the line, which may be a password. */
		assert_null(strstr(message, "secretword"));
	}
}

TEST(nul_and_long_values_are_rejected)
{
	char text[] = "action=off\nip=a\0b\n",
	     long_one[FENCE_SECRET_MAX + 64] = "action=off\npassword=";
	struct fence_error error = {0};
	struct fence_args a;

	assert_int_equal(fence_args_init(&a, &driver, &error), 0);
	assert_true(fence_args_parse_stdin(&a, text, sizeof text - 1, &error) < 0);
	assert_non_null(strstr(error.text, "NUL"));
	memset(long_one + strlen(long_one), 'x', FENCE_SECRET_MAX + 1);
	assert_string_equal(parse_stdin_text(&a, long_one), "password is longer than 512 bytes");
}

static const char *parse_command_line(struct fence_args *a, int argc, char **argv)
{
	static struct fence_error error;
	bool stop = true;

	error.text[0] = '\0';
	assert_int_equal(fence_args_init(a, &driver, &error), 0);
	if (fence_args_parse_argv(a, argc, argv, &stop, &error) == 0) {
		assert_false(stop);
		return "";
	}
	return error.text;
}

TEST(command_line_options)
{
	char name[] = "fence_test", o[] = "-o", off[] = "off", a[] = "-a10.0.0.1";
	char timeout[] = "--power-timeout=7", v[] = "-v", old[] = "--ipaddr=::1";
	char p[] = "-p", secret[] = "hunter2", joined[] = "-phunter2",
	     with[] = "--password=hunter2";
	char frob[] = "--frob", stray[] = "hunter2";
	char empty[] = "--ip=", action[] = "--action=off";
	char *good[] = {name, o, off, a, timeout, v, NULL}, *olds[] = {name, old, NULL};
	char *none[] = {name, empty, action, NULL};
	char *bad1[] = {name, p, secret, NULL}, *bad2[] = {name, joined, NULL};
	char *bad3[] = {name, with, NULL}, *bad4[] = {name, frob, NULL}, *bad5[] = {name, o, NULL};
	char *bad6[] = {name, stray, NULL};
	char **const bad[] = {bad1, bad2, bad3};
	struct fence_args args;

	assert_string_equal(parse_command_line(&args, 6, good), "");
	assert_string_equal(fence_args_get_string(&args, "action"), "off");
	assert_string_equal(fence_args_get_string(&args, "ip"), "10.0.0.1");
	assert_int_equal(fence_args_get_duration_us(&args, "power_timeout"), 7000000);
	assert_true(fence_args_get_bool(&args, "verbose"));
	assert_string_equal(parse_command_line(&args, 2, olds), "");
	assert_string_equal(fence_args_get_string(&args, "ip"), "::1");
	/* An empty value must not consume the next argument. */
	assert_string_equal(parse_command_line(&args, 3, none), "");
	assert_null(fence_args_get_string(&args, "ip"));
	assert_string_equal(fence_args_get_string(&args, "action"), "off");
	for (size_t i = 0; i < FENCE_LENGTH(bad); i++) {
		const char *message = parse_command_line(&args, i == 0 ? 3 : 2, bad[i]);

		assert_non_null(strstr(message, "password on the command line"));
		assert_null(strstr(message, "hunter2"));
		assert_null(fence_args_get_string(&args, "password"));
	}
	/* The password is wiped from argv, so that ps no longer shows it. */
	assert_true(secret[0] == '\0' && joined[2] == '\0' && with[strlen("--password=")] == '\0');
	assert_non_null(strstr(parse_command_line(&args, 2, bad4), "argument 1 is not an option"));
	assert_non_null(strstr(parse_command_line(&args, 2, bad5), "option -o needs a value"));
	assert_string_equal(parse_command_line(&args, 2, bad6),
			    "argument 1 is not an option; see --help");
}

TEST(metadata_xml)
{
	char text[16384] = "";
	FILE *f = fmemopen(text, sizeof text - 1, "w");
	struct fence_error error;
	struct fence_args a;

	assert_non_null(f);
	assert_int_equal(fence_args_init(&a, &driver, &error), 0);
	fence_print_metadata_xml(&a, f);
	fclose(f);
	assert_non_null(strstr(text, "<longdesc>a &lt; b &amp; &quot;c&quot;</longdesc>"));
	assert_non_null(strstr(text, "<parameter name=\"action\" unique=\"0\" required=\"1\""));
	assert_non_null(strstr(text, "<parameter name=\"ip\" unique=\"0\" required=\"0\" "
				     "obsoletes=\"ipaddr\">"));
	assert_non_null(strstr(text, "<parameter name=\"passwd\" unique=\"0\" required=\"0\" "
				     "deprecated=\"1\">"));
	assert_non_null(strstr(text, "<option value=\"fast\" />"));
	assert_non_null(strstr(text, "<action name=\"off\" />"));
	assert_non_null(strstr(text, "<action name=\"validate-all\" />"));
	assert_null(strstr(text, "<action name=\"on\""));
}
