/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Support for the processes that work on one volume:
 *
 * - The volume's settings file in the run directory, which `holdfast-volume watch` writes. Only
 *   root can read it, because it contains DRBD's shared secret.
 * - The files next to it: the UUID of the site replication, the stop marker, and the locks.
 * - Running the tools of LVM, DRBD and the device mapper, with locks and timeouts.
 */
#include "disk/volume/volume.h"

#include "include/lvm.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/parse.h"
#include "disk/volume/drbd_helper.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define SETTINGS_FILE_MAX 4096
#define TRY_NS		  20000000L
#define ARGUMENTS	  30

/* ---- the settings file ---- */

#define SETTINGS_FIELD(member)                                                               \
	{                                                                                    \
#member, offsetof(struct volume, member), sizeof((struct volume *)0)->member \
	}
static const struct {
	const char *key;
	size_t offset, size;
} settings_fields[] = {
	SETTINGS_FIELD(id),	 SETTINGS_FIELD(name),	     SETTINGS_FIELD(bytes),
	SETTINGS_FIELD(group),	 SETTINGS_FIELD(pool),	     SETTINGS_FIELD(here),
	SETTINGS_FIELD(there),	 SETTINGS_FIELD(peer),	     SETTINGS_FIELD(secret),
	SETTINGS_FIELD(first),	 SETTINGS_FIELD(told),	     SETTINGS_FIELD(pair),
	SETTINGS_FIELD(serves),	 SETTINGS_FIELD(sync),	     SETTINGS_FIELD(wait),
	SETTINGS_FIELD(discard), SETTINGS_FIELD(site_first), SETTINGS_FIELD(site_secret),
	SETTINGS_FIELD(moved),	 SETTINGS_FIELD(link)};
#define N_SETTINGS_FIELDS (sizeof settings_fields / sizeof *settings_fields)

static void format_drbd_address(const struct sockaddr_storage *address, unsigned int port,
				char ret[static ADDRESS_SIZE])
{
	char text[INET6_ADDRSTRLEN] = "";

	if (address->ss_family == AF_INET6) {
		(void)inet_ntop(AF_INET6, &((const struct sockaddr_in6 *)address)->sin6_addr, text,
				sizeof text);
		(void)snprintf(ret, ADDRESS_SIZE, "ipv6:[%s]:%u", text, port);
	} else {
		(void)inet_ntop(AF_INET, &((const struct sockaddr_in *)address)->sin_addr, text,
				sizeof text);
		(void)snprintf(ret, ADDRESS_SIZE, "ipv4:%s:%u", text, port);
	}
}

/* Fills in the names and paths that follow from the volume's ID, name and LVM volume group. */
static void derive_device_names(struct volume *v, const char *directory)
{
	uint64_t id;

	if (parse_u64(v->id, 1, UINT32_MAX, &id) < 0)
		id = 0; /* an invalid ID becomes 0, which matches no DRBD resource */
	if (parse_u64(v->bytes, 0, UINT64_MAX / 2, &v->size) < 0)
		v->size = 0;
	(void)snprintf(v->directory, sizeof v->directory, "%s", directory);
	(void)snprintf(v->resource, sizeof v->resource, "hf-%" PRIu64, id);
	(void)snprintf(v->minor, sizeof v->minor, "%" PRIu64,
		       VOLUME_MINOR_BASE + id % VOLUME_PORTS);
	(void)snprintf(v->device, sizeof v->device, "/dev/drbd%s", v->minor);
	(void)snprintf(v->backing, sizeof v->backing, "/dev/%s/%s", v->group, v->resource);
	(void)snprintf(v->dm_name, sizeof v->dm_name, "holdfast-%s", v->name);
}

static void copy_site_replication_settings(const struct volume_pair *p, struct volume *v)
{
	const struct {
		char *flag;
		bool set;
	} flags[] = {{v->told, p->kind != 0}, {v->serves, p->serves},	{v->sync, p->sync},
		     {v->wait, p->wait},      {v->discard, p->discard}, {v->site_first, p->first}};

	for (size_t i = 0; i < sizeof flags / sizeof *flags; i++)
		flags[i].flag[0] = flags[i].set ? '1' : '0';
	(void)snprintf(v->pair, sizeof v->pair, "%s", p->uuid);
	(void)snprintf(v->site_secret, sizeof v->site_secret, "%s", p->secret);
}

void volume_make_site_resource(const struct volume *v, struct volume *ret)
{
	struct sockaddr_in loopback = {.sin_family = AF_INET};
	uint64_t id;

	*ret = *v;
	if (parse_u64(v->id, 1, UINT32_MAX, &id) < 0)
		id = 0;
	ret->is_site_resource = true;
	(void)snprintf(ret->resource, sizeof ret->resource, "hf-%" PRIu64 "-site", id);
	(void)snprintf(ret->minor, sizeof ret->minor, "%" PRIu64,
		       VOLUME_MINOR_BASE + VOLUME_PORTS + id % VOLUME_PORTS);
	(void)snprintf(ret->device, sizeof ret->device, "/dev/drbd%s", ret->minor);
	/* The '+' prevents collisions, because volume names must not begin with that character. */
	(void)snprintf(ret->backing, sizeof ret->backing, "/dev/mapper/holdfast-+%" PRIu64, id);
	loopback.sin_addr.s_addr = htonl(VOLUME_LOOPBACK + (uint32_t)(id % VOLUME_PORTS));
	format_drbd_address((const struct sockaddr_storage *)&loopback, VOLUME_SITE_PORT,
			    ret->here);
	format_drbd_address((const struct sockaddr_storage *)&loopback, VOLUME_PROXY_PORT,
			    ret->there);
	(void)snprintf(ret->peer, sizeof ret->peer, "site");
	memcpy(ret->secret, v->site_secret, sizeof ret->secret);
	memcpy(ret->first, v->site_first, sizeof ret->first);
}

void volume_init_from_settings(const struct volume_settings *s, const struct volume_pair *pair,
			       const char *directory, struct volume *ret)
{
	unsigned int port = VOLUME_PORT + s->id % VOLUME_PORTS;

	*ret = (struct volume){.moved = "0", .first = "0"};
	(void)snprintf(ret->id, sizeof ret->id, "%" PRIu32, s->id);
	(void)snprintf(ret->name, sizeof ret->name, "%s", s->name);
	(void)snprintf(ret->bytes, sizeof ret->bytes, "%" PRIu64, s->bytes);
	(void)snprintf(ret->group, sizeof ret->group, "%s", s->group);
	(void)snprintf(ret->pool, sizeof ret->pool, "%s", s->pool);
	(void)snprintf(ret->peer, sizeof ret->peer, "%s", s->replica[1].name);
	(void)snprintf(ret->secret, sizeof ret->secret, "%s", s->secret);
	format_drbd_address(&s->replica[0].address, port, ret->here);
	format_drbd_address(&s->replica[1].address, port, ret->there);
	(void)snprintf(ret->moved, sizeof ret->moved, "%" PRIu64, s->moved);
	ret->first[0] = s->first ? '1' : '0';
	(void)snprintf(ret->link, sizeof ret->link, "%u", s->link);
	copy_site_replication_settings(pair, ret);
	derive_device_names(ret, directory);
}

static void format_volume_file_path(const struct volume *v, const char *ending,
				    char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/%s%s", v->directory, v->id, ending);
}

int volume_write_settings(const struct volume *v)
{
	char text[SETTINGS_FILE_MAX], path[PATH_MAX];
	size_t n = 0;

	for (size_t i = 0; i < N_SETTINGS_FIELDS; i++)
		n += (size_t)snprintf(text + n, sizeof text - n, "%s=%s\n", settings_fields[i].key,
				      (const char *)v + settings_fields[i].offset);
	format_volume_file_path(v, VOLUME_SETTINGS_SUFFIX, path);
	return file_write_atomic(path, text, n, NULL);
}

static void parse_settings_line(struct volume *v, char *line)
{
	char *value = strchr(line, '=');

	if (!value)
		return;
	*value++ = '\0';
	for (size_t i = 0; i < N_SETTINGS_FIELDS; i++)
		if (strcmp(line, settings_fields[i].key) == 0)
			(void)snprintf((char *)v + settings_fields[i].offset,
				       settings_fields[i].size, "%s", value);
}

int volume_read_settings(const char *directory, const char *id, const char *name,
			 struct volume *ret)
{
	_cleanup_free_ char *text = NULL;
	char path[PATH_MAX], *rest, *line;
	mode_t mode;
	size_t n;
	int r;

	*ret = (struct volume){.moved = "0", .first = "0"};
	(void)snprintf(ret->id, sizeof ret->id, "%s", id);
	(void)snprintf(ret->name, sizeof ret->name, "%s", name);
	derive_device_names(ret, directory);
	format_volume_file_path(ret, VOLUME_SETTINGS_SUFFIX, path);
	r = file_load(path, SETTINGS_FILE_MAX, &text, &n, &mode);
	if (r < 0)
		return r;
	for (rest = text; (line = strsep(&rest, "\n"));)
		parse_settings_line(ret, line);
	derive_device_names(ret, directory);
	return 0;
}

/* ---- which site replication the inter-site DRBD resource belongs to ---- */

int volume_save_replication_uuid(const struct volume *v)
{
	char path[PATH_MAX];

	format_volume_file_path(v, ".pair", path);
	return file_write_atomic(path, v->pair, strlen(v->pair), NULL);
}

bool volume_replication_uuid_matches(const struct volume *v)
{
	_cleanup_free_ char *text = NULL;
	char path[PATH_MAX];
	mode_t mode;
	size_t n;

	format_volume_file_path(v, ".pair", path);
	/*
	 * A file that is missing or unreadable is no evidence of another UUID, and no reason to
	 * take the resource down.
	 */
	return file_load(path, sizeof v->pair, &text, &n, &mode) < 0 || strcmp(text, v->pair) == 0;
}

/* ---- the stop marker ---- */

void volume_set_stop_marker(const struct volume *v, bool stopping)
{
	char path[PATH_MAX];
	int fd;

	format_volume_file_path(v, ".stop", path);
	if (!stopping) {
		(void)unlink(path);
		return;
	}
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	/* ignore an error, which only means that a failed stop is not completed later */
	if (fd >= 0)
		(void)close(fd);
}

bool volume_has_stop_marker(const struct volume *v)
{
	char path[PATH_MAX];

	format_volume_file_path(v, ".stop", path);
	return access(path, F_OK) == 0;
}

bool volume_is_stop_abandoned(const char *directory, uint32_t id)
{
	struct volume v = {0};
	struct volume_op op = {.v = &v, .lock = -1, .io_lock = -1};
	bool left;

	(void)snprintf(v.id, sizeof v.id, "%" PRIu32, id);
	(void)snprintf(v.directory, sizeof v.directory, "%s", directory);
	left = volume_has_stop_marker(&v) && volume_op_lock(&op, 0);
	volume_op_unlock(&op);
	return left;
}

void volume_remove_run_files(const struct volume *v)
{
	static const char *const endings[] = {
		".stop", ".pair", ".zeroed", VOLUME_SETTINGS_SUFFIX, ".io-lock", ".lock"};
	char path[PATH_MAX];

	for (size_t i = 0; i < sizeof endings / sizeof *endings; i++) {
		format_volume_file_path(v, endings[i], path);
		(void)unlink(path);
	}
}

/* ---- failures and locks ---- */

bool volume_op_fail(struct volume_op *op, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	(void)vsnprintf(op->errmsg, sizeof op->errmsg, format, args);
	va_end(args);
	return false;
}

static bool acquire_lock_file(struct volume_op *op, const char *kind, ha_time until, int *ret)
{
	const struct timespec pause = {.tv_nsec = TRY_NS};
	_cleanup_close_ int fd = -1;
	char path[PATH_MAX];

	(void)snprintf(path, sizeof path, "%s/%s.%s", op->v->directory, op->v->id, kind);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return volume_op_fail(op, "cannot open %.48s: %.32s", path, strerror(errno));
	while (flock(fd, LOCK_EX | LOCK_NB) < 0) {
		if (ha_time_reached(until, clock_boottime()))
			return volume_op_fail(op, "an earlier command is hung in the kernel");
		(void)nanosleep(&pause, NULL);
	}
	*ret = TAKE_FD(fd);
	return true;
}

/*
 * Takes both locks of the volume. `io_lock` is taken first to avoid a deadlock: its holder may be
 * blocked on suspended writes, and resuming those writes requires `lock`.
 */
bool volume_op_lock(struct volume_op *op, uint64_t limit_us)
{
	ha_time until = ha_time_add(clock_boottime(), limit_us);

	if ((!op->unfreezes && !op->unfreezes_site &&
	     !acquire_lock_file(op, "io-lock", until, &op->io_lock)) ||
	    !acquire_lock_file(op, "lock", until, &op->lock)) {
		volume_op_unlock(op);
		return false;
	}
	if (op->unfreezes_site && !acquire_lock_file(op, "io-lock", HA_TIME_ZERO, &op->io_lock))
		op->errmsg[0] = '\0';
	return true;
}

void volume_op_unlock(struct volume_op *op)
{
	if (op->lock >= 0)
		(void)close(op->lock);
	if (op->io_lock >= 0)
		(void)close(op->io_lock);
	op->lock = op->io_lock = -1;
}

int volume_open_direct(const char *path, int flags)
{
	int fd = open(path, flags | O_CLOEXEC | O_DIRECT);

	return fd < 0 && errno == EINVAL ? open(path, flags | O_CLOEXEC) : fd;
}

/* ---- tools ---- */

static bool is_lvm_tool(const char *program)
{
	return strncmp(program, "lv", 2) == 0 || strncmp(program, "vg", 2) == 0;
}

/*
 * Returns the value for the option --config of LVM commands. It is built only once, because this
 * process performs a single operation.
 */
static const char *get_lvm_config_argument(void)
{
	static const char times[] = "report{time_format=\"%s\"} ";
	static char config[sizeof times + LVM_FILTER_SIZE];

	if (!*config)
		lvm_build_filter_config(LVM_HIDE_ALL, stpcpy(config, times));
	return config;
}

static bool is_read_only_tool(const char *program)
{
	return strcmp(program, "lvs") == 0 || strcmp(program, "vgs") == 0;
}

/*
 * Returns the lock descriptor that a tool inherits as its standard input, or 0 for none. The tool
 * thus holds the lock for as long as it hangs in the kernel (U9c).
 */
static int select_lock_for_tool(const struct volume_op *op, const char *program)
{
	bool on_top = op->v->is_site_resource || strcmp(program, "dd") == 0 ||
		      strcmp(program, "dmsetup") == 0;

	if (is_read_only_tool(program) || op->lock < 0)
		return 0;
	if (!on_top || op->unfreezes)
		return op->lock;
	return op->io_lock < 0 ? 0 : op->io_lock;
}

/*
 * Returns the program to run for a tool. With the DRBD 8.4 module, drbdsetup-84 is called directly.
 * Going through the drbdsetup wrapper of drbd-utils 9 would take twice as long.
 */
static const char *resolve_tool_name(const char *name)
{
	static const char old[] = "drbdsetup-84";
	char path[PATH_MAX];

	return strcmp(name, "drbdsetup") == 0 && drbd_is_version_84() &&
			       proc_find_in_path(old, path)
		       ? old
		       : name;
}

static bool has_secret_argument(const char *const argv[])
{
	size_t i = 1;

	while (argv[i] && strncmp(argv[i], DRBD_SECRET, strlen(DRBD_SECRET)) != 0)
		i++;
	return argv[i];
}

int volume_op_run_tool(struct volume_op *op, uint64_t limit_us, const char *const argv[])
{
	const char *args[ARGUMENTS + 3] = {resolve_tool_name(argv[0])};
	size_t n = 1;
	const struct proc_program program = {.argv = (char *const *)(uintptr_t)args,
					     /*
					      * Send a secret over netlink, because every user can
					      * read the arguments of a program.
					      */
					     .entry = has_secret_argument(argv) ? drbd_netlink_main
										: NULL,
					     .name = "drbd",
					     .input = select_lock_for_tool(op, argv[0]),
					     .timeout_us = limit_us};
	/*
	 * Discard the standard error of LVM queries. It carries warnings that must not be parsed as
	 * results, such as the one about using a filter together with a devices file.
	 */
	struct proc_output output = {.discard_stderr = is_read_only_tool(argv[0]),
				     .data = op->output,
				     .size = sizeof op->output - 1};
	int r;

	for (; n < ARGUMENTS && argv[n]; n++)
		args[n] = argv[n];
	if (is_lvm_tool(argv[0])) {
		args[n++] = "--config";
		args[n++] = get_lvm_config_argument();
	}
	args[n] = NULL;
	r = proc_run_command(&program, &output);
	op->output[output.n] = '\0';
	op->timed_out = r == -ETIME;
	return r;
}

/*
 * Extracts the error message from a tool's output. That is the first line or, for a line like
 * "7207: State change failed: (-2) Need access to UpToDate data", the text after the error number.
 */
static const char *extract_tool_error(char *output)
{
	char *line = output + strspn(output, " \t\n"), *number;

	line[strcspn(line, "\n")] = '\0';
	number = strstr(line, ") ");
	return number ? number + 2 : line;
}

/*
 * Returns whether a tool needs the long timeout. LVM tools wait for LVM's locks, and drbdmeta
 * writes 32 MiB of metadata for each TiB of the volume.
 */
static bool is_slow_tool(const char *program)
{
	return is_lvm_tool(program) || strcmp(program, "drbdmeta") == 0;
}

bool volume_op_run_checked(struct volume_op *op, const char *error_prefix, const char *const argv[])
{
	int r = volume_op_run_tool(
		op, is_slow_tool(argv[0]) ? TOOL_LONG_TIMEOUT_US : TOOL_TIMEOUT_US, argv);

	if (r == 0)
		return true;
	if (r == -ENOENT)
		return volume_op_fail(op, "%s is not installed", argv[0]);
	if (r == -ETIME)
		return volume_op_fail(op, "%s: %s hangs", error_prefix, argv[0]);
	if (is_read_only_tool(argv[0]))
		return volume_op_fail(op, "%s: %s failed", error_prefix, argv[0]);
	return volume_op_fail(op, "%s: %.60s", error_prefix, extract_tool_error(op->output));
}
