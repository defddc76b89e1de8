/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The checks of `holdfast config check` that depend on this machine. They may block. */
#include "include/config_guests.h"
#include "include/ipc/disk.h"
#include "lib/resource/disk.h"
#include "lib/resource/inspect/disk_timeout.h"
#include "lib/resource/env.h"
#include "lib/resource/fip_routed.h"
#include "lib/resource/nfs.h"
#include "lib/resource/ocf.h"
#include "lib/resource/systemd_internal.h"
#include "lib/resource/driver.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/program.h"
#include "lib/util/systemd_bus.h"

#include <dirent.h>

#define TEST_US		     (10 * USEC_PER_SEC)
#define CONNECTIONS_CHECK_US (5 * USEC_PER_SEC)
#define UNIT_QUERY_US	     (2 * USEC_PER_SEC) /* for all units together, if the bus hangs */
#define FILE_MAX	     ((size_t)1 << 20)
/*
 * The recommended value of start_retries for a resource that runs drbdadm. Each retry takes at
 * least 0.5 s, and DRBD's `ping-int` is 10 s by default.
 */
#define RETRIES 20

/* ---- disks ---- */

/* Runs holdfast-disk and frees `argv`. Returns true, with the reason, if it reports a failure. */
static bool disk_helper_reports_failure(char **argv, char ret_errmsg[static PROC_TEXT_SIZE])
{
	char printed[1024];
	struct proc_output output = {.data = printed, .size = sizeof printed};
	struct proc_program program = {
		.argv = argv, .timeout_us = TEST_US, .dies_with_parent = true};
	struct proc_watch watch = {.result.outcome = PROC_NOT_RUN};

	if (argv) {
		proc_watch_start(&watch, &program, &output);
		proc_watch_wait(&watch);
	}
	(void)exec_env_free(argv);
	proc_find_failure_reason(printed, output.n, DISK_REASON, ret_errmsg);
	return watch.result.outcome == PROC_EXITED && watch.result.code == DISK_FAILED;
}

/*
 * Warns if the disk does not support SCSI reservations. The problem would otherwise go unnoticed
 * until a failover.
 */
static void test_reservation(const struct config *config, const struct resource_config *r,
			     struct config_report *report)
{
	char errmsg[PROC_TEXT_SIZE];

	if (disk_helper_reports_failure(disk_build_argv(r, "test", config, NULL), errmsg))
		config_warning(report, CONFIG_RESOURCE, r, "reservation: %s", errmsg);
	else if (config_parks_group(config, r->group) &&
		 disk_helper_reports_failure(disk_build_argv(r, "aptpl", config, NULL), errmsg))
		config_warning(report, CONFIG_RESOURCE, r,
			       "%s, so group \"%s\" is restarted after a network outage in spite "
			       "of its park_timeout",
			       errmsg, config->groups[r->group].name);
}

/*
 * Warns if the quorum disk does not match the configuration. The function is in this file because
 * holdfast-disk also handles the quorum disk.
 */
void resource_check_quorum_disk(const struct config *config, bool must_be_there,
				struct config_report *report)
{
	const struct quorum_disk_config *disk = &config->quorum_disk;
	char path[PATH_MAX], errmsg[PROC_TEXT_SIZE];
	struct env_builder b;

	/*
	 * An inaccessible device is skipped if `must_be_there` is false.
	 * config_check_quorum_device() reports inaccessible devices.
	 */
	if (!disk->device || (!must_be_there && access(disk->device, R_OK) < 0) ||
	    program_find_executable(DISK_PROGRAM, path) < 0)
		return;
	b = env_builder_init(NULL);
	env_add(&b, "%s", path);
	env_add(&b, "compare");
	env_add(&b, "device=%s", disk->device);
	env_add(&b, "cluster=%s", config->cluster_name);
	env_add(&b, "id=%s", disk->id);
	if (disk_helper_reports_failure(env_builder_finish(&b), errmsg))
		config_report_warning(report, disk->line, "quorum_disk: %s", errmsg);
}

/*
 * A file system can be unmounted only after its I/O has completed or timed out. Warns if that can
 * take longer than stop_timeout.
 */
static void check_disk_io_timeout(const struct resource_config *r, struct config_report *report)
{
	static const char kind[] = "device ";
	const struct disk_priv *priv = r->priv;
	unsigned int stop_s = (unsigned int)(r->stop_timeout_us / USEC_PER_SEC);
	char file[RESOURCE_PREREQ_SIZE], path[PATH_MAX], time[24] = "indefinitely";
	struct disk_io_timeout timeout;

	if (!realpath(r->type->get_prerequisite(r, 0, file) ? file + strlen(kind) : priv->device,
		      path))
		return; /* the disk is not attached to this machine */
	disk_find_io_timeout("/sys", strrchr(path, '/') + 1, &timeout);
	if (timeout.longest_s <= stop_s)
		return;
	if (timeout.longest_s != DISK_TIMEOUT_INFINITE)
		(void)snprintf(time, sizeof time, "for %u s", (unsigned int)timeout.longest_s);
	config_warning(
		report, CONFIG_RESOURCE, r,
		"if this node loses the disk, I/O blocks %s, which is longer than stop_timeout "
		"(%u s). The group would then fail to stop and could not fail over. Raise "
		"stop_timeout, or limit the wait: echo %u >%s",
		time, stop_s, stop_s / 2 / timeout.tries + 1, timeout.setting);
}

static void inspect_disks(const struct config *config, struct config_report *report)
{
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		/*
		 * Skip a file system on a replicated volume: other nodes do not wait for its stop
		 * (U10).
		 */
		if (r->type != &resource_disk || disk_is_on_volume(r->priv))
			continue;
		check_disk_io_timeout(r, report);
		if (resource_uses_reservation(r) && geteuid() == 0)
			test_reservation(config, r, report);
	}
}

/* ---- connections ---- */

/* Returns whether a failover would lose the tracked connections. If so, `ret_errmsg` says why. */
static bool is_conntrack_sync_broken(char ret_errmsg[static PROC_TEXT_SIZE])
{
	char path[PATH_MAX];
	char *argv[] = {path, "check", NULL};
	const struct proc_program program = {
		.argv = argv, .timeout_us = CONNECTIONS_CHECK_US, .dies_with_parent = true};
	struct proc_output output = {.data = ret_errmsg, .size = PROC_TEXT_SIZE - 1};
	struct proc_watch watch;

	if (program_find_executable(CONNECTIONS_PROGRAM, path) < 0)
		return false;
	proc_watch_start(&watch, &program, &output);
	proc_watch_wait(&watch);
	ret_errmsg[output.n] = '\0';
	ret_errmsg[strcspn(ret_errmsg, "\n")] = '\0';
	return watch.result.outcome == PROC_EXITED && watch.result.code != 0;
}

/* Warns if a failover would lose the tracked connections. Only the local node is checked. */
static void inspect_connections(const struct config *config, struct config_report *report)
{
	char errmsg[PROC_TEXT_SIZE];

	for (uint16_t i = 0; i < config->n_resources; i++)
		if (config->resources[i].type == &resource_connections &&
		    is_conntrack_sync_broken(errmsg))
			config_warning(report, CONFIG_RESOURCE, &config->resources[i],
				       "a failover from or to this node would drop all "
				       "connections: %s",
				       errmsg);
}

/* ---- NFS servers ---- */

/* Warns about the settings of the local node that would harm the NFS server. */
static void inspect_nfs_server(const struct config *config, const struct resource_config *r,
			       struct config_report *report)
{
	char printed[4096], *rest = printed;
	char **argv = nfs_build_argv(r, "inspect", config);
	const struct proc_program program = {
		.argv = argv, .timeout_us = TEST_US, .dies_with_parent = true};
	struct proc_output output = {.data = printed, .size = sizeof printed - 1};
	const char *line;

	if (!argv)
		return;
	(void)proc_run_and_wait(&program, &output);
	(void)exec_env_free(argv);
	printed[output.n] = '\0';
	while ((line = strsep(&rest, "\n")))
		if (*line)
			config_warning(report, CONFIG_RESOURCE, r, "%.400s", line);
}

/* ---- guests (G34a) ---- */

/* Warns if the first program of the unit's ExecStart= leaves the work to an engine. */
static void inspect_unit_program(sd_bus *bus, const struct resource_config *r,
				 struct config_report *report)
{
	_cleanup_(sd_bus_message_unrefp) sd_bus_message *m = NULL;
	_cleanup_free_ char *path = NULL;
	const char *program, *client;

	if (sd_bus_path_encode(UNIT_PREFIX, r->type->get_unit(r), &path) < 0 ||
	    sd_bus_get_property(bus, MANAGER_NAME, path, SERVICE_INTERFACE, "ExecStart", NULL, &m,
				"a(sasbttttuii)") < 0 ||
	    sd_bus_message_enter_container(m, 'a', NULL) <= 0 ||
	    sd_bus_message_enter_container(m, 'r', "sasbttttuii") <= 0 ||
	    sd_bus_message_read(m, "s", &program) <= 0)
		return;
	client = guest_find_client(basename(program)).command;
	/* Podman has no daemon, and its units are made to contain their containers. */
	if (client && strcmp(client, "podman") != 0)
		config_warn_unverifiable_guest(report, r, client);
}

static void inspect_units_of_guests(const struct config *config, struct config_report *report)
{
	_cleanup_(sd_bus_close_unrefp) sd_bus *bus = NULL;
	ha_time until = ha_time_add(clock_boottime(), UNIT_QUERY_US);

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (r->type != &resource_systemd || !r->verify_stop || r->everywhere)
			continue;
		if (ha_time_reached(until, clock_boottime()) ||
		    (!bus && systemd_bus_open(&bus) < 0))
			return;
		(void)sd_bus_set_method_call_timeout(bus, UNIT_QUERY_US);
		inspect_unit_program(bus, r, report);
	}
}

/* ---- DRBD resources that were set up for Pacemaker and are started by a command ---- */

/* Returns whether this file mentions crm-fence-peer outside a comment. */
static bool file_calls_crm_fence_peer(const char *path)
{
	_cleanup_free_ char *text = NULL;
	mode_t mode;
	size_t n;

	if (file_load(path, FILE_MAX, &text, &n, &mode) < 0)
		return false;
	for (const char *at = text; (at = strstr(at, "crm-fence-peer")); at++) {
		const char *line = at;

		while (line > text && line[-1] != '\n')
			line--;
		if (!memchr(line, '#', (size_t)(at - line)))
			return true;
	}
	return false;
}

static bool runs_drbdadm(const struct resource_config *r)
{
	const char suffix[] = "/drbdadm";
	char need[RESOURCE_PREREQ_SIZE];
	size_t n;

	if (r->type != &resource_exec || !resource_exec.get_prerequisite(r, 0, need))
		return false;
	n = strlen(need);
	return n >= sizeof suffix && strcmp(need + n - (sizeof suffix - 1), suffix) == 0;
}

void resource_check_drbd_config(const struct config *config, const char *directory,
				struct config_report *report)
{
	struct dirent **files = NULL;
	char path[512], found[512] = "";
	int n = scandir(directory, &files, NULL, alphasort);

	for (int i = 0; i < n; i++) {
		(void)snprintf(path, sizeof path, "%.200s/%.250s", directory, files[i]->d_name);
		free(files[i]);
		if (!found[0] && file_calls_crm_fence_peer(path))
			(void)snprintf(found, sizeof found, "%s", path);
	}
	free(files);
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (!runs_drbdadm(r))
			continue;
		if (r->start_retries < RETRIES)
			config_report_warning(
				report, r->line,
				"resource \"%s\": DRBD may take 10 s to notice that the other "
				"node has failed, and the resource cannot start until then. Add "
				"start_retries = %d",
				r->name, RETRIES);
		if (found[0])
			config_report_warning(
				report, r->line,
				"resource \"%s\": DRBD calls crm-fence-peer when a node is lost "
				"(%.200s), which fails without Pacemaker. Then DRBD stops all "
				"writes, and no failover works. Use holdfast-fence-peer (see "
				"holdfast-from-pacemaker(7)) or a Holdfast volume instead",
				r->name, found);
	}
}

void resource_check_on_machine(const struct config *config, struct config_report *report)
{
	resource_check_drbd_config(config, "/etc/drbd.d", report);
	ocf_check_agents(config, report);
	fip_routed_check_on_machine(config, report);
	inspect_disks(config, report);
	inspect_connections(config, report);
	config_check_undeclared_guests(config, report);
	inspect_units_of_guests(config, report);
	for (uint16_t i = 0; i < config->n_resources; i++)
		if (config->resources[i].type == &resource_nfs)
			inspect_nfs_server(config, &config->resources[i], report);
}
