/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The entry point of holdfast-bgp (include/ipc/bgp.h). */
#include "agent/drivers/bgp/helper.h"
#include "agent/drivers/bgp/query.h"
#include "lib/util/log.h"

#include <errno.h>
#include <sysexits.h>

static int check_sessions(enum bgp_family family)
{
	char problem[EVENT_TEXT_SIZE];
	struct bgp_state state;
	const char *remedy;

	bgp_state_init(&state);
	bgp_query_sessions(&state);
	for (enum bgp_daemon d = 0; d < BGP_DAEMON_COUNT_; d++)
		if (state.daemons[d].error == -EACCES)
			return EX_NOPERM; /* this user cannot tell whether there is a problem */
	if (bgp_find_problem(&state, family, problem, &remedy))
		printf("this node cannot announce the address: %s. %s\n", problem, remedy);
	else if (state.zebra.error < 0)
		puts(BGP_FROZEN_TEXT ". To restart it: systemctl restart frr");
	bgp_print_unsafe_settings(&state, family, stdout);
	return EXIT_SUCCESS;
}

static int watch_sessions(const char *run_directory)
{
	int r = bgp_watch_run(run_directory);

	if (r == -ECHILD)
		log_err("holdfast-guard has exited");
	else if (r < 0)
		log_err("cannot watch the routed floating IPs: %s", strerror(-r));
	return r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}

int main(int argc, char **argv)
{
	log_set_name(BGP_PROGRAM);
	if (argc == 3 && strcmp(argv[1], "watch") == 0)
		return watch_sessions(argv[2]);
	if (argc == 3 && strcmp(argv[1], "check") == 0)
		return check_sessions(strcmp(argv[2], "6") == 0 ? BGP_IPV6 : BGP_IPV4);
	(void)fputs(BGP_PROGRAM " is an internal helper of holdfastd(8)\n", stderr);
	return EX_USAGE;
}
