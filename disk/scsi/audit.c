/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Checks the storage stack below a shared disk for `config check`, `config apply` and `disk init`
 * (docs/shared-disk.md).
 */
#include "disk/scsi/audit.h"

#include "disk/scsi/backing.h"
#include "disk/scsi/multipath_conf.h"
#include "disk/scsi/stack.h"
#include "include/lvm.h"
#include "include/proc.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* limit on a tool's output; large, because `multipath -t` has an entry for each map */
#define OUTPUT_SIZE	 ((size_t)1 << 20)
#define QUORUM_DEFAULT_S 5
#define QUORUM_MAX_S	 600 /* the longest quorum disk timeout that the configuration accepts */
/*
 * Seconds added to the expected I/O stall after a path failure, to allow for the retry and for
 * scheduling delays.
 */
#define STALL_MARGIN_S	2
#define STALL_ADVISED_S 30
/* recommended time to queue I/O without a path; covers a typical controller restart */
#define QUEUE_ADVISED_S 60
#define RECONFIGURE	"/etc/multipath.conf, then run: multipathd reconfigure"

static void report_finding(const struct audit *a, enum disk_finding kind, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

static void report_finding(const struct audit *a, enum disk_finding kind, const char *format, ...)
{
	char text[512];
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	a->report(kind, text, a->userdata);
}

/*
 * Runs a reporting command. Returns the result of proc_run_command(); if that is 0, *ret is the
 * allocated output.
 */
static int capture_command_output(const struct audit *a, const char *const argv[], char **ret)
{
	_cleanup_free_ char *text = malloc(OUTPUT_SIZE);
	struct proc_output output = {.discard_stderr = true, .data = text, .size = OUTPUT_SIZE - 1};
	const struct proc_program program = {.argv = (char *const *)(uintptr_t)argv,
					     .timeout_us = a->tool_limit_us};
	int r = text ? proc_run_command(&program, &output) : -ENOMEM;

	if (r != 0)
		return r;
	text[output.n] = '\0';
	*ret = TAKE_PTR(text);
	return 0;
}

/* ---- timeouts ---- */

/*
 * Returns the shortest quorum disk timeout that tolerates an I/O stall of `stall_s` seconds. A node
 * that runs alone starts renewing its disk lock after a fifth of the timeout (docs/design/disk.md,
 * B4), and loses quorum if the renewal has not completed by half of the timeout (B10). A cycle may
 * therefore stall for three tenths of the timeout.
 */
static uint64_t min_quorum_timeout_s(uint64_t stall_s)
{
	return (stall_s * 10 + 2) / 3;
}

static unsigned int propose_quorum_timeout_s(unsigned int stall_s)
{
	uint64_t seconds = (min_quorum_timeout_s((uint64_t)stall_s + STALL_MARGIN_S) + 4) / 5 * 5;

	if (stall_s == 0)
		return QUORUM_DEFAULT_S;
	return seconds > QUORUM_MAX_S ? QUORUM_MAX_S : (unsigned int)seconds;
}

static const char *format_stall_duration(char ret[static 32], unsigned int seconds)
{
	if (seconds == STACK_FOREVER)
		return "indefinitely";
	(void)snprintf(ret, 32, "for %u s", seconds);
	return ret;
}

static void check_path_stall(const struct audit *a, const struct stack_lun *lun)
{
	const struct stack_stall *stall = &lun->stall;
	char buffer[32];
	const char *time = format_stall_duration(buffer, stall->seconds);

	if (stall->seconds <= STALL_ADVISED_S)
		return;
	if (stall->transport == STACK_OTHER) {
		report_finding(
			a, DISK_FINDING_ADVICE,
			"if path %s of map %s fails, I/O stalls %s. Lower the SCSI timeout of each "
			"path, permanently with a udev rule: echo 30 >/sys/block/%s/device/timeout",
			stall->path, lun->map, time, stall->path);
		return;
	}
	if (stall->detect_s > STALL_ADVISED_S / 2)
		report_finding(
			a, DISK_FINDING_ADVICE,
			"if iSCSI path %s of map %s fails, I/O stalls %s, because NOP-Outs are "
			"off or slow. Run iscsiadm -m node -o update -n "
			"'node.conn[0].timeo.noop_out_interval' -v 5, repeat it for "
			"noop_out_timeout, and log in again",
			stall->path, lun->map, time);
	if (stall->seconds == STACK_FOREVER ||
	    stall->seconds - stall->detect_s > STALL_ADVISED_S / 2)
		report_finding(
			a, DISK_FINDING_ADVICE,
			"if %s path %s of map %s fails, I/O stalls %s. Set \"fast_io_fail_tmo "
			"5\" in the overrides section of " RECONFIGURE,
			stall->transport == STACK_ISCSI ? "iSCSI" : "Fibre Channel", stall->path,
			lun->map, time);
}

static void check_quorum_timeout(const struct audit *a, unsigned int stall_s)
{
	uint64_t least_s = min_quorum_timeout_s(stall_s);
	char time[32], fix[80] = "Shorten the timeouts of the paths";

	if (!a->timeout_us || a->timeout_us >= least_s * USEC_PER_SEC)
		return;
	if (least_s <= QUORUM_MAX_S)
		(void)snprintf(fix, sizeof fix, "Set timeout = \"%us\"",
			       propose_quorum_timeout_s(stall_s));
	report_finding(
		a, DISK_FINDING_ADVICE,
		"the timeout is too short for %s: the failure of one path stalls I/O %s, and the "
		"last remaining node would lose quorum and stop its groups or be reset. %s",
		a->device, format_stall_duration(time, stall_s), fix);
}

/* ---- the device and its paths ---- */

/*
 * Returns whether the device name depends on the order in which disks are discovered. That is true
 * of kernel names, and of the names that multipath's user_friendly_names generates.
 */
static bool has_unstable_name(const char *device)
{
	static const char friendly[] = "/dev/mapper/mpath";
	size_t n = sizeof friendly - 1;

	if (strncmp(device, friendly, n) == 0)
		return device[n] >= 'a' && device[n] <= 'z' && strlen(device + n) <= 2;
	return strncmp(device, "/dev/dm-", 8) == 0;
}

static void check_lun_paths(const struct audit *a, const struct stack_lun *lun)
{
	if (*lun->claimed_by)
		report_finding(a, DISK_FINDING_UNUSABLE,
			       "%s uses %s, which is only one path of the multipath map %s. Use "
			       "/dev/mapper/%s, or a partition of that map",
			       a->device, lun->name, lun->claimed_by, lun->claimed_by);
	else if (!*lun->map && lun->n_paths > 1)
		report_finding(
			a, DISK_FINDING_ADVICE,
			"%s uses %s, one of %u paths to a LUN that has no multipath map, so it "
			"fails if that path fails. Start multipathd, run \"multipath -a /dev/%s; "
			"multipath\", and use the map",
			a->device, lun->name, lun->n_paths, lun->name);
	if (!*lun->map)
		return;
	if (lun->n_paths < 2)
		report_finding(
			a, DISK_FINDING_ADVICE,
			"map %s has %s. Connect this node to every portal or fabric of the array, "
			"and check the result with: multipath -ll %s",
			lun->map, lun->n_paths ? "only one path" : "no path", lun->map);
	if (has_unstable_name(a->device))
		report_finding(
			a, DISK_FINDING_ADVICE,
			"the name %s may refer to a different LUN on another node. Give the map "
			"an alias in /etc/multipath.conf on every node, or use "
			"/dev/disk/by-id/dm-uuid-mpath-%s",
			a->device, lun->wwid);
	check_path_stall(a, lun);
}

static void add_and_check_device(const struct audit *a, struct stack *stack)
{
	int r = stack_add_device(stack, a->device);

	if (r == -ENOENT)
		report_finding(
			a, DISK_FINDING_MISSING,
			"%s does not exist. Correct the name, or connect the disk (lsblk and "
			"multipath -ll list the disks). A logical volume needs lvm = true",
			a->device);
	else if (r == -ENOTBLK)
		report_finding(a, DISK_FINDING_UNUSABLE,
			       "%s is not a block device. Specify a disk that is listed by lsblk",
			       a->device);
	else if (r < 0)
		report_finding(a, DISK_FINDING_UNKNOWN,
			       "cannot examine %s: %s. Run the check as root", a->device,
			       strerror(-r));
	else if (!a->quorum && stack->has_logical_volume && stack->n > 0 &&
		 (*stack->lun[0].map || stack->lun[0].stall.transport != STACK_OTHER))
		report_finding(
			a, DISK_FINDING_ADVICE,
			"%s is on a logical volume that stays active on every node, where its "
			"mapping becomes stale after lvextend or pvmove. Specify the volume as "
			"/dev/GROUP/NAME and set lvm = true",
			a->device);
}

/* ---- multipathd ---- */

struct multipath_output {
	char *maps;   /* multipathd's list of maps; NULL: multipathd does not respond */
	char *daemon; /* the configuration that multipathd has loaded, or NULL */
	char *files;  /* the configuration that mpathpersist will read, or NULL */
};

static void check_map_queueing(const struct audit *a, const struct stack_lun *lun,
			       const struct multipath_output *output)
{
	struct multipath_settings settings;
	unsigned int checks, advised;
	enum multipath_queueing queueing =
		multipath_queueing_parse(output->maps, lun->name, &checks);
	uint64_t limit_s = a->timeout_us / USEC_PER_SEC, queue_s;
	/*
	 * The other nodes wait for this node's stop (rule E13), even if the queued I/O cannot be
	 * made to fail (E14). Queueing should therefore end within stop_timeout.
	 */
	bool must_stop = limit_s > 0;

	(void)multipath_conf_parse(output->daemon ?: "", lun->wwid, &settings);
	queue_s = must_stop && limit_s / 2 < QUEUE_ADVISED_S ? limit_s / 2 : QUEUE_ADVISED_S;
	advised = (unsigned int)(queue_s / settings.polling_interval_s) ?: 1;
	queue_s = (uint64_t)checks * settings.polling_interval_s;
	if (queueing == MULTIPATH_MAP_UNKNOWN)
		report_finding(
			a, a->reservation ? DISK_FINDING_NOT_READY : DISK_FINDING_ADVICE,
			"multipathd does not manage map %s, so a failed path is never restored. "
			"Run: multipath -a %s; multipathd reconfigure",
			lun->map, lun->wwid);
	else if (a->quorum)
		return; /* on the quorum disk, I/O that hangs is as safe as I/O that fails (B1) */
	else if (queueing == MULTIPATH_QUEUE_FOREVER)
		report_finding(
			a, DISK_FINDING_ADVICE,
			"map %s queues I/O without limit when it has no path (no_path_retry "
			"queue), so services hang until a path returns or Holdfast fails their "
			"I/O. Set \"no_path_retry %u\" in the overrides section of " RECONFIGURE,
			lun->map, advised);
	else if (queueing == MULTIPATH_QUEUE_NEVER)
		report_finding(
			a, DISK_FINDING_ADVICE,
			"map %s fails I/O as soon as it has no path, so a restart of the array "
			"restarts the group. Set \"no_path_retry %u\" in the overrides section "
			"of " RECONFIGURE,
			lun->map, advised);
	else if (must_stop && queue_s > limit_s)
		report_finding(
			a, DISK_FINDING_ADVICE,
			"map %s queues I/O for %llu s when it has no path. That is longer than "
			"stop_timeout. Set \"no_path_retry %u\" in the overrides section "
			"of " RECONFIGURE,
			lun->map, (unsigned long long)queue_s, advised);
}

/*
 * Checks that "reservation_key file" is set both in the configuration files, which mpathpersist
 * reads, and in the running multipathd, which registers the paths that return (rule E9).
 */
static void check_reservation_key(const struct audit *a, const struct stack_lun *lun,
				  const struct multipath_output *output)
{
	struct multipath_settings files, daemon;
	bool has_files = multipath_conf_parse(output->files ?: "", lun->wwid, &files);
	bool has_daemon = multipath_conf_parse(output->daemon ?: "", lun->wwid, &daemon);

	if (!has_files)
		report_finding(
			a, DISK_FINDING_UNKNOWN,
			"cannot read the reservation_key of map %s. To diagnose the problem, run: "
			"multipath -t",
			lun->map);
	else if (files.key != MULTIPATH_KEY_FILE)
		report_finding(a, DISK_FINDING_NOT_READY,
			       "map %s cannot be reserved, because it has %s reservation_key. "
			       "Set \"reservation_key file\" in the %s section of " RECONFIGURE,
			       lun->map, files.key == MULTIPATH_KEY_FIXED ? "a fixed" : "no",
			       files.key_is_per_map ? "multipaths" : "defaults");
	else if (has_daemon && daemon.key != MULTIPATH_KEY_FILE)
		report_finding(a, DISK_FINDING_NOT_READY,
			       "map %s cannot be reserved, because multipathd has not loaded "
			       "\"reservation_key file\" yet. Run: multipathd reconfigure",
			       lun->map);
}

static void check_multipath_settings(const struct audit *a, const struct stack *stack,
				     const char *first_map)
{
	static const char *const maps[] = {"multipathd",	  "show", "maps", "raw", "format",
					   MULTIPATH_MAPS_FORMAT, NULL};
	static const char *const daemon[] = {"multipathd", "show", "config", "local", NULL};
	static const char *const files[] = {"multipath", "-t", NULL};
	enum disk_finding kind = a->reservation ? DISK_FINDING_NOT_READY : DISK_FINDING_ADVICE;
	struct multipath_output output = {0};
	int r = capture_command_output(a, maps, &output.maps);

	if (r == -ENOENT) {
		report_finding(a, kind,
			       "map %s needs multipathd. Install the package multipath-tools",
			       first_map);
		return;
	}
	if (r != 0)
		report_finding(a, kind,
			       "multipathd is not responding, so a failed path of map %s is never "
			       "restored%s. Run: systemctl enable multipathd; "
			       "systemctl restart multipathd",
			       first_map, a->reservation ? " and the map cannot be reserved" : "");
	else if (!a->quorum)
		(void)capture_command_output(a, daemon, &output.daemon);
	if (a->reservation)
		(void)capture_command_output(a, files, &output.files);
	for (size_t i = 0; i < stack->n; i++) {
		if (*stack->lun[i].map && output.maps)
			check_map_queueing(a, &stack->lun[i], &output);
		if (*stack->lun[i].map && a->reservation)
			check_reservation_key(a, &stack->lun[i], &output);
	}
	free(output.maps);
	free(output.daemon);
	free(output.files);
}

/* ---- LVM ---- */

#define LVM_ERROR_SIZE 112

struct logical_volume {
	char group[LVM_NAME_SIZE], name[LVM_NAME_SIZE];
};

/*
 * Runs an LVM reporting command for the volume group. With --readonly, LVM takes no lock and does
 * not repair the metadata, which another node may own.
 */
static int query_lvm(const struct audit *a, const struct logical_volume *volume,
		     const char *program, const char *fields, char **ret)
{
	const char *const argv[] = {
		program, "--readonly", "--noheadings",	      "--separator", "|", "-o",
		fields,	 "--config",   lvm_config_argument(), volume->group, NULL};

	return capture_command_output(a, argv, ret);
}

/*
 * Repeats an LVM reporting command that has failed, and returns its first error message in the form
 * " (LVM: ...)", or "" if there is none.
 */
static const char *quote_lvm_error(const struct audit *a, const struct logical_volume *volume,
				   const char *command, char ret[static LVM_ERROR_SIZE])
{
	const char *const argv[] = {command,	   "--readonly", "--config", lvm_config_argument(),
				    volume->group, NULL};
	const struct proc_program program = {.argv = (char *const *)(uintptr_t)argv,
					     .timeout_us = a->tool_limit_us};
	char text[4096], *rest = text;
	struct proc_output output = {.data = text, .size = sizeof text - 1};

	if (proc_run_command(&program, &output) <= 0)
		return "";
	text[output.n] = '\0';
	for (const char *line; (line = strsep(&rest, "\n"));) {
		/* LVM indents its messages, but not its remarks on inherited descriptors. */
		if (strncmp(line, "  ", 2) != 0 || strstr(line, "WARNING:"))
			continue;
		(void)snprintf(ret, LVM_ERROR_SIZE, " (LVM: %.100s)", line + 2);
		return ret;
	}
	return "";
}

/*
 * Reports a system ID, which Pacemaker's LVM-activate sets to keep other nodes out. Holdfast never
 * changes the ID, so only one node could start the resource. Returns whether there is an ID.
 */
static bool check_system_id(const struct audit *a, const struct logical_volume *volume,
			    enum disk_finding kind)
{
	char id[LVM_GROUP_SIZE];

	if (!lvm_read_system_id(volume->group, a->tool_limit_us, id))
		return false;
	report_finding(
		a, kind,
		"volume group %s has the LVM system ID %.64s, so only that host can activate "
		"it. When no other cluster manager uses the volume group any more, run on "
		"that host: vgchange --systemid '' %s",
		volume->group, id, volume->group);
	return true;
}

/*
 * Returns whether activation/auto_activation_volume_list in lvm.conf allows the volume to be
 * activated automatically. Tags are not resolved.
 */
static bool lvm_conf_allows_autoactivation(const struct audit *a,
					   const struct logical_volume *volume)
{
	static const char *const argv[] = {"lvmconfig", "activation/auto_activation_volume_list",
					   NULL};
	char group[LVM_NAME_SIZE + 2], both[2 * LVM_NAME_SIZE + 2];
	_cleanup_free_ char *list = NULL;

	if (capture_command_output(a, argv, &list) != 0)
		return true; /* the list is not set, so all volumes are allowed */
	(void)snprintf(group, sizeof group, "\"%s\"", volume->group);
	(void)snprintf(both, sizeof both, "\"%s/%s\"", volume->group, volume->name);
	return strstr(list, group) || strstr(list, both);
}

/* Returns the rest of the line whose first field is `name`, or NULL. Modifies `lines`. */
static const char *find_lvs_row(char *lines, const char *name)
{
	for (char *line; (line = strsep(&lines, "\n"));) {
		line += strspn(line, " ");
		if (strcmp(strsep(&line, "|"), name) == 0)
			return line ?: "";
	}
	return NULL;
}

static void check_logical_volume(const struct audit *a, const struct logical_volume *volume)
{
	_cleanup_free_ char *rows = NULL;
	int r = query_lvm(a, volume, "lvs", "lv_name,lv_autoactivation,vg_autoactivation", &rows);
	bool has_property = r == 0; /* LVM has the autoactivation property since version 2.03.12 */
	char error[LVM_ERROR_SIZE];
	const char *row;

	if (r > 0)
		r = query_lvm(a, volume, "lvs", "lv_name", &rows);
	if (r != 0) {
		report_finding(a, DISK_FINDING_UNKNOWN,
			       "cannot list the logical volumes of %s%s. To diagnose the problem, "
			       "run: lvs %s",
			       volume->group, r > 0 ? quote_lvm_error(a, volume, "lvs", error) : "",
			       volume->group);
		return;
	}
	row = find_lvs_row(rows, volume->name);
	if (!row) {
		report_finding(
			a, DISK_FINDING_MISSING,
			"volume group %s has no logical volume %s. Correct the name; to list the "
			"volumes: lvs %s",
			volume->group, volume->name, volume->group);
		return;
	}
	if ((has_property && strcmp(row, "enabled|enabled") != 0) ||
	    !lvm_conf_allows_autoactivation(a, volume))
		return;
	report_finding(
		a, DISK_FINDING_ADVICE,
		"%s is activated on every node at boot (autoactivation), and a standby's mapping "
		"becomes stale after lvextend or pvmove. %s %s",
		a->device,
		has_property
			? "On the node that runs the group, run: vgchange --setautoactivation n"
			: "Set auto_activation_volume_list in lvm.conf to a list without",
		volume->group);
}

static void add_and_check_volume_group(const struct audit *a, struct stack *stack)
{
	struct logical_volume volume;
	_cleanup_free_ char *devices = NULL;
	char error[LVM_ERROR_SIZE], *rest;
	int r;

	lvm_split_path(a->device, volume.group, volume.name);
	r = query_lvm(a, &volume, "vgs", "pv_name", &devices);
	if (r == 0)
		(void)check_system_id(a, &volume, DISK_FINDING_ADVICE);
	else if (r > 0 && check_system_id(a, &volume, DISK_FINDING_NOT_READY))
		return;
	if (r == -ENOENT)
		report_finding(a, DISK_FINDING_MISSING, "%s needs LVM. Install the package lvm2",
			       a->device);
	else if (r > 0)
		report_finding(
			a, DISK_FINDING_MISSING,
			"volume group %s of %s was not found%s. Correct the name, or connect its "
			"disks; to list the volume groups: vgs",
			volume.group, a->device, quote_lvm_error(a, &volume, "vgs", error));
	else if (r < 0)
		report_finding(
			a, DISK_FINDING_UNKNOWN,
			"cannot check %s, because LVM is not responding. It may be waiting for a "
			"disk without a working path; to find that disk: multipath -ll",
			a->device);
	if (r != 0)
		return;
	rest = devices;
	for (const char *device; (device = strsep(&rest, " \n"));)
		if (*device && stack_add_device(stack, device) < 0)
			report_finding(
				a, DISK_FINDING_NOT_READY,
				"a physical volume of volume group %s is missing. Connect its LUN "
				"to this node; to see which one it is: pvs",
				volume.group);
	check_logical_volume(a, &volume);
}

unsigned int audit_storage_stack(const struct audit *a)
{
	struct stack stack = {0};
	const char *first_map = NULL;
	/*
	 * Querying multipathd and LVM needs root. For other users the queries would fail even on a
	 * correctly configured node.
	 */
	bool may_query = geteuid() == 0 || *sysfs_root;

	if (!a->lvm)
		add_and_check_device(a, &stack);
	else if (may_query)
		add_and_check_volume_group(a, &stack);
	for (size_t i = 0; i < stack.n; i++) {
		check_lun_paths(a, &stack.lun[i]);
		if (!first_map && *stack.lun[i].map)
			first_map = stack.lun[i].map;
	}
	if (a->quorum)
		check_quorum_timeout(a, stack_max_stall_s(&stack));
	if (first_map && may_query)
		check_multipath_settings(a, &stack, first_map);
	else if (!may_query && (first_map || a->lvm))
		report_finding(a, DISK_FINDING_ADVICE,
			       "the multipath and LVM settings of %s were not checked. "
			       "Run the check as root",
			       a->device);
	return propose_quorum_timeout_s(stack_max_stall_s(&stack));
}
