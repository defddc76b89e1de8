/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The file jobs that holdfast-work runs for agent/daemon/worker_client.c. They may block on disks
 * and on other nodes.
 */
#include "agent/helpers/worker/worker.h"

#include "include/config_client.h"
#include "include/config_values.h"
#include "include/config_versions.h"
#include "include/config_key.h"
#include "include/config_tiebreakers.h"
#include "include/disk_audit.h"
#include "include/ipc/admin.h"
#include "include/varlink.h"
#include "include/resource.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/program.h"
#include "lib/util/watchdog.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define TEXT_MAX	 (1024 * 1024)
#define INPUT_MAX	 (3 * (TEXT_MAX + 1))
#define REPLY_TIMEOUT_US (10 * USEC_PER_SEC)

/* ---- input and output, in a shared memory file ---- */

/* Replaces the job's input with its reply. */
static int write_reply(const char *text, size_t n)
{
	if (ftruncate(STDIN_FILENO, 0) < 0 || lseek(STDIN_FILENO, 0, SEEK_SET) < 0)
		return -errno;
	return file_write_all(STDIN_FILENO, text, n);
}

static int reply_error(const char *format, ...) __attribute__((format(printf, 1, 2)));

static int reply_error(const char *format, ...)
{
	char text[PATH_MAX + 256];
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(text, sizeof text, format, ap);
	va_end(ap);
	/* if this fails, the exit code still reports the error */
	(void)write_reply(text, strlen(text));
	return 1;
}

static int join_path(char out[PATH_MAX], const char *directory, const char *name)
{
	return snprintf(out, PATH_MAX, "%s/%s", directory, name) >= PATH_MAX ? -ENAMETOOLONG : 0;
}

static int write_file_in_dir(const char *directory, const char *name, const char *text)
{
	char path[PATH_MAX];
	int r = join_path(path, directory, name);

	return r < 0 ? r : file_write_atomic(path, text, strlen(text), NULL);
}

/* ---- validating a configuration ---- */

static int job_check_config(char *const *, char *text)
{
	static struct config_report report;
	_cleanup_free_ char *lines = NULL;
	struct config *config = NULL;

	if (config_load_text("the new file", text, &config, &report) >= 0)
		(void)config_free(config);
	lines = config_report_to_lines(&report);
	return lines && write_reply(lines, strlen(lines)) >= 0 ? 0 : reply_error("out of memory");
}

static bool config_text_has_error(const char *text, char errmsg[static CONFIG_BRIEF_SIZE])
{
	static struct config_report report;
	struct config *config = NULL;

	if (config_load_text("the new file", text, &config, &report) >= 0) {
		(void)config_free(config);
		return false;
	}
	(void)config_report_first_error(&report, errmsg);
	return true;
}

/* ---- saving and discarding a pending configuration ---- */

bool etcd_is_reachable(const struct config *config, char errmsg[static ETCD_TEXT_SIZE])
{
	const struct etcd_round round = {.kind = ETCD_ROUND, .round = 1};
	struct etcd_reply reply = {.result = -EPIPE, .text = "holdfast-etcd failed"};
	struct etcd_settings settings = {0};
	char program[PATH_MAX], *argv[] = {(char[]){ETCD_PROGRAM}, NULL};
	int fds[2];

	if (!config_get_paired_site(config) || program_find_executable(ETCD_PROGRAM, program) < 0 ||
	    socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) < 0)
		/*
		 * Nothing to test: no site is paired, or the helper cannot be run. Do not reject
		 * the configuration for that.
		 */
		return true;
	/* the helper refuses an all-zero secret; any other value works for a read-only request */
	memset(settings.secret, 1, sizeof settings.secret);
	if (etcd_send_settings(fds[0], config, &settings) >= 0 &&
	    send(fds[0], &round, sizeof round, MSG_NOSIGNAL) >= 0 &&
	    shutdown(fds[0], SHUT_WR) >= 0 && program_run_and_wait(argv, fds[1], fds[1], -1) >= 0)
		(void)!recv(fds[0], &reply, sizeof reply, MSG_DONTWAIT);
	(void)close(fds[0]);
	(void)close(fds[1]);
	(void)snprintf(errmsg, ETCD_TEXT_SIZE, "%.*s", ETCD_TEXT_SIZE - 1, reply.text);
	return reply.result >= 0;
}

/*
 * Tests from this node that the arbiters, etcd and the quorum disk work with the new settings (C8).
 */
static void probe_tiebreakers(const struct config *config, unsigned int tiebreakers,
			      struct config_report *report)
{
	char errmsg[ETCD_TEXT_SIZE];
	size_t n_before;

	config_check_fips_probeable(config, report);
	if (tiebreakers & TIEBREAKER_ARBITER)
		config_ping_arbiters(config, true, report);
	if (tiebreakers & TIEBREAKER_ETCD && !etcd_is_reachable(config, errmsg))
		config_report_error(
			report, 0,
			"site: etcd is not reachable from this node, so this site could not "
			"become active: %s",
			errmsg);
	n_before = report->n;
	resource_check_quorum_disk(config, tiebreakers & TIEBREAKER_DISK, report);
	for (size_t i = n_before; tiebreakers & TIEBREAKER_DISK && i < report->n; i++) {
		report->problem[i].warning = false;
		report->errors++;
	}
}

/* Tests the device that this node would open with the cluster's watchdog (W7). */
static void probe_watchdog(const struct config *config, struct config_report *report)
{
	unsigned int timeout_s = (unsigned int)(config->watchdog.timeout_us / USEC_PER_SEC);
	const struct watchdog_times times = {.timeout_s = timeout_s, .max_s = timeout_s};
	char errmsg[WATCHDOG_ERRMSG_SIZE];

	if (!watchdog_is_usable(config->watchdog.device, times, errmsg))
		config_report_error(report, config->watchdog.line,
				    "cluster: watchdog: %s. See \"Enable the watchdog\" in the "
				    "service guide",
				    errmsg);
}

/* Counts the lines of `text` that also occur in `other`, and sets *first to the first of them. */
static unsigned int count_common_lines(const char *text, const char *other, const char **first)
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

/* The active and the previous configuration, with which an administrator's file is compared. */
struct config_history {
	const char *generation, *active, *previous;
};

/* Warns if `config` reverts part of the last configuration change (C9). */
static void warn_if_change_reverted(const struct config *config,
				    const struct config_history *history,
				    struct config_report *report)
{
	_cleanup_free_ struct config_report *ignored = calloc(1, sizeof *ignored);
	_cleanup_free_ char *back = NULL, *to = NULL;
	struct config *active = NULL, *previous = NULL;
	const char *first = "";
	unsigned int n = 0;

	if (ignored && config_load_text("the file", history->active, &active, ignored) >= 0 &&
	    config_load_text("the previous file", history->previous, &previous, ignored) >= 0 &&
	    previous->hash != active->hash) {
		back = config_format_differences(active, previous);
		to = config_format_differences(active, config);
	}
	if (back && to)
		n = count_common_lines(to, back, &first);
	if (n) {
		config_report_warning(
			report, 0,
			"the file reverts changes made by configuration %s (%u differences, such "
			"as: %.*s). If the file is outdated, start from the active configuration: "
			"holdfast config export",
			history->generation, n, (int)strcspn(first, "\n"), first);
		config_report_set_code(report, CONFIG_PROBLEM_REVERTS);
	}
	(void)config_free(active);
	(void)config_free(previous);
}

/*
 * Checks a configuration text against this machine. Returns the problems in the format of
 * config_report_to_lines(); the caller frees them.
 */
static char *check_config_on_this_node(const char *text, const char *changes,
				       const struct config_history *history)
{
	unsigned int tiebreakers = (unsigned int)strtoul(changes, NULL, 10);
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	struct config *config = NULL;

	if (!report)
		return NULL;
	if (config_load_validated_text(text, &config, report) < 0)
		/* not expected, because the caller has just validated this text */
		return strdup("");
	if (history)
		warn_if_change_reverted(config, history, report);
	probe_tiebreakers(config, tiebreakers, report);
	if (tiebreakers & TIEBREAKER_WATCHDOG)
		probe_watchdog(config, report);
	disk_audit_changes(config, changes, report);
	if (!(tiebreakers & TIEBREAKER_DISK))
		config_check_quorum_device(config, report);
	config_check_local_machine(config, 0, report);
	/*
	 * Run the general validation last, so that its warnings cannot fill the report before an
	 * error is added.
	 */
	config_validate(config, report);
	config_report_sort(report);
	(void)config_free(config);
	return config_report_to_lines(report);
}

/* `args` has the changes to test, and then a generation or NULL. */
static int job_try_config(char *const *args, char *text)
{
	struct config_history history = {.generation = args[1]};
	char errmsg[CONFIG_BRIEF_SIZE];
	_cleanup_free_ char *found = NULL;

	/*
	 * Validate the text again, because this node's watchdog setting and paths were substituted
	 * after the first validation.
	 */
	if (config_text_has_error(text, errmsg))
		return reply_error("%s", errmsg);
	if (history.generation) {
		history.active = strchr(text, '\0') + 1;
		history.previous = strchr(history.active, '\0') + 1;
	}
	found = check_config_on_this_node(text, args[0], history.generation ? &history : NULL);
	return found && write_reply(found, strlen(found)) >= 0 ? 0 : reply_error("out of memory");
}

static int job_save_pending(char *const *args, char *text)
{
	int r = job_try_config(args + 1, text);

	if (r != 0)
		return r;
	r = write_file_in_dir(args[0], CONFIG_PENDING, text);
	if (r < 0)
		return reply_error("cannot write %s in %s: %s", CONFIG_PENDING, args[0],
				   strerror(-r));
	return 0;
}

static int job_discard_pending(char *const *args, char *)
{
	char path[PATH_MAX];

	if (join_path(path, args[0], CONFIG_PENDING) < 0)
		return reply_error("%s: the path is too long", args[0]);
	if (unlink(path) < 0 && errno != ENOENT)
		return reply_error("cannot remove %s: %s", path, strerror(errno));
	return write_reply("", 0) < 0;
}

static int job_hash_config_file(char *const *args, char *text)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *file = NULL, *joined = NULL;
	struct config *config = NULL;
	char hash[24];
	size_t n = 0;

	if (report && file_load(args[0], TEXT_MAX, &file, &n, &(mode_t){0}) >= 0)
		joined = config_replace_managed_part(file, text);
	if (!joined || config_load_text(args[0], joined, &config, report) < 0)
		return reply_error("%s has errors", args[0]);
	(void)snprintf(hash, sizeof hash, "%016" PRIx64, config->hash);
	(void)config_free(config);
	return write_reply(hash, strlen(hash)) < 0;
}

static int job_list_config_warnings(char *const *args, char *text)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *found = NULL;
	struct config *config = NULL;
	struct stat st;
	size_t n = 0;
	FILE *out;

	if (!report || config_load_text(args[0], text, &config, report) < 0)
		return reply_error("out of memory");
	config_check_local_machine(config, stat(args[0], &st) < 0 ? 0 : st.st_mode, report);
	(void)config_free(config);
	if (strcmp(args[1], "log") == 0)
		config_report_log(report, args[0]);
	out = open_memstream(&found, &n);
	for (size_t i = 0; out && i < report->n; i++)
		(void)fprintf(out, "%s\n", report->problem[i].text);
	return out && fclose(out) == 0 && write_reply(found, n) >= 0 ? 0
								     : reply_error("out of memory");
}

static int job_find_missing_prereqs(char *const *, char *text)
{
	_cleanup_free_ char *found = NULL;
	size_t n = 0;
	FILE *out = open_memstream(&found, &n);

	if (!out)
		return reply_error("out of memory");
	prereq_scan_run(text, out);
	return fclose(out) == 0 && write_reply(found, n) >= 0 ? 0 : reply_error("out of memory");
}

/* The installed holdfast-once does the check, because a restart would run that version. */
static int job_check_restart(char *const *args, char *)
{
	char path[PATH_MAX];
	int r = program_find_executable(ADMIN_PROGRAM, path);

	if (r >= 0 && (dup2(STDIN_FILENO, STDOUT_FILENO) < 0 ||
		       execl(path, ADMIN_PROGRAM, "--check-restart", args[0], args[1], NULL) < 0))
		r = -errno;
	return reply_error("cannot run " ADMIN_PROGRAM ": %s. %s", strerror(-r),
			   r == -EIO ? "Check the system disk" : "Reinstall Holdfast");
}

static int job_read_fill_levels(char *const *, char *text)
{
	_cleanup_free_ char *readings = NULL;
	size_t n = 0;
	FILE *out = open_memstream(&readings, &n);

	if (!out)
		return reply_error("out of memory");
	fill_read_all(text, out);
	if (fclose(out) != 0)
		return reply_error("out of memory");
	return write_reply(readings, n) < 0;
}

static int job_read_system_disks(char *const *args, char *)
{
	struct system_disk_reading readings[SYSTEM_DISK_ROLE_COUNT_];

	system_disk_read_all(args[0], readings);
	return write_reply((const char *)readings, sizeof readings) < 0;
}

static int job_read_machine(char *const *args, char *)
{
	struct machine_reading reading;

	machine_read_all(args[0], args[1], &reading);
	return write_reply((const char *)&reading, sizeof reading) < 0;
}

static int save_file_and_reply(const char *directory, const char *name, const char *text)
{
	int r = write_file_in_dir(directory, name, text);

	if (r < 0)
		return reply_error("cannot write %s in %s: %s", name, directory, strerror(-r));
	return write_reply("", 0) < 0;
}

static int job_save_fence_ledger(char *const *args, char *text)
{
	return save_file_and_reply(args[0], FENCE_LEDGER_FILE, text);
}

static int job_save_revoked_tokens(char *const *args, char *text)
{
	return save_file_and_reply(args[0], REVOKED_TOKENS_FILE, text);
}

/* ---- installing a configuration ---- */

static int write_applied_marker(char *const *args)
{
	char text[256];

	(void)snprintf(text, sizeof text, "generation %s\nhash %s\nwall_us %s\n", args[2], args[3],
		       args[4]);
	return write_file_in_dir(args[0], CONFIG_APPLIED, text);
}

/*
 * Saves a second copy of the section that the daemons maintain, so that it survives when an
 * administrator replaces the configuration file.
 */
static int save_managed_section(const char *directory, const char *text)
{
	_cleanup_free_ char *managed = config_replace_managed_part("", text);

	if (!managed)
		return -ENOMEM;
	return *managed ? write_file_in_dir(directory, CONFIG_MANAGED_FILE, managed) : 0;
}

/*
 * Returns the file at `path` with its daemon-maintained section taken from `text`. This preserves
 * edits that an administrator has not applied yet.
 */
static char *merge_with_admin_file(const char *path, const char *text)
{
	_cleanup_free_ char *file = NULL;
	size_t n = 0;

	if (file_load(path, TEXT_MAX, &file, &n, &(mode_t){0}) < 0)
		return strdup(text);
	return config_replace_managed_part(file, text);
}

/*
 * Writes the configuration file, together with config.applied and config.managed. config.applied is
 * written first. In the opposite order, a crash in between would make the new configuration file
 * look like a manual edit.
 */
static int install_config_file(char *const *args, const char *text, bool managed)
{
	_cleanup_free_ char *contents = NULL;
	int r;

	if (!*text)
		return reply_error("the configuration is empty");
	contents = managed ? merge_with_admin_file(args[1], text) : strdup(text);
	if (!contents)
		return reply_error("out of memory");
	r = write_applied_marker(args);
	if (r >= 0)
		r = save_managed_section(args[0], text);
	if (r < 0)
		return reply_error("cannot write %s in %s: %s", CONFIG_APPLIED, args[0],
				   strerror(-r));
	/* The backup is for the administrator's last change, which this one has not touched. */
	r = managed ? config_rewrite_file(args[1], contents)
		    : config_replace_file(args[1], contents);
	return r < 0 ? reply_error("cannot write %s: %s", args[1], strerror(-r))
		     : job_discard_pending(args, NULL);
}

static int job_store_version(char *const *args, char *text)
{
	int r = config_versions_add(args[0], text);

	return r < 0 ? reply_error("cannot write in %s: %s", args[0], strerror(-r))
		     : write_reply("", 0) < 0;
}

static int job_install_config(char *const *args, char *text)
{
	return install_config_file(args, text, false);
}

static int job_install_managed_section(char *const *args, char *text)
{
	return install_config_file(args, text, true);
}

/* ---- fetching a configuration from a peer ---- */

static void free_client_ptr(struct varlink_client **client)
{
	*client = varlink_client_free(*client);
}

/* Fetches the chunk at offset `at`. Returns 1 if more follows, 0 at the end, or -errno. */
static int fetch_config_chunk(struct varlink_client *client, const char *hash, size_t at, FILE *out)
{
	json_t *reply = NULL;
	const char *text;
	json_int_t total;
	size_t n;
	int r = varlink_client_call(client, "io.holdfast.Agent.ConfigGet",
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

static int fetch_config_text(struct varlink_client *client, const char *hash, FILE *out)
{
	int r = 1;

	while (r > 0) {
		long at = ftell(out);

		if (at < 0 || at > TEXT_MAX)
			return -EFBIG;
		r = fetch_config_chunk(client, hash, (size_t)at, out);
	}
	return r;
}

static int reply_if_valid_config(const char *text, size_t n)
{
	char errmsg[CONFIG_BRIEF_SIZE];

	if (config_text_has_error(text, errmsg))
		return reply_error("%s", errmsg);
	return write_reply(text, n) < 0 ? reply_error("out of memory") : 0;
}

static int job_fetch_config(char *const *args, char *)
{
	_cleanup_(free_client_ptr) struct varlink_client *client = NULL;
	char error[VARLINK_HOST_ERROR_SIZE] = "";
	_cleanup_free_ char *text = NULL;
	size_t size = 0;
	FILE *out;
	int r = varlink_client_connect_host(args[0], args[1], error, &client);

	if (r < 0)
		return reply_error("%s", *error ? error : strerror(-r));
	out = open_memstream(&text, &size);
	if (!out)
		return reply_error("out of memory");
	r = fetch_config_text(client, args[2], out);
	if (fclose(out) != 0 && r >= 0)
		r = -ENOMEM;
	if (r == -EREMOTEIO)
		return reply_error("%s does not have the requested configuration (%s)", args[1],
				   varlink_client_error(client));
	if (r < 0)
		return reply_error("%s: %s", args[1], strerror(-r));
	return reply_if_valid_config(text, size);
}

/* ---- command line ---- */

int file_jobs_main(int argc, char **argv)
{
	static const struct {
		const char *verb;
		size_t n;
		int (*run)(char *const *args, char *text);
	} verbs[] = {{"keep", 2, job_save_pending},
		     {"forget", 1, job_discard_pending},
		     {"install", 5, job_install_config},
		     {"version", 1, job_store_version},
		     {"hash", 1, job_hash_config_file},
		     {"fetch", 3, job_fetch_config},
		     {"missing", 0, job_find_missing_prereqs},
		     {"restart", 2, job_check_restart},
		     {"change", 5, job_install_managed_section},
		     {"warnings", 2, job_list_config_warnings},
		     {"keep", 3, job_save_pending},
		     {"try", 1, job_try_config},
		     {"try", 2, job_try_config},
		     {"check", 0, job_check_config},
		     {"disks", 1, job_read_system_disks},
		     {"fill", 0, job_read_fill_levels},
		     {"machine", 2, job_read_machine},
		     {"tokens", 1, job_save_revoked_tokens},
		     {"fence", 1, job_save_fence_ledger}};
	_cleanup_free_ char *text = NULL;
	size_t n;

	if (lseek(STDIN_FILENO, 0, SEEK_SET) < 0 ||
	    file_read_all(STDIN_FILENO, INPUT_MAX, &text, &n) < 0)
		return reply_error("out of memory");
	for (size_t i = 0; argc > 1 && i < sizeof verbs / sizeof *verbs; i++)
		if (strcmp(argv[1], verbs[i].verb) == 0 && (size_t)argc - 2 == verbs[i].n)
			return verbs[i].run(argv + 2, text);
	(void)reply_error("unknown file operation");
	return 64;
}
