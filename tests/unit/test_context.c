/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests that holdfastd does not re-execute itself after its binary has been upgraded, because the
 * new binary might reject the saved state.
 */
#include "agent/daemon/context.h"
#include "tests/unit/test.h"
#include "lib/util/clock.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Runs in a copy of this program, and deletes that copy as a package upgrade would. */
static int check_restart_after_unlink(const char *self)
{
	static const struct core_config config = {.n_nodes = 1,
						  .n_links = 1,
						  .nodes = {{.votes = 1, .hosts = true}},
						  .interval_us = 30000,
						  .timeout_us = 300000,
						  .stall_timeout_us = 300000,
						  .lease_us = 360000,
						  .lease_margin_us = 10000,
						  .drift_ppm = 1000,
						  .startup_wait_us = 1000000,
						  .request_timeout_us = 2000000};
	struct daemon_context host = {0};
	const char *before, *after;

	if (core_new(&config, NULL, NULL, clock_boottime(), &host.core) < 0)
		return 2;
	before = context_restart_blocker(&host);
	(void)unlink(self);
	after = context_restart_blocker(&host);
	(void)core_free(host.core);
	return !before && after && strstr(after, "holdfastd --hand-over") ? 0 : 1;
}

TEST(no_restart_while_an_upgrade_is_pending)
{
	char command[PATH_MAX + 100];

	(void)snprintf(command, sizeof command,
		       "copy=$(mktemp) && cp '%s' $copy && chmod +x $copy && "
		       "INVOCATION_ID=1 $copy --replaced",
		       tests_program_path());
	assert_int_equal(system(command), 0);
}

int main(int argc, char **argv)
{
	if (argc > 1 && strcmp(argv[1], "--replaced") == 0)
		return check_restart_after_unlink(argv[0]);
	return tests_run(NULL, NULL);
}
