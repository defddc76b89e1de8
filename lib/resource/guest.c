/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Finds running virtual machines and containers by name (G34a). An engine may be down or may answer
 * wrongly, so the evidence comes from the kernel and from files that only root can write. Another
 * user therefore cannot make a stop fail.
 */
#include "lib/resource/guest.h"

#include "lib/proc/cgroup.h"
#include "lib/util/file.h"
#include "lib/util/parse.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define TEXT_MAX      ((size_t)4 << 20)
#define COMPOSE_LABEL "com.docker.compose."

struct search {
	const char *key, *name; /* `name` is the part of `key` after the engine */
	struct guest *list;
	size_t n;
	int error;
};

struct text {
	char *data;
	size_t size;
};

static void text_free(const struct text *text)
{
	free(text->data);
}

static bool has_engine(const struct search *s, const char *engine)
{
	return strncmp(s->key, engine, strlen(engine)) == 0 && s->key[strlen(engine)] == '/';
}

/* A missing file means that its guest or process is gone. Other errors fail the search. */
__attribute__((format(printf, 3, 4))) static bool load(struct search *s, struct text *ret,
						       const char *format, ...)
{
	char path[PATH_MAX];
	va_list ap;
	int r;

	va_start(ap, format);
	(void)vsnprintf(path, sizeof path, format, ap);
	va_end(ap);
	r = file_load(path, TEXT_MAX, &ret->data, &ret->size, NULL);
	if (r < 0 && r != -ENOENT && r != -ESRCH && r != -ENOTDIR && r != -ENAMETOOLONG)
		s->error = r;
	return r >= 0;
}

static pid_t parse_pid(const char *text)
{
	char digits[12];
	uint64_t pid;

	(void)snprintf(digits, sizeof digits, "%.*s", (int)strspn(text, "0123456789"), text);
	return parse_u64(digits, 1, INT_MAX, &pid) < 0 ? 0 : (pid_t)pid;
}

/* Returns the word after `option` in a command line from /proc, or "". */
static const char *get_argument(const struct text *command, const char *option)
{
	const char *end = command->data + command->size;

	for (const char *at = command->data; at < end; at += strlen(at) + 1)
		if (strcmp(at, option) == 0 && at + strlen(at) + 1 < end)
			return at + strlen(at) + 1;
	return "";
}

static void add_guest(struct search *s, const struct guest *guest)
{
	struct guest *more = reallocarray(s->list, s->n + 1, sizeof *more);

	if (!more) {
		s->error = -ENOMEM;
		return;
	}
	s->list = more;
	more[s->n++] = *guest;
}

/*
 * Adds the guest if its process exists. Without a scope, a guest shares the cgroup of its engine.
 * The guest's own cgroup is therefore recognized by `marker` in its name.
 */
static void add_if_alive(struct search *s, struct guest *guest, pid_t pid, const char *marker)
{
	char path[PATH_MAX] = "", *own;

	if (pid <= 0 || (kill(pid, 0) < 0 && errno == ESRCH))
		return;
	own = cgroup_get_process_path(pid, path) ? strstr(path, marker) : NULL;
	if (own)
		*strchrnul(own + 1, '/') = '\0';
	if (!own || strchr(path, ' ') ||
	    snprintf(guest->cgroup, sizeof guest->cgroup, "%s", path) >= (int)sizeof guest->cgroup)
		(void)strcpy(guest->cgroup, "-");
	add_guest(s, guest);
}

static void add_named_guest(struct search *s, pid_t pid, const char *marker)
{
	struct guest guest = {0};

	(void)snprintf(guest.key, sizeof guest.key, "%s", s->key);
	add_if_alive(s, &guest, pid, marker);
}

/* ---- engines that publish their guests by name ---- */

/* A PID file outlives a guest that dies while libvirtd is down, and its PID may be reused. */
static void find_libvirt_domain(struct search *s, const char *driver, const char *name_option)
{
	_cleanup_(text_free) struct text file = {0}, command = {0};
	char marker[32];

	(void)snprintf(marker, sizeof marker, "/machine-%s\\x2d", driver);
	if (load(s, &file, "/run/libvirt/%s/%s.pid", driver, s->name) &&
	    load(s, &command, "/proc/%d/cmdline", (int)parse_pid(file.data)) &&
	    strstr(get_argument(&command, name_option), s->name))
		add_named_guest(s, parse_pid(file.data), marker);
}

static void find_registered_machine(struct search *s)
{
	_cleanup_(text_free) struct text file = {0};
	const char *leader = load(s, &file, "/run/systemd/machines/%s", s->name)
				     ? strstr(file.data, "\nLEADER=")
				     : NULL;

	if (leader)
		add_named_guest(s, parse_pid(leader + strlen("\nLEADER=")), "/systemd-nspawn@");
}

static void find_lxc_container(struct search *s)
{
	char process[PROC_NAME_SIZE];
	struct guest guest = {0};

	(void)snprintf(guest.key, sizeof guest.key, "%s", s->key);
	(void)snprintf(guest.cgroup, sizeof guest.cgroup, "/lxc.payload.%s", s->name);
	if (proc_cgroup_is_populated(guest.cgroup, process))
		add_guest(s, &guest);
}

/* ---- engines that keep one monitor process for each container ---- */

static void inspect_conmon(struct search *s, pid_t, const struct text *command)
{
	_cleanup_(text_free) struct text file = {0};
	const char *id = get_argument(command, "-c");

	/* The monitor of a `podman exec` session has the option -e. */
	if (*id && strcmp(get_argument(command, "-n"), s->name) == 0 &&
	    !*get_argument(command, "-e") && load(s, &file, "%s", get_argument(command, "-p")))
		add_named_guest(s, parse_pid(file.data), id);
}

static const char *get_compose_label(const json_t *container, const char *name)
{
	const json_t *labels = json_object_get(json_object_get(container, "Config"), "Labels");
	char key[64];

	(void)snprintf(key, sizeof key, COMPOSE_LABEL "%s", name);
	return json_string_value(json_object_get(labels, key)) ?: "";
}

/* Compose names a project after its directory, in lower case and without most punctuation. */
static bool is_default_project(const char *project, const char *directory)
{
	for (const char *at = basename(directory);; at++, project++) {
		while (*at && !isalnum((unsigned char)*at))
			at++;
		project += strspn(project, "-_");
		if (!*at || tolower((unsigned char)*at) != *project)
			return !*at && !*project;
	}
}

/* `path` is DIRECTORY/FILE. Compose 1 resolves symbolic links in the directory. */
static bool is_of_compose_file(const json_t *container, const char *path)
{
	const char *files = get_compose_label(container, "project.config_files");
	const char *actual = get_compose_label(container, "project.working_dir");
	const char *file = basename(path);
	char first[PATH_MAX], directory[PATH_MAX], resolved[PATH_MAX];

	(void)snprintf(first, sizeof first, "%.*s", (int)strcspn(files, ","), files);
	(void)snprintf(directory, sizeof directory, "%.*s", (int)(file - path) - 1, path);
	if (*file ? strcmp(basename(first), file) != 0
		  : fnmatch("?(docker-)compose.y?(a)ml", basename(first), FNM_EXTMATCH) != 0)
		return false;
	return strcmp(actual, directory) == 0 ||
	       (realpath(directory, resolved) && strcmp(actual, resolved) == 0);
}

static bool is_wanted_container(const struct search *s, const json_t *container, struct guest *ret)
{
	const char *name = json_string_value(json_object_get(container, "Name")) ?: "";
	const char *project = get_compose_label(container, "project");

	(void)snprintf(ret->key, sizeof ret->key, "docker%s", name); /* `name` begins with "/". */
	if (has_engine(s, "docker"))
		return strcmp(ret->key, s->key) == 0;
	/* `compose down` does not stop the containers of `compose run`. */
	if (strcmp(get_compose_label(container, "oneoff"), "False") != 0)
		return false;
	if (has_engine(s, "project"))
		return strcmp(project, s->name) == 0;
	ret->in_other_project =
		!is_default_project(project, get_compose_label(container, "project.working_dir"));
	return is_of_compose_file(container, s->name - 1);
}

/*
 * The shim runs in the container's bundle. Docker's data directory is configurable, but the bundle
 * mounts files from the container's directory in it.
 */
static void inspect_docker_shim(struct search *s, pid_t shim, const struct text *command)
{
	_cleanup_(text_free) struct text bundle = {0}, config = {0}, init = {0};
	const char *id = get_argument(command, "-id"), *begin, *end;
	json_auto_t *container = NULL;
	struct guest guest = {0};
	char suffix[96];

	(void)snprintf(suffix, sizeof suffix, "/containers/%s/", id);
	if (strncmp(get_argument(command, "-namespace"), "moby", 4) != 0 ||
	    !load(s, &bundle, "/proc/%d/cwd/config.json", (int)shim) ||
	    !(end = strstr(bundle.data, suffix)) ||
	    !(begin = memrchr(bundle.data, '"', (size_t)(end - bundle.data))) ||
	    !load(s, &config, "%.*s%sconfig.v2.json", (int)(end - begin) - 1, begin + 1, suffix))
		return;
	container = json_loadb(config.data, config.size, JSON_DECODE_INT_AS_REAL, NULL);
	if (is_wanted_container(s, container, &guest) &&
	    load(s, &init, "/proc/%d/cwd/init.pid", (int)shim))
		add_if_alive(s, &guest, parse_pid(init.data), id);
}

/* Returns whether root runs `program` as this process, and not inside a container. */
static bool is_engine_process(struct search *s, pid_t pid, const char *program)
{
	_cleanup_(text_free) struct text status = {0};
	char link[32], executable[PATH_MAX] = "", pids[32];

	(void)snprintf(link, sizeof link, "/proc/%d/exe", (int)pid);
	(void)snprintf(pids, sizeof pids, "\nNSpid:\t%d\n", (int)pid);
	return readlink(link, executable, sizeof executable - 1) > 0 &&
	       strncmp(basename(executable), program, strlen(program)) == 0 &&
	       load(s, &status, "/proc/%d/status", (int)pid) &&
	       strstr(status.data, "\nUid:\t0\t0\t") && strstr(status.data, pids);
}

static void inspect_processes(struct search *s, const char *program,
			      void (*inspect)(struct search *, pid_t, const struct text *))
{
	DIR *processes = opendir("/proc");
	const struct dirent *entry;

	if (!processes) {
		s->error = -errno;
		return;
	}
	while ((entry = readdir(processes))) {
		_cleanup_(text_free) struct text command = {0};
		pid_t pid = parse_pid(entry->d_name);

		if (pid && is_engine_process(s, pid, program) &&
		    load(s, &command, "/proc/%d/cmdline", (int)pid))
			inspect(s, pid, &command);
	}
	(void)closedir(processes);
}

int guest_find_running(const char *key, struct guest **list, size_t *n)
{
	struct search s = {key, strchr(key, '/') ? strchr(key, '/') + 1 : "", *list, *n, 0};

	if (has_engine(&s, "libvirt")) {
		find_libvirt_domain(&s, "qemu", "-name");
		find_libvirt_domain(&s, "lxc", "--name");
	} else if (has_engine(&s, "machine")) {
		find_registered_machine(&s);
	} else if (has_engine(&s, "lxc")) {
		find_lxc_container(&s);
	} else if (has_engine(&s, "podman")) {
		inspect_processes(&s, "conmon", inspect_conmon);
	} else if (has_engine(&s, "docker") || has_engine(&s, "project") ||
		   has_engine(&s, "compose")) {
		inspect_processes(&s, "containerd-shim", inspect_docker_shim);
	}
	*list = s.list;
	*n = s.n;
	return s.error;
}
