/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast config edit`: opens a copy of the active configuration in an editor and applies it. */
#include "cli/call.h"
#include "cli/commands/change.h"
#include "cli/commands/config.h"
#include "cli/text.h"
#include "lib/util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define DRAFT_NAME "/holdfast.conf"

/*
 * Writes the configuration, which may contain secrets, to a temporary file. It is in a private
 * directory, because editors create backups and replace files with their own permissions.
 */
static void write_draft(struct cli *cli, const char *text, char ret[static PATH_MAX])
{
	_cleanup_close_ int fd = -1;
	int r;

	snprintf(ret, PATH_MAX - strlen(DRAFT_NAME), "%s/holdfast-XXXXXX",
		 getenv("TMPDIR") ?: "/tmp");
	if (mkdtemp(ret)) {
		memcpy(ret + strlen(ret), DRAFT_NAME, sizeof DRAFT_NAME);
		fd = open(ret, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	}
	r = fd < 0 ? -errno : file_write_all(fd, text, strlen(text));
	if (r < 0)
		cli_fail_exit(cli, CLI_FAILED, "CannotWrite", "cannot write %s: %s", ret,
			      strerror(-r));
}

/* The directory stays if the editor has left other files in it. */
static void remove_draft(char *path)
{
	(void)unlink(path);
	(void)rmdir(dirname(path));
}

/*
 * Runs the editor and returns whether it exited successfully. The editor is started through a
 * shell, because $EDITOR may contain options.
 */
static bool run_editor(const char *path)
{
	static const char script[] =
		"eval \"${VISUAL:-${EDITOR:-$(command -v editor || echo vi)}}\" '\"$1\"'";
	void (*handler)(int);
	int status = -1;
	pid_t pid;

	(void)fflush(NULL);
	pid = fork();
	if (pid == 0) {
		(void)execl("/bin/sh", "sh", "-c", script, "sh", path, (char *)NULL);
		_exit(CLI_FAILED);
	}
	handler = signal(SIGINT, SIG_IGN); /* Leave Ctrl-C to the editor. */
	if (pid > 0)
		(void)waitpid(pid, &status, 0);
	(void)signal(SIGINT, handler);
	return status == 0;
}

static bool file_has_text(const char *path, const char *text)
{
	_cleanup_free_ char *found = NULL;
	size_t n;

	return file_load_input(path, CONFIG_TEXT_MAX + 1, &found, &n, NULL) >= 0 &&
	       n == strlen(text) && memcmp(found, text, n) == 0;
}

/*
 * Exits with an error if the active configuration changed while the editor was open, because
 * applying the draft would silently undo that change.
 */
static void fail_if_config_changed(struct cli *cli, const char *original, const char *path)
{
	struct cli quiet = cli_copy_quiet(cli);
	_cleanup_free_ char *active = config_fetch_text(&quiet);

	if (!active || strcmp(active, original) != 0)
		cli_fail_exit(cli, CLI_FAILED, "Changed",
			      "%s, so nothing was applied. Your version is in %s",
			      active ? "the configuration was changed while you were editing"
				     : "the active configuration cannot be read",
			      path);
}

static enum cli_exit apply_draft(struct cli *cli, const struct cli_args *args, const char *path,
				 const char *original)
{
	const struct cli_command *apply = cli_find_command("config", "apply");
	struct cli_args forwarded = {
		.options = apply->options, .arg = {path}, .userdata = original};

	for (size_t i = 0; apply->options[i].name; i++)
		for (size_t k = 0; args->options[k].name; k++)
			if (strcmp(apply->options[i].name, args->options[k].name) == 0)
				forwarded.value[i] = args->value[k];
	return cli_run_function_in_child(cli, apply->run, &forwarded, true);
}

static bool is_active_text(const struct cli *cli, const char *text)
{
	struct cli quiet = cli_copy_quiet(cli);
	_cleanup_free_ char *active = config_fetch_text(&quiet);

	return active && strcmp(active, text) == 0;
}

enum cli_exit cli_config_edit(struct cli *cli, const struct cli_args *args)
{
	_cleanup_free_ char *original = NULL;
	struct cli nonfatal = cli_copy_nonfatal(cli);
	char path[PATH_MAX];
	enum cli_exit code;

	call_redirect_to_member(cli, cli->err);
	original = config_fetch_text(cli);
	write_draft(cli, original, path);
	do {
		if (!run_editor(path))
			cli_fail_exit(
				cli, CLI_FAILED, "EditorFailed",
				"the editor ($VISUAL or $EDITOR) failed, so nothing was applied. "
				"Your version is in %s",
				path);
		if (file_has_text(path, original)) {
			remove_draft(path);
			fputs("the configuration was not modified\n", cli_progress_stream(cli));
			return cli->json ? cli_print_json(cli, json_pack("{s:b}", "applied", false))
					 : CLI_OK;
		}
		fail_if_config_changed(cli, original, path);
		code = apply_draft(cli, args, path, original);
	} while (code != CLI_OK && cli->interactive && !cli->json &&
		 confirm_prompt(&nonfatal, "", "Edit the configuration again") == CLI_OK);
	/* A draft that differs only in its comments has not been installed. */
	if (code == CLI_OK && !is_active_text(cli, original))
		remove_draft(path);
	else
		text_printf(cli->err, "Your version is in %s\n", path);
	return code;
}
