/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Keeps two `service add` commands apart. One of them would fail, and its undoing would start a
 * second instance of the other's service, or delete its volume.
 *
 * A command locks a file on its own node, and then asks every member whether another command holds
 * that lock there. Two commands may thus both give up, but a killed command leaves no lock behind.
 */
#include "cli/call.h"
#include "cli/service/service.h"
#include "include/status.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

static _Noreturn void refuse(const struct service *s, const char *node)
{
	cli_fail_exit(s->cli, CLI_FAILED, "Busy",
		      "nothing was changed, because another 'holdfast service add' is in progress "
		      "on %s. Repeat this command when it has ended",
		      node);
}

static void lock_on_this_node(const struct service *s, const char *path, const char *holder)
{
	int fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);

	if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0 && ftruncate(fd, 0) == 0 &&
	    dprintf(fd, "%s\n", holder) > 0)
		return;
	if (errno == EWOULDBLOCK)
		refuse(s, "this node");
	cli_fail_exit(s->cli, CLI_FAILED, "Error", "cannot lock %s: %s", path, strerror(errno));
}

void service_lock_additions(const struct service *s)
{
	const char *path = message_format("%s.add-lock", s->cli->socket);
	const char *holder = message_format("%d-%" PRIu64, getpid(), (uint64_t)clock_wall_us());
	const json_t *status, *node;

	lock_on_this_node(s, path, holder);
	status = call_get_status(s->cli);
	field_each (node, status, "nodes") {
		const char *name = field_get_string(node, "name");
		struct lock_state lock;

		if (!field_equals(node, "state", "member"))
			continue;
		lock = message_decode(lock_state,
				      service_try_step(s, name, "", "describe-lock",
						       message_json(lock_query, .path = path)));
		if (lock.is_held && strcmp(lock.holder, holder) != 0)
			refuse(s, name);
	}
}
