/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reads and writes archives in memory. A member's name is never used as a path (BK5). */
#include "cli/archive/tar.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>
#include <time.h>
#include <zlib.h>

#define BLOCK	     512
#define REGULAR_FILE '0'

struct header {
	char name[TAR_NAME_SIZE], mode[8], uid[8], gid[8], size[12], mtime[12], checksum[8], type;
	char link[100], magic[6], version[2], user[32], group[32], device[16], prefix[155];
	char padding[12];
};
_Static_assert(sizeof(struct header) == BLOCK, "a header is one block");

static const char end_marker[2 * BLOCK];

static size_t get_padding(size_t n)
{
	return (BLOCK - n % BLOCK) % BLOCK;
}

static size_t compute_checksum(struct header header)
{
	size_t sum = 0;

	memset(header.checksum, ' ', sizeof header.checksum);
	for (size_t i = 0; i < sizeof header; i++)
		sum += ((const unsigned char *)&header)[i];
	return sum;
}

static bool write_bytes(gzFile out, const void *data, size_t n)
{
	return gzfwrite(data, 1, n, out) == n;
}

static bool write_member(gzFile out, const char *directory, const char *name, const json_t *file)
{
	struct header h = {.mode = "0000600",
			   .uid = "0000000",
			   .gid = "0000000",
			   .type = REGULAR_FILE,
			   .magic = "ustar",
			   .version = {'0', '0'}};
	size_t n = json_string_length(file);

	if (snprintf(h.name, sizeof h.name, "%s", name) >= (int)sizeof h.name ||
	    snprintf(h.prefix, sizeof h.prefix, "%s", directory) >= (int)sizeof h.prefix) {
		errno = ENAMETOOLONG;
		return false;
	}
	(void)snprintf(h.size, sizeof h.size, "%011o", (unsigned int)n);
	(void)snprintf(h.mtime, sizeof h.mtime, "%011o", (unsigned int)time(NULL));
	(void)snprintf(h.checksum, sizeof h.checksum, "%07zo", compute_checksum(h) & 07777777);
	return write_bytes(out, &h, sizeof h) && write_bytes(out, json_string_value(file), n) &&
	       write_bytes(out, end_marker, get_padding(n));
}

ssize_t tar_write(int fd, const char *directory, json_t *files)
{
	gzFile out = gzdopen(dup(fd), "w");
	const char *name;
	json_t *file;
	ssize_t size;
	bool ok = true;

	if (!out)
		return -ENOMEM;
	json_object_foreach (files, name, file)
		ok = ok && write_member(out, directory, name, file);
	ok = ok && write_bytes(out, end_marker, sizeof end_marker);
	size = gztell(out);
	if (gzclose(out) != Z_OK || !ok)
		return errno ? -errno : -EIO;
	return size;
}

/* Returns -1 unless the field contains an octal number and a terminator. */
static long long parse_octal(const char *field, size_t size)
{
	long long value = 0;
	size_t i = 0;

	for (; i < size && field[i] >= '0' && field[i] <= '7'; i++)
		value = 8 * value + (field[i] - '0');
	return i > 0 && i < size && (!field[i] || field[i] == ' ') ? value : -1;
}

static const char *parse_members(const char *data, size_t n, json_t *files)
{
	while (n >= sizeof end_marker) {
		struct header h;
		long long size;
		size_t total;

		if (memcmp(data, end_marker, sizeof end_marker) == 0)
			return NULL;
		memcpy(&h, data, sizeof h);
		size = parse_octal(h.size, sizeof h.size);
		if (size < 0 || !memchr(h.name, '\0', sizeof h.name) ||
		    parse_octal(h.checksum, sizeof h.checksum) != (long long)compute_checksum(h))
			return "it has an invalid tar header";
		if (h.type != REGULAR_FILE)
			return "it contains a link, a directory or a special file";
		total = BLOCK + (size_t)size + get_padding((size_t)size);
		if (size > TAR_READ_MAX || total > n)
			break;
		if (json_object_get(files, h.name) ||
		    json_object_set_new(files, h.name,
					json_stringn_nocheck(data + BLOCK, (size_t)size)) < 0)
			return "it contains a duplicate or invalid file name";
		data += total;
		n -= total;
	}
	return "it is truncated";
}

json_t *tar_parse(const char *data, size_t n, const char **ret_problem)
{
	json_t *files = json_object();

	*ret_problem = files ? parse_members(data, n, files) : strerror(ENOMEM);
	if (!*ret_problem)
		return files;
	json_decref(files);
	return NULL;
}

json_t *tar_read(int fd, const char **ret_problem)
{
	_cleanup_free_ char *data = malloc(TAR_READ_MAX + 1);
	gzFile in = gzdopen(fd, "r");
	/* Reject uncompressed input, because only gzip provides a checksum of the contents. */
	int n = data && in && !gzdirect(in) ? gzread(in, data, TAR_READ_MAX + 1) : -1;
	int error = Z_OK;

	(void)gzerror(in, &error);
	if (gzclose(in) == Z_OK && error == Z_OK && n >= 0 && n <= TAR_READ_MAX)
		return tar_parse(data, (size_t)n, ret_problem);
	*ret_problem = n > TAR_READ_MAX ? "it is larger than 64 MiB when decompressed"
					: "it is damaged, truncated or not a gzip file";
	return NULL;
}
