/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The other side of files.c, in holdfast-work: it may wait for disks and other nodes. */
#include "agent/fence/ledger.h"
#include "agent/files/files.h"

#include "include/config_take.h"
#include "include/config_key.h"
#include "include/deciders.h"
#include "include/disk_audit.h"
#include "agent/machine/missing.h"
#include "agent/peers/etcd.h"
#include "include/ctl.h"
#include "include/resource.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/program.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define TEXT_MAX	 (1024 * 1024)
#define INPUT_MAX	 (3 * (TEXT_MAX + 1))
#define REPLY_TIMEOUT_US (10 * USEC_PER_SEC)

/* ---- the shared memory ---- */

/* Puts the answer in the place of the text. */
static int answer(const char *text, size_t n)
{
	if (ftruncate(STDIN_FILENO, 0) < 0 || lseek(STDIN_FILENO, 0, SEEK_SET) < 0)
		return -errno;
	return file_write_all(STDIN_FILENO, text, n);
}

static int fail(const char *format, ...) __attribute__((format(printf, 1, 2)));

static int fail(const char *format, ...)
{
	char text[PATH_MAX + 256];
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(text, sizeof text, format, ap);
	va_end(ap);
	(void)answer(text, strlen(text)); /* if that fails, the exit code has to do */
	return 1;
}

static int join(char out[PATH_MAX], const char *directory, const char *name)
{
	return snprintf(out, PATH_MAX, "%s/%s", directory, name) >= PATH_MAX ? -ENAMETOOLONG : 0;
}

static int put(const char *directory, const char *name, const char *text)
{
	char path[PATH_MAX];
	int r = join(path, directory, name);

	return r < 0 ? r : file_put(path, text, strlen(text), NULL);
}

/* ---- check ---- */

static int check(char *const *, char *text)
{
	static struct config_report report;
	_cleanup_free_ char *lines = NULL;
	struct config *config = NULL;

	if (config_load_text("the new file", text, &config, &report) >= 0)
		(void)config_free(config);
	lines = config_report_to_lines(&report);
	return lines && answer(lines, strlen(lines)) >= 0 ? 0 : fail("no memory");
}

static bool has_error(const char *text, char why[static CONFIG_BRIEF_SIZE])
{
	static struct config_report report;
	struct config *config = NULL;

	if (config_load_text("the new file", text, &config, &report) >= 0) {
		(void)config_free(config);
		return false;
	}
	(void)config_report_brief(&report, why);
	return true;
}

/* ---- keep, forget ---- */

bool etcd_answers(const struct config *config, char why[static ETCD_TEXT_SIZE])
{
	const struct etcd_round round = {.kind = ETCD_ROUND, .round = 1};
	struct etcd_reply reply = {.result = -EPIPE, .text = "the process that asks it has failed"};
	struct etcd_settings settings = {0};
	char program[PATH_MAX], *argv[] = {(char[]){ETCD_PROGRAM}, NULL};
	int fds[2];

	if (!config_partner(config) || program_find(ETCD_PROGRAM, program) < 0 ||
	    socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) < 0)
		return true; /* nobody asks it either; that is said elsewhere */
	memset(settings.secret, 1, sizeof settings.secret); /* any will do for this question */
	if (etcd_send_settings(fds[0], config, &settings) >= 0 &&
	    send(fds[0], &round, sizeof round, MSG_NOSIGNAL) >= 0 &&
	    shutdown(fds[0], SHUT_WR) >= 0 && program_complete(argv, fds[1], fds[1], -1) >= 0)
		(void)!recv(fds[0], &reply, sizeof reply, MSG_DONTWAIT);
	(void)close(fds[0]);
	(void)close(fds[1]);
	(void)snprintf(why, ETCD_TEXT_SIZE, "%.*s", ETCD_TEXT_SIZE - 1, reply.text);
	return reply.result >= 0;
}

/* Rule C8: tries arbiters, etcd and quorum disk with the new settings, from this node. */
static void try_deciders(const struct config *config, unsigned int deciders,
			 struct config_report *report)
{
	char why[ETCD_TEXT_SIZE];
	size_t known;

	config_check_probes(config, report);
	if (deciders & DECIDER_ARBITER)
		config_try_arbiters(config, true, report);
	if (deciders & DECIDER_ETCD && !etcd_answers(config, why))
		config_report_error(
			report, 0,
			"site: etcd does not answer this node, so this site could not be "
			"active: %s",
			why);
	known = report->n;
	resource_check_quorum_disk(config, deciders & DECIDER_DISK, report);
	for (size_t i = known; deciders & DECIDER_DISK && i < report->n; i++) {
		report->problem[i].warning = false;
		report->errors++;
	}
}

/* How many lines of `text` are also in `other`; the first one. */
static unsigned int count_common(const char *text, const char *other, const char **first)
{
	unsigned int count = 0;

	for (size_t n; *text; text += n + (text[n] == '\n')) {
		const char *at = other;

		n = strcspn(text, "\n");
		while (*at && (strncmp(at, text, n) != 0 || (at[n] != '\n' && at[n])))
			at += strcspn(at, "\n") + (at[strcspn(at, "\n")] == '\n');
		if (!*at || n == 0)
			continue;
		if (count++ == 0)
			*first = text;
	}
	return count;
}

/* What a file that people bring is compared with. */
struct past {
	const char *generation, *in_force, *former;
};

/* Rule C9: warns if `config` takes back something that the last change made. */
static void check_return(const struct config *config, const struct past *past,
			 struct config_report *report)
{
	_cleanup_free_ struct config_report *ignored = calloc(1, sizeof *ignored);
	_cleanup_free_ char *back = NULL, *to = NULL;
	struct config *in_force = NULL, *former = NULL;
	const char *first = "";
	unsigned int n = 0;

	if (ignored && config_load_text("the file", past->in_force, &in_force, ignored) >= 0 &&
	    config_load_text("the former file", past->former, &former, ignored) >= 0 &&
	    former->hash != in_force->hash) {
		back = config_differences(in_force, former);
		to = config_differences(in_force, config);
	}
	if (back && to)
		n = count_common(to, back, &first);
	if (n)
		config_report_warning(
			report, 0,
			"it takes back what configuration %s changed (%u of the differences, such "
			"as: %.*s). If it is an old copy, begin with a new one: "
			"holdfast config export",
			past->generation, n, (int)strcspn(first, "\n"), first);
	(void)config_free(in_force);
	(void)config_free(former);
}

/* The warnings of a text, and what this machine lacks for it, as config_report_to_lines(). */
static char *look_around(const char *text, const char *changes, const struct past *past)
{
	unsigned int deciders = (unsigned int)strtoul(changes, NULL, 10);
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	struct config *config = NULL;

	if (!report)
		return NULL;
	if (config_take_text(text, &config, report) < 0)
		return strdup(""); /* the agent would not have had it kept */
	if (past)
		check_return(config, past, report);
	try_deciders(config, deciders, report);
	disk_audit_changes(config, changes, report);
	if (!(deciders & DECIDER_DISK))
		config_check_quorum_device(config, report);
	config_check_surroundings(config, 0, report);
	config_check(config, report); /* last: warnings must not take the place of an error */
	config_report_sort(report);
	(void)config_free(config);
	return config_report_to_lines(report);
}

static int keep_and_look(char *const *args, const char *text, const struct past *past)
{
	char why[CONFIG_BRIEF_SIZE];
	_cleanup_free_ char *found = NULL;
	int r;

	/* It was checked, but before this node's own watchdog and paths were put in. */
	if (has_error(text, why))
		return fail("%s", why);
	r = put(args[0], CONFIG_PENDING, text);
	if (r < 0)
		return fail("cannot write %s in %s: %s", CONFIG_PENDING, args[0], strerror(-r));
	found = look_around(text, args[1], past);
	return found && answer(found, strlen(found)) >= 0 ? 0 : fail("no memory");
}

static int keep(char *const *args, char *text)
{
	return keep_and_look(args, text, NULL);
}

static int keep_of_people(char *const *args, char *text)
{
	const char *in_force = strchr(text, '\0') + 1;

	return keep_and_look(args, text,
			     &(struct past){args[2], in_force, strchr(in_force, '\0') + 1});
}

static int forget(char *const *args, char *)
{
	char path[PATH_MAX];

	if (join(path, args[0], CONFIG_PENDING) < 0)
		return fail("%s: the path is too long", args[0]);
	if (unlink(path) < 0 && errno != ENOENT)
		return fail("cannot remove %s: %s", path, strerror(errno));
	return answer("", 0) < 0;
}

static int hash_file(char *const *args, char *text)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *file = NULL, *joined = NULL;
	struct config *config = NULL;
	char hash[24];
	size_t n = 0;

	if (report && file_load(args[0], TEXT_MAX, &file, &n, &(mode_t){0}) >= 0)
		joined = config_join(file, text);
	if (!joined || config_load_text(args[0], joined, &config, report) < 0)
		return fail("%s has errors", args[0]);
	(void)snprintf(hash, sizeof hash, "%016" PRIx64, config->hash);
	(void)config_free(config);
	return answer(hash, strlen(hash)) < 0;
}

static int find_warnings(char *const *args, char *text)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *found = NULL;
	struct config *config = NULL;
	struct stat st;
	size_t n = 0;
	FILE *out;

	if (!report || config_load_text(args[0], text, &config, report) < 0)
		return fail("no memory");
	config_check_surroundings(config, stat(args[0], &st) < 0 ? 0 : st.st_mode, report);
	(void)config_free(config);
	if (strcmp(args[1], "log") == 0)
		config_report_log(report, args[0]);
	out = open_memstream(&found, &n);
	for (size_t i = 0; out && i < report->n; i++)
		(void)fprintf(out, "%s\n", report->problem[i].text);
	return out && fclose(out) == 0 && answer(found, n) >= 0 ? 0 : fail("no memory");
}

static int find_missing(char *const *, char *text)
{
	_cleanup_free_ char *found = NULL;
	size_t n = 0;
	FILE *out = open_memstream(&found, &n);

	if (!out)
		return fail("no memory");
	missing_find(text, out);
	return fclose(out) == 0 && answer(found, n) >= 0 ? 0 : fail("no memory");
}

static int save_fence_ledger(char *const *args, char *text)
{
	int r = put(args[0], FENCE_LEDGER_FILE, text);

	if (r < 0)
		return fail("cannot write %s in %s: %s", FENCE_LEDGER_FILE, args[0], strerror(-r));
	return answer("", 0) < 0;
}

/* ---- install ---- */

static int write_applied(char *const *args)
{
	char text[256];

	(void)snprintf(text, sizeof text, "generation %s\nhash %s\nwall_us %s\n", args[2], args[3],
		       args[4]);
	return put(args[0], CONFIG_APPLIED, text);
}

/* What agents write is kept here as well: it must not be lost with a file that people replace. */
static int write_managed(const char *directory, const char *text)
{
	_cleanup_free_ char *managed = config_join("", text);

	if (!managed)
		return -ENOMEM;
	return *managed ? put(directory, CONFIG_MANAGED_FILE, managed) : 0;
}

/* The file at `path` with the part of `text` that agents write. Somebody may have changed the rest
 * of the file, and not applied it yet. */
static char *beside_people(const char *path, const char *text)
{
	_cleanup_free_ char *file = NULL;
	size_t n = 0;

	if (file_load(path, TEXT_MAX, &file, &n, &(mode_t){0}) < 0)
		return strdup(text);
	return config_join(file, text);
}

/* What was applied is written first: with a new file and without it the text would look as if
 * somebody had changed it by hand. */
static int put_in_place(char *const *args, const char *text, bool managed)
{
	_cleanup_free_ char *whole = NULL;
	int r;

	if (!*text)
		return fail("there is no text");
	whole = managed ? beside_people(args[1], text) : strdup(text);
	if (!whole)
		return fail("no memory");
	r = write_applied(args);
	if (r >= 0)
		r = write_managed(args[0], text);
	if (r < 0)
		return fail("cannot write %s in %s: %s", CONFIG_APPLIED, args[0], strerror(-r));
	r = file_replace(args[1], whole, strlen(whole));
	return r < 0 ? fail("cannot write %s: %s", args[1], strerror(-r)) : forget(args, NULL);
}

static int install(char *const *args, char *text)
{
	return put_in_place(args, text, false);
}

static int change(char *const *args, char *text)
{
	return put_in_place(args, text, true);
}

/* ---- fetch ---- */

static void cleanup_client(struct ctl_client **client)
{
	*client = ctl_client_free(*client);
}

/* One part of the text, from `at` on. 1: there is more, 0: that was all. */
static int fetch_part(struct ctl_client *client, const char *hash, size_t at, FILE *out)
{
	json_t *reply = NULL;
	const char *text;
	json_int_t total;
	size_t n;
	int r = ctl_client_call(client, "io.holdfast.Agent.ConfigGet",
				json_pack("{s:s, s:I}", "hash", hash, "offset", (json_int_t)at),
				REPLY_TIMEOUT_US, &reply);

	if (r < 0)
		return r;
	text = json_string_value(json_object_get(reply, "text"));
	total = json_integer_value(json_object_get(reply, "total"));
	n = text ? strlen(text) : 0;
	if (!text || total <= 0 || total > TEXT_MAX || (n == 0 && at < (size_t)total))
		r = -EBADMSG;
	else if (fwrite(text, 1, n, out) != n)
		r = -ENOMEM;
	else
		r = at + n < (size_t)total;
	json_decref(reply);
	return r;
}

static int fetch_all(struct ctl_client *client, const char *hash, FILE *out)
{
	int r = 1;

	while (r > 0) {
		long at = ftell(out);

		if (at < 0 || at > TEXT_MAX)
			return -EFBIG;
		r = fetch_part(client, hash, (size_t)at, out);
	}
	return r;
}

static int answer_checked(const char *text, size_t n)
{
	char why[CONFIG_BRIEF_SIZE];

	if (has_error(text, why))
		return fail("%s", why);
	return answer(text, n) < 0 ? fail("no memory") : 0;
}

static int fetch(char *const *args, char *)
{
	_cleanup_(cleanup_client) struct ctl_client *client = NULL;
	char error[CTL_HOST_ERROR_SIZE] = "";
	_cleanup_free_ char *text = NULL;
	size_t size = 0;
	FILE *out;
	int r = ctl_client_connect_host(args[0], args[1], error, &client);

	if (r < 0)
		return fail("%s", *error ? error : strerror(-r));
	out = open_memstream(&text, &size);
	if (!out)
		return fail("no memory");
	r = fetch_all(client, args[2], out);
	if (fclose(out) != 0 && r >= 0)
		r = -ENOMEM;
	if (r == -EREMOTEIO)
		return fail("%s does not have it (%s)", args[1], ctl_client_error(client));
	if (r < 0)
		return fail("%s: %s", args[1], strerror(-r));
	return answer_checked(text, size);
}

/* ---- the command line ---- */

int files_main(int argc, char **argv)
{
	static const struct {
		const char *verb;
		size_t n;
		int (*run)(char *const *args, char *text);
	} verbs[] = {{"keep", 2, keep},
		     {"forget", 1, forget},
		     {"install", 5, install},
		     {"hash", 1, hash_file},
		     {"fetch", 3, fetch},
		     {"missing", 0, find_missing},
		     {"change", 5, change},
		     {"warnings", 2, find_warnings},
		     {"keep", 3, keep_of_people},
		     {"check", 0, check},
		     {"fence", 1, save_fence_ledger}};
	_cleanup_free_ char *text = NULL;
	size_t n;

	if (lseek(STDIN_FILENO, 0, SEEK_SET) < 0 ||
	    file_read_all(STDIN_FILENO, INPUT_MAX, &text, &n) < 0)
		return fail("no memory");
	for (size_t i = 0; argc > 1 && i < sizeof verbs / sizeof *verbs; i++)
		if (strcmp(argv[1], verbs[i].verb) == 0 && (size_t)argc - 2 == verbs[i].n)
			return verbs[i].run(argv + 2, text);
	(void)fail("there is no such work on files");
	return 64;
}
