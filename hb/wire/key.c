/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Loads the cluster key file. Error messages never include any of its contents. */
#include "include/hb.h"
#include "lib/util/digest.h"
#include "lib/util/file.h"
#include "lib/util/errmsg.h"
#include "lib/util/lines.h"

#include <errno.h>
#include <fcntl.h>
#include <nettle/base16.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define KEY_FILE_MAX 4096
#define KEY_DIGITS   (2 * HB_KEY_BYTES)

/* The line of the key file that is being parsed, and the buffer for an error message. */
struct parse_position {
	unsigned int line;
	char *error;
};

static int format_line_error(const struct parse_position *position, const char *problem)
{
	(void)snprintf(position->error, HB_ERROR_SIZE, "line %u: %s", position->line, problem);
	return -EINVAL;
}

static int format_file_error(char error[HB_ERROR_SIZE], const char *path, const char *problem,
			     int r)
{
	return set_errmsg(error, HB_ERROR_SIZE, r, "%s: %s: %s", path, problem, strerror(-r));
}

static uint32_t compute_key_id(const uint8_t key[HB_KEY_BYTES])
{
	uint8_t digest[DIGEST_BYTES];

	digest_sha256(key, HB_KEY_BYTES, digest);
	return (uint32_t)digest[0] << 24 | (uint32_t)digest[1] << 16 | (uint32_t)digest[2] << 8 |
	       digest[3];
}

static int validate_and_add_key(struct hb_keys *keys, const uint8_t key[HB_KEY_BYTES],
				const struct parse_position *position)
{
	static const uint8_t zeros[HB_KEY_BYTES];
	uint32_t id;

	if (keys->n >= HB_KEYS_MAX)
		return format_line_error(position, "too many keys; at most two are accepted");
	if (memcmp(key, zeros, sizeof zeros) == 0)
		return format_line_error(position,
					 "the key is all zeros; create one with 'holdfast keygen'");
	id = compute_key_id(key);
	if (keys->n > 0 && keys->id[0] == id)
		return format_line_error(position, "duplicate key");
	keys->id[keys->n] = id;
	memcpy(keys->key[keys->n], key, HB_KEY_BYTES);
	keys->n++;
	return 0;
}

static int parse_key_line(const char *s, size_t n, struct hb_keys *keys,
			  const struct parse_position *position)
{
	struct base16_decode_ctx hex;
	uint8_t key[BASE16_DECODE_LENGTH(KEY_DIGITS)];
	size_t bytes = 0;
	int r;

	for (; n > 0 && (*s == ' ' || *s == '\t'); n--)
		s++;
	while (n > 0 && (s[n - 1] == ' ' || s[n - 1] == '\t' || s[n - 1] == '\r'))
		n--;
	if (n == 0 || s[0] == '#')
		return 0;
	if (n != KEY_DIGITS)
		return format_line_error(position, "not 64 hexadecimal digits");
	base16_decode_init(&hex);
	if (base16_decode_update(&hex, &bytes, key, n, s) && bytes == sizeof key)
		r = validate_and_add_key(keys, key, position);
	else
		r = format_line_error(position, "not 64 hexadecimal digits");
	explicit_bzero(&hex, sizeof hex);
	explicit_bzero(key, sizeof key);
	return r;
}

static int parse_key_lines(const char *text, size_t n, struct hb_keys *keys,
			   char error[HB_ERROR_SIZE])
{
	struct parse_position position = {.error = error};

	while (n > 0) {
		const char *end = memchr(text, '\n', n);
		size_t length = end ? (size_t)(end - text) : n;
		int r;

		position.line++;
		r = parse_key_line(text, length, keys, &position);
		if (r < 0)
			return r;
		length += end ? 1 : 0;
		text += length;
		n -= length;
	}
	if (keys->n == 0) {
		(void)snprintf(error, HB_ERROR_SIZE,
			       "no key; create one with 'holdfast keygen' and copy it to all "
			       "nodes");
		return -EINVAL;
	}
	return 0;
}

int hb_keys_parse(const char *text, size_t n, struct hb_keys *ret, char error[HB_ERROR_SIZE])
{
	struct hb_keys keys = {};
	int r = parse_key_lines(text, n, &keys, error);

	if (r >= 0)
		*ret = keys;
	hb_keys_wipe(&keys);
	return r;
}

void hb_keys_from_bytes(const uint8_t key[HB_KEY_BYTES], struct hb_keys *ret)
{
	*ret = (struct hb_keys){.n = 1, .id[0] = compute_key_id(key)};
	memcpy(ret->key[0], key, HB_KEY_BYTES);
}

void hb_keys_wipe(struct hb_keys *keys)
{
	explicit_bzero(keys, sizeof *keys);
}

static int check_key_file_perms(int fd, const char *path, char error[HB_ERROR_SIZE])
{
	struct stat st;

	if (fstat(fd, &st) < 0)
		return format_file_error(error, path, "cannot inspect the key file", -errno);
	if (!S_ISREG(st.st_mode))
		return set_errmsg(error, HB_ERROR_SIZE, -EINVAL, "%s: not a regular file", path);
	if (st.st_uid != geteuid())
		return set_errmsg(
			error, HB_ERROR_SIZE, -EPERM,
			"%s: the key file belongs to user %u, but must belong to the current user "
			"(%u)",
			path, st.st_uid, geteuid());
	if (st.st_mode & 077)
		return set_errmsg(error, HB_ERROR_SIZE, -EPERM,
				  "%s: mode %04o lets other users read the key. Run chmod 600, "
				  "and create a new key if they may have read it",
				  path, st.st_mode & 07777);
	return 0;
}

int hb_keys_load(const char *path, struct hb_keys *ret, char error[HB_ERROR_SIZE])
{
	char detail[HB_ERROR_SIZE];
	_cleanup_close_ int fd = -1;
	_cleanup_free_ char *text = NULL;
	size_t n;
	int r;

	/* O_NONBLOCK keeps open() from blocking if the path is a FIFO. */
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (fd < 0)
		return format_file_error(error, path, "cannot open the key file", -errno);
	r = check_key_file_perms(fd, path, error);
	if (r < 0)
		return r;
	r = file_read_all(fd, KEY_FILE_MAX + 1, &text, &n);
	if (r < 0)
		return format_file_error(error, path, "cannot read it", r);
	r = n > KEY_FILE_MAX
		    ? -EINVAL
		    : hb_keys_parse(text, lines_normalize(text, n, LONE_CR_ENDS_LINE), ret, detail);
	explicit_bzero(text, n);
	if (n > KEY_FILE_MAX)
		return format_file_error(error, path, "over 4096 bytes", r);
	return r < 0 ? set_errmsg(error, HB_ERROR_SIZE, r, "%.100s: %.140s", path, detail) : 0;
}
