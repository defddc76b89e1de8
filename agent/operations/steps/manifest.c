/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Lists the files and packages of a service that should be the same on all nodes. Only root can add
 * a path to that list: through the cluster's configuration, a profile, the unit, a package, or a
 * file that only root can change.
 */
#include "agent/operations/steps/watch.h"
#include "lib/util/local_path.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <string.h>
#include <sys/stat.h>

#define FILES_MAX	   5000
#define VISITS_MAX	   ((size_t)4 * FILES_MAX)
#define BYTES_MAX	   ((size_t)64 << 20)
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

struct visit {
	char *path;
	enum origin origin;
};

struct collection {
	const struct standby *s;
	struct manifest *manifest;
	struct visit *queue; /* has room for VISITS_MAX */
	size_t n_visits;
	size_t n_added; /* the first visits, which come from the key compared_paths */
	size_t bytes;	/* read so far */
};

/* Many lines may name the same path, and must not fill the queue. */
static void enqueue(struct collection *c, const char *path, enum origin origin)
{
	json_auto_t *sendable = json_string(path);

	if (*path != '/' || !sendable || c->manifest->truncated)
		return;
	for (size_t i = c->n_visits; i-- > 0;)
		if (c->queue[i].origin == origin && strcmp(c->queue[i].path, path) == 0)
			return;
	c->queue[c->n_visits++] = (struct visit){check_alloc(strdup(path)), origin};
	c->manifest->truncated = c->n_visits == VISITS_MAX;
}

static void enqueue_matches(struct collection *c, const char *pattern, enum origin origin)
{
	_cleanup_(globfree) glob_t paths = {0};
	char real[PATH_MAX];

	if (strpbrk(pattern, "*?["))
		watch_pattern(c->s, pattern);
	/* A pattern without a match is kept, because it matters who could create one. */
	if (local_path_resolve(c->s->mounts, pattern, real))
		(void)glob(pattern, GLOB_NOESCAPE | GLOB_NOCHECK, NULL, &paths);
	for (size_t i = 0; i < paths.gl_pathc; i++)
		enqueue(c, paths.gl_pathv[i], origin);
}

/* An administrator's word overrides every guess about what is not configuration. */
static bool is_added(const struct collection *c, const char *path)
{
	for (size_t i = 0; i < c->n_added; i++)
		if (local_path_is_in_any((char *[]){c->queue[i].path, NULL}, path))
			return true;
	return false;
}

/* An administrator's own entry outweighs a list of the profile. */
static bool is_excluded_by(const struct collection *c, const json_t *patterns, const char *path)
{
	return application_is_listed(path, patterns) && !is_added(c, path);
}

static bool is_packaged(const char *path)
{
	static char *const directories[] = {"/usr", "/lib", "/bin", "/sbin", NULL};

	return local_path_is_in_any(directories, path) && strncmp(path, "/usr/local/", 11) != 0;
}

#define LEFTOVERS "@(.*.sw?|.git|*~|*.dpkg-*|*.ucf-*|*.rpmnew|*.rpmsave)"

bool manifest_is_leftover(const char *name)
{
	/* The patterns are slow, and most names of a large tree cannot match them. */
	const char *suffix = strrchr(name, '.') ?: "";

	if (*name != '.' && !strchr(name, '~') && !strchr(suffix, '-') &&
	    strncmp(suffix, ".rpm", 4) != 0)
		return strcmp(suffix, ".log") == 0;
	return fnmatch(LEFTOVERS, name, FNM_EXTMATCH) == 0 || strcmp(suffix, ORIGINAL_SUFFIX) == 0;
}

/* The versions of the packages stand for their files. */
static bool is_excluded(const struct collection *c, const char *path)
{
	static const char leftovers[] = "*/" LEFTOVERS;
	static const char transient[] = "@(/dev|/proc|/run|/sys|/tmp)";
	static const char logs_and_caches[] = "@(/var/cache|*/log|*/logs|*.log)";
	const int flags = FNM_EXTMATCH | FNM_LEADING_DIR;

	if (strlen(path) > PATH_LENGTH_MAX || fnmatch(leftovers, path, flags) == 0 ||
	    fnmatch(transient, path, flags) == 0)
		return true;
	if (c->s->following.self && local_path_is_in_any(c->s->local_directories, path))
		return true;
	if (is_added(c, path))
		return false;
	return fnmatch(logs_and_caches, path, flags) == 0 || is_packaged(path) ||
	       is_excluded_by(c, c->s->profile.data, path);
}

/* ---- references ---- */

static bool is_certificate(const char *path, const char *data)
{
	const char *suffix = strrchr(path, '.') ?: "";

	return data && (strstr(data, "-----BEGIN ") || strcmp(suffix, ".jks") == 0 ||
			strcmp(suffix, ".p12") == 0 || strcmp(suffix, ".pfx") == 0);
}

/* Most formats have comments that begin with # or ;, and spell their includes in this way. */
void manifest_find_references(char *text,
			      void (*found)(const char *path, bool included, void *userdata),
			      void *userdata)
{
	char *line, *word;

	while ((line = strsep(&text, "\n"))) {
		bool includes = false;

		line += strspn(line, " \t");
		if (*line == ';' || strncmp(line, "//", 2) == 0)
			continue;
		line[strcspn(line, "#")] = '\0';
		while ((word = strsep(&line, " \t\r\"'=<>,;:()!$"))) {
			includes |= strncasecmp(word, "include", strlen("include")) == 0;
			if (*word == '/' && word[1] != '/')
				found(word, includes, userdata);
			includes &= *word != '/';
		}
	}
}

/* These are the words of nginx, Apache, lighttpd, Caddy, H2O and the TFTP servers. */
static void find_served_directories(const char *text, json_t *served)
{
	static const char keywords[] = "@(root|alias|*doc?(ument)?([-_])root|file.dir|"
				       "tftp[-_]@(root|directory))";
	_cleanup_free_ char *copy = check_alloc(strdup(text));
	char *rest = copy, *line, *word;

	while ((line = strsep(&rest, "\n"))) {
		line[strcspn(line, "#")] = '\0';
		for (char *statement; (statement = strsep(&line, ";{}"));) {
			const char *keyword = NULL;
			char *last = NULL;

			while ((word = strsep(&statement, " \t\r\"'=:"))) {
				if (*word == '/' && keyword)
					last = word;
				keyword = keyword ?: *word ? word : NULL;
			}
			if (!last || strpbrk(last, "$%*") ||
			    fnmatch(keywords, keyword, FNM_EXTMATCH | FNM_CASEFOLD) != 0)
				continue;
			if (last[1] && last[strlen(last) - 1] == '/')
				last[strlen(last) - 1] = '\0';
			strings_add(served, last);
		}
	}
}

static void enqueue_reference(const char *path, bool included, void *collection)
{
	if (included)
		enqueue_matches(collection, path, INCLUDED);
	else
		enqueue(collection, path, CERTIFICATE);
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

/* Certificates are often reached through a link, as those of Certbot are. */
static bool links_to_certificate(const struct collection *c, const struct place *p)
{
	_cleanup_(content_free) struct content content = {0};
	char real[PATH_MAX];

	if (p->writer != ROOT_ONLY || !local_path_resolve(c->s->mounts, p->path, real) ||
	    is_excluded(c, real))
		return false;
	(void)entry_read_path(c->s, real, &content);
	return is_certificate(real, content.data);
}

static bool is_wanted(const struct collection *c, const struct place *p, const struct stat *st,
		      enum origin origin)
{
	const struct file *known = file_list_find(&c->manifest->files, p->path);

	if (is_excluded(c, p->path))
		return false;
	/* A path is visited again only for a stronger reason. */
	if (known && !(origin < INCLUDED && known->referenced) &&
	    !(origin == INCLUDED && known->ancestor))
		return false;
	if (S_ISDIR(st->st_mode))
		return origin != SINGLE && origin != CERTIFICATE && origin != ARGUMENT;
	if (origin != CERTIFICATE)
		return true;
	return S_ISLNK(st->st_mode) ? links_to_certificate(c, p) : st->st_size < (1 << 20);
}

static void follow_entry(struct collection *c, const struct place *p, const struct entry *entry,
			 enum origin origin, bool is_roots)
{
	const int directory_length = (int)(p->name - p->path);
	char path[2 * PATH_MAX];

	if (entry->type == ENTRY_DIRECTORY && origin != ANCESTOR)
		enqueue_children(c, p, origin);
	if (entry->type == ENTRY_LINK && is_roots) {
		(void)snprintf(path, sizeof path, "%.*s%s",
			       *entry->content == '/' ? 0 : directory_length, p->path,
			       entry->content);
		enqueue(c, path, origin == CERTIFICATE || origin == ARGUMENT ? origin : INCLUDED);
	}
	(void)snprintf(path, sizeof path, "%.*s", directory_length - 1, p->path);
	enqueue(c, path, ANCESTOR);
}

/* A service may name these files, but they belong to the machine and to its other software. */
static bool is_machine_file(const char *path)
{
	static const char files[] = "/etc/@(ssh/ssh_host_*|host?(name|s)|machine-id|resolv.conf|"
				    "fstab|localtime|passwd|group|?(g)shadow|krb5.keytab|network|"
				    "holdfast|ssl/certs/ca-certificates.crt|pki/ca-trust)";

	return fnmatch(files, path, FNM_EXTMATCH | FNM_LEADING_DIR) == 0;
}

static void describe_listing(const struct place *p, const struct stat *st, enum origin origin,
			     struct file *file)
{
	bool is_mount = !S_ISLNK(st->st_mode) && path_is_mount_point(p->path);

	file->listed = true;
	file->referenced = origin >= INCLUDED;
	file->ancestor = origin == ANCESTOR;
	file->argument = origin == ARGUMENT;
	file->guessed = file->referenced && (place_add_writers(p->writer, st) != ROOT_ONLY ||
					     strncmp(p->path, "/etc/", strlen("/etc/")) != 0);
	(void)snprintf(file->mount, sizeof file->mount, "%.*s",
		       (int)(is_mount ? strlen(p->path) : p->mount_length), p->path);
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

	if (r == -EXDEV || is_excluded_by(c, c->s->profile.not_configuration, p->path))
		return false;
	if (!exists && !is_excluded(c, path))
		watch_pattern(c->s, path);
	if (origin > INCLUDED)
		return exists;
	*writer = place_add_writers(*writer, &(struct stat){.st_uid = p->writer});
	if (r == -ELOOP)
		*writer = MANY_WRITERS;
	if (exists && !S_ISCHR(st->st_mode))
		*writer = place_add_writers(*writer, st);
	return exists;
}

static void add_path(struct collection *c, const char *path, enum origin origin)
{
	_cleanup_(place_close) struct place p = {.directory = -1};
	_cleanup_(content_free) struct content content = {0};
	struct entry entry;
	struct file *file;
	struct stat st;

	if (!open_and_add_writers(c, path, origin, &p, &st))
		return;
	file = file_list_find(&c->manifest->files, p.path);
	if (file && origin != TREE)
		file->named = true;
	if (!is_wanted(c, &p, &st, origin))
		return;
	entry = entry_read(&p, &content);
	c->bytes += content.n;
	if (entry.type == ENTRY_ABSENT)
		return;
	if (origin == CERTIFICATE && content.data && !is_certificate(p.path, content.data))
		return;
	file = file_list_add(&c->manifest->files, p.path);
	file->entry = entry;
	describe_listing(&p, &st, origin, file);
	if (c->s->following.self && standby_is_unit(c->s) && !is_added(c, p.path))
		file->guessed |= is_machine_file(p.path);
	file->named = origin != TREE || is_added(c, p.path);
	/* Clients remember an SSH key, although no file names it. */
	file->is_pem = is_certificate(p.path, content.data) && !strstr(content.data, "OPENSSH");
	file->has_key = file->is_pem && strstr(content.data, "PRIVATE KEY-----");
	if (c->manifest->files.n > FILES_MAX || c->bytes > BYTES_MAX)
		c->manifest->truncated = true;
	follow_entry(c, &p, &entry, origin, place_add_writers(p.writer, &st) == ROOT_ONLY);
	if (!content.data || origin > INCLUDED || place_add_writers(p.writer, &st) != ROOT_ONLY)
		return;
	if (c->s->following.self && standby_is_unit(c->s))
		find_served_directories(content.data, c->manifest->served);
	manifest_find_references(content.data, enqueue_reference, c);
}

/* ---- the unit and its packages ---- */

/* systemd looks for a program without a path in these directories. */
static void find_program(const char *name, char ret[static PATH_MAX])
{
	static const char *const directories[] = {"/usr/local/sbin", "/usr/local/bin", "/usr/sbin",
						  "/usr/bin"};

	for (size_t i = 0; *name && *name != '/' && i < sizeof directories / sizeof *directories;
	     i++) {
		(void)snprintf(ret, PATH_MAX, "%s/%s", directories[i], name);
		if (access(ret, F_OK) == 0)
			return;
	}
	(void)snprintf(ret, PATH_MAX, "%s", name);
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
	const char *equals = strchr(word, '=');
	char path[PATH_MAX];

	if (is_configuration_argument(strchrnul(word, '/')))
		enqueue(c, strchrnul(word, '/'), SINGLE);
	if (*word != '/' && equals)
		word = equals + 1;
	else if (*word == '-')
		word = strchrnul(word, '/');
	if (!*word)
		return;
	(void)unit_make_full_path(c->s->unit, word, path);
	if (!c->s->local_directories || !local_path_is_in_any(c->s->local_directories, path))
		enqueue(c, path, ARGUMENT);
}

static void enqueue_unit_files(struct collection *c, const char *file)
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
}

/* A unit often requires the file that its program reads by default, such as /etc/rsyncd.conf. */
static void enqueue_required_files(struct collection *c)
{
	_cleanup_(sd_bus_message_unrefp) sd_bus_message *m =
		unit_open_array(c->s->unit, UNIT_INTERFACE, "Conditions", "a(sbbsi)");
	const char *type, *path;
	int is_negated;

	while (m && sd_bus_message_read(m, "(sbbsi)", &type, NULL, &is_negated, &path, NULL) > 0)
		if (!is_negated && is_configuration_argument(path) &&
		    fnmatch("Condition@(PathExists|FileNotEmpty)", type, FNM_EXTMATCH) == 0)
			enqueue(c, path, SINGLE);
}

/* Compose reads these files in the working directory without being told. */
static void enqueue_compose_files(struct collection *c)
{
	char pattern[PATH_MAX];

	enqueue_matches(c, unit_make_full_path(c->s->unit, "*compose*.y*ml", pattern), SINGLE);
	enqueue_matches(c, unit_make_full_path(c->s->unit, ".env", pattern), SINGLE);
}

/*
 * Returns the output of the query, which the caller frees. The last one still holds while dpkg's
 * database is the same. If the package manager does not answer, only its paths are used.
 */
static char *query_packages(const struct collection *c, const json_t *command)
{
	const char *directory = c->s->run_directory ?: "";
	const char *path = message_format("%s/packages-%s", directory, c->s->unit);
	json_auto_t *last = *directory ? json_load_file(path, 0, NULL) : NULL, *next = NULL;
	char *output = NULL;
	struct stat st = {0};

	(void)stat("/var/lib/dpkg/status", &st);
	next = json_pack("{s:[o, I]}", "key", json_deep_copy(command),
			 (json_int_t)entry_stamp(&st));
	if (st.st_size && json_equal(json_object_get(last, "key"), json_object_get(next, "key")))
		return check_alloc(strdup(field_get_string(last, "output")));
	if (application_run(command, "nobody", COMMAND_TIMEOUT_US, false, &output)) {
		if (*directory && json_object_set_new(next, "output", json_string(output)) == 0)
			(void)json_dump_file(next, path, 0);
		return output;
	}
	free(output);
	if (!last && !c->s->profile.configuration)
		step_fail("the package manager has not answered");
	c->manifest->lacks_packages = true;
	return check_alloc(strdup(field_get_string(last, "output")));
}

static void add_packages(struct collection *c, const char *file, const char *program, bool guess)
{
	json_auto_t *command = json_pack("[s, s, s, s, s, s]", "/bin/sh", "-c", QUERY_PACKAGES,
					 "sh", file, program);
	_cleanup_free_ char *output = NULL;
	char *line;

	(void)json_array_extend(command, c->s->profile.packages);
	output = query_packages(c, command);
	for (char *rest = output; (line = strsep(&rest, "\n"));) {
		char *space = strchr(line, ' ');

		if (*line == '/' && guess)
			enqueue(c, line, SINGLE);
		if (*line == '/' || !space || c->manifest->lacks_packages)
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
static void enqueue_tree(struct collection *c, const char *pattern)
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

static void enqueue_service(struct collection *c)
{
	const struct standby *s = c->s;
	const char *source = unit_get_string(s->unit, UNIT_INTERFACE, "SourcePath");
	const char *file =
		*source ? source : unit_get_string(s->unit, UNIT_INTERFACE, "FragmentPath");
	json_auto_t *command = unit_list_start_words(s->unit);
	bool guess = !s->profile.configuration;
	char program[PATH_MAX], script[PATH_MAX];
	const char *pattern;

	for (char **path = s->compared_paths; path && *path; path++)
		enqueue_tree(c, *path);
	c->n_added = c->n_visits;
	each_string (pattern, s->profile.configuration)
		enqueue_tree(c, pattern);
	if (guess)
		enqueue_namesakes(c);
	enqueue_unit_files(c, file);
	enqueue_required_files(c);
	find_program(strings_get(command, 0), program);
	enqueue(c, program, SINGLE);
	if (s->following.self && unit_find_script(s->unit, script))
		enqueue(c, script, SINGLE);
	for (size_t i = 1; i < json_array_size(command); i++)
		enqueue_argument(c, strings_get(command, i));
	if (container_is_engine_unit(s->unit))
		enqueue_compose_files(c);
	add_packages(c, file, program, guess);
}

static void enqueue_fixed_files(struct collection *c)
{
	json_auto_t *patterns =
		c->s->following.database ? client_rules_list(c->s) : node_files_list();
	const char *pattern;

	each_string (pattern, patterns)
		enqueue_matches(c, pattern, SINGLE);
}

void manifest_collect(const struct standby *s, struct manifest *ret)
{
	_cleanup_free_ struct visit *queue = check_alloc(calloc(VISITS_MAX, sizeof *queue));
	struct collection c = {.s = s, .manifest = ret, .queue = queue};

	*ret = (struct manifest){.packages = check_alloc(json_object()), .served = json_array()};
	if (standby_is_unit(s))
		enqueue_service(&c);
	else
		enqueue_fixed_files(&c);
	for (size_t i = 0; !ret->truncated && i < c.n_visits; i++)
		add_path(&c, queue[i].path, queue[i].origin);
	while (c.n_visits)
		free(queue[--c.n_visits].path);
	if (ret->truncated)
		ret->writer = MANY_WRITERS;
	else if (standby_is_unit(s))
		generated_mark_files(s, &ret->files);
}

void manifest_for_each_line(const struct standby *s, const struct file_list *list,
			    void (*fn)(const struct manifest_line *line, void *userdata),
			    void *userdata)
{
	for (size_t i = 0; i < list->n; i++) {
		_cleanup_(content_free) struct content content = {0};
		struct manifest_line line = {.file = list->files[i]};

		(void)entry_read_path(s, line.file->path, &content);
		for (char *rest = content.data; (line.text = strsep(&rest, "\n"));) {
			line.text += strspn(line.text, " \t");
			line.is_comment = strspn(line.text, "#;") > 0;
			line.text += strspn(line.text, "#;");
			line.number++;
			fn(&line, userdata);
		}
	}
}

void manifest_free(const struct manifest *manifest)
{
	file_list_free(&manifest->files);
	json_decref(manifest->packages);
	json_decref(manifest->served);
}
