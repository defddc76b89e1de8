/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The commands `disk init`, `status`, `dump` and `wipe`. They access the quorum disk through
 * holdfast-disk and do not need the agent.
 */
#include "cli/call.h"
#include "cli/render/render.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/ipc/disk.h"
#include "lib/util/confwrite.h"
#include "lib/util/parse.h"

#include <glob.h>
#include <string.h>
#include <unistd.h>

#define LINKS	 "/dev/holdfast" /* udev creates links here, named after the disk's label. */
#define NAME	 "quorum"
#define ARGUMENT (PATH_MAX + 16)

/*
 * Runs holdfast-disk with `action` on `device` and returns its JSON reply. `more` is a
 * NULL-terminated list of additional NAME=VALUE arguments.
 */
static json_t *run_disk_helper(struct cli *cli, const char *action, const char *device,
			       const char *const more[])
{
	char which[ARGUMENT];
	char *argv[8] = {(char *)DISK_PROGRAM, (char *)action, which};

	if (cli->host)
		cli_usage_error(
			cli,
			"--host cannot be used with disk commands; run them on the node itself");
	if (geteuid() != 0)
		cli_fail_exit(cli, CLI_DENIED, "Denied", "disk commands must be run as root");
	(void)snprintf(which, sizeof which, "device=%s", device);
	for (size_t i = 0; more && more[i]; i++)
		argv[3 + i] = (char *)more[i];
	return tool_run_and_parse_json(cli, argv, NULL);
}

/* ---- init, wipe ---- */

/* Validates the option's value and formats it as "option=NAME". */
static void format_name_argument(struct cli *cli, const struct cli_args *args, const char *option,
				 const char *default_name, char ret[64])
{
	const char *name = cli_option_value(args, option);

	if (name && parse_object_name(name) < 0)
		cli_usage_error(
			cli,
			"--%s: '%s' is not a valid name; use up to 31 letters, digits, '_', '-' "
			"and '.'",
			option, name);
	(void)snprintf(ret, 64, "%s=%s", option, name ? name : default_name);
}

enum cli_exit cli_disk_init(struct cli *cli, const struct cli_args *args)
{
	char name[64], cluster[64];
	const char *more[] = {name, cluster, cli_has_option(args, "force") ? "force=true" : NULL,
			      NULL};
	const char *device = args->arg[0];
	json_t *made, *warning;

	format_name_argument(cli, args, "name", NAME, name);
	format_name_argument(cli, args, "cluster", "", cluster);
	made = run_disk_helper(cli, "init", device, more);
	if (cli->json) {
		(void)json_object_set_new(made, "device", json_string(device));
		return cli_print_json(cli, made);
	}
	field_each (warning, made, "warnings")
		text_printf(stderr, "warning: %s\n", json_string_value(warning));
	text_printf(cli->out,
		    "%s is now the quorum disk of cluster %s. Add this line to holdfast.conf on "
		    "all nodes:\n\n",
		    device, field_get_string(made, "cluster"));
	confwrite_print(cli->out,
			"quorum_disk = { device = \"" LINKS
			"/%s\"; id = \"%s\"; timeout = \"%us\"; };\n",
			field_get_string(made, "name"), field_get_string(made, "id"),
			(unsigned int)(field_get_int(made, "timeout_us") / 1000000));
	return CLI_OK;
}

enum cli_exit cli_disk_wipe(struct cli *cli, const struct cli_args *args)
{
	(void)run_disk_helper(cli, "wipe", args->arg[0], NULL);
	if (cli->json)
		return cli_print_json(cli, json_pack("{s:s}", "device", args->arg[0]));
	text_printf(cli->out, "%s is no longer a quorum disk\n", args->arg[0]);
	return CLI_OK;
}

/* ---- status, dump ---- */

static void show_quorum_disk(struct cli *cli, const char *action, const char *device, json_t *disks)
{
	const struct render render = {.out = cli->out, .color = cli->color};
	json_t *disk = run_disk_helper(cli, action, device, NULL);

	if (!disk)
		return;
	(void)json_object_set_new(disk, "device", json_string(device));
	if (!cli->json)
		render_quorum_disk(&render, disk);
	(void)json_array_append_new(disks, disk);
}

/* Shows every quorum disk for which udev has created a link. */
static void show_all_quorum_disks(struct cli *cli, const char *action, json_t *disks)
{
	glob_t links;
	size_t n = glob(LINKS "/*", GLOB_MARK, NULL, &links) == 0 ? links.gl_pathc : 0;
	bool found = false;

	for (size_t i = 0; i < n; i++) {
		const char *path = links.gl_pathv[i];

		/* Skip directories, such as the one that holds the replicated volumes. */
		if (path[strlen(path) - 1] == '/')
			continue;
		found = true;
		cli->keep_going = true;
		show_quorum_disk(cli, action, path, disks);
	}
	if (!found)
		cli_fail_exit(cli, CLI_FAILED, "NoDisk",
			      "there is no quorum disk in " LINKS
			      ". Name the device, as in 'holdfast disk status /dev/sdb1'");
}

enum cli_exit cli_disk_show(struct cli *cli, const struct cli_args *args)
{
	json_t *disks = json_array();

	if (args->arg[0])
		show_quorum_disk(cli, args->userdata, args->arg[0], disks);
	else
		show_all_quorum_disks(cli, args->userdata, disks);
	if (cli->json && json_array_size(disks) > 0)
		cli_print_json(cli, json_pack("{s:O}", "disks", disks));
	return cli->failure;
}
