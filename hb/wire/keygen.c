/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Generates cluster keys and writes the key file that hb/wire/key.c reads. */
#include "include/hb.h"
#include "lib/util/file.h"

#include <errno.h>
#include <limits.h>
#include <nettle/base16.h>
#include <stdio.h>
#include <string.h>

#define KEY_DIGITS (2 * HB_KEY_BYTES)

static const char HEADER[] =
	"# Holdfast cluster key: the same file on every node, mode 0600. It proves that a\n"
	"# heartbeat comes from a member; anyone who has it can forge one. With two keys both\n"
	"# are accepted, and the first one is used once every node has it.\n";

/*
 * Creates a file with this content, or fails with -EEXIST if `path` exists. The file is written
 * under a temporary name first, so it never appears incomplete.
 */
static int create_file_exclusive(const char *path, const char *text, size_t n)
{
	char temp_path[PATH_MAX];
	int r;

	if (snprintf(temp_path, sizeof temp_path, "%s.first", path) >= (int)sizeof temp_path)
		return -ENAMETOOLONG;
	r = file_write_atomic(temp_path, text, n, NULL);
	if (r >= 0 && link(temp_path, path) < 0)
		r = -errno;
	/*
	 * If removing the temporary file fails, the key is not exposed, because that file also has
	 * mode 0600.
	 */
	(void)unlink(temp_path);
	return r < 0 ? r : file_sync_parent_dir(path);
}

static int write_key_file(const char *path, const struct hb_keys *keys, bool replace)
{
	char text[sizeof HEADER + HB_KEYS_MAX * (KEY_DIGITS + 1)], *end = stpcpy(text, HEADER);
	size_t n;
	int r;

	for (size_t i = 0; i < keys->n; i++) {
		base16_encode_update(end, HB_KEY_BYTES, keys->key[i]);
		end = stpcpy(end + KEY_DIGITS, "\n");
	}
	n = (size_t)(end - text);
	r = replace ? file_write_atomic(path, text, n, NULL) : create_file_exclusive(path, text, n);
	explicit_bzero(text, sizeof text);
	return r;
}

int hb_keys_generate(const char *path, bool rotate, char error[HB_ERROR_SIZE])
{
	struct hb_keys old = {}, keys = {.n = 1};
	int r;

	if (rotate) {
		r = hb_keys_load(path, &old, error);
		if (r < 0)
			return r;
		keys.n = 2;
		memcpy(keys.key[1], old.key[0], HB_KEY_BYTES);
		hb_keys_wipe(&old);
	}
	r = getentropy(keys.key[0], HB_KEY_BYTES) < 0 ? -errno
						      : write_key_file(path, &keys, rotate);
	hb_keys_wipe(&keys);
	if (r == -EEXIST)
		(void)snprintf(error, HB_ERROR_SIZE,
			       "%s exists. To add a new key to it: holdfast keygen --rotate", path);
	else if (r < 0)
		(void)snprintf(error, HB_ERROR_SIZE, "%s: cannot write the key file: %s", path,
			       strerror(-r));
	return r;
}
