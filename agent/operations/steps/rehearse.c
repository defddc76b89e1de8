/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Rehearses the start of a unit on a standby. systemd runs `true`, and then the profile's test, in
 * transient units with the unit's own settings. Settings with side effects are never copied:
 * RuntimeDirectory= would remove a directory of the real unit, and StateDirectory= would create one
 * in an empty mount point.
 */
#include "agent/operations/steps/standby.h"
#include "lib/util/capability.h"
#include "lib/util/file.h"
#include "lib/util/local_path.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <linux/capability.h>
#include <glob.h>
#include <poll.h>
#include <pwd.h>
#include <string.h>
#include <sys/stat.h>

#define TIMEOUT_US	 (20 * USEC_PER_SEC)
#define POLL_MS		 25
#define OUTPUT_MAX	 ((uint64_t)4 << 20)
#define REQUIREMENTS_MAX 64
#define SINKS_MAX	 16
#define WORD_SEPARATORS	 " \t\n\"'`=<>,;:()[]"
/* From here on, an exit status says which of systemd's preparations has failed. */
#define EXIT_SYSTEMD_MIN 200

enum treatment {
	ACCOUNT,     /* copied unless it is empty, or systemd allocates the account */
	GROUPS,	     /* copied together with the account */
	PLAIN,	     /* copied as it is */
	PATH,	     /* copied if the path is local */
	PATHS,	     /* as: the local paths are copied */
	FILES,	     /* a(sb): likewise */
	CREDENTIALS, /* a(ss): likewise */
	CONDITIONS,  /* a(sbbsi): likewise, and those without a path */
};

/* `true` gets no environment, which may be another account's. The test has its own sandbox. */
enum runs { FOR_TRUE = 1, FOR_TEST = 2, FOR_BOTH = 3 };

static const struct setting {
	const char *name, *type;
	enum treatment treatment;
	enum runs runs;
} settings[] = {
	{"User", "s", ACCOUNT, FOR_BOTH},
	{"Group", "s", ACCOUNT, FOR_BOTH},
	{"SupplementaryGroups", "as", GROUPS, FOR_BOTH},
	{"Environment", "as", PLAIN, FOR_TEST},
	{"EnvironmentFiles", "a(sb)", FILES, FOR_TEST},
	{"AmbientCapabilities", "t", PLAIN, FOR_TRUE},
	{"CPUAffinity", "ay", PLAIN, FOR_TRUE},
	{"PrivateUsers", "b", PLAIN, FOR_TRUE},
	{"PrivateNetwork", "b", PLAIN, FOR_TRUE},
	{"PrivateDevices", "b", PLAIN, FOR_TRUE},
	{"ProtectSystem", "s", PLAIN, FOR_TRUE},
	{"ProtectHome", "s", PLAIN, FOR_TRUE},
	{"WorkingDirectory", "s", PATH, FOR_BOTH},
	{"NetworkNamespacePath", "s", PATH, FOR_TRUE},
	{"ReadWritePaths", "as", PATHS, FOR_TRUE},
	{"ReadOnlyPaths", "as", PATHS, FOR_TRUE},
	{"InaccessiblePaths", "as", PATHS, FOR_TRUE},
	{"LoadCredential", "a(ss)", CREDENTIALS, FOR_TRUE},
	{"Conditions", "a(sbbsi)", CONDITIONS, FOR_TRUE},
	{"Asserts", "a(sbbsi)", CONDITIONS, FOR_TRUE},
};

enum test_account {
	TEST_AS_SERVICE, /* the unit's account, which is not root */
	TEST_AS_ROOT,
	TEST_AS_NOBODY, /* in place of root */
};

struct rehearsal {
	const struct standby *s;
	bool provided;	 /* something that starts earlier may create missing paths (G16a) */
	bool own_files;	 /* the unit has another view of the file system than the host */
	json_t *created; /* the directories that systemd creates for the unit */
	json_t *sources; /* the paths from which it builds the unit's view of the file system */
	sd_bus_message *request;
	enum test_account account; /* of the test */
	bool lacks_environment;	   /* the test has not got all environment files */
	/* For a conclusive test: the files whose writes are discarded. Otherwise NULL. */
	json_t *sinks;
	bool shares_addresses; /* The test can bind to the node's addresses and resolve names. */
	const char *excuse; /* the output of a test that has failed only in the sandbox, or NULL */
};

struct outcome {
	const char *result; /* systemd's Result; "" if the rehearsal could not be run */
	bool started;
	int status;
};

static struct finding *make_finding(const struct standby *s, const char *problem,
				    const char *detail)
{
	struct finding *finding = finding_new(FINDING_OBSTACLE, "%.40s: %s", s->unit, problem);

	(void)snprintf(finding->detail, sizeof finding->detail, "%s", detail);
	return finding;
}

/* ---- what the unit needs ---- */

static bool is_loaded(const char *unit)
{
	return strcmp(unit_get_string(unit, UNIT_INTERFACE, "LoadState"), "loaded") == 0;
}

static bool may_create_files(const char *unit)
{
	return !unit_name_has_type(unit, ".slice") && !unit_name_has_type(unit, ".target") &&
	       is_loaded(unit) && !unit_is_running(unit);
}

/* systemd refuses to start a socket without its service, whose name may be an alias. */
static struct finding *check_socket(const struct standby *s, const char *unit)
{
	json_auto_t *services = unit_get_list(unit, UNIT_INTERFACE, "Triggers");
	const char *service = json_string_value(json_array_get(services, 0));
	char problem[300];

	if (!unit_name_has_type(unit, ".socket") || !service || is_loaded(service))
		return NULL;
	(void)snprintf(problem, sizeof problem, "its socket needs the alias %s", service);
	return make_finding(s, problem,
			    "Link that name in /usr/local/lib/systemd/system to the unit file, and "
			    "run: systemctl daemon-reload");
}

/* Follows the requirements of units that do not run, and returns the first that cannot start. */
static struct finding *check_requirements(struct rehearsal *r)
{
	static const char *const kinds[] = {"Requires", "BindsTo", "Requisite", "Wants"};
	json_auto_t *units = json_pack("[s]", r->s->unit);
	char problem[300];

	for (size_t i = 0; i < json_array_size(units) * 4 && i < (size_t)REQUIREMENTS_MAX * 4;
	     i++) {
		const char *unit = json_string_value(json_array_get(units, i / 4)), *other;
		json_auto_t *list = unit_get_list(unit, UNIT_INTERFACE, kinds[i % 4]);
		struct finding *finding = i % 4 == 0 ? check_socket(r->s, unit) : NULL;
		bool required = i % 4 < 3;

		if (finding)
			return finding;
		for (size_t k = 0; (other = json_string_value(json_array_get(list, k))); k++) {
			r->provided |= may_create_files(other);
			if (!required || unit_is_running(other) ||
			    string_array_contains(units, other))
				continue;
			/* A mount unit appears when the cluster mounts its file system. */
			if (!is_loaded(other) && !unit_name_has_type(other, ".mount")) {
				(void)snprintf(problem, sizeof problem, "it requires %s (%s)",
					       other,
					       unit_get_string(other, UNIT_INTERFACE, "LoadState"));
				return make_finding(r->s, problem, "");
			}
			(void)json_array_append_new(units, json_string(other));
		}
	}
	return NULL;
}

static void inspect_file_view(struct rehearsal *r)
{
	static const char *const created[][2] = {{"StateDirectory", "/var/lib"},
						 {"CacheDirectory", "/var/cache"},
						 {"LogsDirectory", "/var/log"},
						 {"ConfigurationDirectory", "/etc"}};
	static const char *const roots[] = {"RootDirectory", "RootImage"};
	static const char *const binds[] = {"BindPaths", "BindReadOnlyPaths"};
	const char *unit = r->s->unit;

	for (size_t i = 0; i < sizeof created / sizeof *created; i++) {
		json_auto_t *list = unit_get_list(unit, SERVICE_INTERFACE, created[i][0]);
		const char *name;

		for (size_t k = 0; (name = json_string_value(json_array_get(list, k))); k++)
			(void)json_array_append_new(r->created,
						    json_sprintf("%s/%.*s", created[i][1],
								 (int)strcspn(name, "/"), name));
	}
	for (size_t i = 0; i < sizeof roots / sizeof *roots; i++) {
		const char *root = unit_get_string(unit, SERVICE_INTERFACE, roots[i]);

		r->own_files |= *root != '\0';
		(void)json_array_append_new(r->sources, json_string(root));
	}
	for (size_t i = 0; i < sizeof binds / sizeof *binds; i++) {
		_cleanup_(sd_bus_message_unrefp) sd_bus_message *m =
			unit_open_array(unit, SERVICE_INTERFACE, binds[i], "a(ssbt)");
		const char *source, *target;
		uint64_t flags;
		int optional;

		while (m &&
		       sd_bus_message_read(m, "(ssbt)", &source, &target, &optional, &flags) > 0) {
			(void)json_array_append_new(r->sources,
						    json_string(optional ? "" : source));
			if (strcmp(source, target) != 0)
				(void)json_array_append_new(r->created, json_string(target));
		}
	}
}

/* Returns whether the start would find the path as it is now. Optional paths have a prefix. */
static bool is_local(const struct rehearsal *r, const char *path)
{
	char real[PATH_MAX];
	json_t *created;
	size_t i;

	if (!local_path_resolve(r->s->mounts, path, real) ||
	    local_path_is_in_any((char *[]){"/run", "/tmp", "/var/tmp", NULL}, real))
		return false;
	json_array_foreach (r->created, i, created) {
		if (local_path_is_in_any(
			    (char *[]){(char *)(uintptr_t)json_string_value(created), NULL}, path))
			return false;
	}
	return !r->provided || access(real, F_OK) == 0;
}

/* Returns whether the mode of a resolved path, or of a directory above it, excludes other users. */
static bool is_private(const char *path)
{
	_cleanup_free_ char *name = check_alloc(strdup(path));
	mode_t needed = S_IROTH;
	struct stat st;

	for (char *slash; (slash = strrchr(name, '/')); *slash = '\0') {
		if (lstat(name, &st) == 0 && !(st.st_mode & needed))
			return true;
		needed = S_IXOTH;
	}
	return false;
}

/* ---- the transient unit ---- */

/* Any process of the user nobody could read root's secrets in the environment of the test. */
static bool may_pass_environment_file(struct rehearsal *r, const char *path)
{
	char real[PATH_MAX];

	if (!is_local(r, path))
		return false;
	if (r->account != TEST_AS_NOBODY)
		return true;
	if (!strpbrk(path, "*?[") && local_path_resolve(r->s->mounts, path, real) &&
	    !is_private(real))
		return true;
	r->lacks_environment = true;
	return false;
}

static void copy_elements(struct rehearsal *r, enum treatment treatment, sd_bus_message *m)
{
	const char *name, *path;
	int flag, negate, state;

	while (treatment == PATHS && sd_bus_message_read(m, "s", &path) > 0)
		if (is_local(r, path))
			(void)sd_bus_message_append(r->request, "s", path);
	while (treatment == FILES && sd_bus_message_read(m, "(sb)", &path, &flag) > 0)
		if (may_pass_environment_file(r, path))
			(void)sd_bus_message_append(r->request, "(sb)", path, flag);
	while (treatment == CREDENTIALS && sd_bus_message_read(m, "(ss)", &name, &path) > 0)
		if (is_local(r, path))
			(void)sd_bus_message_append(r->request, "(ss)", name, path);
	/* One triggering condition suffices, so none of them may be left out alone. */
	while (treatment == CONDITIONS &&
	       sd_bus_message_read(m, "(sbbsi)", &name, &flag, &negate, &path, &state) > 0)
		if (!flag && (*path != '/' || is_local(r, path)))
			(void)sd_bus_message_append(r->request, "(sbbs)", name, 0, negate, path);
}

static void copy_setting(struct rehearsal *r, const struct setting *setting)
{
	const enum treatment treatment = setting->treatment;
	const char *type = treatment == CONDITIONS ? "a(sbbs)" : setting->type, *text;
	_cleanup_(sd_bus_message_unrefp) sd_bus_message *m = NULL;
	sd_bus_message *request = r->request;

	if (r->account == TEST_AS_NOBODY && (treatment == ACCOUNT || treatment == GROUPS))
		return;
	if ((r->own_files && (treatment == ACCOUNT || treatment == PATH || treatment == PATHS)) ||
	    sd_bus_get_property(unit_get_bus(), MANAGER_NAME, unit_get_path(r->s->unit),
				treatment == CONDITIONS ? UNIT_INTERFACE : SERVICE_INTERFACE,
				setting->name, NULL, &m, setting->type) < 0)
		return;
	if (treatment == ACCOUNT || treatment == PATH) {
		if (sd_bus_message_read(m, "s", &text) > 0 && *text &&
		    (treatment == PATH ? strcmp(text, "~") == 0 || is_local(r, text)
				       : !unit_get_bool(r->s->unit, "DynamicUser")))
			(void)sd_bus_message_append(request, "(sv)", setting->name, "s", text);
		return;
	}
	/* After an error, the message cannot be sent. */
	(void)sd_bus_message_open_container(request, 'r', "sv");
	(void)sd_bus_message_append(request, "s", setting->name);
	(void)sd_bus_message_open_container(request, 'v', type);
	if (treatment == PLAIN || treatment == GROUPS) {
		(void)sd_bus_message_copy(request, m, false);
	} else {
		(void)sd_bus_message_enter_container(m, 'a', NULL);
		(void)sd_bus_message_open_container(request, 'a', type + 1);
		copy_elements(r, treatment, m);
		(void)sd_bus_message_close_container(request);
	}
	(void)sd_bus_message_close_container(request);
	(void)sd_bus_message_close_container(request);
}

/* A real bind mount could create its mount point. */
static void require_sources(const struct rehearsal *r)
{
	const char *path;

	for (size_t i = 0; (path = json_string_value(json_array_get(r->sources, i))); i++)
		if (is_local(r, path))
			(void)sd_bus_message_append(r->request, "(sv)", "ReadOnlyPaths", "as", 1,
						    path);
}

static void hide_path(sd_bus_message *m, const char *path)
{
	char optional[PATH_MAX + 1];

	if (!path || *path != '/')
		return;
	(void)snprintf(optional, sizeof optional, "-%s", path);
	(void)sd_bus_message_append(m, "(sv)", "InaccessiblePaths", "as", 1, optional);
}

static void restrict_files(const struct rehearsal *r)
{
	/* PrivateDevices= keeps the terminals, and a read-only mount does not protect a FIFO. */
	const char *const hidden[] = {
		"/dev/pts",	 "/dev/hugepages",	   "/run/initctl",
		"/etc/holdfast", "/var/lib/holdfast-rest", r->s->key_file,
		r->s->socket,	 r->s->run_directory,	   r->s->state_directory};
	sd_bus_message *m = r->request;

	(void)sd_bus_message_append(m, "(sv)(sv)", "ProtectSystem", "s", "strict", "ProtectHome",
				    "s", "read-only");
	(void)sd_bus_message_append(m, "(sv)", "ReadOnlyPaths", "as", 2, "/run", "-/dev/shm");
	(void)sd_bus_message_append(m, "(sv)", "TemporaryFileSystem", "a(ss)", 1, "/tmp",
				    "mode=1777,size=16M");
	(void)sd_bus_message_append(m, "(sv)(sv)(sv)", "PrivateDevices", "b", 1,
				    "ProtectKernelTunables", "b", 1, "ProtectControlGroups", "b",
				    1);
	/* A disk that a failover mounts meanwhile would be writable. */
	for (char *const *mount = r->s->mounts; *mount; mount++)
		hide_path(m, *mount);
	for (size_t i = 0; i < sizeof hidden / sizeof *hidden; i++)
		hide_path(m, hidden[i]);
	/* /proc/PID/root of another process has the files without these restrictions. */
	if (r->account != TEST_AS_SERVICE)
		hide_path(m, "/proc");
}

static void restrict_system_calls(sd_bus_message *m)
{
	/* These calls reach other processes and their keys, or evade the filter. */
	static const char *const denied[] = {
		"@aio",
		"@keyring",
		"kill",
		"tkill",
		"tgkill",
		"rt_sigqueueinfo",
		"rt_tgsigqueueinfo",
		"pidfd_send_signal",
		"process_vm_readv",
		"process_vm_writev",
	};

	(void)sd_bus_message_append(m, "(sv)", "SystemCallFilter", "(bas)", 1, 1,
				    "@system-service");
	for (size_t i = 0; i < sizeof denied / sizeof *denied; i++)
		(void)sd_bus_message_append(m, "(sv)", "SystemCallFilter", "(bas)", 0, 1,
					    denied[i]);
	(void)sd_bus_message_append(m, "(sv)(sv)", "SystemCallErrorNumber", "i", EPERM,
				    "SystemCallArchitectures", "as", 1, "native");
	(void)sd_bus_message_append(m, "(sv)", "RestrictNamespaces", "t", (uint64_t)0);
	(void)sd_bus_message_append(m, "(sv)", "RestrictAddressFamilies", "(bas)", 1, 3, "AF_INET",
				    "AF_INET6", "AF_NETLINK");
}

/* A server's test may open its logs and its PID file for writing. */
static void discard_writes(const struct rehearsal *r)
{
	_cleanup_(globfree) glob_t logs = {0};
	const char *path;

	(void)glob("/var/log/*/", 0, NULL, &logs);
	for (size_t i = 0; i < logs.gl_pathc; i++)
		(void)sd_bus_message_append(r->request, "(sv)", "TemporaryFileSystem", "a(ss)", 1,
					    logs.gl_pathv[i], "mode=1777,size=1M");
	each_string (path, r->sinks)
		(void)sd_bus_message_append(r->request, "(sv)", "BindPaths", "a(ssbt)", 1,
					    "/dev/null", path, 0, (uint64_t)0);
}

static void append_address_rule(sd_bus_message *m, const char *rule, int family,
				const void *address, bool is_host)
{
	const size_t size = family == AF_INET ? sizeof(struct in_addr) : sizeof(struct in6_addr);

	(void)sd_bus_message_open_container(m, 'r', "sv");
	(void)sd_bus_message_append(m, "s", rule);
	(void)sd_bus_message_open_container(m, 'v', "a(iayu)");
	(void)sd_bus_message_open_container(m, 'a', "(iayu)");
	(void)sd_bus_message_open_container(m, 'r', "iayu");
	(void)sd_bus_message_append(m, "i", family);
	(void)sd_bus_message_append_array(m, 'y', address, size);
	(void)sd_bus_message_append(m, "u", (uint32_t)(is_host ? 8 * size : 0));
	for (int i = 0; i < 4; i++)
		(void)sd_bus_message_close_container(m);
}

static void allow_only_name_servers(sd_bus_message *m)
{
	_cleanup_free_ char *text = NULL;
	struct in6_addr address = {0};
	char word[INET6_ADDRSTRLEN];
	size_t n;

	append_address_rule(m, "IPAddressDeny", AF_INET, &address, false);
	append_address_rule(m, "IPAddressDeny", AF_INET6, &address, false);
	if (file_load("/etc/resolv.conf", OUTPUT_MAX, &text, &n, NULL) < 0)
		return;
	for (char *rest = text, *line; (line = strsep(&rest, "\n"));) {
		if (sscanf(line, "nameserver %45s", word) != 1)
			continue;
		const int family = strchr(word, ':') ? AF_INET6 : AF_INET;

		if (inet_pton(family, word, &address) == 1)
			append_address_rule(m, "IPAddressAllow", family, &address, true);
	}
}

/* A configuration can load code from any file, so the test counts as another account's program. */
static void add_sandbox(const struct rehearsal *r, int output)
{
	sd_bus_message *m = r->request;

	restrict_files(r);
	restrict_system_calls(m);
	(void)sd_bus_message_append(m, "(sv)(sv)", "PrivateNetwork", "b", !r->shares_addresses,
				    "PrivateIPC", "b", 1);
	if (r->shares_addresses)
		allow_only_name_servers(m);
	if (r->sinks)
		discard_writes(r);
	(void)sd_bus_message_append(m, "(sv)(sv)", "NoNewPrivileges", "b", 1, "LimitFSIZE", "t",
				    OUTPUT_MAX);
	(void)sd_bus_message_append(m, "(sv)", "CapabilityBoundingSet", "t",
				    CAPABILITY(CAP_DAC_READ_SEARCH) | CAPABILITY(CAP_SETUID) |
					    CAPABILITY(CAP_SETGID) |
					    CAPABILITY(CAP_NET_BIND_SERVICE));
	(void)sd_bus_message_append(m, "(sv)(sv)", "StandardOutputFileDescriptor", "h", output,
				    "StandardErrorFileDescriptor", "h", output);
}

static void add_command(sd_bus_message *m, const json_t *command)
{
	const char *word;

	(void)sd_bus_message_open_container(m, 'r', "sv");
	(void)sd_bus_message_append(m, "s", "ExecStartEx");
	(void)sd_bus_message_open_container(m, 'v', "a(sasas)");
	(void)sd_bus_message_open_container(m, 'a', "(sasas)");
	(void)sd_bus_message_open_container(m, 'r', "sasas");
	(void)sd_bus_message_append(m, "s", json_string_value(json_array_get(command, 0)));
	(void)sd_bus_message_open_container(m, 'a', "s");
	for (size_t i = 0; (word = json_string_value(json_array_get(command, i))); i++)
		(void)sd_bus_message_append(m, "s", word);
	(void)sd_bus_message_close_container(m);
	/* A failed unit would make the whole system count as degraded. */
	(void)sd_bus_message_append(m, "as", 2, "ignore-failure", "no-env-expand");
	for (int i = 0; i < 4; i++)
		(void)sd_bus_message_close_container(m);
}

static bool has_job(const char *unit)
{
	_cleanup_(sd_bus_message_unrefp) sd_bus_message *m = NULL;
	const char *path;
	uint32_t id = 0;

	return sd_bus_get_property(unit_get_bus(), MANAGER_NAME, unit_get_path(unit),
				   UNIT_INTERFACE, "Job", NULL, &m, "(uo)") >= 0 &&
	       sd_bus_message_read(m, "(uo)", &id, &path) > 0 && id;
}

/* Runs `command`, with `output` as a configuration test. systemd forgets the unit at our exit. */
static struct outcome run_transient(struct rehearsal *r, const json_t *command, int output)
{
	_cleanup_(sd_bus_message_unrefp) sd_bus_message *m = NULL;
	struct outcome outcome = {.result = ""};
	uint64_t started_us = 0;
	static unsigned int n_units;
	char name[64];

	(void)snprintf(name, sizeof name, "holdfast-rehearsal-%d-%u.service", getpid(), n_units++);
	if (sd_bus_message_new_method_call(unit_get_bus(), &m, MANAGER_NAME,
					   "/org/freedesktop/systemd1", MANAGER_NAME ".Manager",
					   "StartTransientUnit") < 0)
		return outcome;
	r->request = m;
	/* WorkingDirectory= implies a dependency, which would mount a shared disk from fstab. */
	(void)sd_bus_message_append(m, "ss", name, "ignore-dependencies");
	(void)sd_bus_message_open_container(m, 'a', "(sv)");
	(void)sd_bus_message_append(m, "(sv)(sv)(sv)(sv)", "Type", "s", "oneshot", "AddRef", "b", 1,
				    "CollectMode", "s", "inactive-or-failed", "DefaultDependencies",
				    "b", 0);
	(void)sd_bus_message_append(m, "(sv)(sv)(sv)", "TimeoutStartUSec", "t", TIMEOUT_US,
				    "TimeoutStopUSec", "t", USEC_PER_SEC, "LogLevelMax", "i", 0);
	for (size_t i = 0; i < sizeof settings / sizeof *settings; i++)
		if (settings[i].runs & (output < 0 ? FOR_TRUE : FOR_TEST))
			copy_setting(r, &settings[i]);
	if (r->account == TEST_AS_NOBODY || unit_get_bool(r->s->unit, "DynamicUser"))
		(void)sd_bus_message_append(m, "(sv)", "User", "s", "nobody");
	if (output >= 0)
		add_sandbox(r, output);
	else
		require_sources(r);
	add_command(m, command);
	(void)sd_bus_message_close_container(m);
	(void)sd_bus_message_append(m, "a(sa(sv))", 0);
	if (sd_bus_call(unit_get_bus(), m, 0, NULL, NULL) < 0)
		return outcome;
	while (has_job(name))
		(void)poll(NULL, 0, POLL_MS);
	(void)sd_bus_get_property_trivial(unit_get_bus(), MANAGER_NAME, unit_get_path(name),
					  SERVICE_INTERFACE, "ExecMainStatus", NULL, 'i',
					  &outcome.status);
	(void)sd_bus_get_property_trivial(unit_get_bus(), MANAGER_NAME, unit_get_path(name),
					  SERVICE_INTERFACE, "ExecMainStartTimestampMonotonic",
					  NULL, 't', &started_us);
	outcome.result = unit_get_string(name, SERVICE_INTERFACE, "Result");
	outcome.started = started_us;
	return outcome;
}

/* ---- the two rehearsals ---- */

static struct finding *make_note(const struct standby *s, const char *text)
{
	return finding_new(FINDING_NOTE, "%.40s: %s", s->unit, text);
}

static struct finding *rehearse_settings(struct rehearsal *r)
{
	/* From "Process Exit Codes" in systemd.exec(5). */
	static const struct {
		int status;
		const char *problem;
	} known[] = {{200, "its WorkingDirectory= cannot be entered"},
		     {215, "its CPUAffinity= is impossible"},
		     {216, "one of its groups is missing"},
		     {217, "its User= is missing"},
		     {225, "its network namespace is missing"},
		     {226, "a path of its sandbox is missing"},
		     {243, "one of its credentials is missing"}};
	json_auto_t *command = json_pack("[s]", "/bin/true");
	const struct outcome o = run_transient(r, command, -1);
	char problem[80];

	if (!*o.result)
		return make_note(r->s, "systemd has refused the rehearsal");
	for (size_t i = 0; i < sizeof known / sizeof *known; i++)
		if (o.status == known[i].status)
			return make_finding(r->s, known[i].problem, "");
	if (strcmp(o.result, "success") == 0 && !o.started)
		return make_finding(r->s, "one of its conditions is not met", "");
	if (strcmp(o.result, "success") == 0 && o.status == 0)
		return NULL;
	(void)snprintf(problem, sizeof problem, "systemd cannot start it (%s, status %d)", o.result,
		       o.status);
	return make_finding(r->s, problem, "");
}

static bool has_address(const char *text, const char *address)
{
	for (const char *at = text; (at = strstr(at, address)); at++)
		if ((at == text || !isxdigit((unsigned char)at[-1])) &&
		    !isxdigit((unsigned char)at[strlen(address)]))
			return true;
	return false;
}

static bool blames_network(const char *output)
{
	/* Each server has its own words for a host name that it cannot resolve. */
	static const char *const unresolved[] = {"name resolution",  "service not known",
						 "not resolve",	     "to resolve",
						 "failed resolving", "host not found"};

	if (strstr(output, strerror(EADDRNOTAVAIL)) || strstr(output, strerror(ENETUNREACH)))
		return true;
	for (size_t i = 0; i < sizeof unresolved / sizeof *unresolved; i++)
		if (strcasestr(output, unresolved[i]))
			return true;
	return false;
}

static bool blames_sandbox(const struct rehearsal *r, const char *output)
{
	if (strstr(output, strerror(EROFS)) || blames_network(output))
		return true;
	return r->account == TEST_AS_NOBODY &&
	       (r->lacks_environment || strstr(output, strerror(EACCES)) ||
		strstr(output, strerror(EPERM)));
}

/* Returns whether the output blames the sandbox, or an address or a disk of the group. */
static bool is_excused(const struct rehearsal *r, const char *output)
{
	_cleanup_free_ char *copy = check_alloc(strdup(output));
	char *rest = copy, *word, real[PATH_MAX];

	if (blames_sandbox(r, output) || (r->provided && strstr(output, strerror(ENOENT))))
		return true;
	for (char **address = r->s->addresses; *address; address++)
		if (has_address(output, *address))
			return true;
	while ((word = strsep(&rest, WORD_SEPARATORS))) {
		if (*word != '/')
			continue;
		if (!local_path_resolve(r->s->mounts, word, real))
			return true;
		if (r->account == TEST_AS_NOBODY && is_private(real))
			return true;
	}
	return false;
}

static struct finding *run_test(struct rehearsal *r, const json_t *command,
				enum test_account account)
{
	_cleanup_close_ int output = file_create_memfd("test", "", 0);
	_cleanup_free_ char *text = NULL;
	struct outcome o;
	size_t n;

	if (output < 0)
		return NULL;
	r->account = account;
	o = run_transient(r, command, output);
	if (strcmp(o.result, "timeout") == 0)
		return make_finding(r->s, "the test of its configuration hangs", "");
	if (!o.started || (o.status >= EXIT_SYSTEMD_MIN && o.status != UINT8_MAX) ||
	    lseek(output, 0, SEEK_SET) < 0 || file_read_all(output, OUTPUT_MAX, &text, &n) < 0)
		return make_note(r->s, "the test of its configuration cannot be run");
	r->excuse = o.status != 0 && is_excused(r, text) ? message_keep_text(text) : NULL;
	if (o.status == 0 || r->excuse)
		return NULL;
	return make_finding(r->s, "its configuration fails the test",
			    text + (n > DETAIL_MAX ? n - DETAIL_MAX : 0));
}

static struct finding *rehearse_test(struct rehearsal *r, const json_t *command, uid_t writer)
{
	const char *name = unit_get_string(r->s->unit, SERVICE_INTERFACE, "User");
	const struct passwd *user = getpwnam(name);
	bool is_dynamic = unit_get_bool(r->s->unit, "DynamicUser");
	bool is_root = user ? user->pw_uid == 0 : !*name || strcmp(name, "0") == 0;
	struct finding *finding = NULL;

	if (writer != ROOT_ONLY && (!user || writer != user->pw_uid || is_dynamic))
		return make_note(r->s, "its configuration is not tested, because another account "
				       "can change it");
	if (r->own_files)
		return NULL;
	if (!is_root || is_dynamic)
		return run_test(r, command, TEST_AS_SERVICE);
	if (r->sinks)
		return run_test(r, command, TEST_AS_ROOT);
	if (r->s->requested)
		finding = run_test(r, command, TEST_AS_ROOT);
	/* The administrator must also see, and be able to accept, what the periodic test finds. */
	return finding ?: run_test(r, command, TEST_AS_NOBODY);
}

static bool is_any_word(const char *, const char *)
{
	return true;
}

/* systemd starts the interpreter in any case. A command that runs earlier may create the script. */
static struct finding *check_script(const struct rehearsal *r)
{
	char path[PATH_MAX];

	if (r->own_files || !unit_find_script(r->s->unit, path) || !is_local(r, path) ||
	    access(path, F_OK) == 0 || errno != ENOENT ||
	    unit_has_command(r->s->unit, "ExecStartPre", is_any_word))
		return NULL;
	return make_finding(r->s, message_format("its script %s is missing", path), "");
}

struct finding *rehearse_start(const struct standby *s, const struct manifest *manifest)
{
	const json_t *test = s->profile.test;
	json_auto_t *created = json_array(), *sources = json_array();
	struct rehearsal r = {
		.s = s, .provided = s->provided, .created = created, .sources = sources};
	struct finding *finding;

	/* The check of prerequisites reports a unit that is missing. */
	if (!is_loaded(s->unit))
		return NULL;
	inspect_file_view(&r);
	finding = check_requirements(&r);
	if (!finding)
		finding = rehearse_settings(&r) ?: check_script(&r);
	if (finding || !json_array_size(test))
		return finding;
	return rehearse_test(&r, test, manifest->writer);
}

/* ---- the test before an automatic copy ---- */

static void add_sink(struct rehearsal *r, const struct manifest *manifest, const char *path)
{
	_cleanup_(place_close) struct place p = {.directory = -1};

	/* The test must still see the whole configuration. */
	if (place_open(r->s->mounts, path, &p) >= 0 && entry_read(&p, NULL).type == ENTRY_FILE &&
	    !file_list_find(&manifest->files, p.path) && json_array_size(r->sinks) < SINKS_MAX)
		strings_add(r->sinks, p.path);
}

/* Returns whether the next test can get further than the one that has failed in the sandbox. */
static bool widen_sandbox(struct rehearsal *r, const struct manifest *manifest)
{
	_cleanup_free_ char *copy = check_alloc(strdup(r->excuse));
	const size_t n_sinks = json_array_size(r->sinks);

	if (!r->shares_addresses && blames_network(r->excuse))
		return r->shares_addresses = true;
	for (char *rest = copy, *line, *word; (line = strsep(&rest, "\n"));) {
		if (!strstr(line, strerror(EROFS)))
			continue;
		while ((word = strsep(&line, WORD_SEPARATORS)))
			add_sink(r, manifest, word);
	}
	return json_array_size(r->sinks) > n_sinks;
}

/*
 * As nobody, a test ends at the first private key. The owner therefore runs it as root, confined as
 * for `service check`: root loads these very files there at the next reload anyway.
 */
enum test_result rehearse_test_conclusively(const struct standby *s,
					    const struct manifest *manifest)
{
	json_auto_t *created = json_array(), *sources = json_array(), *sinks = json_array();
	struct rehearsal r = {.s = s, .created = created, .sources = sources, .sinks = sinks};

	if (!json_array_size(s->profile.test))
		return TEST_PASSED;
	inspect_file_view(&r);
	if (r.own_files)
		return TEST_INCONCLUSIVE;
	add_sink(&r, manifest, unit_get_string(s->unit, SERVICE_INTERFACE, "PIDFile"));
	do {
		_cleanup_free_ struct finding *finding =
			rehearse_test(&r, s->profile.test, manifest->writer);

		if (finding)
			return finding->kind == FINDING_OBSTACLE ? TEST_FAILED : TEST_INCONCLUSIVE;
		if (!r.excuse)
			return TEST_PASSED;
	} while (widen_sandbox(&r, manifest));
	return TEST_INCONCLUSIVE;
}
