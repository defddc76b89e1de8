/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The checks of `postgres create` that apply to every node, and the checks for a standby (U51). */
#include "agent/drivers/postgres/admin/step.h"
#include "agent/drivers/postgres/files.h"
#include "lib/util/distribution.h"
#include "lib/util/file.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <ifaddrs.h>
#include <locale.h>
#include <netdb.h>
#include <pwd.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define PEER_TIMEOUT_MS 3000
/* time to wait for a reply before an address is considered unused */
#define DUPLICATE_TIMEOUT_MS 200

/* ---- network ---- */

static struct addrinfo *resolve_address(const char *address, uint16_t port)
{
	const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};
	struct addrinfo *info;

	return getaddrinfo(address, step_format("%u", port), &hints, &info) == 0 ? info : NULL;
}

/* Returns 0 if the connection is accepted, and otherwise a positive errno. */
static int try_tcp_connection(const char *address, uint16_t port, int timeout_ms)
{
	const struct addrinfo *info = resolve_address(address, port);
	_cleanup_close_ int fd =
		info ? socket(info->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0) : -1;
	int error = ETIMEDOUT;

	if (fd < 0)
		return EAFNOSUPPORT;
	if (connect(fd, info->ai_addr, info->ai_addrlen) < 0 && errno != EINPROGRESS)
		return errno;
	if (poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, timeout_ms) > 0)
		(void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error});
	return error;
}

static const uint8_t *get_address_bytes(const struct sockaddr *address)
{
	return (const uint8_t *)address + (address->sa_family == AF_INET
						   ? offsetof(struct sockaddr_in, sin_addr)
						   : offsetof(struct sockaddr_in6, sin6_addr));
}

/* Returns true if an interface has this address or, with `subnet`, a subnet that contains it. */
static bool is_local_address(const char *address, bool subnet)
{
	const struct addrinfo *info = resolve_address(address, 0);
	struct ifaddrs *all;
	bool found = false;

	if (!info || getifaddrs(&all) < 0)
		return false;
	for (const struct ifaddrs *at = all; at && !found; at = at->ifa_next) {
		found = at->ifa_addr && at->ifa_addr->sa_family == info->ai_family;
		for (int i = 0; found && i < (info->ai_family == AF_INET ? 4 : 16); i++)
			found = !((get_address_bytes(at->ifa_addr)[i] ^
				   get_address_bytes(info->ai_addr)[i]) &
				  (subnet ? get_address_bytes(at->ifa_netmask)[i] : 0xff));
	}
	freeifaddrs(all);
	return found;
}

/*
 * Checks that the peer's PostgreSQL port is not blocked. A refused connection counts as success,
 * because the server may not listen on that address yet.
 */
static void check_peer(struct pg_step *step, const json_t *peer)
{
	const json_t *address;
	int error = 0;

	field_each (address, peer, "addresses") {
		error = try_tcp_connection(json_string_value(address), step->instance.port,
					   PEER_TIMEOUT_MS);
		if (!error || error == ECONNREFUSED)
			return;
	}
	step_add_problem(step, "cannot reach port %u of %s: %s. Check the firewall",
			 step->instance.port, field_get_string(peer, "name"), strerror(error));
}

static void check_floating_ip(struct pg_step *step, const char *text)
{
	const char *address = step_format("%.*s", (int)strcspn(text, "/"), text);
	int error;

	if (!is_local_address(address, true)) {
		step_add_problem(step, "no interface is in the subnet of the floating IP %s",
				 address);
		return;
	}
	error = try_tcp_connection(address, step->instance.port, DUPLICATE_TIMEOUT_MS);
	if (!error || error == ECONNREFUSED)
		step_add_problem(step, "the floating IP %s is already in use", address);
}

static void check_port_is_free(struct pg_step *step)
{
	const struct sockaddr_in any = {.sin_family = AF_INET,
					.sin_port = htons(step->instance.port)};
	_cleanup_close_ int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (fd < 0 || step_get_server_port(step) == step->instance.port)
		return;
	(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
	if (bind(fd, (const struct sockaddr *)&any, sizeof any) < 0)
		step_add_problem(step,
				 "cannot listen on port %u: %s. Stop the program that uses it",
				 step->instance.port, strerror(errno));
}

/* ---- files and programs ---- */

static void check_writable(struct pg_step *step, const char *directory, const char *purpose)
{
	if (access(directory, W_OK | X_OK) < 0)
		step_add_problem(step, "user %s cannot write to %s (%s); write access is needed %s",
				 step->instance.user, directory, strerror(errno), purpose);
}

void step_check_directories(struct pg_step *step)
{
	const char *path = step->instance.data.path;
	const struct passwd *owner;
	struct stat st;

	check_writable(step, step_get_parent(path),
		       "for the state file next to the data directory");
	if (stat(path, &st) < 0)
		return;
	owner = getpwuid(st.st_uid);
	if (st.st_uid != getuid())
		step_add_problem(step, "%s belongs to %s, not to %s. %s", path,
				 owner ? owner->pw_name : "an unknown user", step->instance.user,
				 st.st_uid ? "Change its owner, or use --user"
					   : "Change its owner; PostgreSQL never runs as root");
	else if (st.st_mode & (S_IWGRP | S_IRWXO))
		step_add_problem(step, "PostgreSQL requires mode 0700 or 0750 for %s", path);
}

/*
 * Checks that the supervisor can edit this file. An edit replaces the file with a new file that has
 * the same owner and group.
 */
static void check_replaceable(struct pg_step *step, const char *path)
{
	char real[PATH_MAX];
	struct stat st;

	if (!realpath(path, real) || stat(real, &st) < 0)
		step_add_problem(step, "cannot read %s: %s", path, strerror(errno));
	else if (st.st_uid != getuid() || !group_member(st.st_gid))
		step_add_problem(
			step,
			"Holdfast edits %s, so the file must be owned by user %s and by one of "
			"that user's groups",
			real, step->instance.user);
	else
		check_writable(step, step_get_parent(real),
			       step_format("to edit %s", basename(real)));
}

bool step_check_config_files(struct pg_step *step, const struct step_config *config)
{
	const char *start_conf = step_format("%s/start.conf", step_get_parent(config->file));
	char *value, path[PATH_MAX];

	if (!step_read_setting(config, "data_directory", &value)) {
		step_add_problem(step, "PostgreSQL cannot use %s: %s", config->file, value);
		return false;
	}
	if (strcmp(value, config->directory) != 0 &&
	    strcmp(realpath(value, path) ? path : value, step->instance.data.path) != 0)
		step_add_problem(step, "%s sets data_directory = %s, but all nodes must use %s",
				 config->file, value, step->instance.data.path);
	if (step_read_setting(config, "hba_file", &value) &&
	    strcmp(step_get_parent(value), config->directory) != 0)
		check_replaceable(step, value);
	if (pg_files_exist(start_conf))
		check_replaceable(step, start_conf);
	if (step_read_setting(config, "ssl", &value) && strcmp(value, "off") == 0 &&
	    !proc_find_in_path("openssl", path))
		step_add_problem(step, "replication needs TLS. Set ssl = on, or install openssl");
	return true;
}

json_t *step_find_processes(const char *name)
{
	json_t *found = json_array();
	struct stat ours = {0}, theirs;
	glob_t all = {0};

	(void)stat("/proc/self/ns/net", &ours);
	(void)glob("/proc/[0-9]*", 0, NULL, &all);
	for (size_t i = 0; i < all.gl_pathc; i++) {
		const char *process = all.gl_pathv[i];
		char command[32];

		/*
		 * Match only this user's processes in this network namespace. stat() fails for the
		 * processes of other users.
		 */
		if (stat(step_format("%s/ns/net", process), &theirs) == 0 &&
		    theirs.st_ino == ours.st_ino &&
		    file_read_line(step_format("%s/comm", process), command, sizeof command) &&
		    strcmp(command, name) == 0)
			(void)json_array_append_new(found, json_string(process));
	}
	return found;
}

/*
 * Checks that no other cluster manager controls the database, because two managers could promote
 * different servers.
 */
static void check_other_managers(struct pg_step *step)
{
	static const char *const others[] = {"repmgrd", "pg_autoctl"};
	const char *unit = "/etc/systemd/system/multi-user.target.wants/patroni.service";

	if (pg_files_exist(step_get_data_path(step, "patroni.dynamic.json")) &&
	    (json_array_size(step_find_processes("patroni")) ||
	     (pg_files_exist("/run/systemd/system") && pg_files_exist(unit))))
		step_add_problem(
			step, "Patroni is running or enabled. Run \"patronictl pause --wait\", and "
			      "then \"systemctl disable --now patroni\" on every node");
	for (size_t i = 0; i < sizeof others / sizeof *others; i++)
		if (json_array_size(step_find_processes(others[i])))
			step_add_problem(step, "%s is running. Stop and disable it", others[i]);
}

void step_check_node(struct pg_step *step, unsigned int version)
{
	static const char *const programs[] = {"postgres", "pg_basebackup", "pg_rewind",
					       "pg_controldata", "pg_ctl"};
	char path[PATH_MAX];
	const json_t *item;

	for (size_t i = 0; i < sizeof programs / sizeof *programs; i++)
		if (pg_server_find_program(version, programs[i], path) < 0) {
			step_add_problem(step,
					 "%s of PostgreSQL %u is missing. To install it: %s%u",
					 programs[i], version,
					 INSTALL_COMMAND("postgresql-", "@postgresql:"), version);
			break;
		}
	step_check_directories(step);
	check_other_managers(step);
	check_port_is_free(step);
	field_each (item, step->input, "peers")
		check_peer(step, item);
	field_each (item, step->input, "floating_ips")
		check_floating_ip(step, json_string_value(item));
}

/* ---- a standby ---- */

/*
 * Returns whether the local server is already streaming from the primary, so that it can be adopted
 * as a standby. Comparing system identifiers is not enough, because a promoted copy of the primary
 * has the same identifier (U53).
 */
static bool check_adoptable(struct pg_step *step, const json_t *primary)
{
	const json_t *client;
	const PGresult *rows;
	bool connected = false;
	PGconn *conn;

	field_each (client, primary, "replication_clients")
		connected |= json_is_string(client) &&
			     is_local_address(json_string_value(client), false);
	if (!connected || !step_find_server(step) ||
	    pgdata_newest_timeline(&step->instance.data) != field_get_int(primary, "timeline"))
		return false;
	conn = step_connect(step);
	rows = conn ? step_query(step, conn,
				 "SELECT slot_name FROM pg_stat_wal_receiver WHERE status = "
				 "'streaming' AND sender_port = $1",
				 step_format("%u", step->instance.port))
		    : NULL;
	step_append_rows(step, "slots", rows);
	PQfinish(conn);
	return PQntuples(rows) == 1;
}

static void check_free_space(struct pg_step *step, const char *path, json_int_t bytes)
{
	struct statvfs fs;
	json_int_t available;

	if (statvfs(path, &fs) < 0 && statvfs(step_get_parent(path), &fs) < 0)
		return;
	available = (json_int_t)fs.f_bavail * (json_int_t)fs.f_frsize;
	if (available < bytes)
		step_add_problem(step,
				 "the base backup needs %lld MiB in %s, but only %lld MiB are free",
				 bytes >> 20, path, available >> 20);
}

static void check_base_backup_target(struct pg_step *step, const json_t *primary, bool related)
{
	const struct pgdata *data = &step->instance.data;
	const char *path;
	struct statx st;
	json_t *bytes;

	if (!related && pgdata_has_user_databases(data))
		step_add_problem(
			step,
			"%s contains a different database. Stop its server, and move the directory "
			"away",
			data->path);
	if (related && step_find_server(step) &&
	    !pg_files_exist(step_get_data_path(step, "standby.signal")))
		step_add_problem(
			step,
			"a second primary of this database is running in %s. Stop that server if "
			"its data is not needed",
			data->path);
	if (!pgdata_is_empty(data) &&
	    statx(AT_FDCWD, data->path, AT_SYMLINK_NOFOLLOW, STATX_TYPE, &st) == 0 &&
	    (S_ISLNK(st.stx_mode) || (st.stx_attributes & STATX_ATTR_MOUNT_ROOT)))
		step_add_problem(
			step,
			"%s is a mount point or a symbolic link, so it cannot be renamed. Move "
			"its contents elsewhere",
			data->path);
	check_free_space(step, data->path, field_get_int(primary, "bytes"));
	json_object_foreach (json_object_get(primary, "tablespaces"), path, bytes) {
		check_writable(step, pg_files_exist(path) ? path : step_get_parent(path),
			       step_format("for the tablespace in %s", path));
		check_free_space(step, path, json_integer_value(bytes));
		if (!related && !pgdata_is_empty(&(struct pgdata){.path = path}))
			step_add_problem(step, "the tablespace directory %s is not empty", path);
	}
}

static void check_standby_config(struct pg_step *step, const json_t *primary, bool adopt)
{
	const struct pgdata *data = &step->instance.data;
	const struct step_config config = {
		.version = (unsigned int)field_get_int(primary, "version"),
		.file = field_get_string(primary, "effective_config_file"),
		.directory = pg_files_exist(data->path) ? data->path : "/"};

	if (!adopt && strcmp(step_get_parent(config.file), data->path) == 0)
		return; /* the base backup will contain the configuration */
	step->instance.config_file = config.file;
	if (!pg_files_exist(config.file))
		step_add_problem(
			step,
			"%s does not exist. Copy its directory from the primary, or run the same "
			"pg_createcluster command as on the primary",
			config.file);
	else if (step_check_config_files(step, &config) &&
		 pgdata_major_version(data) == config.version)
		step_try_settings(step, json_pack("{s:s}", "shared_preload_libraries",
						  field_get_string(primary, "libraries")));
}

void step_check_standby(struct pg_step *step)
{
	const json_t *primary = field_get_object(step->input, "primary"), *name;
	const struct pgdata *data = &step->instance.data;
	bool related = pgdata_system_identifier(data) ==
		       strtoull(field_get_string(primary, "system_identifier"), NULL, 10);
	bool adopt = related && check_adoptable(step, primary);

	step_check_node(step, (unsigned int)field_get_int(primary, "version"));
	check_standby_config(step, primary, adopt);
	if (!adopt)
		check_base_backup_target(step, primary, related);
	field_each (name, primary, "locales")
		if (json_is_string(name) &&
		    !newlocale(LC_COLLATE_MASK | LC_CTYPE_MASK, json_string_value(name), NULL))
			step_add_problem(step, "locale %s, which a database uses, is not installed",
					 json_string_value(name));
	step_set_output(step, "adopt", json_boolean(adopt));
	step_set_output(step, "empty", json_boolean(pgdata_is_empty(data)));
}
