/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast config apply --offline`: checked, and put in its place. */
#include "include/config.h"
#include "tools/tools.h"
#include "util/file.h"
#include "util/log.h"

#include <errno.h>
#include <string.h>
#include <sysexits.h>

static bool agent_answers(const struct config *config)
{
	struct ctl_client *client = NULL;
	int r = ctl_client_connect(config->socket_path, &client);

	(void)ctl_client_free(client);
	return r >= 0;
}

/* With what agents have written into the former file. NULL: no memory. */
static char *keep_managed(const char *path, const char *text)
{
	_cleanup_free_ char *former = NULL;
	size_t n = 0;

	if (file_load(path, CONFIG_FILE_MAX, &former, &n, &(mode_t){0}) < 0)
		return strdup(text); /* there is none */
	return config_join(text, former);
}

static int put_in_place(const char *path, const char *text)
{
	int r = file_replace(path, text, strlen(text));

	if (r < 0) {
		log_err("cannot write %s: %s", path, strerror(-r));
		return r == -EACCES || r == -EPERM ? EX_NOPERM
		       : r == -ENOENT		   ? EX_NOINPUT
						   : EXIT_FAILURE;
	}
	log_notice("%s is replaced, the former one is %s.previous", path, path);
	return EX_OK;
}

int install_main(int argc, char **argv)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *text = NULL, *whole = NULL;
	const char *path = argc > 2 ? argv[2] : CONFIG_PATH;
	struct config *config = NULL;
	int r, code = EX_TEMPFAIL;

	if (argc < 2 || argc > 3 || !report)
		return EX_USAGE;
	r = config_load_keep(argv[1], &config, report, &text);
	config_report_write(report, argv[1], stderr);
	if (r < 0)
		return r == -EINVAL ? CHECK_EXIT_ERRORS : EX_NOINPUT;
	if (agent_answers(config))
		log_err("holdfastd runs on this node: apply it without --offline");
	else
		whole = keep_managed(path, text);
	if (whole)
		code = put_in_place(path, whole);
	(void)config_free(config);
	return code;
}
