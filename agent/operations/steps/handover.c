/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The steps of `holdfast service remove --keep-running` (docs/design/applications.md, "The way
 * out"). Each can be repeated, and none deletes data of the service.
 */
#include "agent/operations/steps/migrate.h"
#include "agent/operations/steps/start.h"
#include "lib/util/file.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <ifaddrs.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define UNITS "/etc/systemd/system"
/* systemd ignores this file. Only root can write it, and it outlasts a reboot. */
#define RECORD UNITS "/%s.d/holdfast-handover.json"
/* The copy must leave some room for the node's own files. */
#define SPARE_BYTES ((json_int_t)64 << 20)

/* ---- before any change ---- */

static const void *get_address_bytes(const struct sockaddr *address)
{
	if (address->sa_family == AF_INET)
		return &((const struct sockaddr_in *)(const void *)address)->sin_addr;
	return &((const struct sockaddr_in6 *)(const void *)address)->sin6_addr;
}

/* Fills in the interface and the prefix length, which the configuration may leave open. */
static void locate_address(struct kept_address *kept)
{
	const int family = strchr(kept->address, ':') ? AF_INET6 : AF_INET;
	const size_t size = family == AF_INET ? sizeof(struct in_addr) : sizeof(struct in6_addr);
	struct ifaddrs *all;
	struct in6_addr ip;

	if (inet_pton(family, kept->address, &ip) != 1 || getifaddrs(&all) < 0)
		step_fail("cannot look for the address %.50s", kept->address);
	for (const struct ifaddrs *a = all; a && !*kept->interface; a = a->ifa_next) {
		uint8_t mask[sizeof ip] = {0};

		if (!a->ifa_addr || a->ifa_addr->sa_family != family || !a->ifa_netmask ||
		    memcmp(get_address_bytes(a->ifa_addr), &ip, size) != 0)
			continue;
		memcpy(mask, get_address_bytes(a->ifa_netmask), size);
		for (size_t i = 0; i < size; i++)
			kept->prefix += __builtin_popcount(mask[i]);
		kept->interface = message_keep_text(a->ifa_name);
	}
	freeifaddrs(all);
	if (!*kept->interface)
		step_fail("this node does not have the address %.50s. Start the group first",
			  kept->address);
}

static const char *get_parent(const char *directory)
{
	return message_format("%.*s/", (int)(strrchr(directory, '/') - directory), directory);
}

/* Directories whose parents are on one file system share its free space. */
static void check_space(const json_t *directories)
{
	json_auto_t *needs = json_object();
	const char *directory;

	each_string (directory, directories) {
		const char *parent = get_parent(directory), *device;
		struct statvfs fs;
		struct stat st;
		json_int_t needed;

		migrate_check_mounted_directory(directory);
		if (stat(parent, &st) < 0 || statvfs(parent, &fs) < 0)
			step_fail("cannot read %.200s: %s", parent, strerror(errno));
		device = message_format("%ju", (uintmax_t)st.st_dev);
		needed = field_get_int(needs, device) + migrate_measure(directory).used_bytes;
		(void)json_object_set_new(needs, device, json_integer(needed));
		needed += SPARE_BYTES;
		if (needed > (json_int_t)fs.f_bavail * (json_int_t)fs.f_frsize)
			step_fail("the data need %lld MiB in %.100s, which has only %ju MiB free. "
				  "Make room, or delete %.100s" RETURN_SUFFIX " if it exists",
				  needed >> 20, parent, (uintmax_t)fs.f_bavail * fs.f_frsize >> 20,
				  directory);
	}
}

static json_t *inspect_handover(struct handover *handover)
{
	if (handover->addresses.n)
		json_decref(migrate_find_program("ip", "iproute2"));
	if (json_array_size(handover->directories))
		json_decref(migrate_find_program("rsync", "rsync"));
	each_item (kept, handover->addresses)
		locate_address(kept);
	check_space(handover->directories);
	return message_encode(handover, handover);
}

/* ---- the record ---- */

static const char *check_unit_name(const char *unit)
{
	if (!*unit || strpbrk(unit, "/ \r\n%"))
		step_fail("invalid unit");
	return unit;
}

static void write_file(const char *path, const char *text)
{
	int r = file_write_atomic(path, text, strlen(text), NULL);

	if (r < 0 || chmod(path, 0644) < 0)
		step_fail("cannot write %s: %s", path, strerror(r < 0 ? -r : errno));
}

static json_t *record_handover(const char *unit, const json_t *input)
{
	_cleanup_free_ char *text = check_alloc(json_dumps(input, JSON_INDENT(1)));

	(void)mkdir(message_format(UNITS "/%s.d", check_unit_name(unit)), 0755);
	write_file(message_format(RECORD, unit), text);
	return json_object();
}

/* Returns the record that names the unit, and stores its path. Returns NULL if there is none. */
static json_t *find_record(const char *unit, char ret_path[static PATH_MAX])
{
	_cleanup_(globfree) glob_t found = {0};

	(void)glob(message_format(RECORD, "*"), 0, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		json_auto_t *record = json_load_file(found.gl_pathv[i], 0, NULL);
		const struct handover handover = message_decode(handover, record);

		if (strcmp(handover.name, unit) != 0 &&
		    !string_array_contains(handover.units, unit))
			continue;
		(void)snprintf(ret_path, PATH_MAX, "%s", found.gl_pathv[i]);
		return json_incref(record);
	}
	return NULL;
}

void handover_forget(const char *unit)
{
	char path[PATH_MAX];
	json_auto_t *record = find_record(unit, path);
	const struct handover handover = message_decode(handover, record);
	const char *directory;

	if (!record)
		return;
	if (unlink(path) < 0)
		step_fail("cannot delete %s: %s", path, strerror(errno));
	*strrchr(path, '/') = '\0';
	/* These fail for a directory that still has files, which must stay. */
	(void)rmdir(path);
	each_string (directory, handover.directories)
		(void)rmdir(message_format("%s" RETURN_SUFFIX, directory));
}

/* ---- after the cluster has let go ---- */

/* The directory that held the copy stays until the end, as proof that there was a copy. */
static void install_copy(const char *directory)
{
	const char *holder = message_format("%s" RETURN_SUFFIX, directory);
	const char *copy = message_format("%s/" RETURNED_COPY, holder);
	_cleanup_close_ int fd = open(holder, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

	if (fd < 0)
		step_fail("cannot open the copy in %.200s: %s", holder, strerror(errno));
	if (access(copy, F_OK) < 0 && errno == ENOENT)
		return;
	if (application_is_mount_point(directory))
		step_fail("%.200s is still mounted. Unmount it", directory);
	if (rmdir(directory) < 0 && errno != ENOENT && migrate_rename_to_free_name(directory) < 0)
		step_fail("cannot rename %.200s: %s", directory, strerror(errno));
	if (rename(copy, directory) < 0 || syncfs(fd) < 0)
		step_fail("cannot rename %.200s: %s", copy, strerror(errno));
}

static void run_systemctl(const char *verb, const char *unit)
{
	migrate_run_or_fail(json_pack("[s, s, s, s]", "/bin/systemctl", verb, "--", unit));
}

/* The unit needs nothing of Holdfast, and adds the addresses only where the service starts. */
static void write_address_unit(const struct handover *handover)
{
	json_auto_t *ip = migrate_find_program("ip", "iproute2");
	_cleanup_free_ char *text = NULL;
	const char *unit;
	size_t size;
	FILE *out = check_alloc(open_memstream(&text, &size));

	(void)fputs("# Written by 'holdfast service remove --keep-running'. Disable and delete it\n"
		    "# when the network configuration of this machine has these addresses.\n"
		    "[Unit]\nDescription=Addresses of a former cluster service\n"
		    "Wants=network-online.target\nAfter=network-online.target\n",
		    out);
	/* Sockets and timers start before the network, so this order would be a cycle for them. */
	each_string (unit, handover->units)
		if (unit_name_has_type(check_unit_name(unit), ".service"))
			(void)fprintf(out, "Before=%s\n", unit);
	/* If the service is added to the cluster again, its addresses must not stay behind. */
	each_string (unit, handover->units)
		(void)fprintf(out, "ConditionPathExists=!" DROP_IN "\n", unit);
	(void)fputs("\n[Service]\nType=oneshot\n", out);
	each_item (kept, handover->addresses)
		(void)fprintf(out, "ExecStart=%s address replace %s/%d dev %s%s\n",
			      json_string_value(ip), kept->address, (int)kept->prefix,
			      kept->interface,
			      strchr(kept->address, ':') ? " nodad preferred_lft 0" : "");
	(void)fputs("\n[Install]\n", out);
	each_string (unit, handover->units)
		(void)fprintf(out, "WantedBy=%s\n", unit);
	(void)check_alloc(fclose(out) == 0 ? text : NULL);
	write_file(message_format(UNITS "/%s", check_unit_name(handover->address_unit)), text);
	run_systemctl("enable", handover->address_unit);
}

/* A unit without an [Install] section stays disabled after `systemctl enable`. */
static void enable_unit(const char *unit)
{
	json_auto_t *launchers = NULL;

	run_systemctl("enable", unit);
	if (unit_is_enabled(unit))
		return;
	launchers = unit_list_launchers(unit);
	if (!json_array_size(launchers))
		migrate_run_or_fail(json_pack("[s, s, s, s, s]", "/bin/systemctl", "add-wants",
					      "--", "multi-user.target", unit));
}

/* Acts on the node's own record, and returns the units that the caller must start. */
static json_t *take_over(const char *name)
{
	char path[PATH_MAX];
	json_auto_t *record = find_record(name, path), *units = json_array();
	const struct handover handover = message_decode(handover, record);
	const char *directory, *unit;

	if (!record)
		step_fail("another command has finished or cancelled the handover");
	each_string (directory, handover.directories)
		install_copy(directory);
	guard_remove_all(handover.directories, handover.volumes);
	if (handover.addresses.n)
		write_address_unit(&handover);
	strings_add_all(units, unit_resolve(handover.units).umbrellas);
	strings_add_all(units, handover.units);
	/* A socket may need an alias, which only the enabled unit has after its release. */
	each_string (unit, units)
		enable_unit(unit);
	each_string (unit, handover.units)
		unit_release(unit);
	return message_json(handover, .units = units);
}

json_t *handover_run_step(const char *unit, const char *step, const json_t *input)
{
	struct handover handover = message_decode(handover, input);
	char path[PATH_MAX];

	if (strcmp(step, "inspect-handover") == 0)
		return inspect_handover(&handover);
	if (strcmp(step, "read-handover") == 0)
		return find_record(unit, path) ?: json_object();
	if (strcmp(step, "record-handover") == 0)
		return record_handover(unit, input);
	if (strcmp(step, "take-over") == 0)
		return take_over(unit);
	if (strcmp(step, "remove-guards") == 0)
		guard_remove_all(handover.directories, handover.volumes);
	else if (strcmp(step, "forget-handover") == 0)
		handover_forget(unit);
	else
		return NULL;
	return json_object();
}
