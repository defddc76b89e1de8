/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Keeps two `service add` commands apart. One of them would fail, and its undoing would start a
 * second instance of the other's service, or delete its volume.
 *
 * A command takes the lock of its own node, and then asks every member whether another command
 * holds the lock there. Two commands may thus both give up, but a killed command leaves no lock
 * behind. The lock is taken in a step, because an administrator need not be root.
 */
#include "agent/operations/service/service.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#define LOCK_TIMEOUT_US (60 * USEC_PER_SEC)

static bool is_free(const struct service *s, const char *node, const json_t *output,
		    const struct lock_holder *own)
{
	const struct lock_holder holder = message_decode(lock_holder, output);

	return !*holder.name || strcmp(holder.name, own->name) == 0 ||
	       operation_fail(s->op, OPERATION_FAILED, "Busy",
			      "nothing was changed, because another 'holdfast service add' is in "
			      "progress on %s. Repeat this command when it has ended",
			      node);
}

bool service_lock_additions(const struct service *s)
{
	const struct operation local = {.socket = s->op->socket};
	struct lock_holder own = {
		.pid = getpid(),
		.name = message_format("service-add-%d-%" PRIu64, getpid(),
				       (uint64_t)clock_wall_us()),
	};
	const json_t *output, *status, *node;

	own.fd = file_create_memfd(own.name, "", 0); /* stays open until this process ends */
	output = cluster_try_step(
		&local, NULL,
		(struct node_step){"", "take-lock", message_encode(lock_holder, &own)},
		LOCK_TIMEOUT_US);
	status = cluster_get_status(s->op);
	if (own.fd < 0 || !output || json_object_get(output, "failure") || !status)
		return operation_fail(s->op, OPERATION_FAILED, "Error",
				      "nothing was changed, because this node could not lock out "
				      "other 'holdfast service add' commands");
	if (!is_free(s, "this node", output, &own))
		return false;
	field_each (node, status, "nodes") {
		const char *name = field_get_string(node, "name");

		if (field_equals(node, "state", "member") &&
		    !is_free(s, name, service_try_step(s, name, "", "describe-lock", NULL), &own))
			return false;
	}
	return true;
}
