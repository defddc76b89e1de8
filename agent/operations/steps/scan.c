/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Keeps this node's ledger up to date with its files (G16f). */
#include "agent/operations/steps/ledger.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/hex.h"

#include <errno.h>
#include <fcntl.h>
#include <nettle/md5.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>

/* A standby that was away for longer keeps the file, and reports a conflict. */
#define DELETION_KEPT_US (90 * 24 * 3600 * USEC_PER_SEC)
/* A package's script writes its files at most this long after it has created their directory. */
#define INSTALLATION_S 120
#define STATUS_MAX     ((size_t)64 << 20)

struct scan {
	const struct standby *s;
	struct ledger old, found;
	/* What a copy was about to write, which is no edit even if the copy was interrupted. */
	struct ledger incoming;
	uint64_t now_wall_us;
};

const char *scan_get_path(const struct standby *s, const char *directory, const char *suffix)
{
	(void)mkdir(message_format("%s/" FOLLOW_DIRECTORY, directory), 0700);
	return message_format("%s/" FOLLOW_DIRECTORY "/%s.%s", directory, s->unit, suffix);
}

static int lock = -1;

void scan_lock(const struct standby *s)
{
	if (lock >= 0)
		return;
	lock = open(scan_get_path(s, s->run_directory, "lock"), O_WRONLY | O_CREAT | O_CLOEXEC,
		    0600);
	if (lock < 0 || flock(lock, LOCK_EX) < 0)
		step_fail("cannot lock its list of files: %s", strerror(errno));
}

void scan_unlock(void)
{
	(void)close(TAKE_FD(lock));
}

/* ---- single files ---- */

static int read_times(const struct standby *s, const char *path, struct statx *ret)
{
	_cleanup_(place_close) struct place p = {.directory = -1};
	int r = place_open(s->mounts, path, &p);

	if (r >= 0 && statx(p.directory, p.name, AT_SYMLINK_NOFOLLOW,
			    STATX_BASIC_STATS | STATX_BTIME, ret) < 0)
		r = -errno;
	return r;
}

/*
 * Without an earlier record, only the times tell an edit from what a package has installed. The
 * package manager keeps the old modification time, and a script writes its files together with
 * their tree. A deployment of content may keep modification times too, so those do not count.
 */
static bool is_as_installed(const struct standby *s, const struct record *record, const char *top)
{
	const bool is_content = record->flags & RECORD_CONTENT;
	struct statx file, tree;

	/* The driver rewrites pg_hba.conf, and a standby begins as a copy of the primary. */
	if (record->flags & RECORD_GENERATED || record->type == ENTRY_DIRECTORY ||
	    s->following.database)
		return true;
	if (read_times(s, record->path, &file) < 0 || read_times(s, top, &tree) < 0 ||
	    !(file.stx_mask & tree.stx_mask & STATX_BTIME))
		return false;
	if (!is_content && file.stx_mtime.tv_sec + INSTALLATION_S < file.stx_btime.tv_sec)
		return true;
	return standby_is_unit(s) && (is_content ? file.stx_ctime : file.stx_mtime).tv_sec <=
					     tree.stx_btime.tv_sec + INSTALLATION_S;
}

/* dpkg records the MD5 digest of each configuration file that it has installed. */
static bool is_packaged(const char *path, const struct content *content)
{
	static char *status;
	uint8_t digest[MD5_DIGEST_SIZE];
	char text[2 * MD5_DIGEST_SIZE + 1];
	struct md5_ctx md5;
	size_t n;

	if (!status && file_load("/var/lib/dpkg/status", STATUS_MAX, &status, &n, NULL) < 0)
		status = check_alloc(strdup(""));
	md5_init(&md5);
	md5_update(&md5, content->n, (const uint8_t *)content->data);
	md5_digest(&md5, sizeof digest, digest);
	hex_encode(digest, sizeof digest, text);
	return strstr(status, message_format("\n %s %s", path, text));
}

static void describe_file(const struct standby *s, const char *path, struct record *record)
{
	_cleanup_(place_close) struct place p = {.directory = -1};
	_cleanup_(content_free) struct content content = {0};
	struct entry entry = {0};
	struct stat st;

	record->path = ledger_keep_text(path);
	if (place_open(s->mounts, path, &p) >= 0) {
		_cleanup_close_ int fd = -1;

		if (!(record->flags & RECORD_ANCESTOR))
			fd = openat(p.directory, p.name,
				    O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
		if (fd >= 0)
			watch_directory(fd, NULL);
		if (!(record->flags & RECORD_CONTENT))
			watch_directory(p.directory, p.name);
		if (fstatat(p.directory, p.name, &st, AT_SYMLINK_NOFOLLOW) == 0) {
			record->stamp = entry_stamp(&st);
			record->size = (uint64_t)st.st_size;
			entry = record->flags & RECORD_CONTENT ? entry_read_whole(&p)
							       : entry_read(&p, &content);
		}
	}
	record_set_entry(record, &entry);
	if (content.data && strlen(content.data) == content.n)
		host_names_find(s, content.data, record);
	if (content.data && is_packaged(path, &content))
		record->flags |= RECORD_PACKAGED;
}

struct record scan_probe(const struct standby *s, const char *path, bool is_content)
{
	struct record record = {.version = "", .mount = "", .neutral = ""};

	record.flags =
		RECORD_ANCESTOR | (is_content ? RECORD_CONTENT : 0); /* without its children */
	describe_file(s, path, &record);
	record.flags = generated_is_placeholder(path) ? RECORD_GENERATED : 0;
	if (record.type != ENTRY_ABSENT && !is_as_installed(s, &record, path))
		record.version = version_add_edit("", s->following.self, clock_wall_us());
	record.flags = 0;
	return record;
}

/* ---- the present files ---- */

static bool is_top(const struct manifest *manifest, const struct file *file)
{
	_cleanup_free_ char *path = check_alloc(strdup(file->path));
	const struct file *parent;

	*strrchr(path, '/') = '\0';
	parent = file_list_find(&manifest->files, path);
	return file->entry.type == ENTRY_DIRECTORY && !file->ancestor &&
	       (!parent || parent->ancestor);
}

static void add_configuration(struct scan *scan, const struct manifest *manifest)
{
	for (size_t i = 0; i < manifest->files.n; i++) {
		const struct file *file = manifest->files.files[i];
		struct record record = {.mount = ledger_keep_text(file->mount)};

		record.flags = (is_top(manifest, file) ? RECORD_TOP : 0) |
			       (file->ancestor ? RECORD_ANCESTOR : 0) |
			       (file->referenced ? RECORD_REFERENCED : 0) |
			       (file->guessed ? RECORD_GUESSED : 0) |
			       (file->generated ? RECORD_GENERATED : 0);
		/* The file is read again, because it may have changed before it was watched. */
		describe_file(scan->s, file->path, &record);
		if (record.type != ENTRY_ABSENT)
			(void)ledger_append(&scan->found, record);
	}
}

static int rank_reason(const struct record *record)
{
	if (record->flags & RECORD_ANCESTOR)
		return 0;
	if (record->flags & RECORD_GUESSED)
		return 1;
	return record->flags & RECORD_CONTENT ? 2 : 3;
}

/* A path may be both configuration and content. The stronger reason counts. */
static void remove_duplicates(struct ledger *ledger)
{
	size_t n = 0;

	ledger_sort(ledger);
	for (size_t i = 0; i < ledger->n; i++) {
		const struct record *record = &ledger->records[i];

		if (!n || strcmp(ledger->records[n - 1].path, record->path) != 0)
			ledger->records[n++] = *record;
		else if (rank_reason(record) > rank_reason(&ledger->records[n - 1]))
			ledger->records[n - 1] = *record;
	}
	ledger->n = n;
}

/* ---- versions ---- */

static const char *get_next_version(const struct scan *scan, const struct record *record,
				    const char *version)
{
	const struct record *incoming = ledger_find(&scan->incoming, record->path);

	if (incoming && record_has_same_entry(incoming, record))
		return incoming->version;
	return version_add_edit(version, scan->s->following.self, scan->now_wall_us);
}

static const char *get_first_version(const struct scan *scan, const struct record *record)
{
	const bool known = ledger_find_above(&scan->old, record->path, RECORD_TOP) ||
			   ledger_find_above(&scan->incoming, record->path, RECORD_TOP);
	const struct record *top = ledger_find_above(&scan->found, record->path, RECORD_TOP);

	if (!known && !ledger_find(&scan->incoming, record->path) &&
	    is_as_installed(scan->s, record, (top ?: record)->path))
		return "";
	return get_next_version(scan, record, "");
}

/* An unmount uncovers the old files below the mount point, and those are no edits. */
static bool is_uncovered(const struct scan *scan, const struct record *old,
			 const struct record *record)
{
	struct statx st;

	return strcmp(old->mount, record->mount) != 0 && old->type != ENTRY_ABSENT &&
	       read_times(scan->s, record->path, &st) >= 0 &&
	       (uint64_t)st.stx_ctime.tv_sec * USEC_PER_SEC < old->seen_wall_us;
}

static void assign_version(const struct scan *scan, struct record *record)
{
	const struct record *old = ledger_find(&scan->old, record->path);

	if (old && old->flags & RECORD_OPAQUE)
		old = NULL;
	if (!record->seen_wall_us)
		record->seen_wall_us = scan->now_wall_us;
	if (record->flags & RECORD_OPAQUE) {
		record->version = "";
	} else if (!old) {
		record->version = get_first_version(scan, record);
	} else if (record_has_same_entry(old, record)) {
		record->version = old->version;
	} else if (is_uncovered(scan, old, record)) {
		*record = *old;
		record->flags |= RECORD_UNAVAILABLE;
	} else {
		record->version = get_next_version(scan, record, old->version);
	}
}

/* ---- names that were not found ---- */

static bool is_certainly_absent(const struct standby *s, const char *path)
{
	struct statx st;
	const int r = read_times(s, path, &st);

	return r == -ENOENT || r == -ENOTDIR || r == -ELOOP;
}

/* Appends what remains of an old record to `kept`: a deletion, its last state, or nothing. */
static void keep_missing(const struct scan *scan, struct record record, struct ledger *kept)
{
	const struct record *above = ledger_find_above(&scan->found, record.path, 0);
	const struct record *top = record.flags & RECORD_TOP
					   ? &record
					   : ledger_find_above(&scan->old, record.path, RECORD_TOP);
	const bool is_in_tree = ledger_find_above(&scan->found, record.path, RECORD_TOP);
	const bool lacks_top = top && !is_in_tree && !ledger_find(&scan->found, top->path);

	if (record.flags & (RECORD_OPAQUE | RECORD_ANCESTOR) ||
	    ledger_find_above(&scan->found, record.path, RECORD_OPAQUE) ||
	    content_is_excluded(scan->s, record.path))
		return;
	/* The service no longer uses this tree. */
	if (record.flags & RECORD_CONTENT && !is_in_tree && !(top && content_is_root(top->path)))
		return;
	if (record.type == ENTRY_ABSENT) {
		if (version_get_newest_time(record.version) + DELETION_KEPT_US > scan->now_wall_us)
			(void)ledger_append(kept, record);
		return;
	}
	if (!is_certainly_absent(scan->s, record.path))
		return;
	if (lacks_top || (is_in_tree ? strcmp(above->mount, record.mount) != 0
				     : *record.mount && !path_is_mount_point(record.mount))) {
		record.flags |= RECORD_UNAVAILABLE;
	} else {
		record_set_entry(&record, &(struct entry){0});
		record.flags &= ~(uint64_t)(RECORD_UNAVAILABLE | RECORD_TOP | RECORD_PACKAGED);
		record.stamp = record.size = record.names = record.addresses = 0;
		record.version = get_next_version(scan, &record, record.version);
	}
	(void)ledger_append(kept, record);
}

/* ---- the whole ledger ---- */

static bool has_changed(const struct ledger *old, const struct ledger *ledger)
{
	for (size_t i = 0; old->n == ledger->n && i < old->n; i++) {
		const struct record *a = &old->records[i], *b = &ledger->records[i];

		if (strcmp(a->path, b->path) != 0 || strcmp(a->version, b->version) != 0 ||
		    strcmp(a->mount, b->mount) != 0 || a->stamp != b->stamp ||
		    a->flags != b->flags || a->names != b->names || a->addresses != b->addresses ||
		    (a->flags & RECORD_CONTENT && a->stamp && a->seen_wall_us != b->seen_wall_us))
			return true;
	}
	return old->n != ledger->n || !old->exists;
}

struct ledger scan_refresh(const struct standby *s)
{
	const char *path = scan_get_path(s, s->state_directory, "ledger");
	const char *incoming = scan_get_path(s, s->state_directory, "incoming");
	_cleanup_(manifest_free) struct manifest manifest = {0};
	struct scan scan = {.s = s};
	struct ledger kept = {0};

	scan_lock(s);
	scan.old = ledger_load(path);
	scan.incoming = ledger_load(incoming);
	scan.now_wall_us = clock_wall_us();
	manifest_collect(s, &manifest);
	if (manifest.truncated)
		step_fail("its configuration has too many files");
	add_configuration(&scan, &manifest);
	content_collect(s, &manifest, &scan.old, &scan.found);
	remove_duplicates(&scan.found);
	for (size_t i = 0; i < scan.old.n; i++)
		if (!ledger_find(&scan.found, scan.old.records[i].path))
			keep_missing(&scan, scan.old.records[i], &kept);
	for (size_t i = 0; i < scan.found.n; i++)
		assign_version(&scan, &scan.found.records[i]);
	for (size_t i = 0; i < kept.n; i++)
		(void)ledger_append(&scan.found, kept.records[i]);
	ledger_sort(&scan.found);
	if (has_changed(&scan.old, &scan.found))
		ledger_save(&scan.found, path);
	(void)unlink(incoming);
	return scan.found;
}

bool scan_is_configuration_current(const struct standby *s, const struct ledger *ledger)
{
	for (size_t i = 0; i < ledger->n; i++) {
		const struct record *record = &ledger->records[i];

		if (!(record->flags &
		      (RECORD_CONTENT | RECORD_ANCESTOR | RECORD_GUESSED | RECORD_UNAVAILABLE)) &&
		    entry_read_stamp(s, record->path) != record->stamp)
			return false;
	}
	return true;
}
