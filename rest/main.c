/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Command-line parsing and entry point of holdfast-rest(8). */
#include "rest/privsep.h"

#include "include/config_key.h"
#include "rest/config.h"
#include "rest/settings.h"
#include "lib/util/file.h"
#include "lib/util/log.h"

#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

/* ---- --check and --print, which start no server and change no file ---- */

/*
 * Checks the account and certificate that the settings refer to. Log messages are added to `report`
 * without the program name.
 */
static int check_settings_as_root(struct rest_config *config, struct config_report *report)
{
	_cleanup_free_ char *captured = NULL;
	char *rest = NULL;
	size_t n = 0;
	FILE *out = open_memstream(&captured, &n);
	int r;

	if (!out)
		return -ENOMEM;
	log_set_output(out);
	r = settings_check(config);
	log_set_output(NULL);
	if (fclose(out) != 0)
		return -ENOMEM;
	for (char *line = strtok_r(captured, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
		config_report_add(report, r >= 0, 0, "%s", line + strcspn(line, " ") + 1);
	return r;
}

/*
 * Prints the result of --check or --print as JSON. `text` is the formatted configuration, or NULL
 * if the configuration has errors.
 */
static void print_check_json(const char *path, const char *text, const struct config_report *report)
{
	json_t *root = json_pack("{s:s, s:b, s:o, s:s*}", "file", path, "valid", text != NULL,
				 "problems", config_report_to_json(report), "config", text);

	(void)json_dumpf(root, stdout, JSON_INDENT(2));
	(void)fputc('\n', stdout);
	json_decref(root);
}

/*
 * Implements --check and, with `print`, --print. With `json`, the output is one object. Returns the
 * exit code.
 */
static int check_or_print_config(const char *path, bool print, bool json)
{
	struct config_report report = {0};
	struct rest_config *config = NULL;
	_cleanup_free_ char *text = NULL;
	int r = rest_config_read(path, &report, &config);

	if (r >= 0 && !print && geteuid() == 0) /* Only root can read all the files involved. */
		r = check_settings_as_root(config, &report);
	if (r >= 0)
		text = rest_config_format(config);
	(void)rest_config_free(config);
	if (json)
		print_check_json(path, text, &report);
	else
		config_report_write(&report, path, stderr);
	if (print && !json && text)
		(void)fputs(text, stdout);
	if (fflush(stdout) != 0 || ferror(stdout))
		return EX_IOERR;
	return r < 0 ? settings_exit_code(r) : EX_OK;
}

enum action { ACTION_RUN, ACTION_CHECK, ACTION_PRINT, ACTION_HELP, ACTION_VERSION };

static const char usage[] = "Usage: holdfast-rest [--config FILE] [--debug]\n"
			    "       holdfast-rest --check [--json] [--config FILE]\n"
			    "       holdfast-rest --print [--json] [--config FILE]\n\n"
			    "The API server of Holdfast.\n\n"
			    "  -c, --config FILE  settings file (default " REST_CONFIG_PATH ")\n"
			    "      --debug        enable debug logging\n"
			    "      --check        check the settings\n"
			    "      --print        print all settings\n"
			    "      --json         use JSON output for --check and --print\n"
			    "  -V, --version      print the version\n"
			    "  -h, --help         print this help\n";

struct arguments {
	enum action action;
	const char *config;
	bool json;
};

enum long_option { OPTION_DEBUG = 256, OPTION_CHECK, OPTION_PRINT, OPTION_JSON };

static const struct option options[] = {
	{"config", required_argument, NULL, 'c'},   {"debug", no_argument, NULL, OPTION_DEBUG},
	{"check", no_argument, NULL, OPTION_CHECK}, {"print", no_argument, NULL, OPTION_PRINT},
	{"json", no_argument, NULL, OPTION_JSON},   {"version", no_argument, NULL, 'V'},
	{"help", no_argument, NULL, 'h'},	    {NULL, 0, NULL, 0},
};

static int apply_option(int option, struct arguments *a)
{
	switch (option) {
	case 'c':
		a->config = optarg;
		return 0;
	case OPTION_DEBUG:
		log_set_level(LOG_LEVEL_DEBUG);
		return 0;
	case OPTION_CHECK:
		a->action = ACTION_CHECK;
		return 0;
	case OPTION_PRINT:
		a->action = ACTION_PRINT;
		return 0;
	case OPTION_JSON:
		a->json = true;
		return 0;
	case 'V':
		a->action = ACTION_VERSION;
		return 0;
	case 'h':
		a->action = ACTION_HELP;
		return 0;
	default:
		return -EINVAL;
	}
}

static int parse_arguments(int argc, char **argv, struct arguments *a)
{
	int option, r = 0;

	while (r >= 0 && (option = getopt_long(argc, argv, "c:Vh", options, NULL)) >= 0)
		r = apply_option(option, a);
	if (r >= 0 && optind < argc) {
		(void)fprintf(stderr, "holdfast-rest: unexpected argument \"%s\"\n", argv[optind]);
		r = -EINVAL;
	}
	if (r >= 0 && a->json && a->action == ACTION_RUN) {
		(void)fputs("holdfast-rest: --json requires --check or --print\n", stderr);
		r = -EINVAL;
	}
	if (r < 0)
		(void)fputs("Try 'holdfast-rest --help'.\n", stderr);
	return r;
}

static int flush_stdout(void)
{
	return fflush(stdout) == 0 ? EX_OK : EX_IOERR;
}

int main(int argc, char **argv)
{
	struct arguments a = {.action = ACTION_RUN, .config = REST_CONFIG_PATH};

	log_set_name("holdfast-rest");
	if (file_ensure_stdio_open() < 0)
		return EX_OSERR;
	if (parse_arguments(argc, argv, &a) < 0)
		return EX_USAGE;
	switch (a.action) {
	case ACTION_HELP:
		(void)fputs(usage, stdout);
		return flush_stdout();
	case ACTION_VERSION:
		(void)printf("holdfast-rest %s\n", HOLDFAST_VERSION);
		return flush_stdout();
	case ACTION_CHECK:
	case ACTION_PRINT:
		return check_or_print_config(a.config, a.action == ACTION_PRINT, a.json);
	case ACTION_RUN:
	default:
		return privsep_main(a.config, gateway_main);
	}
}
