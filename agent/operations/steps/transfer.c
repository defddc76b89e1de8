/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Moves the contents of files from the owner into a standby's spool (G16c, G16f). */
#include "agent/operations/steps/transfer.h"
#include "lib/util/file.h"
#include "lib/util/hex.h"

#include <errno.h>
#include <fcntl.h>
#include <nettle/base64.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>

#define HEX_CHUNK_BYTES ((size_t)22 * 1024)
#define HEADER_BYTES	(64 + LABEL_SIZE) /* of a file in a reply, at most */
#define REQUEST_FILES	200
#define RESERVE_MAX	((uint64_t)1 << 30)

json_t *transfer_encode(const void *data, size_t n)
{
	_cleanup_free_ char *text = check_alloc(malloc(BASE64_ENCODE_RAW_LENGTH(n) + 1));

	base64_encode_raw(text, n, data);
	return check_alloc(json_stringn(text, BASE64_ENCODE_RAW_LENGTH(n)));
}

bool transfer_decode(const json_t *text, struct content *content)
{
	const size_t length = json_string_length(text);
	size_t n = BASE64_DECODE_LENGTH(length);
	struct base64_decode_ctx decoder;

	content->data = check_alloc(realloc(content->data, content->n + n + 1));
	base64_decode_init(&decoder);
	if (!json_is_string(text) ||
	    !base64_decode_update(&decoder, &n, (uint8_t *)content->data + content->n, length,
				  json_string_value(text)))
		return false;
	content->n += n;
	content->data[content->n] = '\0';
	return base64_decode_final(&decoder);
}

/* ---- on the owner ---- */

/* With an ACL, the group's bits are a mask, and a copy would grant them to the group. */
static bool has_acl(const char *path)
{
	return lgetxattr(path, ACCESS_ACL, NULL, 0) > 0;
}

json_t *sync_read_file(const struct standby *s, const json_t *input)
{
	_cleanup_(place_close) struct place p = {.directory = -1};
	_cleanup_(content_free) struct content c = {0};
	_cleanup_free_ char *text = check_alloc(calloc(2, HEX_CHUNK_BYTES + 1));
	const char *path = field_get_string(input, "path");
	size_t offset = (size_t)field_get_int(input, "offset");
	char safe_path[PATH_MAX + 32], label[LABEL_SIZE];
	struct entry entry = {0};
	struct stat st;

	if (place_open(s->mounts, path, &p) >= 0)
		entry = entry_read(&p, &c);
	if (entry.type == ENTRY_ABSENT || !field_equals(input, "content", entry.content) ||
	    fstatat(p.directory, p.name, &st, AT_SYMLINK_NOFOLLOW) < 0)
		step_fail("%s has changed meanwhile. Repeat this command", path);
	(void)snprintf(safe_path, sizeof safe_path, "/proc/self/fd/%d/%s", p.directory, p.name);
	if (c.n == CONTENT_MAX || has_acl(safe_path))
		step_fail("%s %s. Copy it by hand, or name the other paths", path,
			  c.n == CONTENT_MAX ? "is too large" : "has an ACL");
	if (offset < c.n)
		hex_encode(c.data + offset, MIN(c.n - offset, HEX_CHUNK_BYTES), text);
	label_get(safe_path, label);
	return json_pack("{s:s, s:b, s:o*, s:[I, I]}", "data", text, "more",
			 offset + HEX_CHUNK_BYTES < c.n, "label", json_string(label), "mtime",
			 (json_int_t)st.st_mtim.tv_sec, (json_int_t)st.st_mtim.tv_nsec);
}

/* Appends up to `room` bytes to `data`. Returns null if the name is gone. */
static json_t *read_part(const struct standby *s, const char *path, off_t offset, size_t room,
			 struct content *data)
{
	_cleanup_(place_close) struct place p = {.directory = -1};
	_cleanup_close_ int fd = -1;
	char safe_path[PATH_MAX + 32], label[LABEL_SIZE];
	ssize_t n = 0;
	struct stat st;

	if (place_open(s->mounts, path, &p) < 0 ||
	    fstatat(p.directory, p.name, &st, AT_SYMLINK_NOFOLLOW) < 0)
		return json_null();
	if (S_ISREG(st.st_mode)) {
		fd = place_open_file(&p, &st);
		n = fd < 0 ? -1 : pread(fd, data->data + data->n, room, offset);
	}
	if (n < 0)
		return json_null();
	data->n += (size_t)n;
	(void)snprintf(safe_path, sizeof safe_path, "/proc/self/fd/%d/%s", p.directory, p.name);
	label_get(safe_path, label);
	return json_pack("{s:I, s:I, s:o*, s:o*, s:[I, I]}", "n", (json_int_t)n, "size",
			 (json_int_t)(fd < 0 ? 0 : st.st_size), "acl",
			 has_acl(safe_path) ? json_true() : NULL, "label",
			 *label ? json_string(label) : NULL, "mtime", (json_int_t)st.st_mtim.tv_sec,
			 (json_int_t)st.st_mtim.tv_nsec);
}

json_t *transfer_read_files(const struct standby *s, const json_t *input)
{
	_cleanup_(content_free) struct content paths = {0};
	_cleanup_(content_free) struct content data = {check_alloc(malloc(TRANSFER_BYTES)), 0};
	off_t offset = field_get_int(input, "offset");
	json_t *files = json_array();
	size_t headers = 0;

	if (!transfer_decode(json_object_get(input, "paths"), &paths))
		step_fail("the request is invalid");
	for (const char *path = paths.data;
	     path < paths.data + paths.n && data.n + headers + 2 * HEADER_BYTES < TRANSFER_BYTES;
	     path += strlen(path) + 1, offset = 0) {
		json_t *file = read_part(s, path, offset,
					 TRANSFER_BYTES - HEADER_BYTES - headers - data.n, &data);

		headers += json_dumpb(file, NULL, 0, JSON_ENCODE_ANY | JSON_ENSURE_ASCII);
		(void)json_array_append_new(files, file);
		if (offset + field_get_int(file, "n") < field_get_int(file, "size"))
			break;
	}
	return json_pack("{s:o, s:o}", "files", files, "data", transfer_encode(data.data, data.n));
}

/* ---- on the standby ---- */

bool transfer_has_room(int fd, uint64_t bytes)
{
	struct statvfs fs;

	/* A twentieth stays free. Some file systems have no fixed number of blocks or inodes. */
	return fstatvfs(fd, &fs) == 0 &&
	       (!fs.f_blocks ||
		(uint64_t)fs.f_bavail * fs.f_frsize >=
			bytes + MIN((uint64_t)fs.f_blocks * fs.f_frsize / 20, RESERVE_MAX)) &&
	       (!fs.f_files || fs.f_favail > fs.f_files / 20);
}

void copy_fail(struct copy *copy, const char *problem, const char *detail)
{
	if (!copy->error)
		copy->error = message_format("%s %s%s", copy->path, problem, detail);
}

void copy_fail_as_outdated(struct copy *copy)
{
	copy->is_outdated |= !copy->error;
	copy_fail(copy, "has changed meanwhile", "");
}

static void store_part(struct copy *copy, const json_t *header, const struct content *part)
{
	const json_t *mtime = field_get_array(header, "mtime");
	const uint64_t size = MAX((uint64_t)field_get_int(header, "size"), part->n);
	int r;

	if (copy->size == 0) {
		copy->offset = lseek(copy->spool, 0, SEEK_END);
		/* The spool and the destination are often on one file system. */
		if (!transfer_has_room(copy->spool, 2 * size))
			copy_fail(copy, "does not fit on the disk", "");
	}
	if (field_get_bool(header, "acl"))
		copy_fail(copy, "has an ACL. Copy it by hand", "");
	r = copy->error ? 0 : file_write_all(copy->spool, part->data, part->n);
	if (r < 0)
		copy_fail(copy, "cannot be stored: ", strerror(-r));
	copy->size += part->n;
	(void)snprintf(copy->label, LABEL_SIZE, "%s", field_get_string(header, "label"));
	copy->mtime = (struct timespec){json_integer_value(json_array_get(mtime, 0)),
					json_integer_value(json_array_get(mtime, 1))};
}

/* An owner with version 0.11.0 sends one file at a time. */
static void fetch_one_file(const struct standby *s, struct copy *copy)
{
	for (bool more = true; more && !copy->error && copy->size < CONTENT_MAX;) {
		json_auto_t *chunk = owner_run_step(s, "read-file",
						    json_pack("{s:s, s:s, s:I}", "path", copy->path,
							      "content", copy->entry.content,
							      "offset", (json_int_t)copy->size));
		const size_t n = strlen(field_get_string(chunk, "data")) / 2;
		_cleanup_(content_free) struct content part = {check_alloc(malloc(n + 1)), n};

		if (json_object_get(chunk, "failure"))
			step_fail("%s", field_get_string(chunk, "failure"));
		if (!chunk || hex_decode(field_get_string(chunk, "data"), n, part.data) < 0)
			step_fail("the owner has not sent %s", copy->path);
		store_part(copy, chunk, &part);
		more = n && field_get_bool(chunk, "more");
	}
}

static json_t *request_files(const struct standby *s, struct copy *const *pending, size_t n)
{
	char paths[TRANSFER_BYTES];
	size_t used = 0;

	for (size_t i = 0; i < MIN(n, REQUEST_FILES); i++) {
		const size_t size = strlen(pending[i]->path) + 1;

		if (used + size > sizeof paths)
			break;
		memcpy(paths + used, pending[i]->path, size);
		used += size;
	}
	/* holdfastd logs what an administrator has requested. */
	return owner_run_step(s, s->requested ? "read-files" : "describe-files",
			      json_pack("{s:o, s:I}", "paths", transfer_encode(paths, used),
					"offset", (json_int_t)pending[0]->size));
}

/* Returns how many of the `n` files are complete or have failed. */
static size_t fetch_some_files(const struct standby *s, struct copy *const *pending, size_t n)
{
	json_auto_t *reply = request_files(s, pending, n);
	_cleanup_(content_free) struct content data = {0};
	const json_t *file;
	size_t done = 0, used = 0;

	if (reply && !json_array_size(field_get_array(reply, "files"))) {
		fetch_one_file(s, pending[0]);
		return 1;
	}
	if (!transfer_decode(json_object_get(reply, "data"), &data))
		step_fail("the owner has not sent %s", pending[0]->path);
	field_each (file, reply, "files") {
		const struct content part = {data.data + used, (size_t)field_get_int(file, "n")};

		if (done == n || part.n > data.n - used)
			step_fail("the owner's reply is invalid");
		struct copy *copy = pending[done];

		used += part.n;
		if (json_is_null(file))
			copy_fail_as_outdated(copy);
		else
			store_part(copy, file, &part);
		if (!copy->error && part.n && copy->size < (uint64_t)field_get_int(file, "size"))
			break;
		done++;
	}
	return done;
}

static bool has_expected_content(const struct copy *copy)
{
	_cleanup_(content_free) struct content content = {0};
	char fingerprint[FINGERPRINT_SIZE] = "";

	if (strcmp(basename(copy->path), "pg_hba.conf") != 0)
		(void)fingerprint_range(copy->spool, copy->offset, copy->size, fingerprint);
	else if (lseek(copy->spool, copy->offset, SEEK_SET) >= 0 &&
		 file_read_all(copy->spool, MIN(copy->size, CONTENT_MAX), &content.data,
			       &content.n) >= 0)
		fingerprint_file(basename(copy->path), &content, fingerprint);
	return strcmp(copy->entry.content, fingerprint) == 0;
}

void transfer_fetch(const struct standby *s, struct copy *copies, size_t n)
{
	_cleanup_free_ struct copy **pending = check_alloc(calloc(n + 1, sizeof(struct copy *)));
	size_t n_pending = 0;

	for (size_t i = 0; i < n; i++) {
		/* The fingerprint of a large configuration file covers only its beginning. */
		if (copies[i].entry.type == ENTRY_FILE && strchr(copies[i].entry.content, '+'))
			copy_fail(&copies[i], "is too large. Copy it by hand", "");
		if (copies[i].entry.type != ENTRY_ABSENT && !copies[i].error)
			pending[n_pending++] = &copies[i];
	}
	for (size_t i = 0; i < n_pending;)
		i += fetch_some_files(s, pending + i, n_pending - i);
	for (size_t i = 0; i < n_pending; i++) {
		struct copy *copy = pending[i];

		if (copy->entry.type == ENTRY_FILE && !copy->error && !has_expected_content(copy))
			copy_fail_as_outdated(copy);
	}
}
