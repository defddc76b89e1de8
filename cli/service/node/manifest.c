/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Lists the files and packages of a service that should be the same on all nodes. Only root can add
 * a path to that list: through the cluster's configuration, a profile, the unit, a package, or a
 * file that only root can change.
 */
#include "cli/service/node/standby.h"
#include "lib/util/local_path.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <string.h>
#include <sys/stat.h>

#define FILES_MAX	   5000
#define BYTES_MAX	   ((size_t)64 << 20)
#define PATH_LENGTH_MAX	   300
#define COMMAND_TIMEOUT_US (10 * USEC_PER_SEC)
/*
 * Prints "NAME VERSION" for the packages that contain the files $1 and $2 or match a further
 * argument, and then the paths of the first package. "dpkg-" matches no package; without any name,
 * dpkg-query would list them all.
 */
#define QUERY_PACKAGES                                                                           \
	"set -f; u=${1:-/-} p=${2:-/-}; shift 2\n"                                               \
	"if [ -s /var/lib/dpkg/status ]; then\n"                                                 \
	"  find() { dpkg-query -S \"${1#/usr}\" \"/usr${1#/usr}\" |\n"                           \
	"    sed '/^diversion /d; s/[:,].*//; q'; }\n"                                           \
	"  u=$(find \"$u\")\n"                                                                   \
	"  dpkg-query -W -f '${db:Status-Status} ${Package} ${Version}\\n' dpkg- $u \\\n"        \
	"    $(find \"$p\") \"$@\" |\n"                                                          \
	"    sed '/^not-installed /d; /^config-files /d; s/[^ ]* //'\n"                          \
	"  [ -z \"$u\" ] || dpkg-query -L $u | grep ^/etc/\n"                                    \
	"else\n"                                                                                 \
	"  f='%{NAME} %{VERSION}-%{RELEASE}\\n'\n"                                               \
	"  { rpm -qf --qf \"$f\" \"$u\" \"$p\"; [ $# = 0 ] || rpm -qa --qf \"$f\" \"$@\"; } |\n" \
	"    grep -v ' .* '\n"                                                                   \
	"  rpm -qcf \"$u\" | grep ^/etc/\n"                                                      \
	"fi; true"

enum origin {
	TREE,	     /* a file, or a directory with everything in it */
	SINGLE,	     /* a file or a link */
	INCLUDED,    /* like TREE, but the configuration includes it or links to it */
	CERTIFICATE, /* a file that the configuration names, if it has a key or a certificate */
	ARGUMENT,    /* a file that the unit's command names */
	ANCESTOR,    /* a directory that must exist, and may protect the files below it */
};

struct collection {
	const struct standby *s;
	struct manifest *manifest;
	json_t *queue; /* of [path, origin] */
	json_t *added; /* the resolved "paths" of the key compared_paths */
	size_t bytes;  /* read so far */
};

static void enqueue(struct collection *c, const char *path, enum origin origin)
{
	if (json_array_size(c->queue) == (size_t)4 * FILES_MAX)
		c->manifest->truncated = true;
	else if (*path == '/')
		(void)json_array_append_new(c->queue, json_pack("[s, i]", path, origin));
}

static void enqueue_matches(struct collection *c, const char *pattern, enum origin origin)
{
	_cleanup_(globfree) glob_t paths = {0};
	char real[PATH_MAX];

	/* A pattern without a match is kept, because it matters who could create one. */
	if (local_path_resolve(c->s->mounts, pattern, real))
		(void)glob(pattern, GLOB_NOESCAPE | GLOB_NOCHECK, NULL, &paths);
	for (size_t i = 0; i < paths.gl_pathc; i++)
		enqueue(c, paths.gl_pathv[i], origin);
}

static bool matches_any(const json_t *object, const char *key, const char *path)
{
	const json_t *pattern;

	field_each (pattern, object, key)
		if (fnmatch(json_string_value(pattern), path, FNM_LEADING_DIR) == 0)
			return true;
	return false;
}

/* An administrator's word overrides every guess about what is not configuration. */
static bool is_added(const struct collection *c, const char *path)
{
	return matches_any(c->added, "paths", path);
}

static bool matches_key(const struct collection *c, const char *key, const char *path)
{
	return matches_any(c->s->profile, key, path) && !is_added(c, path);
}

static bool is_packaged(const char *path)
{
	static char *const directories[] = {"/usr", "/lib", "/bin", "/sbin", NULL};

	return local_path_is_in_any(directories, path) && strncmp(path, "/usr/local/", 11) != 0;
}

/* The versions of the packages stand for their files. */
static bool is_excluded(const struct collection *c, const char *path)
{
	static const char leftovers[] = "*@(/.*.sw?|/.git|~|.dpkg-*|.ucf-*|.rpmnew|.rpmsave)";
	static const char transient[] = "@(/dev|/proc|/run|/sys|/tmp)";
	static const char logs_and_caches[] = "@(/var/cache|*/log|*/logs|*.log)";
	const int flags = FNM_EXTMATCH | FNM_LEADING_DIR;

	if (strlen(path) > PATH_LENGTH_MAX || fnmatch(leftovers, path, flags) == 0 ||
	    fnmatch(transient, path, flags) == 0)
		return true;
	if (is_added(c, path))
		return false;
	return fnmatch(logs_and_caches, path, flags) == 0 || is_packaged(path) ||
	       matches_key(c, "data", path);
}

/* ---- references ---- */

static bool is_certificate(const char *path, const char *data)
{
	const char *suffix = strrchr(path, '.') ?: "";

	return data && (strstr(data, "-----BEGIN ") || strcmp(suffix, ".jks") == 0 ||
			strcmp(suffix, ".p12") == 0 || strcmp(suffix, ".pfx") == 0);
}

/* Most formats have comments that begin with # or ;, and spell their includes in this way. */
json_t *manifest_find_references(char *text)
{
	json_t *paths = check_alloc(json_object());
	char *line, *word;

	while ((line = strsep(&text, "\n"))) {
		bool includes = false;

		line += strspn(line, " \t");
		if (*line == ';' || strncmp(line, "//", 2) == 0)
			continue;
		line[strcspn(line, "#")] = '\0';
		while ((word = strsep(&line, " \t\r\"'=<>,;:()!$"))) {
			includes |= strncasecmp(word, "include", strlen("include")) == 0;
			if (*word == '/' && word[1] != '/' && !field_get_bool(paths, word))
				(void)json_object_set_new(paths, word, json_boolean(includes));
			includes &= *word != '/';
		}
	}
	return paths;
}

static void enqueue_references(struct collection *c, char *text)
{
	json_auto_t *paths = manifest_find_references(text);
	const char *path;
	json_t *included;

	json_object_foreach (paths, path, included) {
		if (json_is_true(included))
			enqueue_matches(c, path, INCLUDED);
		else
			enqueue(c, path, CERTIFICATE);
	}
}

/* ---- files ---- */

static void enqueue_children(struct collection *c, const struct place *p, enum origin origin)
{
	int fd = openat(p->directory, p->name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	DIR *directory = fd < 0 ? NULL : check_alloc(fdopendir(fd));
	const struct dirent *child;
	char path[2 * PATH_MAX];

	while (directory && (child = readdir(directory))) {
		(void)snprintf(path, sizeof path, "%s/%s", p->path, child->d_name);
		if (strcmp(child->d_name, ".") != 0 && strcmp(child->d_name, "..") != 0)
			enqueue(c, path, origin);
	}
	if (directory)
		(void)closedir(directory);
}

/* Returns the target of the link at `p` as an absolute path. */
static const char *get_target(const struct place *p, const json_t *entry,
			      char ret[static 2 * PATH_MAX])
{
	const char *target = field_get_string(entry, "content");

	(void)snprintf(ret, (size_t)2 * PATH_MAX, "%.*s%s",
		       *target == '/' ? 0 : (int)(p->name - p->path), p->path, target);
	return ret;
}

/* Certificates are often reached through a link, as those of Certbot are. */
static bool links_to_certificate(const struct collection *c, const struct place *p)
{
	_cleanup_(place_close) struct place target = {.directory = -1};
	_cleanup_free_ char *data = NULL;
	json_auto_t *entry = NULL;
	char real[PATH_MAX];
	size_t n;

	if (p->writer == ROOT_ONLY && local_path_resolve(c->s->mounts, p->path, real) &&
	    !is_excluded(c, real) && place_open(c->s->mounts, real, &target) >= 0)
		entry = place_read_entry(&target, &data, &n);
	return entry && is_certificate(target.path, data);
}

static bool is_wanted(const struct collection *c, const struct place *p, const struct stat *st,
		      enum origin origin)
{
	const json_t *known =
		field_get_object(json_object_get(c->manifest->files, p->path), "listing");

	/* A path is visited again only for a stronger reason. */
	if (is_excluded(c, p->path) ||
	    (known && !(origin < INCLUDED && field_get_bool(known, "referenced")) &&
	     !(origin == INCLUDED && field_get_bool(known, "ancestor"))))
		return false;
	if (S_ISDIR(st->st_mode))
		return origin != SINGLE && origin != CERTIFICATE && origin != ARGUMENT;
	if (origin != CERTIFICATE)
		return true;
	return S_ISLNK(st->st_mode) ? links_to_certificate(c, p) : st->st_size < (1 << 20);
}

static void follow_entry(struct collection *c, const struct place *p, const json_t *entry,
			 enum origin origin)
{
	char path[2 * PATH_MAX];

	if (field_equals(entry, "type", "directory") && origin != ANCESTOR)
		enqueue_children(c, p, origin);
	if (field_equals(entry, "type", "link") && p->writer == ROOT_ONLY &&
	    field_equals(entry, "user", "root"))
		enqueue(c, get_target(p, entry, path),
			origin == CERTIFICATE || origin == ARGUMENT ? origin : INCLUDED);
	(void)snprintf(path, sizeof path, "%.*s", (int)(p->name - p->path - 1), p->path);
	if (*path && !json_object_get(c->manifest->files, path))
		enqueue(c, path, ANCESTOR);
}

static json_t *describe_listing(const struct place *p, const struct stat *st, enum origin origin)
{
	bool referenced = origin >= INCLUDED;
	bool is_mount = !S_ISLNK(st->st_mode) && path_is_mount_point(p->path);
	size_t n = is_mount ? strlen(p->path) : p->mount_length;

	return json_pack("{s:o*, s:b, s:b, s:b, s:o*}", "argument",
			 origin == ARGUMENT ? json_true() : NULL, "referenced", referenced,
			 "ancestor", origin == ANCESTOR, "guessed",
			 referenced && (place_add_writers(p->writer, st) != ROOT_ONLY ||
					strncmp(p->path, "/etc/", strlen("/etc/")) != 0),
			 "mount", n ? json_stringn(p->path, n) : NULL);
}

/*
 * Opens a path, and returns whether it exists. The server may read a file that is excluded or not
 * yet there, so the accounts that could write it count in any case.
 */
static bool open_and_add_writers(struct collection *c, const char *path, enum origin origin,
				 struct place *p, struct stat *st)
{
	int r = place_open(c->s->mounts, path, p);
	bool exists = r >= 0 && fstatat(p->directory, p->name, st, AT_SYMLINK_NOFOLLOW) == 0;
	uid_t *writer = &c->manifest->writer;

	if (r == -EXDEV || matches_key(c, "not_configuration", p->path))
		return false;
	if (origin <= INCLUDED)
		*writer = r == -ELOOP
				  ? MANY_WRITERS
				  : place_add_writers(*writer, &(struct stat){.st_uid = p->writer});
	if (origin <= INCLUDED && exists && !S_ISCHR(st->st_mode))
		*writer = place_add_writers(*writer, st);
	return exists;
}

static void add_path(struct collection *c, const char *path, enum origin origin)
{
	_cleanup_(place_close) struct place p = {.directory = -1};
	_cleanup_free_ char *data = NULL;
	json_auto_t *entry = NULL;
	struct stat st;
	size_t n = 0;

	if (!open_and_add_writers(c, path, origin, &p, &st) || !is_wanted(c, &p, &st, origin))
		return;
	entry = place_read_entry(&p, &data, &n);
	c->bytes += n;
	if (!entry || (origin == CERTIFICATE && data && !is_certificate(p.path, data)))
		return;
	(void)json_object_set_new(entry, "listing", describe_listing(&p, &st, origin));
	(void)json_object_set(c->manifest->files, p.path, entry);
	if (json_object_size(c->manifest->files) > FILES_MAX || c->bytes > BYTES_MAX)
		c->manifest->truncated = true;
	follow_entry(c, &p, entry, origin);
	if (data && origin <= INCLUDED && place_add_writers(p.writer, &st) == ROOT_ONLY)
		enqueue_references(c, data);
}

/* ---- the unit and its packages ---- */

/* systemd looks for a program without a path in these directories. */
static json_t *find_program(const char *name)
{
	static const char *const directories[] = {"/usr/local/sbin", "/usr/local/bin", "/usr/sbin",
						  "/usr/bin"};

	for (size_t i = 0; *name != '/' && i < sizeof directories / sizeof *directories; i++) {
		json_auto_t *path = json_sprintf("%s/%s", directories[i], name);

		if (path && access(json_string_value(path), F_OK) == 0)
			return json_incref(path);
	}
	return json_string(name);
}

/* Any other argument may be the service's data, so it is copied only on request. */
static bool is_configuration_argument(const char *path)
{
	return strncmp(path, "/etc/", strlen("/etc/")) == 0 ||
	       fnmatch("*.@(cfg|conf|ini|toml|yaml|yml)", path, FNM_EXTMATCH) == 0;
}

/* The path may follow an option, as in --script=PATH, or be relative to the working directory. */
static void enqueue_argument(struct collection *c, const char *word)
{
	const char *directory = unit_get_string(c->s->unit, SERVICE_INTERFACE, "WorkingDirectory");
	const char *equals = strchr(word, '=');
	char path[2 * PATH_MAX];

	if (*word != '/' && equals)
		word = equals + 1;
	else if (*word == '-')
		word = strchrnul(word, '/');
	if (!*word)
		return;
	directory += strspn(directory, "!-");
	if (*word == '/')
		(void)snprintf(path, sizeof path, "%s", word);
	else
		(void)snprintf(path, sizeof path, "%s/%s", directory, word);
	enqueue(c, path, ARGUMENT);
}

static void enqueue_unit_files(struct collection *c, const char *file, const json_t *command)
{
	json_auto_t *drop_ins = unit_get_list(c->s->unit, UNIT_INTERFACE, "DropInPaths");
	_cleanup_(sd_bus_message_unrefp) sd_bus_message *m =
		unit_open_array(c->s->unit, SERVICE_INTERFACE, "EnvironmentFiles", "a(sb)");
	const char *path;
	json_t *word;
	int optional;
	size_t i;

	(void)json_array_append_new(drop_ins, json_string(file));
	json_array_foreach (drop_ins, i, word) {
		enqueue(c, json_string_value(word), SINGLE);
	}
	while (m && sd_bus_message_read(m, "(sb)", &path, &optional) > 0)
		enqueue_matches(c, path, SINGLE);
	json_array_foreach (command, i, word) {
		path = strchrnul(json_string_value(word), '/');
		if (i == 0 || is_configuration_argument(path))
			enqueue(c, path, SINGLE);
		if (i > 0)
			enqueue_argument(c, json_string_value(word));
	}
}

/* Compose reads these files in the working directory without being told. */
static void enqueue_compose_files(struct collection *c)
{
	static const char *const names[] = {"*compose*.y*ml", ".env"};
	const char *directory = unit_get_string(c->s->unit, SERVICE_INTERFACE, "WorkingDirectory");
	char pattern[PATH_MAX];

	for (size_t i = 0; *directory && i < sizeof names / sizeof *names; i++) {
		(void)snprintf(pattern, sizeof pattern, "%s/%s", directory, names[i]);
		enqueue_matches(c, pattern, SINGLE);
	}
}

static void add_packages(struct collection *c, const char *file, const char *program, bool guess)
{
	json_auto_t *command = json_pack("[s, s, s, s, s, s]", "/bin/sh", "-c", QUERY_PACKAGES,
					 "sh", file, program);
	_cleanup_free_ char *output = NULL;
	char *line;

	(void)json_array_extend(command, json_object_get(c->s->profile, "packages"));
	if (!application_run(command, "nobody", COMMAND_TIMEOUT_US, false, &output))
		step_fail("the package manager has not answered");
	for (char *rest = output; (line = strsep(&rest, "\n"));) {
		char *space = strchr(line, ' ');

		if (*line == '/' && guess)
			enqueue(c, line, SINGLE);
		if (*line == '/' || !space)
			continue;
		*space = '\0';
		(void)json_object_set_new(c->manifest->packages, line, json_string(space + 1));
	}
}

static void enqueue_namesakes(struct collection *c)
{
	static const char *const suffixes[] = {"", ".conf", ".d"};
	char path[PATH_MAX];

	for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++) {
		(void)snprintf(path, sizeof path, "/etc/%.*s%s", (int)strcspn(c->s->unit, "@."),
			       c->s->unit, suffixes[i]);
		enqueue(c, path, TREE);
	}
}

/* A link at the top stands for the directory to which it leads. */
static void enqueue_from_profile(struct collection *c, const char *pattern)
{
	_cleanup_(place_close) struct place p = {.directory = -1};
	json_auto_t *path = unit_insert_instance(c->s->unit, pattern);
	json_auto_t *inside = json_sprintf("%s/name", json_string_value(path) ?: "");

	if (!path || !inside)
		return;
	enqueue_matches(c, json_string_value(path), TREE);
	if (place_open(c->s->mounts, json_string_value(inside), &p) == 0) {
		*strrchr(p.path, '/') = '\0';
		enqueue(c, p.path, TREE);
	}
}

static void enqueue_added(struct collection *c, const char *pattern)
{
	size_t first = json_array_size(c->queue);

	enqueue_from_profile(c, pattern);
	for (size_t i = first; i < json_array_size(c->queue); i++)
		(void)json_array_append(json_object_get(c->added, "paths"),
					json_array_get(json_array_get(c->queue, i), 0));
}

void manifest_collect(const struct standby *s, struct manifest *ret)
{
	const char *source = unit_get_string(s->unit, UNIT_INTERFACE, "SourcePath");
	const char *file =
		*source ? source : unit_get_string(s->unit, UNIT_INTERFACE, "FragmentPath");
	json_auto_t *queue = json_array(), *command = unit_list_start_words(s->unit);
	bool guess = !json_object_get(s->profile, "configuration");
	json_auto_t *added = json_pack("{s:[]}", "paths");
	struct collection c = {s, ret, queue, added, 0};
	const json_t *item;

	*ret = (struct manifest){.files = check_alloc(json_object()),
				 .packages = check_alloc(json_object())};
	field_each (item, s->profile, "configuration")
		enqueue_from_profile(&c, json_string_value(item));
	field_each (item, s->context, "compared_paths")
		enqueue_added(&c, json_string_value(item));
	if (guess)
		enqueue_namesakes(&c);
	if (json_array_size(command))
		(void)json_array_set_new(
			command, 0, find_program(json_string_value(json_array_get(command, 0))));
	enqueue_unit_files(&c, file, command);
	if (container_is_engine_unit(s->unit))
		enqueue_compose_files(&c);
	add_packages(&c, file, json_string_value(json_array_get(command, 0)) ?: "", guess);
	for (size_t i = 0; !ret->truncated && (item = json_array_get(queue, i)); i++)
		add_path(&c, json_string_value(json_array_get(item, 0)),
			 (enum origin)json_integer_value(json_array_get(item, 1)));
	if (ret->truncated)
		ret->writer = MANY_WRITERS;
}

void manifest_free(const struct manifest *manifest)
{
	json_decref(manifest->files);
	json_decref(manifest->packages);
}
