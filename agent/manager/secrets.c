/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Stores the password that an administrator has given to a command. */
#include "agent/manager/changes.h"

#include "lib/util/file.h"
#include "lib/util/secret.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#define SUFFIX ".secret"

/* Nodes may share the directory. */
static bool has_secret(const char *path, const char *secret)
{
	char line[SECRET_SIZE];

	return file_read_line(path, line, sizeof line) && strcmp(line, secret) == 0;
}

static int write_new_secret(const char *path, const char *secret)
{
	_cleanup_close_ int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

	if (fd < 0 && errno == EEXIST)
		return has_secret(path, secret) ? 0 : -EEXIST;
	if (fd < 0 || dprintf(fd, "%s\n", secret) < 0 || fsync(fd) < 0)
		return -errno;
	return file_sync_parent_dir(path);
}

/* It never replaces a file, so a password that is in use stays as it is. */
json_t *handle_secret_put(struct request_context *req)
{
	const char *path = param_required_string(req, "path"), *end = strrchr(path, '.');
	const char *secret = param_optional_string(req, "secret");
	const char *node = req->config->nodes[req->self].name;
	_cleanup_free_ char *directory = NULL;
	char errmsg[SECRET_ERRMSG_SIZE];
	int r = 0;

	if (*path != '/' || !end || strcmp(end, SUFFIX) != 0)
		fail_exit_invalid_param("path");
	if (secret && (!*secret || strlen(secret) > SECRET_SIZE - 2 || strchr(secret, '\n')))
		fail_exit_invalid_param("secret");
	directory = exit_if_null(strndup(path, (size_t)(strrchr(path, '/') - path) + 1));
	if (secret_check_dir_perms(directory, errmsg) < 0)
		fail_exit("failed", "%s: %s", node, errmsg);
	if (secret)
		r = write_new_secret(path, secret);
	else if (unlink(path) < 0 && errno != ENOENT)
		r = -errno;
	if (r < 0)
		fail_exit("failed", "cannot write %s on %s: %s", path, node, strerror(-r));
	return json_object();
}
