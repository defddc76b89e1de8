/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reads config.applied, which the worker's job "install" writes (include/ipc/worker.h). */
#include "include/ipc/worker.h"

#include "include/cluster.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

int worker_parse_config_hash(const char *text, uint64_t *ret)
{
	uint64_t hash = 0;

	if (strlen(text) != 16 || text[strspn(text, "0123456789abcdef")] != '\0')
		return -EINVAL;
	for (; *text; text++)
		hash = hash << 4 | (uint64_t)(*text <= '9' ? *text - '0' : *text - 'a' + 10);
	*ret = hash;
	return 0;
}

/* Parses the next line, which must be `key` followed by a value, and advances *text. */
static int parse_key_value_line(const char **text, const char *key, char *ret, size_t size)
{
	size_t n = strcspn(*text, "\n"), k = strlen(key);

	if ((*text)[n] != '\n' || n <= k || strncmp(*text, key, k) != 0 || (*text)[k] != ' ' ||
	    n - k - 1 >= size)
		return -EBADMSG;
	memcpy(ret, *text + k + 1, n - k - 1);
	ret[n - k - 1] = '\0';
	*text += n + 1;
	return 0;
}

int worker_parse_applied_marker(const char *text, struct config_applied *ret)
{
	char generation[24], hash[24], wall[24];
	struct config_applied applied;

	if (parse_key_value_line(&text, "generation", generation, sizeof generation) < 0 ||
	    parse_key_value_line(&text, "hash", hash, sizeof hash) < 0 ||
	    parse_key_value_line(&text, "wall_us", wall, sizeof wall) < 0 || *text ||
	    parse_u64(generation, 0, EPOCH_MAX, &applied.generation) < 0 ||
	    worker_parse_config_hash(hash, &applied.hash) < 0 ||
	    parse_u64(wall, 0, UINT64_MAX, &applied.wall_us) < 0)
		return -EBADMSG;
	*ret = applied;
	return 0;
}

int worker_read_applied_marker(const char *directory, struct config_applied *ret)
{
	char path[PATH_MAX], text[256];
	_cleanup_close_ int fd = -1;
	ssize_t n;

	if (snprintf(path, sizeof path, "%s/" CONFIG_APPLIED, directory) >= PATH_MAX)
		return -ENAMETOOLONG;
	fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	n = read(fd, text, sizeof text - 1);
	if (n < 0)
		return -errno;
	text[n] = '\0';
	return worker_parse_applied_marker(text, ret);
}
