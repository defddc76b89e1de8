/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What is written, and started, when all machines have agreed. */
#include "setup/internal.h"

#include "include/proc.h"
#include "util/file.h"
#include "util/log.h"
#include "util/why.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define PROGRAM_US	 (90 * USEC_PER_SEC)
#define INSTALL_NAME_MAX 48

/* ---- files ---- */

bool install_takes(const char *name)
{
	size_t n =
		strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.");

	return strcmp(name, SETUP_KEY) == 0 || strcmp(name, SETUP_CONFIG) == 0 ||
	       (*name != '.' && !name[n] && n > strlen(SETUP_SECRET) && n < INSTALL_NAME_MAX &&
		strcmp(name + n - strlen(SETUP_SECRET), SETUP_SECRET) == 0);
}

static int install(const char *name, const char *text, char why[SETUP_WHY])
{
	char path[64];
	int r;

	if (!install_takes(name) || !text)
		return say_why(why, SETUP_WHY, -EINVAL, "the other machine sent an invalid file");
	(void)snprintf(path, sizeof path, SETUP_FOLDER "/%s", name);
	r = file_replace(path, text, strlen(text));
	/* Passwords stand elsewhere, and everybody may check what he wants to change. */
	if (r >= 0 && chmod(path, strcmp(name, SETUP_CONFIG) == 0 ? 0644 : 0600) < 0)
		r = -errno;
	return r < 0 ? say_why(why, SETUP_WHY, r, "cannot write %s: %s", path, strerror(-r)) : 0;
}

static void undo(const char *name)
{
	char path[64], previous[80];

	(void)snprintf(path, sizeof path, SETUP_FOLDER "/%s", name);
	(void)snprintf(previous, sizeof previous, "%s.previous", path);
	if (install_takes(name) && rename(previous, path) < 0)
		(void)unlink(path);
}

void install_undo(const json_t *files)
{
	json_t *all = (json_t *)files; /* it only reads */

	for (void *i = json_object_iter(all); i; i = json_object_iter_next(all, i))
		undo(json_object_iter_key(i));
}

int install_files(const json_t *files, char why[SETUP_WHY])
{
	json_t *all = (json_t *)files, *done = json_object();
	int r = 0;

	if (mkdir(SETUP_FOLDER, 0755) < 0 && errno != EEXIST)
		r = say_why(why, SETUP_WHY, -errno, "cannot make " SETUP_FOLDER ": %s",
			    strerror(errno));
	for (void *i = json_object_iter(all); i && r >= 0; i = json_object_iter_next(all, i)) {
		const char *name = json_object_iter_key(i);
		json_t *text = json_object_iter_value(i);

		r = install(name, json_string_value(text), why);
		if (r >= 0)
			(void)json_object_set(done, name, text);
	}
	if (r < 0)
		install_undo(done);
	json_decref(done);
	return r;
}

/* ---- programs of the system ---- */

/* The last it said is in `said`. */
static int run(char *const argv[], char said[SETUP_WHY])
{
	struct proc_program program = {.name = argv[0], .argv = argv, .limit_us = PROGRAM_US};
	struct proc_output output = {.data = said, .size = SETUP_WHY / 2};
	int r = proc_run(&program, &output);

	said[output.n] = '\0';
	said[strcspn(said, "\n")] = '\0';
	return r;
}

#define RUN(said, ...) run((char *[]){__VA_ARGS__, NULL}, said)

void install_firewall(const struct options *options)
{
	char said[SETUP_WHY] = "", line[SETUP_ANSWER_SIZE] = "";

	if (RUN(said, "firewall-cmd", "--state") != 0 ||
	    RUN(said, "firewall-cmd", "--quiet", "--query-service=holdfast") == 0)
		return;
	if (options->asks &&
	    ask_line("Let the nodes reach each other through firewalld (service holdfast)? [Y/n]",
		     false, line) >= 0 &&
	    (line[0] == 'n' || line[0] == 'N'))
		return;
	if (RUN(said, "firewall-cmd", "--quiet", "--permanent", "--add-service=holdfast") == 0 &&
	    RUN(said, "firewall-cmd", "--quiet", "--reload") == 0)
		(void)printf("firewalld lets Holdfast pass: service holdfast\n");
	else
		log_warning("firewalld does not take the service holdfast: %s. Let UDP port %d and "
			    "TCP port %d pass",
			    said, SETUP_HEARTBEATS, SETUP_PORT);
}

int install_start(char why[SETUP_WHY])
{
	char said[SETUP_WHY] = "";
	int r;

	if (access("/run/systemd/system", F_OK) < 0) {
		(void)printf("systemd does not run here. Start holdfastd on this machine\n");
		return 0;
	}
	r = RUN(said, "systemctl", "enable", "--quiet", "--now", "holdfast");
	if (r == 0)
		return 0;
	return say_why(why, SETUP_WHY, -EIO,
		       "holdfastd did not start: %.300s. For the reason: journalctl -u holdfast",
		       *said ? said : "systemctl failed");
}
