/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Keeps two `service add` commands apart. One of them would fail, and its undoing would start a
 * second instance of the other's service, or delete its volume.
 *
 * A command takes the lock of its own node, and then asks every member whether another command
 * holds the lock there. Two commands may thus both give up, but a killed command leaves no lock
 * behind. The lock is taken in a step, because an administrator need not be root.
 */
#include "cli/call.h"
#include "cli/service/service.h"
#include "include/status.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

static void refuse_other_holder(const struct service *s, const char *node, const json_t *output,
				const struct lock_holder *own)
{
	const struct lock_holder holder = message_decode(lock_holder, output);

	if (*holder.name && strcmp(holder.name, own->name) != 0)
		cli_fail_exit(s->cli, CLI_FAILED, "Busy",
			      "nothing was changed, because another 'holdfast service add' is in "
			      "progress on %s. Repeat this command when it has ended",
			      node);
}

void service_lock_additions(const struct service *s)
{
	struct lock_holder own = {
		.pid = getpid(),
		.name = message_format("service-add-%d-%" PRIu64, getpid(),
				       (uint64_t)clock_wall_us()),
	};
	const json_t *output, *status, *node;

	own.fd = file_create_memfd(own.name, "", 0); /* stays open until this process ends */
	if (own.fd < 0)
		cli_fail_exit(s->cli, CLI_FAILED, "Error", "cannot create a lock: %s",
			      strerror((int)-own.fd));
	output = service_run_step(s, NULL, "", "take-lock", message_encode(lock_holder, &own));
	if (!output)
		cli_fail_exit(s->cli, CLI_FAILED, "Error",
			      "nothing was changed, because this node could not lock out other "
			      "'holdfast service add' commands");
	refuse_other_holder(s, "this node", output, &own);
	status = call_get_status(s->cli);
	field_each (node, status, "nodes") {
		const char *name = field_get_string(node, "name");

		if (field_equals(node, "state", "member"))
			refuse_other_holder(s, name,
					    service_try_step(s, name, "", "describe-lock", NULL),
					    &own);
	}
}
