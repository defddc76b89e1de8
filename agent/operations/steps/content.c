/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Lists the static content of a service, such as a document root (G16f). As for the configuration,
 * only root can name its top directories. Below them, no link is followed.
 */
#include "agent/operations/steps/ledger.h"
#include "include/config_mounts.h"
#include "lib/resource/mounts.h"
#include "lib/util/local_path.h"
#include "lib/util/mountinfo.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <string.h>
#include <sys/stat.h>

#define DEPTH_MAX 100 /* Each level holds a file descriptor. */

struct walk {
	const struct standby *s;
	const struct ledger *old;
	struct ledger *ledger;
	struct place place; /* the name that is being read; its descriptor is only borrowed */
};

/* The resolved paths of the last collection, including those that are missing. */
static json_t *roots;

/* ---- exclusions ---- */

static bool is_shared(struct mountinfo_entry mount)
{
	mount.writable = true;
	return mounts_is_writable_shared(&mount);
}

/* Another node may have the same file system, and an access can hang. */
static const json_t *list_shared_mounts(void)
{
	static json_t *targets;
	_cleanup_(mountinfo_close) struct mountinfo table = {0};
	char target[PATH_MAX];

	if (targets)
		return targets;
	targets = message_keep(json_array());
	table = mountinfo_open(AT_FDCWD, MOUNTINFO_SELF);
	for (const struct mountinfo_entry *mount; (mount = mountinfo_next(&table));)
		if (strcmp(mount->target, "/") != 0 &&
		    (is_shared(*mount) || strcmp(mount->type, "autofs") == 0))
			strings_append(targets, mountinfo_unescape(mount->target, target));
	return targets;
}

static bool is_on_shared_mount(const char *path)
{
	const char *target;

	each_string (target, list_shared_mounts())
		if (config_path_is_within(path, target))
			return true;
	return false;
}

bool content_is_excluded(const struct standby *s, const char *path)
{
	return local_path_is_in_any(s->mounts, path) ||
	       local_path_is_in_any(s->local_directories, path) || is_on_shared_mount(path) ||
	       application_is_listed(path, s->profile.data) ||
	       application_is_listed(path, s->profile.caches);
}

/* ---- the top directories ---- */

bool content_is_root(const char *path)
{
	return string_array_contains(roots, path);
}

static void add_root(const struct standby *s, const char *path)
{
	_cleanup_(place_close) struct place p = {.directory = -1};
	const char *inside = message_format("%s/name", path);
	int r;

	if (content_is_excluded(s, path))
		return;
	/* A link of root at the top stands for the directory to which it leads. */
	r = place_open(s->mounts, inside, &p);
	if (r == 0)
		*strrchr(p.path, '/') = '\0';
	if (r == 0 && (!*p.path || content_is_excluded(s, p.path)))
		return;
	if (r == 0 || r == -ENOENT)
		strings_add(roots, r == 0 ? p.path : path);
}

static void add_matching_roots(const struct standby *s, const char *pattern)
{
	_cleanup_(globfree) glob_t paths = {0};

	if (!content_is_excluded(s, pattern))
		(void)glob(pattern, GLOB_NOESCAPE | GLOB_NOCHECK, NULL, &paths);
	for (size_t i = 0; i < paths.gl_pathc; i++)
		add_root(s, paths.gl_pathv[i]);
}

/* A configuration may serve a directory of a package, of the system or of another service. */
static bool may_be_content(const char *path)
{
	static const char others[] = "@(/@(bin|etc|lib|lib64|root|sbin)|/usr/!(local)|"
				     "/var/@(cache|lib|mail|spool))?(/*)";

	if (strcmp(path, "/var/www") == 0 || strcmp(path, "/srv") == 0)
		return true;
	return path[1] &&
	       fnmatch(others, path, FNM_EXTMATCH | FNM_PATHNAME | FNM_LEADING_DIR) != 0 &&
	       !application_is_common_directory(path) && !application_is_system_state(path) &&
	       !application_is_log_or_runtime_file(path);
}

static void add_served_roots(const struct standby *s, const struct manifest *manifest)
{
	const char *path;

	each_string (path, manifest->served)
		if (may_be_content(path))
			add_root(s, path);
}

/* ---- the trees ---- */

static struct record *add_record(struct walk *w, const struct stat *st, const char *mount)
{
	const struct record *old = ledger_find(w->old, w->place.path);
	struct record record = {.stamp = entry_stamp(st), .size = (uint64_t)st->st_size};

	/* A later write in the same tick of the clock would not change the stamp. */
	if (old && old->stamp == record.stamp && old->type != ENTRY_ABSENT &&
	    (uint64_t)(st->st_ctime + 2) * USEC_PER_SEC < old->seen_wall_us) {
		record = *old;
	} else {
		const struct entry entry = entry_read_whole(&w->place);

		record.path = ledger_keep_text(w->place.path);
		record_set_entry(&record, &entry);
	}
	record.mount = mount;
	record.flags = RECORD_CONTENT | (record.type == ENTRY_ABSENT ? RECORD_OPAQUE : 0);
	return ledger_append(w->ledger, record);
}

static void add_opaque(struct walk *w)
{
	(void)ledger_append(w->ledger, (struct record){.path = ledger_keep_text(w->place.path),
						       .type = ENTRY_DIRECTORY,
						       .flags = RECORD_CONTENT | RECORD_OPAQUE});
}

static void add_tree(struct walk *w, const char *mount, unsigned int depth);

/* Returns false if some names may be missing. */
static bool add_children(struct walk *w, const char *mount, unsigned int depth)
{
	const size_t length = strlen(w->place.path);
	int fd = openat(w->place.directory, w->place.name,
			O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	DIR *directory = fd < 0 ? NULL : check_alloc(fdopendir(fd));
	const struct dirent *child;
	bool is_complete;

	if (!directory)
		return false;
	watch_directory(fd, NULL);
	while (errno = 0, (child = readdir(directory))) {
		if (strcmp(child->d_name, ".") == 0 || strcmp(child->d_name, "..") == 0 ||
		    manifest_is_leftover(child->d_name))
			continue;
		if (length + 1 + strlen(child->d_name) >= PATH_MAX / 2) {
			errno = ENAMETOOLONG;
			break;
		}
		(void)snprintf(w->place.path + length, PATH_MAX - length, "/%s", child->d_name);
		w->place.name = w->place.path + length + 1;
		w->place.directory = fd;
		add_tree(w, mount, depth + 1);
	}
	is_complete = errno == 0;
	w->place.path[length] = '\0';
	(void)closedir(directory);
	return is_complete;
}

static void add_tree(struct walk *w, const char *mount, unsigned int depth)
{
	const size_t index = w->ledger->n;
	struct stat st;

	if (content_is_excluded(w->s, w->place.path) || depth > DEPTH_MAX) {
		add_opaque(w);
		return;
	}
	if (fstatat(w->place.directory, w->place.name, &st, AT_SYMLINK_NOFOLLOW) < 0) {
		if (errno != ENOENT)
			add_opaque(w);
		return;
	}
	/* A socket or a FIFO belongs to a running process. */
	if (!S_ISDIR(st.st_mode) && !S_ISREG(st.st_mode) && !S_ISLNK(st.st_mode))
		return;
	if (S_ISDIR(st.st_mode) && place_is_mount_point(&w->place))
		mount = ledger_keep_text(w->place.path);
	if (add_record(w, &st, mount)->type != ENTRY_DIRECTORY)
		return;
	if (depth == 0)
		w->ledger->records[index].flags |= RECORD_TOP;
	if (!add_children(w, mount, depth))
		w->ledger->records[index].flags |= RECORD_OPAQUE;
}

/* The directories above a tree may protect it, and the tree may be replaced as a whole. */
static void add_ancestors(const struct standby *s, const char *root, struct ledger *ancestors)
{
	_cleanup_free_ char *path = check_alloc(strdup(root));

	for (char *slash; (slash = strrchr(path, '/')); *slash = '\0') {
		_cleanup_(place_close) struct place p = {.directory = -1};
		struct record record = {.flags = RECORD_CONTENT | RECORD_ANCESTOR};
		struct entry entry;

		if (place_open(s->mounts, path, &p) < 0)
			continue;
		watch_directory(p.directory, p.name);
		entry = entry_read(&p, NULL);
		if (strcmp(path, root) == 0 || entry.type != ENTRY_DIRECTORY)
			continue;
		record.path = ledger_keep_text(p.path);
		record_set_entry(&record, &entry);
		(void)ledger_append(ancestors, record);
	}
}

static bool is_inside_other_root(const char *path)
{
	const char *root;

	each_string (root, roots)
		if (config_path_is_inside(path, root))
			return true;
	return false;
}

void content_collect(const struct standby *s, const struct manifest *manifest,
		     const struct ledger *old, struct ledger *ret)
{
	const char *path;

	roots = message_keep(json_array());
	each_string (path, s->following.content_paths)
		add_matching_roots(s, path);
	each_string (path, s->profile.content)
		add_matching_roots(s, path);
	add_served_roots(s, manifest);
	each_string (path, roots) {
		_cleanup_(place_close) struct place p = {.directory = -1};
		struct walk w = {.s = s, .old = old, .ledger = ret};

		if (is_inside_other_root(path))
			continue;
		add_ancestors(s, path, ret);
		if (place_open(s->mounts, path, &p) < 0)
			continue;
		w.place = p;
		w.place.name = w.place.path + (p.name - p.path);
		add_tree(&w, message_format("%.*s", (int)p.mount_length, p.path), 0);
	}
}
