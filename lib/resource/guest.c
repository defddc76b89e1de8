/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Finds running virtual machines and containers by name (G34a). An engine may be down or may answer
 * wrongly, so only the kernel says whether a guest runs. The names come from root's files,
 * processes and sockets, so another user cannot make a stop fail.
 */
#include "lib/resource/guest.h"

#include "lib/proc/cgroup.h"
#include "lib/util/file.h"
#include "lib/util/parse.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define TEXT_MAX	 ((size_t)4 << 20)
#define DOCKER_REPLY_MAX ((size_t)64 << 20)
#define DOCKER_TIMEOUT_S 2
#define COMPOSE_LABEL	 "com.docker.compose."

struct search {
	const char *key, *name; /* `name` is the part of `key` after the engine */
	struct guest *list;
	size_t n;
	bool docker_runs, docker_asked;
	json_t *containers; /* Docker's reply, or NULL */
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

/* The name of a domain is the first element <name> of its definition. */
char *guest_read_domain_key(const char *path)
{
	_cleanup_(text_free) struct text file = {0};
	char *key;

	if (file_load(path, TEXT_MAX, &file.data, &file.size, NULL) < 0)
		return NULL;
	for (const char *at = file.data; at && (at = strchr(at, '<'));) {
		if (strncmp(at, "<name>", 6) == 0) {
			at += 6;
			return asprintf(&key, "libvirt/%.*s", (int)strcspn(at, "<\n"), at) < 0
				       ? NULL
				       : key;
		}
		at = strncmp(at, "<!--", 4) == 0 ? strstr(at, "-->") : at + 1;
	}
	return NULL;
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

static void for_each_process(struct search *s, void (*inspect)(struct search *, pid_t))
{
	DIR *processes = opendir("/proc");
	const struct dirent *entry;

	if (!processes) {
		s->error = -errno;
		return;
	}
	while ((entry = readdir(processes)))
		if (parse_pid(entry->d_name))
			inspect(s, parse_pid(entry->d_name));
	(void)closedir(processes);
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

static void inspect_conmon(struct search *s, pid_t pid)
{
	_cleanup_(text_free) struct text command = {0}, file = {0};
	const char *id;

	if (!is_engine_process(s, pid, "conmon") ||
	    !load(s, &command, "/proc/%d/cmdline", (int)pid))
		return;
	id = get_argument(&command, "-c");
	/* The monitor of a `podman exec` session has the option -e. */
	if (*id && strcmp(get_argument(&command, "-n"), s->name) == 0 &&
	    !*get_argument(&command, "-e") && load(s, &file, "%s", get_argument(&command, "-p")))
		add_named_guest(s, parse_pid(file.data), id);
}

static void note_docker_daemon(struct search *s, pid_t pid)
{
	s->docker_runs = s->docker_runs || is_engine_process(s, pid, "dockerd");
}

/* Returns the array of all containers from the Docker Engine API, or NULL. */
static json_t *list_docker_containers(void)
{
	/* The reply to HTTP/1.0 is not chunked, and ends with the connection. */
	static const char request[] = "GET /containers/json?all=true HTTP/1.0\r\n\r\n";
	const struct sockaddr_un address = {AF_UNIX, "/run/docker.sock"};
	const struct timeval timeout = {.tv_sec = DOCKER_TIMEOUT_S};
	_cleanup_close_ int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	_cleanup_(text_free) struct text reply = {0};
	json_auto_t *list = NULL;
	const char *body;

	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) < 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) < 0 ||
	    connect(fd, (const struct sockaddr *)&address, sizeof address) < 0 ||
	    send(fd, request, sizeof request - 1, MSG_NOSIGNAL) < 0 ||
	    file_read_all(fd, DOCKER_REPLY_MAX, &reply.data, &reply.size) < 0)
		return NULL;
	body = strstr(reply.data, "\r\n\r\n");
	list = body ? json_loads(body, JSON_DECODE_INT_AS_REAL, NULL) : NULL;
	return json_is_array(list) ? json_incref(list) : NULL;
}

static void ask_docker_once(struct search *s)
{
	if (s->docker_asked)
		return;
	s->docker_asked = true;
	/* A connection would start a stopped daemon through its socket unit. */
	for_each_process(s, note_docker_daemon);
	if (s->docker_runs)
		s->containers = list_docker_containers();
	if (!s->containers)
		s->error = -ENOTCONN;
}

static const char *get_compose_label(const json_t *container, const char *name)
{
	char key[64];

	(void)snprintf(key, sizeof key, COMPOSE_LABEL "%s", name);
	return json_string_value(json_object_get(json_object_get(container, "Labels"), key)) ?: "";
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
	const json_t *value;
	size_t i;

	/* Each name begins with a slash. A name with a second slash is the alias of a link. */
	json_array_foreach (json_object_get(container, "Names"), i, value) {
		const char *name = json_string_value(value) ?: "";

		if (strrchr(name, '/') == name)
			(void)snprintf(ret->key, sizeof ret->key, "docker%s", name);
	}
	if (has_engine(s, "docker"))
		return strcmp(ret->key, s->key) == 0;
	/* `compose down` does not stop the containers of `compose run`. */
	if (strcmp(get_compose_label(container, "oneoff"), "False") != 0)
		return false;
	if (has_engine(s, "project"))
		return strcmp(get_compose_label(container, "project"), s->name) == 0;
	return is_of_compose_file(container, s->name - 1);
}

/* A container runs while its shim has a child. The shim itself stays until Docker removes it. */
static void inspect_child_of_shim(struct search *s, pid_t pid)
{
	_cleanup_(text_free) struct text status = {0}, command = {0};
	const char *parent, *id;
	const json_t *container;
	pid_t shim;
	size_t i;

	if (!load(s, &status, "/proc/%d/status", (int)pid))
		return;
	parent = strstr(status.data, "\nPPid:\t");
	shim = parent ? parse_pid(parent + strlen("\nPPid:\t")) : 0;
	if (!is_engine_process(s, shim, "containerd-shim") ||
	    !load(s, &command, "/proc/%d/cmdline", (int)shim) ||
	    strncmp(get_argument(&command, "-namespace"), "moby", 4) != 0)
		return;
	id = get_argument(&command, "-id");
	ask_docker_once(s);
	json_array_foreach (s->containers, i, container) {
		struct guest guest = {0};

		if (strcmp(json_string_value(json_object_get(container, "Id")) ?: "", id) == 0 &&
		    is_wanted_container(s, container, &guest))
			add_if_alive(s, &guest, pid, id);
	}
}

int guest_find_running(const char *key, struct guest **list, size_t *n)
{
	const char *slash = strchr(key, '/');
	struct search s = {.key = key, .name = slash ? slash + 1 : "", .list = *list, .n = *n};

	if (has_engine(&s, "libvirt")) {
		find_libvirt_domain(&s, "qemu", "-name");
		find_libvirt_domain(&s, "lxc", "--name");
	} else if (has_engine(&s, "machine")) {
		find_registered_machine(&s);
	} else if (has_engine(&s, "lxc")) {
		find_lxc_container(&s);
	} else if (has_engine(&s, "podman")) {
		for_each_process(&s, inspect_conmon);
	} else if (has_engine(&s, "docker") || has_engine(&s, "project") ||
		   has_engine(&s, "compose")) {
		for_each_process(&s, inspect_child_of_shim);
	}
	json_decref(s.containers);
	*list = s.list;
	*n = s.n;
	return s.error;
}
