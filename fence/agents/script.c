/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * fence_holdfast_script runs a custom forced-stop script of CLUSTERPRO X as a fence agent. The
 * script gets CLP_FORCESTOP_MODE (0: check, 1: stop), CLP_SERVER_DOWN and CLP_SERVER_LOCAL. The
 * script's exit code 0 is the only confirmation, so the script must wait until the server is off.
 */
#include "fence/agents/agent_main.h"

#include "fence/agents/api_internal.h"
#include "fence/agents/deadline.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <string.h>

#define NAME_SIZE 256

struct script {
	char path[FENCE_PATH_SIZE];
	char down[NAME_SIZE + 32];
	char local[NAME_SIZE + 32];
};

static const struct fence_param params[] = {
	{.name = "script", .text = "Path of the script, which must be writable only by root"},
	{.name = "plug", .old_name = "port", .letter = 'n', .text = "Name of the node to stop"},
	{.name = "nodename", .text = "Name of the node to stop, used if plug is not set"},
	{.name = "server_local", .text = "Name of this node (default: its hostname)"},
};

static int script_init_settings(const struct fence_args *args, void *device,
				struct fence_error *error)
{
	struct script *s = device;
	const char *path = fence_args_get_string(args, "script");
	const char *down = fence_args_get_string(args, "plug"),
		   *local = fence_args_get_string(args, "server_local");
	char host[NAME_SIZE] = "";

	if (!path)
		return fence_set_error(error, true, "script is missing");
	if (!down)
		down = fence_args_get_string(args, "nodename");
	if (!down && fence_args_get_action(args) == FENCE_ACTION_OFF)
		return fence_set_error(error, true, "plug is missing: specify the node to stop");
	if (!local) {
		if (gethostname(host, sizeof host - 1) < 0)
			return fence_set_error(error, true, "no hostname: %s", strerror(errno));
		local = host;
	}
	if ((down && strlen(down) >= NAME_SIZE) || strlen(local) >= NAME_SIZE)
		return fence_set_error(error, true, "the name of a node is longer than %d bytes",
				       NAME_SIZE - 1);
	(void)snprintf(s->down, sizeof s->down, "CLP_SERVER_DOWN=%s", down ? down : "");
	(void)snprintf(s->local, sizeof s->local, "CLP_SERVER_LOCAL=%s", local);
	return fence_check_path_permissions(path, false, s->path, error);
}

static int run_forced_stop_script(struct script *s, bool stop, ha_time until,
				  struct fence_error *error)
{
	char mode[] = "CLP_FORCESTOP_MODE=0";
	char path[] = "PATH=/usr/sbin:/usr/bin:/sbin:/bin";
	char *const env[] = {path, mode, s->down, s->local, NULL};
	const struct proc_program program = {.argv = (char *[]){s->path, NULL},
					     .env = env,
					     .timeout_us =
						     ha_time_since(until, clock_boottime()) + 1,
					     .dies_with_parent = true};
	struct proc_result end;

	mode[sizeof mode - 2] = stop ? '1' : '0';
	fence_run_program(&program, NULL, &end);
	return proc_succeeded(&end) ? 0
				    : fence_set_error(error, true, "%.200s: %s", s->path, end.text);
}

static enum fence_confirmation script_power_off(void *device, ha_time until,
						struct fence_error *error)
{
	return run_forced_stop_script(device, true, until, error) == 0 ? FENCE_CONFIRMED_OFF
								       : FENCE_NOT_CONFIRMED;
}

static int script_run_check_mode(void *device, ha_time until, struct fence_error *error)
{
	return run_forced_stop_script(device, false, until, error);
}

const struct fence_driver fence_script_driver = {
	.name = "fence_holdfast_script",
	.short_text = "Fence agent that runs a forced-stop script",
	.long_text = "Runs a custom forced-stop script written for CLUSTERPRO X. The variable "
		     "CLP_FORCESTOP_MODE is set to 1 for the off action and to 0 for the monitor "
		     "action. Exit code 0 counts as success; the power state is not verified.",
	.params = params,
	.n_params = FENCE_LENGTH(params),
	.actions = FENCE_ACTION_BIT(FENCE_ACTION_OFF),
	.device_size = sizeof(struct script),
	.check = script_init_settings,
	.monitor = script_run_check_mode,
	.off = script_power_off,
};
