/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Describes files for the comparison, and converts these descriptions for other nodes. */
#include "agent/operations/steps/standby.h"
#include "include/ipc/postgres_rules.h"
#include "lib/util/file.h"
#include "lib/util/hash.h"
#include "lib/util/hex.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <nettle/sha2.h>
#include <pwd.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

static const char *const type_names[] = {
	[ENTRY_FILE] = "file", [ENTRY_DIRECTORY] = "directory", [ENTRY_LINK] = "link"};

void fingerprint_data(const void *data, size_t n, char ret[static FINGERPRINT_SIZE])
{
	uint8_t digest[DIGEST_BYTES];

	digest_sha256(data, n, digest);
	hex_encode(digest, DIGEST_BYTES / 2, ret);
}

bool fingerprint_range(int fd, off_t offset, uint64_t size, char ret[static FINGERPRINT_SIZE])
{
	uint8_t buffer[1 << 16];
	struct sha256_ctx sha;

	sha256_init(&sha);
	while (size) {
		const ssize_t n = pread(fd, buffer, MIN(size, sizeof buffer), offset);

		if (n <= 0)
			return false;
		sha256_update(&sha, (size_t)n, buffer);
		offset += n;
		size -= (size_t)n;
	}
	sha256_digest(&sha, DIGEST_BYTES, buffer);
	hex_encode(buffer, DIGEST_BYTES / 2, ret);
	return true;
}

void fingerprint_file(const char *name, const struct content *content,
		      char ret[static FINGERPRINT_SIZE])
{
	const char *end =
		strcmp(name, "pg_hba.conf") == 0 && strncmp(content->data, POSTGRES_HBA_BEGIN,
							    strlen(POSTGRES_HBA_BEGIN)) == 0
			? strstr(content->data, POSTGRES_HBA_END)
			: NULL;
	const size_t skipped = end ? (size_t)(end - content->data) + strlen(POSTGRES_HBA_END) : 0;

	fingerprint_data(content->data + skipped, content->n - skipped, ret);
}

void fingerprint_json(const json_t *value, char ret[static FINGERPRINT_SIZE])
{
	_cleanup_free_ char *text = json_dumps(value, JSON_SORT_KEYS | JSON_ENCODE_ANY);

	fingerprint_data(text ?: "", strlen(text ?: ""), ret);
}

/* ---- entries ---- */

static void set_account(char ret[static LOGIN_NAME_MAX], const char *name, json_int_t id)
{
	if (name)
		(void)snprintf(ret, LOGIN_NAME_MAX, "%s", name);
	else
		(void)snprintf(ret, LOGIN_NAME_MAX, "#%lld", id);
}

void account_require_answer(const void *account)
{
	if (!account && (errno == EAGAIN || errno == EIO || errno == ETIMEDOUT))
		step_fail("the directory service has not answered");
}

json_t *account_describe(const char *name)
{
	const struct passwd *account;

	errno = 0;
	account = getpwnam(name);
	account_require_answer(account);
	return account ? json_pack("{s:I, s:I}", "uid", (json_int_t)account->pw_uid, "gid",
				   (json_int_t)account->pw_gid)
		       : json_object();
}

/* Most files of a tree have one owner, and each query may go to a directory service. */
static void name_owners(const struct stat *st, struct entry *entry)
{
	static struct entry last;
	static uid_t uid;
	static gid_t gid;

	if (!*last.user || uid != st->st_uid) {
		const struct passwd *user;

		errno = 0;
		user = getpwuid(uid = st->st_uid);
		account_require_answer(user);
		set_account(last.user, user ? user->pw_name : NULL, uid);
	}
	if (!*last.group || gid != st->st_gid) {
		const struct group *group;

		errno = 0;
		group = getgrgid(gid = st->st_gid);
		account_require_answer(group);
		set_account(last.group, group ? group->gr_name : NULL, gid);
	}
	memcpy(entry->user, last.user, sizeof last.user);
	memcpy(entry->group, last.group, sizeof last.group);
}

static struct entry make_entry(enum entry_type type, const struct stat *st, const char *content)
{
	/* A copy of another account's file must not gain the set-user-ID bit. */
	struct entry entry = {.type = type,
			      .mode = st->st_mode &
				      (S_ISDIR(st->st_mode) ? ALLPERMS : ACCESSPERMS)};
	json_auto_t *sendable = json_string(content);

	name_owners(st, &entry);
	if (!sendable || strlen(content) >= sizeof entry.content)
		return (struct entry){0};
	memcpy(entry.content, content, strlen(content));
	return entry;
}

int place_open_file(const struct place *place, struct stat *ret)
{
	_cleanup_close_ int fd = openat(place->directory, place->name,
					O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);

	return fd < 0 || fstat(fd, ret) < 0 || !S_ISREG(ret->st_mode) ? -1 : TAKE_FD(fd);
}

struct entry entry_read(const struct place *place, struct content *ret)
{
	_cleanup_(content_free) struct content content = {0};
	_cleanup_close_ int fd = -1;
	char text[PATH_MAX] = "";
	struct stat st;

	if (fstatat(place->directory, place->name, &st, AT_SYMLINK_NOFOLLOW) < 0)
		return (struct entry){0};
	if (S_ISDIR(st.st_mode))
		return make_entry(ENTRY_DIRECTORY, &st, "");
	if (S_ISLNK(st.st_mode) &&
	    readlinkat(place->directory, place->name, text, sizeof text - 1) >= 0)
		return make_entry(ENTRY_LINK, &st, text);
	if (!S_ISREG(st.st_mode))
		return (struct entry){0};
	fd = place_open_file(place, &st);
	if (fd < 0 || file_read_all(fd, CONTENT_MAX, &content.data, &content.n) < 0)
		return (struct entry){0};
	fingerprint_file(place->name, &content, text);
	if (content.n == CONTENT_MAX)
		(void)snprintf(strchr(text, '\0'), 32, "+%jd", (intmax_t)st.st_size);
	if (ret) {
		*ret = content;
		content.data = NULL;
	}
	return make_entry(ENTRY_FILE, &st, text);
}

struct entry entry_read_whole(const struct place *place)
{
	_cleanup_close_ int fd = -1;
	char fingerprint[FINGERPRINT_SIZE];
	struct stat st;

	if (fstatat(place->directory, place->name, &st, AT_SYMLINK_NOFOLLOW) < 0 ||
	    !S_ISREG(st.st_mode))
		return entry_read(place, NULL);
	fd = place_open_file(place, &st);
	if (fd < 0 || !fingerprint_range(fd, 0, (uint64_t)st.st_size, fingerprint))
		return (struct entry){0};
	return make_entry(ENTRY_FILE, &st, fingerprint);
}

uint64_t entry_stamp(const struct stat *st)
{
	const int64_t fields[] = {(int64_t)st->st_ino, st->st_size,	    st->st_mode,
				  st->st_mtim.tv_sec,  st->st_mtim.tv_nsec, st->st_ctim.tv_sec,
				  st->st_ctim.tv_nsec};

	return hash64(HASH64_INIT, fields, sizeof fields);
}

uint64_t entry_read_stamp(const struct standby *s, const char *path)
{
	_cleanup_(place_close) struct place p = {.directory = -1};
	struct stat st;

	if (place_open(s->mounts, path, &p) < 0 ||
	    fstatat(p.directory, p.name, &st, AT_SYMLINK_NOFOLLOW) < 0)
		return 0;
	return entry_stamp(&st);
}

struct entry entry_read_path(const struct standby *s, const char *path, struct content *ret)
{
	_cleanup_(place_close) struct place p = {.directory = -1};

	if (place_open(s->mounts, path, &p) < 0)
		return (struct entry){0};
	return entry_read(&p, ret);
}

void content_free(const struct content *content)
{
	free(content->data);
}

bool entry_equal(const struct entry *a, const struct entry *b)
{
	return a->type == b->type && a->mode == b->mode && strcmp(a->user, b->user) == 0 &&
	       strcmp(a->group, b->group) == 0 && strcmp(a->content, b->content) == 0;
}

bool entry_admits_more(const struct entry *ours, const struct entry *theirs)
{
	mode_t allowed = theirs->mode & S_IRWXO;

	if (ours->type != ENTRY_DIRECTORY || theirs->type != ENTRY_DIRECTORY)
		return false;
	if (strcmp(ours->user, theirs->user) != 0 && strcmp(ours->user, "root") != 0)
		return true;
	allowed |= allowed << 3; /* Our group may do what all accounts may do there. */
	if (strcmp(ours->group, theirs->group) == 0)
		allowed |= theirs->mode & S_IRWXG;
	return ours->mode & (S_IRWXG | S_IRWXO) & ~allowed;
}

/* ---- lists ---- */

/* Returns the index of the first file whose path is not less than `path`. */
static size_t find_position(const struct file_list *list, const char *path)
{
	size_t low = 0, high = list->n;

	while (low < high) {
		size_t middle = (low + high) / 2;

		if (strcmp(list->files[middle]->path, path) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

struct file *file_list_find(const struct file_list *list, const char *path)
{
	size_t i = find_position(list, path);

	return i < list->n && strcmp(list->files[i]->path, path) == 0 ? list->files[i] : NULL;
}

struct file *file_list_add(struct file_list *list, const char *path)
{
	struct file *file = file_list_find(list, path);
	size_t i = find_position(list, path), size = sizeof(struct file *);

	if (file)
		return file;
	file = check_alloc(calloc(1, sizeof *file + strlen(path) + 1));
	memcpy(file->path, path, strlen(path) + 1);
	list->files = check_alloc(reallocarray(list->files, list->n + 1, size));
	memmove(list->files + i + 1, list->files + i, (list->n++ - i) * size);
	list->files[i] = file;
	return file;
}

void file_list_free(const struct file_list *list)
{
	for (size_t i = 0; i < list->n; i++)
		free(list->files[i]);
	free(list->files);
}

/* ---- the form in which nodes exchange files; accepted findings depend on it too ---- */

static json_t *account_to_json(const char *name)
{
	return *name == '#' ? json_integer(strtoll(name + 1, NULL, 10)) : json_string(name);
}

json_t *entry_to_json(const struct entry *entry)
{
	if (entry->type == ENTRY_ABSENT)
		return NULL;
	return json_pack("{s:s, s:i, s:o, s:o, s:s}", "type", type_names[entry->type], "mode",
			 (int)entry->mode, "user", account_to_json(entry->user), "group",
			 account_to_json(entry->group), "content", entry->content);
}

json_t *file_list_to_json(const struct file_list *list)
{
	json_t *files = check_alloc(json_object());

	for (size_t i = 0; i < list->n; i++) {
		const struct file *f = list->files[i];
		json_t *value = entry_to_json(&f->entry) ?: json_null();

		if (f->listed)
			(void)json_object_set_new(
				value, "listing",
				json_pack("{s:b, s:b, s:b, s:o*, s:s*}", "referenced",
					  f->referenced, "ancestor", f->ancestor, "guessed",
					  f->guessed, "argument", f->argument ? json_true() : NULL,
					  "mount", *f->mount ? f->mount : NULL));
		if (f->generated)
			(void)json_object_set_new(json_object_get(value, "listing"), "generated",
						  json_true());
		(void)json_object_set_new(files, f->path, value);
	}
	return files;
}

static struct entry entry_from_json(const json_t *value)
{
	const json_t *user = json_object_get(value, "user"),
		     *group = json_object_get(value, "group");
	struct entry entry = {.mode = (mode_t)field_get_int(value, "mode")};

	for (enum entry_type type = ENTRY_FILE; type <= ENTRY_LINK; type++)
		if (field_equals(value, "type", type_names[type]))
			entry.type = type;
	if (entry.type == ENTRY_ABSENT)
		return (struct entry){0};
	set_account(entry.user, json_string_value(user), json_integer_value(user));
	set_account(entry.group, json_string_value(group), json_integer_value(group));
	(void)snprintf(entry.content, sizeof entry.content, "%s",
		       field_get_string(value, "content"));
	return entry;
}

void file_list_add_json(struct file_list *list, json_t *files)
{
	const char *path;
	json_t *value;

	json_object_foreach (files, path, value) {
		const json_t *listing = field_get_object(value, "listing");
		struct file *f = file_list_add(list, path);

		f->entry = entry_from_json(value);
		f->listed = listing;
		f->referenced = field_get_bool(listing, "referenced");
		f->ancestor = field_get_bool(listing, "ancestor");
		f->argument = field_get_bool(listing, "argument");
		f->generated = field_get_bool(listing, "generated");
		f->guessed = field_get_bool(listing, "guessed");
		(void)snprintf(f->mount, sizeof f->mount, "%s", field_get_string(listing, "mount"));
	}
}

bool standby_is_below_private_directory(const struct standby *s, const char *path)
{
	_cleanup_free_ char *above = check_alloc(strdup(path));

	for (char *slash; (slash = strrchr(above, '/'));) {
		struct entry entry;

		*slash = '\0';
		entry = entry_read_path(s, above, NULL);
		if (strcmp(entry.user, "root") == 0 && !(entry.mode & (S_IXGRP | S_IXOTH)))
			return true;
	}
	return false;
}
