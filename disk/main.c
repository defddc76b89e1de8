/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * holdfast-disk does all I/O on shared disks for holdfastd, because such I/O may hang forever. The
 * daemon starts a new instance, with a timeout, for each file system operation. It also keeps one
 * instance running for the quorum disk.
 */
#include "disk/scsi/audit.h"
#include "disk/quorum/quorum.h"
#include "disk/fs/bind.h"
#include "disk/fs/grow.h"
#include "disk/scsi/exposure.h"
#include "disk/scsi/paths.h"
#include "disk/scsi/queueing.h"

#include "include/ipc/disk.h"
#include "lib/util/log.h"
#include "lib/util/parse.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <fcntl.h>
#include <libconfig.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#define EXIT_USAGE    64
#define UDEV_TRIES    30
#define UDEV_RETRY_MS 100 /* pause between attempts to open a link that udev has not created yet */

static const char usage[] =
	"Usage: holdfast-disk start|stop|find|look|read|test NAME=VALUE...\n"
	"start mounts a file system; stop kills its users and unmounts it. look checks that it "
	"is\n"
	"mounted and working (exit status 0, otherwise 7). read also reads from the device, "
	"find\n"
	"also detects use outside Holdfast (8), and test checks that its disks can be reserved.\n"
	"Names: device, mount_point, filesystem, options, lvm, check, urgent, guest, note, off, "
	"size;\n"
	"cluster, node, nodes, epoch and quorum to keep other nodes from writing to its disks.\n"
	"holdfastd runs it for resources of type disk: see holdfast.conf(5).\n\n"
	"       holdfast-disk held|aptpl|flush NAME=VALUE...\n"
	"For parked groups: held checks that this node has a reservation that persists through a\n"
	"power loss, aptpl that the disks support one, and flush writes out the page cache.\n\n"
	"       holdfast-disk unblock|requeue NAME=VALUE...\n"
	"Fails the I/O that multipath has queued for a file system without paths, or restores "
	"the\n"
	"configured queueing. Names as above. With unconfirmed=NODES, stop keeps the "
	"reservation.\n\n"
	"       holdfast-disk grow device=DEVICE\n"
	"Grows the file system to the size of its device (exit status 7 if it is not mounted).\n\n"
	"       holdfast-disk bind start|stop|find disk=DIR source=PATH mount_point=DIR\n"
	"Mounts the directory PATH of the file system on disk=DIR, for resources of type bind.\n\n"
	"       holdfast-disk changes DIGEST\n"
	"Waits until the mounted disks no longer match DIGEST, and prints the new digest.\n\n"
	"       holdfast-disk paths NUMBER:FLAGS:DEVICE...\n"
	"Reports the paths to these devices to holdfastd, which is connected to standard "
	"input.\n\n"
	"       holdfast-disk quorum NAME=VALUE...\n"
	"Reads and writes the quorum disk for holdfastd, which is connected to standard input.\n"
	"Names: device, id, cluster, node, nodes, name, lock.\n\n"
	"       holdfast-disk init|status|dump|wipe|label device=DEVICE [NAME=VALUE...]\n"
	"Used by holdfast(8), with JSON output, and by udev(7). Names: name, cluster, force.\n\n"
	"       holdfast-disk audit device=DEVICE [NAME=VALUE...]\n"
	"Prints the problems of the multipath, iSCSI and LVM settings below a device.\n"
	"Names: lvm, reservation, quorum, timeout_us, exposed, foreign, cluster, node, machine, "
	"others.\n\n"
	"       holdfast-disk reservable device=DEVICE cluster=NAME [others=DEVICES]\n"
	"Exits with 0 if the device can be reserved, and with 9 if it has no reservations or\n"
	"shares a LUN with one of the DEVICES, which are separated by newlines.\n\n"
	"       holdfast-disk compare device=DEVICE cluster=NAME id=ID\n"
	"Checks that DEVICE is the quorum disk of that cluster (exit status 0, otherwise 1).\n";

/* An argument of the form NAME=VALUE. */
struct argument {
	const char *name; /* the name, including the '=' */
	const char **text;
	bool *flag; /* used if `text` is NULL: receives whether the value is "true" */
};

static bool parse_argument(const char *arg, const struct argument *all)
{
	for (const struct argument *a = all; a->name; a++) {
		size_t n = strlen(a->name);

		if (strncmp(arg, a->name, n) != 0)
			continue;
		if (a->text)
			*a->text = arg + n;
		else
			*a->flag = strcmp(arg + n, "true") == 0;
		return true;
	}
	return false;
}

static bool parse_arguments(char **args, const struct argument *all)
{
	for (; *args; args++)
		if (!parse_argument(*args, all)) {
			(void)fprintf(stderr, "holdfast-disk: unknown argument \"%s\"\n", *args);
			return false;
		}
	return true;
}

/* ---- file systems ---- */

/*
 * The volume may have grown while it was stopped, for example because it was full. A file system
 * that cannot follow still works, so a failure is only a remark (E37).
 */
static enum mount_result start_and_grow(const struct mount_spec *v,
					char errmsg[static MOUNT_ERRMSG_SIZE])
{
	enum mount_result result = mount_start(v, errmsg);

	if (result != MOUNT_DONE || !v->volume_bytes)
		return result;
	mount_await_device_size(v->device, v->volume_bytes);
	(void)mount_grow(v->device, true, errmsg);
	return MOUNT_DONE;
}

static int run_mount_action(const char *action, const struct mount_spec *v)
{
	char errmsg[MOUNT_ERRMSG_SIZE] = "";
	int r = -1;

	if (strcmp(action, "start") == 0)
		r = start_and_grow(v, errmsg);
	else if (strcmp(action, "grow") == 0)
		r = mount_grow(v->device, false, errmsg);
	else if (strcmp(action, "stop") == 0)
		r = mount_stop(v, errmsg);
	else if (strcmp(action, "unblock") == 0)
		r = mount_fail_queued_io(v, errmsg);
	else if (strcmp(action, "requeue") == 0)
		r = queueing_restore(v->record_path, errmsg) < 0 ? MOUNT_FAILED : MOUNT_DONE;
	else if (strcmp(action, "find") == 0)
		r = mount_probe(v, errmsg);
	else if (strcmp(action, "test") == 0 || strcmp(action, "aptpl") == 0)
		r = mount_test_reservation(v, *action == 'a', errmsg);
	else if (strcmp(action, "held") == 0)
		r = mount_check_held(v, errmsg);
	else if (strcmp(action, "flush") == 0)
		r = mount_flush(v, errmsg);
	else if (strcmp(action, "look") == 0 || strcmp(action, "read") == 0)
		r = mount_check_health(v, *action == 'r', errmsg);
	if (*errmsg)
		(void)fprintf(stderr, DISK_REASON "%s\n", errmsg);
	return r;
}

static int run_filesystem_command(const char *action, char **args)
{
	struct mount_spec v = {.filesystem = "",
			       .options = "",
			       .record_path = "",
			       .quorum = "",
			       .node = {.cluster = "", .name = "", .nodes = "", .fenced = ""}};
	const char *epoch = "0", *size = "0";
	uint64_t number;
	const struct argument all[] = {
		{"size=", &size, NULL},
		{"device=", &v.device, NULL},
		{"mount_point=", &v.mount_point, NULL},
		{"filesystem=", &v.filesystem, NULL},
		{"options=", &v.options, NULL},
		{"note=", &v.record_path, NULL},
		{"off=", &v.node.fenced, NULL},
		{"cluster=", &v.node.cluster, NULL},
		{"node=", &v.node.name, NULL},
		{"nodes=", &v.node.nodes, NULL},
		{"epoch=", &epoch, NULL},
		{"quorum=", &v.quorum, NULL},
		{"unconfirmed=", &v.unconfirmed, NULL},
		{"lvm=", NULL, &v.lvm},
		{"check=", NULL, &v.check},
		{"urgent=", NULL, &v.urgent},
		{"guest=", NULL, &v.non_hosting},
		{"found=", NULL, &v.was_in_use},
		{0},
	};

	if (!parse_arguments(args, all) || parse_u64(epoch, 0, UINT64_MAX, &number) < 0 ||
	    parse_u64(size, 0, UINT64_MAX, &v.volume_bytes) < 0 ||
	    (!v.device && strcmp(action, "requeue") != 0))
		return -1;
	if (!v.mount_point && strcmp(action, "requeue") != 0 && strcmp(action, "grow") != 0)
		return -1;
	v.node.epoch = (uint32_t)number;
	return run_mount_action(action, &v);
}

static int run_bind_command(const char *action, char **args)
{
	struct bind_spec spec = {.disk = "", .source = "", .mount_point = ""};
	const struct argument all[] = {
		{"disk=", &spec.disk, NULL},
		{"source=", &spec.source, NULL},
		{"mount_point=", &spec.mount_point, NULL},
		{0},
	};
	char errmsg[MOUNT_ERRMSG_SIZE] = "";
	int r = -1;

	if (!parse_arguments(args, all) || *spec.source != '/' || *spec.mount_point != '/')
		return -1;
	if (strcmp(action, "start") == 0)
		r = bind_start(&spec, errmsg);
	else if (strcmp(action, "stop") == 0)
		r = bind_stop(&spec, errmsg);
	else if (strcmp(action, "find") == 0)
		r = bind_probe(&spec, errmsg);
	if (*errmsg)
		(void)fprintf(stderr, DISK_REASON "%s\n", errmsg);
	return r;
}

/* ---- the quorum disk ---- */

/* Constants for ioprio_set(2), for which older systems have no header. */
#define IOPRIO_PROCESS 1
#define IOPRIO_FIRST   (1 << 13) /* the real-time class, highest level */

/*
 * Protects this process from the OOM killer, with the same score that packaging/holdfast.service
 * gives holdfastd.
 */
static void lower_oom_score(void)
{
	_cleanup_close_ int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

	if (fd >= 0 && write(fd, "-900", 4) < 0)
		(void)lseek(fd, 0, SEEK_SET); /* ignore the error, which is normal in a container */
}

/*
 * Raises the CPU and I/O priority of this process and locks its memory. The lease of the last
 * remaining node depends on this process's quorum disk I/O, even when the machine is overloaded or
 * out of memory.
 */
static void raise_priority_and_lock_memory(void)
{
	if (mlockall(MCL_CURRENT | MCL_FUTURE) < 0 || setpriority(PRIO_PROCESS, 0, -20) < 0 ||
	    syscall(SYS_ioprio_set, IOPRIO_PROCESS, 0, IOPRIO_FIRST) < 0)
		log_warning("cannot raise the priority or lock memory, so quorum disk I/O may be "
			    "delayed under load: %m");
	lower_oom_score();
}

static int run_quorum_command(char **args)
{
	struct qdisk_settings q = {.name = ""};
	const char *id = "", *node = "", *nodes = "";
	const struct argument all[] = {
		{"device=", &q.device, NULL},	{"id=", &id, NULL},
		{"cluster=", &q.cluster, NULL}, {"node=", &node, NULL},
		{"nodes=", &nodes, NULL},	{"name=", &q.name, NULL},
		{"lock=", &q.lock, NULL},	{0},
	};
	uint64_t n, self;
	int r;

	if (!parse_arguments(args, all) || !q.device || !q.cluster || !q.lock ||
	    qdisk_parse_id(id, &q.id) < 0 || parse_u64(nodes, 1, NODES_MAX, &n) < 0 ||
	    parse_u64(node, 0, n - 1, &self) < 0)
		return -1;
	q.node = (uint8_t)self;
	q.n_nodes = (uint8_t)n;
	raise_priority_and_lock_memory();
	r = qdisk_serve_daemon(&q, STDIN_FILENO);
	if (r < 0)
		log_err("cannot serve holdfastd: %s",
			r == -EBADMSG ? "version mismatch; restart holdfastd" : strerror(-r));
	return r < 0 ? DISK_FAILED : 0;
}

/* ---- audits of the storage stack ---- */

#define AUDIT_TOOL_US (15 * USEC_PER_SEC)

/*
 * Prints one finding of the audit. Each line is flushed, so that it is not lost if the caller's
 * time limit ends this process.
 */
static void print_finding(enum disk_finding kind, const char *text, void *)
{
	(void)printf("%c %s\n", (char)kind, text);
	(void)fflush(stdout);
}

static int run_audit_command(char **args)
{
	struct audit a = {.tool_limit_us = AUDIT_TOOL_US, .report = print_finding};
	struct exposure e = {.cluster = "", .node = "", .others = "", .machine = ""};
	const char *timeout = "0";
	const struct argument all[] = {
		{"device=", &a.device, NULL},	{"timeout_us=", &timeout, NULL},
		{"lvm=", NULL, &a.lvm},		{"reservation=", NULL, &a.reservation},
		{"quorum=", NULL, &a.quorum},	{"exposed=", NULL, &e.exposed},
		{"foreign=", NULL, &e.foreign}, {"cluster=", &e.cluster, NULL},
		{"node=", &e.node, NULL},	{"others=", &e.others, NULL},
		{"machine=", &e.machine, NULL}, {0},
	};

	if (!parse_arguments(args, all) || !a.device ||
	    parse_u64(timeout, 0, UINT64_MAX, &a.timeout_us) < 0)
		return -1;
	if (!e.foreign)
		(void)audit_storage_stack(&a);
	e.device = a.device;
	e.lvm = a.lvm;
	if (*e.node && geteuid() == 0)
		exposure_audit(&e, &a);
	return 0;
}

static int run_reservable_command(char **args)
{
	struct exposure e = {.others = ""};
	const struct argument all[] = {
		{"device=", &e.device, NULL},
		{"cluster=", &e.cluster, NULL},
		{"others=", &e.others, NULL},
		{0},
	};
	char errmsg[DISK_ERRMSG_SIZE];
	enum reservability result;

	if (!parse_arguments(args, all) || !e.device || !e.cluster)
		return -1;
	result = exposure_test_disk(&e, errmsg);
	if (result == RESERVABLE)
		return 0;
	(void)fprintf(stderr, DISK_REASON "%s\n", errmsg);
	return result == UNRESERVABLE ? DISK_UNRESERVABLE : DISK_FAILED;
}

static void collect_finding(enum disk_finding, const char *text, void *warnings)
{
	(void)json_array_append_new(warnings, json_string(text));
}

/*
 * Audits the storage below the quorum disk, and adds two members to `result`: "warnings", the
 * problems found, and "timeout_us", a disk timeout that is long enough for a path failover.
 */
static json_t *add_quorum_disk_audit_results(json_t *result, const char *device)
{
	const struct audit a = {.device = device,
				.quorum = true,
				.tool_limit_us = AUDIT_TOOL_US,
				.report = collect_finding,
				.userdata = json_array()};
	uint64_t timeout_us = audit_storage_stack(&a) * USEC_PER_SEC;

	(void)json_object_set_new(result, "timeout_us", json_integer((json_int_t)timeout_us));
	(void)json_object_set_new(result, "warnings", a.userdata);
	return result;
}

/* ---- commands for administrators ---- */

static int print_json_result(const struct qdisk_device *disk, int r, json_t *result)
{
	const char *name = r == -EBUSY ? "InUse" : r == -EEXIST ? "NotEmpty" : "DiskFailed";

	if (r < 0)
		result =
			json_pack("{s:{s:s, s:s}}", "error", "name", name, "message", disk->errmsg);
	if (!result || json_dumpf(result, stdout, 0) < 0)
		r = -ENOMEM;
	json_decref(result);
	return r < 0 ? DISK_FAILED : 0;
}

#define CONFIG "/etc/holdfast/holdfast.conf"

/* Reads the cluster name from this node's configuration, which need not be complete yet. */
static void read_cluster_name(char ret[NAME_SIZE])
{
	const char *name = "";
	config_t config;

	config_init(&config);
	if (config_read_file(&config, CONFIG))
		(void)config_lookup_string(&config, "cluster.name", &name);
	(void)snprintf(ret, NAME_SIZE, "%s", name);
	config_destroy(&config);
}

static int init_quorum_disk(struct qdisk_device *disk, const char *name, const char *cluster,
			    bool force)
{
	struct qdisk_label label = {0};
	char id[QDISK_ID_SIZE];
	json_t *made;
	int r;

	(void)snprintf(label.name, sizeof label.name, "%s", name);
	(void)snprintf(label.cluster, sizeof label.cluster, "%s", cluster);
	if (!*cluster)
		read_cluster_name(label.cluster);
	if (parse_object_name(label.name) < 0 || parse_object_name(label.cluster) < 0)
		r = qdisk_fail(disk, -EINVAL,
			       "cannot read the cluster name from " CONFIG ". Specify it with "
			       "--cluster NAME");
	else
		r = qdisk_format(disk, &label, force);
	if (r < 0)
		return print_json_result(disk, r, NULL);
	made = json_pack("{s:s, s:s, s:s}", "id", qdisk_format_id(id, label.id), "name", label.name,
			 "cluster", label.cluster);
	return print_json_result(disk, r, add_quorum_disk_audit_results(made, disk->device));
}

/*
 * Prints the name of a quorum disk in the format that udev(7) imports. Prints nothing for any other
 * disk.
 */
static int print_label_for_udev(struct qdisk_device *disk)
{
	int r = qdisk_open(disk, O_RDONLY);

	if (r >= 0)
		r = qdisk_read_label(disk);
	if (r >= 0)
		(void)printf("HOLDFAST_DISK=%s\n", disk->label.name);
	qdisk_close(disk);
	return r < 0 ? DISK_FAILED : 0;
}

/*
 * Opens the quorum disk. If its udev link is missing, triggers udev and tries again, because `disk
 * init` on another node has notified only that node's udev.
 */
static int open_with_udev_retry(struct qdisk_device *disk)
{
	int r = qdisk_open(disk, O_RDONLY);

	if (r != -ENOENT || !disk->device ||
	    strncmp(disk->device, UDEV_LINKS, strlen(UDEV_LINKS)) != 0)
		return r;
	udev_trigger_all_devices();
	for (int i = 0; i < UDEV_TRIES && r == -ENOENT; i++) {
		(void)poll(NULL, 0, UDEV_RETRY_MS);
		r = qdisk_open(disk, O_RDONLY);
	}
	return r;
}

/*
 * Checks that the device is the quorum disk with this cluster name and ID. A wrong device is thus
 * detected when the configuration is checked, rather than during a failure.
 */
static int verify_quorum_disk_identity(struct qdisk_device *disk, const char *cluster,
				       const char *id)
{
	struct qdisk_settings q = {.cluster = cluster};
	int r = qdisk_parse_id(id, &q.id);

	if (r < 0)
		return -1;
	r = open_with_udev_retry(disk);
	if (r >= 0)
		r = qdisk_read_label(disk);
	if (r >= 0)
		r = qdisk_verify_identity(disk, &q);
	if (r < 0)
		(void)fprintf(stderr, DISK_REASON "%s\n", disk->errmsg);
	qdisk_close(disk);
	return r < 0 ? DISK_FAILED : 0;
}

static int run_admin_command(const char *action, char **args)
{
	static struct qdisk_device disk = {.fd = -1};
	const char *name = "", *cluster = "", *id = "";
	bool force = false;
	const struct argument all[] = {
		{"device=", &disk.device, NULL}, {"name=", &name, NULL},
		{"cluster=", &cluster, NULL},	 {"id=", &id, NULL},
		{"force=", NULL, &force},	 {0},
	};
	json_t *shown = NULL;
	int r;

	if (!parse_arguments(args, all) || !disk.device)
		return -1;
	if (strcmp(action, "init") == 0)
		return init_quorum_disk(&disk, name, cluster, force);
	if (strcmp(action, "label") == 0)
		return print_label_for_udev(&disk);
	if (strcmp(action, "compare") == 0)
		return verify_quorum_disk_identity(&disk, cluster, id);
	if (strcmp(action, "wipe") == 0) {
		r = qdisk_wipe_label(&disk);
		return print_json_result(&disk, r, r < 0 ? NULL : json_object());
	}
	r = qdisk_dump_json(&disk, strcmp(action, "dump") == 0, &shown);
	return print_json_result(&disk, r, shown);
}

static bool is_admin_command(const char *action)
{
	static const char *const all[] = {"init", "status", "dump", "wipe", "label", "compare"};

	for (size_t i = 0; i < sizeof all / sizeof *all; i++)
		if (strcmp(action, all[i]) == 0)
			return true;
	return false;
}

int main(int argc, char **argv)
{
	int r = -1;

	log_set_name("holdfast-disk");
	if (argc > 1 && strcmp(argv[1], "--help") == 0) {
		(void)fputs(usage, stdout);
		return fflush(stdout) == 0 ? 0 : 1;
	}
	if (argc > 1 && strcmp(argv[1], "quorum") == 0)
		r = run_quorum_command(argv + 2);
	else if (argc > 1 && strcmp(argv[1], "audit") == 0)
		r = run_audit_command(argv + 2);
	else if (argc > 1 && strcmp(argv[1], "reservable") == 0)
		r = run_reservable_command(argv + 2);
	else if (argc > 1 && strcmp(argv[1], "paths") == 0)
		r = paths_run_monitor(argv + 2, STDIN_FILENO);
	else if (argc > 2 && strcmp(argv[1], "bind") == 0)
		r = run_bind_command(argv[2], argv + 3);
	else if (argc == 3 && strcmp(argv[1], "changes") == 0)
		r = mount_wait_for_change(argv[2]) < 0 ? DISK_FAILED : 0;
	else if (argc > 1 && is_admin_command(argv[1]))
		r = run_admin_command(argv[1], argv + 2);
	else if (argc > 1)
		r = run_filesystem_command(argv[1], argv + 2);
	if (r < 0)
		(void)fputs(usage, stderr);
	return r < 0 ? EXIT_USAGE : r;
}
