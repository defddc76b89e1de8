/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The command table. The parser, help text, shell completions and manual are all checked against
 * it.
 */
#include "cli/change.h"
#include "cli/tool.h"

const struct cli_option cli_common_options[] = {
	{"json", 0, NULL, "print JSON for programs (\"schema\": 1)"},
	{"socket", 0, "PATH",
	 "socket of holdfastd (default $HOLDFAST_SOCKET or " VARLINK_SOCKET_PATH ")"},
	{"host", 'h', "NODE", "ask another node, by its name or address"},
	{"no-color", 0, NULL, "no colours, not even on a terminal ($NO_COLOR does the same)"},
	{"help", 0, NULL, "show this help"},
	{0},
};

static const struct cli_option status_options[] = {
	{"summary", 's', NULL, "nodes, heartbeats, groups, resources and monitors (default)"},
	{"groups", 'g', NULL, "group map: which group runs where"},
	{"heartbeats", 'n', NULL, "heartbeat map: which nodes are connected by which link"},
	{"monitors", 'm', NULL, "monitor map: results of the monitors on each node"},
	{"info", 'i', NULL, "the configuration in use, as a list"},
	{"cl", 0, NULL, "of this list only the cluster"},
	{"sv", 0, NULL, "the nodes, or the one called NAME"},
	{"hb", 0, NULL, "the heartbeats"},
	{"grp", 0, NULL, "the groups, or one"},
	{"rsc", 0, NULL, "the resources, or one"},
	{"mon", 0, NULL, "the monitors, or one, with statistics of their checks on this node"},
	{"xcl", 0, NULL, "the exclusion rules, or one"},
	{"vol", 0, NULL, "the replicated volumes, or one"},
	{"detail", 0, NULL, "more details: all settings, times and counters"},
	{"local", 0, NULL, "what this node knows, even if it is not in the cluster"},
	{"long", 0, NULL, "do not cut long names"},
	{"watch", 0, "=S", "show it again every S seconds (default 2) until interrupted"},
	{0},
};

#define WAIT_OPTIONS                                                                             \
	{"wait", 0, NULL, "show progress until the command is done (exit 0) or has failed (1)"}, \
	{                                                                                        \
		"timeout", 0, "S",                                                               \
			"give up waiting after S seconds (exit 124); the command stays "         \
			"in force. Default 60, with --wait 300"                                  \
	}

static const struct cli_option yes_options[] = {{"yes", 'y', NULL, "do not ask for confirmation"},
						{0}};
static const struct cli_option wait_options[] = {WAIT_OPTIONS, {0}};

static const struct cli_option group_move_options[] = {
	WAIT_OPTIONS,
	{"force", 0, NULL, "even if the replication of a promotable clone is not verified"},
	{0},
};

static const struct cli_option stop_options[] = {
	WAIT_OPTIONS,
	{"yes", 'y', NULL, "do not ask for confirmation"},
	{0},
};

static const struct cli_option leave_options[] = {
	WAIT_OPTIONS,
	{"force", 0, NULL, "even if the other nodes then lose quorum and all groups stop"},
	{"yes", 'y', NULL, "do not ask for confirmation"},
	{0},
};

static const struct cli_option server_options[] = {
	WAIT_OPTIONS,
	{"server", 0, "NAME", "on this node only"},
	{0},
};

static const struct cli_option events_options[] = {
	{"follow", 'f', NULL, "also show new events as they happen"},
	{"since", 0, "N", "only events after number N of this node's journal"},
	{"lines", 'n', "N", "only the newest N events (with --follow: to begin with; default 10)"},
	{"severity", 0, "LEVEL",
	 "only events of this severity (info, notice, warning, error) or worse"},
	{0},
};

static const struct cli_option explain_options[] = {
	{"event", 0, "N", "the failover around event N of this node's journal"},
	{"list", 0, NULL, "the newest 100 failovers, moves and restarts, a line each"},
	{"detail", 0, NULL, "every step with its time"},
	{0},
};

static const struct cli_option simulate_options[] = {
	{"down", 0, "NODES", "these nodes lose power, as in n1,n2"},
	{"cut", 0, "A[,B]",
	 "the connection between A and B fails; A alone: its connection to all nodes"},
	{"leave", 0, "NODES", "these nodes are stopped"},
	{"fail", 0, "MONITORS", "these monitors report errors from now on, as in web1@n1,db1"},
	{"move", 0, "GROUPS", "these groups are moved, as in web@n2,db"},
	{"start", 0, "GROUPS", "these groups are started, likewise"},
	{"stop", 0, "GROUPS", "these groups are stopped"},
	{"config", 0, "FILE", "use this configuration instead of the present one"},
	{"program-time", 0, "TIME",
	 "assume that each program takes this long to start or stop (default 0)"},
	{"for", 0, "TIME", "simulate this much time (default 1h)"},
	{"state", 0, "FILE", "start from a state that --save wrote, not from the present one"},
	{"save", 0, "FILE", "only write the present state to FILE"},
	{0},
};

static const struct cli_option drill_options[] = {
	{"by", 0, "WAY",
	 "how the failover is caused: move (default), monitor, server, or hand (by you)"},
	{"monitor", 0, "NAME", "with --by monitor: the monitor that reports an error"},
	{"back", 0, NULL, "move the group back afterwards"},
	{"force", 0, NULL, "run even if the cluster is not healthy"},
	{"yes", 'y', NULL, "do not ask for confirmation"},
	{"timeout", 0, "S", "time limit of each step (default 300)"},
	{0},
};

static const struct cli_option may_options[] = {
	{"take", 0, NULL, "move its groups away first, and take the permit until it is back"},
	{"release", 0, NULL, "give the permit back, also that of a node that stays away"},
	{"wait", 0, NULL, "wait until it may"},
	{"timeout", 0, "S", "with --wait: at most S seconds (default 300)"},
	{0},
};

static const struct cli_option check_options[] = {
	{"print", 0, NULL, "print all settings instead, also those that the file does not set"},
	{"allow-missing-disks", 0, NULL, "only warn of a shared disk that does not exist now"},
	{0},
};

static const struct cli_option import_options[] = {
	{"output", 'o', "FILE", "write to this new file, not to standard output"},
	{"stopped", 0, NULL, "no group starts before 'holdfast changeover'"},
	{0},
};

static const struct cli_option changeover_options[] = {
	{"back", 0, NULL, "from Holdfast to the other cluster"},
	{"dry-run", 0, NULL, "only show what runs where, and what would be done"},
	{"yes", 'y', NULL, "do not ask for confirmation"},
	{0},
};

static const struct cli_option postgres_options[] = {
	{"address", 0, "IP",
	 "floating IP for clients, such as 10.0.0.100/24; else it is asked for"},
	{"standby", 0, "NODE", "node of the standby, if more than one other can run groups"},
	{"data-directory", 0, "DIR", "if this node has more than one, or at an unusual place"},
	{"yes", 'y', NULL, "do not ask for confirmation"},
	{0},
};

static const struct cli_option beside_options[] = {
	{"for", 0, "TIME", "end after this time, as in 10m, not by Ctrl-C"},
	{"run-checks", 0, NULL, "run each check script of the other cluster once"},
	{0},
};

static const struct cli_option script_options[] = {
	{"timeout", 0, "S", "end it after S seconds (default 180)"},
	{"log", 0, "FILE",
	 "append the output to this file on that node, which without the "
	 "right admin must belong to the user nobody"},
	{0},
};

#define FENCE_TIMEOUT \
	"give up waiting after S seconds (exit 124); the command continues. Default 300"

static const struct cli_option fence_status_options[] = {
	{"long", 0, NULL, "do not cut long names"},
	{"watch", 0, "=S", "show it again every S seconds (default 2) until interrupted"},
	{0},
};

static const struct cli_option fence_order_options[] = {
	{"yes", 'y', NULL, "do not ask for confirmation"},
	{"timeout", 0, "S", FENCE_TIMEOUT},
	{0},
};

static const struct cli_option fence_options[] = {{"timeout", 0, "S", FENCE_TIMEOUT}, {0}};

static const struct cli_option fence_test_options[] = {
	{"power-cycle", 0, NULL, "really switch the standby NODE off and on again"},
	{"level", 0, "N", "with --power-cycle: the level of devices to test (default 1)"},
	{"yes", 'y', NULL, "do not ask for confirmation"},
	{"timeout", 0, "S", FENCE_TIMEOUT ", with --power-cycle 1200"},
	{0},
};

static const struct cli_option fence_history_options[] = {
	{"lines", 'n', "N", "only the newest N commands"},
	{"detail", 0, NULL, "with the steps and messages of each device"},
	{0},
};

static const struct cli_option fence_confirm_options[] = {
	{"i-checked-that-it-is-off", 0, NULL,
	 "confirm that you checked, at the machine, that it has no power"},
	{0},
};

static const struct cli_option apply_options[] = {
	{"yes", 'y', NULL, "do not ask for confirmation"},
	{"stop-groups", 0, NULL, "restart groups whose resources change, without asking"},
	{"leave-running", 0, NULL, "remove resources that did not stop, and may still run"},
	{"dry-run", 0, NULL, "check it on all nodes and show what would change"},
	{"offline", 0, NULL, "check it and put it in place on a node where holdfastd does not run"},
	{"config", 0, "PATH", "with --offline: the file to replace"},
	{0},
};

static const struct cli_option export_options[] = {
	{"yes", 'y', NULL, "replace the file if it exists"},
	{0},
};

static const struct cli_option disk_options[] = {
	{"name", 0, "NAME", "the disk is called /dev/holdfast/NAME on all nodes (default quorum)"},
	{"cluster", 0, "NAME", "the cluster that uses it (default: as in holdfast.conf)"},
	{"force", 0, NULL, "overwrite what is on it"},
	{0},
};

static const struct cli_option create_options[] = {
	WAIT_OPTIONS,
	{"nodes", 0, "A,B", "the two nodes that have a copy (default: the first two)"},
	{"thin", 0, NULL, "use storage only as data are written; allows snapshots"},
	{"volume-group", 0, "VG[/POOL]",
	 "for the first volume: where the nodes keep them, and the thin pool there"},
	{0},
};

static const struct cli_option snapshot_options[] = {
	WAIT_OPTIONS,
	{"delete", 0, NULL, "remove this snapshot"},
	{"mount", 0, "DIR", "mount this snapshot in an empty folder, to be read"},
	{"keep-for", 0, "TIME", "make one, then remove those without a name that are older"},
	{0},
};

static const struct cli_option delete_options[] = {
	WAIT_OPTIONS,
	{"purge", 0, NULL, "remove the data at once, also of a volume that is deleted already"},
	{"yes", 'y', NULL, "do not ask for confirmation"},
	{0},
};

static const struct cli_option promote_options[] = {
	WAIT_OPTIONS,
	{"accept-data-loss", 0, NULL, "lose what only the newer copy has"},
	{0},
};

static const struct cli_option heal_options[] = {
	WAIT_OPTIONS,
	{"keep", 0, "NODE", "the node or site whose data are kept"},
	{"accept-data-loss", 0, NULL, "overwrite the other data even if no snapshot is possible"},
	{0},
};

#define KEY_OPTION                                                               \
	{                                                                        \
		"key", 0, "=FILE",                                               \
			"use the key of the other site, which is asked for, or " \
			"read from FILE"                                         \
	}

static const struct cli_option pair_options[] = {
	WAIT_OPTIONS,
	KEY_OPTION,
	{"mode", 0, "MODE", "Sync, Async (default) or SnapshotsOnly; also of a pair that is there"},
	{"when-cut", 0, "WHAT",
	 "with Sync: writes continue (default) or wait without the other site"},
	{"overwrite", 0, NULL, "with --key: overwrite all data of this volume"},
	{0},
};

static const struct cli_option switch_options[] = {
	WAIT_OPTIONS,
	{"accept-data-loss", 0, NULL, "use the copy without the other site"},
	{0},
};

static const struct cli_option unpair_options[] = {
	WAIT_OPTIONS,
	{"yes", 'y', NULL, "do not ask for confirmation"},
	{0},
};

static const struct cli_option site_promote_options[] = {
	WAIT_OPTIONS,
	{"accept-data-loss", 0, NULL, "also without the other site"},
	{0},
};

static const struct cli_option site_pair_options[] = {KEY_OPTION, {0}};

static const struct cli_option site_remove_options[] = {
	{"yes", 'y', NULL, "do not ask for confirmation"},
	{0},
};

#define BMC_OPTIONS                                                                                \
	{"bmc", 0, "ADDRESS", "switch nodes off by their BMC; that of this machine"},              \
		{"bmc-user", 0, "NAME", "user of the BMC"},                                        \
		{"bmc-password", 0, "FILE", "file with its password, that only root can read"},    \
		{"bmc-protocol", 0, "NAME", "redfish or ipmi; by default it is detected"},         \
		{"bmc-pin", 0, "PIN", "public key that a Redfish BMC must have"},                  \
		{"bmc-system", 0, "PATH", "Redfish system of this machine, if there are several"}, \
	{                                                                                          \
		"yes", 'y', NULL, "ask nothing, and take what it proposes"                         \
	}

static const struct cli_option setup_options[] = {
	{"cluster", 0, "NAME", "name of the cluster"},
	{"ip", 0, "ADDRESS", "floating IP for clients, as in 10.0.0.100/24, or none"},
	{"arbiter", 0, "ADDRESS", "address outside both nodes that always answers ping"},
	{"nodes", 0, "N", "number of nodes (default 2)"},
	BMC_OPTIONS,
	{0},
};

static const struct cli_option join_options[] = {
	{"code", 0, "FILE", "file with the code, that only root can read; else it is asked for"},
	BMC_OPTIONS,
	{0},
};

static const struct cli_option keygen_options[] = {
	{"rotate", 0, NULL, "add a new key before the present one"},
	{0},
};

#define ACCEPTED                                              \
	"Returns when the cluster has accepted the command. " \
	"It is carried out even if a node fails then."

/* clang-format off */
#define CHANGE(method, kind, parameter) &(const struct change){method, kind, parameter, NULL, NULL}
/* Describes a command that shows its effect and asks for confirmation before it runs. */
#define CONFIRMED_CHANGE(...) &(const struct change){__VA_ARGS__}
#define FENCE(...) &(const struct fence_command){__VA_ARGS__}
/* clang-format on */

const struct cli_command cli_commands[] = {
	{"status", "[NAME]", 0, 1, "state of the cluster",
	 "The first line is the result; the exit status says the same: 0 healthy, 1 "
	 "degraded,\n"
	 "2 a service is down, 3 unprotected or no quorum, 4 holdfastd not reachable.\n"
	 "NAME: with --sv, --grp, --rsc, --mon, --xcl or --vol, the one to show.",
	 status_options, cli_show_status, NULL},
	{"setup", "", 0, 0, "make a cluster of machines that are in none",
	 "Asks a few questions, prints the command that the other node needs, tests the "
	 "connections\n"
	 "between them, and starts both. Nothing is changed before.",
	 setup_options, cli_run_setup_tool, "setup"},
	{"join", "ADDRESS", 1, 2, "make this machine a node of the cluster that is set up",
	 "'holdfast setup' prints this command and a code on the first machine. The code is "
	 "asked for,\n"
	 "or read from standard input. It can be used once, within 10 minutes.",
	 join_options, cli_run_setup_tool, "join"},
	{"node add", "", 0, 0, "make a new machine another node of the cluster",
	 "Prints the command that the new machine needs, and brings it in while all groups run.",
	 NULL, cli_run_setup_tool, "add"},
	{"node remove", "NAME", 1, 1, "take a node out of the cluster",
	 "Its groups move to other nodes first, and all groups keep running. A node that is\n"
	 "unreachable must be confirmed off before.",
	 yes_options, cli_node_remove, NULL},
	{"node replace", "NAME", 1, 1, "let a new machine take the place of a node that is lost",
	 "Prints the command that the new machine needs. It must have the name and the "
	 "addresses\n"
	 "of the old one, which must stay off. The cluster keeps running.",
	 NULL, cli_run_setup_tool, "replace"},
	{"group start", "NAME [NODE]", 1, 2, "start a group, on NODE or on the best node", ACCEPTED,
	 wait_options, cli_run_change_command, CHANGE("GroupStart", "group", "group")},
	{"group stop", "NAME", 1, 1, "stop a group", ACCEPTED, wait_options, cli_run_change_command,
	 CHANGE("GroupStop", "group", "group")},
	{"group move", "NAME [NODE]", 1, 2, "move a group to NODE or to the next best node",
	 ACCEPTED, group_move_options, cli_run_change_command,
	 CHANGE("GroupMove", "group", "group")},
	{"group list", "[NAME]", 0, 1, "list the groups", NULL, NULL, cli_list_objects, NULL},
	{"resource start", "NAME", 1, 1, "start a resource and the resources it depends on",
	 ACCEPTED, server_options, cli_run_change_command,
	 CHANGE("ResourceStart", "resource", "resource")},
	{"resource stop", "NAME", 1, 1, "stop a resource and the resources that depend on it",
	 ACCEPTED, wait_options, cli_run_change_command,
	 CHANGE("ResourceStop", "resource", "resource")},
	{"resource list", "[NAME]", 0, 1, "list the resources", NULL, NULL, cli_list_objects, NULL},
	{"monitor suspend", "NAME", 1, 1, "pause a monitor", ACCEPTED, server_options,
	 cli_run_change_command, CHANGE("MonitorSuspend", "monitor", "monitor")},
	{"monitor resume", "NAME", 1, 1, "end the pause of a monitor", ACCEPTED, server_options,
	 cli_run_change_command, CHANGE("MonitorResume", "monitor", "monitor")},
	{"monitor fail", "NAME", 1, 1, "test failure: every check counts as failed",
	 "The recovery that follows is real. " ACCEPTED, server_options, cli_run_change_command,
	 CHANGE("MonitorFail", "monitor", "monitor")},
	{"monitor unfail", "NAME", 1, 1, "end a test failure", ACCEPTED, server_options,
	 cli_run_change_command, CHANGE("MonitorUnfail", "monitor", "monitor")},
	{"monitor list", "[NAME]", 0, 1, "list the monitors", NULL, NULL, cli_list_objects, NULL},
	{"volume create", "NAME SIZE", 2, 2,
	 "create a replicated volume, with a copy on each of two nodes",
	 "SIZE is 100G, 1.5T, ... The volume is /dev/holdfast/volume/NAME on the node that uses "
	 "it. A\n"
	 "group of the same name starts it, unless a group of holdfast.conf names the volume.",
	 create_options, cli_volume_create, NULL},
	{"volume list", "[NAME]", 0, 1, "list the volumes, and whether their copies are complete",
	 NULL, NULL, cli_list_objects, NULL},
	{"volume resize", "NAME SIZE", 2, 2, "enlarge a volume while it is in use",
	 "A file system on it has to be enlarged afterwards, with resize2fs or xfs_growfs.",
	 wait_options, cli_volume_resize, NULL},
	{"volume move", "NAME FROM TO", 3, 3,
	 "move the copy of node FROM to node TO while the volume is in use",
	 "Until the new copy is complete, only one other copy is. To take it back: the same with "
	 "FROM\n"
	 "and TO exchanged.",
	 stop_options, cli_volume_move, NULL},
	{"volume snapshot", "NAME [SNAPSHOT]", 1, 2,
	 "make a snapshot of all copies at the same moment",
	 "SNAPSHOT is its name (default: the time). Only for volumes created with --thin.",
	 snapshot_options, cli_volume_snapshot, NULL},
	{"volume snapshots", "[NAME]", 0, 1, "list the snapshots of a volume, or of all",
	 "With their time, the size of the volume then, and the nodes that have them.", NULL,
	 cli_volume_list_snapshots, NULL},
	{"volume delete", "NAME", 1, 1, "stop and delete a volume; it can be restored for 8 hours",
	 NULL, delete_options, cli_volume_delete, NULL},
	{"volume restore", "NAME [SNAPSHOT]", 1, 2,
	 "restore a deleted volume, or the data of a snapshot",
	 "For SNAPSHOT the group must be stopped. When it starts again the data are written to\n"
	 "all copies first. The present ones stay as a snapshot 'lost-...'.",
	 stop_options, cli_volume_restore, NULL},
	{"volume promote", "NAME NODE", 2, 2,
	 "use the old copy of NODE, because the newest copy is lost for good",
	 "Without the option it says what would be lost.", promote_options,
	 cli_volume_promote_stale_replica, CHANGE("VolumePromote", "volume", "volume")},
	{"volume heal", "NAME", 1, 1,
	 "choose the data that stay after both copies were written (split brain)",
	 "The data that are overwritten are kept as a snapshot 'lost-...' if possible.",
	 heal_options, cli_volume_heal_split_brain, NULL},
	{"volume pair", "NAME", 1, 2, "copy a volume to one at another site",
	 "Without --key it prints a key. With it, at the other site, volume NAME becomes the copy: "
	 "all\n"
	 "its data are overwritten. First pair the two clusters: holdfast site pair",
	 pair_options, cli_volume_pair, NULL},
	{"volume pause", "NAME", 1, 1, "stop copying a volume to its other site for a while", NULL,
	 wait_options, cli_volume_pause_replication, NULL},
	{"volume resume", "NAME", 1, 1, "copy it again, beginning with what has changed", NULL,
	 wait_options, cli_volume_resume_replication, NULL},
	{"volume switch", "NAME", 1, 1,
	 "use a volume at its other site, and copy it back from there",
	 "At either site. What uses the volume is stopped at one site and started at the other.",
	 switch_options, cli_volume_switch_site, NULL},
	{"volume unpair", "NAME", 1, 1, "end the copying of a volume to another site",
	 "Both volumes stay. A copy is not used before you do this at its site, too.",
	 unpair_options, cli_volume_unpair, NULL},
	{"cluster start", "", 0, 0, "start the cluster service on all nodes where it was stopped",
	 ACCEPTED, wait_options, cli_run_change_command, CHANGE("ClusterStart", "cluster", NULL)},
	{"cluster stop", "", 0, 0, "stop all groups and the cluster service on all nodes", ACCEPTED,
	 stop_options, cli_run_change_command,
	 CONFIRMED_CHANGE("ClusterStop", "cluster", NULL, "Stop", NULL)},
	{"cluster suspend", "", 0, 0,
	 "turn on maintenance mode (no automatic start, stop or failover)",
	 "Monitors still check. Groups of a node that fails meanwhile stay down until\n"
	 "'cluster resume'. Maintenance mode outlasts restarts.",
	 wait_options, cli_run_change_command, CHANGE("ClusterSuspend", "cluster", NULL)},
	{"cluster resume", "", 0, 0, "turn off maintenance mode", ACCEPTED, wait_options,
	 cli_run_change_command, CHANGE("ClusterResume", "cluster", NULL)},
	{"cluster shutdown", "", 0, 0, "stop all groups, then power all nodes off", ACCEPTED,
	 stop_options, cli_run_change_command,
	 CONFIRMED_CHANGE("ClusterShutdown", "cluster", NULL, "Shut down", "powered off")},
	{"cluster reboot", "", 0, 0, "stop all groups, then reboot all nodes", ACCEPTED,
	 stop_options, cli_run_change_command,
	 CONFIRMED_CHANGE("ClusterReboot", "cluster", NULL, "Reboot", "rebooted")},
	{"toratio set", "RATIO [TIME]", 1, 2, "multiply all timeouts for a time, as in 'set 3 2h'",
	 "RATIO is 1 to 10000, TIME up to 30 days: 2m, 3h, 4d. Ratio 1 restores the "
	 "timeouts at\n"
	 "once and takes no time. For timeouts of heartbeats and monitors on all nodes.",
	 wait_options, cli_set_timeout_ratio, CHANGE("RatioSet", "timeout ratio", NULL)},
	{"toratio reset", "", 0, 0, "restore the timeouts", ACCEPTED, wait_options,
	 cli_run_change_command, CHANGE("RatioReset", "timeout ratio", NULL)},
	{"toratio show", "", 0, 0, "show the present ratio, and for how long", NULL, NULL,
	 cli_show_timeout_ratio, NULL},
	{"site pair", "", 0, 1, "pair this cluster with one at another site",
	 "Without --key it prints a key. With it, at the other cluster, the two are paired. A key "
	 "can\n"
	 "be used once, within 24 hours.",
	 site_pair_options, cli_site_pair, NULL},
	{"site status", "", 0, 0, "which of the two sites is active", NULL, NULL, cli_site_status,
	 NULL},
	{"site switch", "", 0, 0, "the passive site becomes active, and the active one passive",
	 ACCEPTED, wait_options, cli_run_change_command, CHANGE("SiteSwitch", "site", NULL)},
	{"site promote", "", 0, 0, "make this site the active one", ACCEPTED, site_promote_options,
	 cli_site_promote, CHANGE("SitePromote", "site", NULL)},
	{"site demote", "", 0, 0, "make the other site the active one", ACCEPTED, wait_options,
	 cli_run_change_command, CHANGE("SiteDemote", "site", NULL)},
	{"site failover", "on|off", 1, 1,
	 "whether a lost site is replaced by itself, for both sites", NULL, NULL,
	 cli_site_set_auto_failover, NULL},
	{"site list", "", 0, 0, "list the clusters at other sites", NULL, NULL, cli_site_list,
	 NULL},
	{"site remove", "NAME", 1, 1, "end the pairing with another cluster",
	 "Refused while volumes are paired. Do it at both clusters.", site_remove_options,
	 cli_site_remove, NULL},
	{"server start", "NAME", 1, 1, "start the cluster service on a node", ACCEPTED,
	 wait_options, cli_run_change_command, CHANGE("ServerStart", "node", "server")},
	{"server stop", "NAME", 1, 1, "stop the cluster service on a node: its groups move or stop",
	 ACCEPTED, leave_options, cli_run_change_command,
	 CONFIRMED_CHANGE("ServerStop", "node", "server", "Stop", NULL)},
	{"server shutdown", "NAME", 1, 1, "stop the cluster service on a node, then power it off",
	 ACCEPTED, leave_options, cli_run_change_command,
	 CONFIRMED_CHANGE("ServerShutdown", "node", "server", "Shut down", "powered off")},
	{"server reboot", "NAME", 1, 1, "stop the cluster service on a node, then reboot it",
	 ACCEPTED, leave_options, cli_run_change_command,
	 CONFIRMED_CHANGE("ServerReboot", "node", "server", "Reboot", "rebooted")},
	{"server list", "[NAME]", 0, 1, "list the nodes", NULL, NULL, cli_list_objects, NULL},
	{"events", "", 0, 0, "show the events of all nodes", NULL, events_options, cli_show_events,
	 NULL},
	{"explain", "[GROUP]", 0, 1, "what happened in the last failover, and why", NULL,
	 explain_options, cli_explain_failover, NULL},
	{"fence status", "[NODE]", 0, 1, "fencing devices, their checks, and fencing under way",
	 "Exit status 0: no fencing device fails or is unverified, and no node is being\n"
	 "fenced; 1: not so; 4: holdfastd not reachable.",
	 fence_status_options, cli_fence_status, NULL},
	{"fence test", "[NODE]", 0, 1, "test the fencing devices of NODE, or of all nodes",
	 "Tests connection, password, power state, identity and speed from the node that is\n"
	 "asked. Switches nothing, except with --power-cycle: that checks that NODE, and no\n"
	 "other node, goes away.",
	 fence_test_options, cli_fence_test,
	 FENCE("FenceTest", "Normal, all devices answer", NULL, NULL)},
	{"fence off", "NODE", 1, 1, "fence a node: switch it off and confirm that it is off",
	 "Exit status 0 only if its devices confirm that; then its groups can be "
	 "taken over.\n"
	 "To stop the node cleanly instead: holdfast server shutdown.",
	 fence_order_options, cli_fence_power_command,
	 FENCE("FenceOff", "is off, confirmed", "Switch off", "switched off")},
	{"fence on", "NODE", 1, 1, "switch a node on", NULL, fence_options, cli_fence_power_command,
	 FENCE("FenceOn", "was switched on", NULL, NULL)},
	{"fence reset", "NODE", 1, 1, "reset a node; its groups are not taken over by that", NULL,
	 fence_order_options, cli_fence_power_command,
	 FENCE("FenceReset", "was reset", "Reset", "reset")},
	{"fence cycle", "NODE", 1, 1,
	 "switch a node off and on; its groups are not taken over by that", NULL,
	 fence_order_options, cli_fence_power_command,
	 FENCE("FenceCycle", "was switched off and on again", "Cycle the power of",
	       "switched off and on again")},
	{"fence history", "[NODE]", 0, 1, "fencing commands of this node, or of the one asked",
	 NULL, fence_history_options, cli_fence_history, NULL},
	{"fence confirm", "NODE", 1, 1, "confirm that a node is off, when no device can",
	 "Without the option it says what to check first. Refused while the node is reachable.",
	 fence_confirm_options, cli_fence_confirm_node_off, NULL},
	{"simulate", "", 0, 0, "show what would happen in a failure; changes nothing",
	 "Prints each step with its time, then where each group would run.", simulate_options,
	 cli_simulate, NULL},
	{"drill", "GROUP [NODE]", 1, 2, "test a failover of a group for real, and check each step",
	 "Checks the cluster, says what will happen, causes the failover, checks "
	 "the result and\n"
	 "restores the cluster. Exit status 0: every step succeeded; 1: one did not.",
	 drill_options, cli_failover_drill, NULL},
	{"may reboot", "[NODE]", 0, 1, "whether this node may reboot now, or why not",
	 "Exit status 0: it may; 1: it has to stay. The cluster has one permit: of nodes that ask\n"
	 "with --take at the same time one goes.",
	 may_options, cli_may_reboot, NULL},
	{"script run", "SCRIPT", 1, 1,
	 "run a script of the script directory on this node, or on the one asked",
	 "SCRIPT is the name of a file in agent.script_directory, owned by root and "
	 "writable only\n"
	 "by root. The exit status is that of the script; 124 if it took too long, 1 if it "
	 "was not\n"
	 "run.",
	 script_options, cli_script_run, NULL},
	{"config check", "FILE", 1, 1,
	 "check a configuration file and show how long a failover takes",
	 "Exit status 0: it can be used; 2: it has errors; 66: it cannot be read.", check_options,
	 cli_config_check, NULL},
	{"config apply", "FILE", 1, 1, "change the configuration of the whole cluster",
	 "Every node checks it first; then all nodes use it, or none does. What did "
	 "not change\n"
	 "keeps running.",
	 apply_options, cli_config_apply, NULL},
	{"config export", "FILE", 1, 1, "write the present configuration to a new file",
	 "With --host: that of another node.", export_options, cli_config_export, NULL},
	{"config diff", "[NODE]", 0, 1,
	 "compare the configuration of other nodes with that of this one",
	 "Exit status 0: no difference, 1: the differences are listed.", NULL, cli_config_diff,
	 NULL},
	{"config show", "", 0, 0, "show all settings in use", NULL, NULL, cli_config_show, NULL},
	{"import", "[FILE...]", 0, CLI_ARGS_MAX,
	 "convert the configuration of another cluster: Pacemaker, keepalived, CLUSTERPRO X",
	 "Without FILE: that of the cluster which this node has. Lists on standard error "
	 "what was\n"
	 "not converted or works differently. Exit status 0: the result can be used; 1: it "
	 "must be\n"
	 "completed by hand, as listed.",
	 import_options, cli_import_config, NULL},
	{"beside", "[FILE...]", 0, CLI_ARGS_MAX,
	 "follow the other cluster that runs on this node, without touching it",
	 "Tells when nobody and when two machines had a floating IP, how long each failover "
	 "took,\n"
	 "which checks do not work, and the configuration that Holdfast would use.\n"
	 "Exit status 0: nothing of this was seen; 1: something was; 2: the configuration of "
	 "the\n"
	 "other cluster cannot be used; 66: it cannot be read.",
	 beside_options, cli_observe_other_cluster, NULL},
	{"changeover", "[GROUP...]", 0, CLI_ARGS_MAX,
	 "from the other cluster that runs on this node to Holdfast, or back",
	 "For keepalived and Pacemaker, after 'holdfast import --stopped'. Says first what will be "
	 "done,\n"
	 "and afterwards for how long nobody had a floating IP. If it is interrupted, run it "
	 "again.\n"
	 "Exit status 0: done; 1: not done, services keep running.",
	 changeover_options, cli_cutover_cluster_manager, NULL},
	{"postgres create", "[NAME]", 0, 1,
	 "give the PostgreSQL of this node a synchronous standby and a floating IP",
	 "NAME is that of the group and the database (default: db). The server restarts once.\n"
	 "Shows progress until the standby is complete. If it is interrupted, run it again.",
	 postgres_options, cli_postgres_create, NULL},
	{"postgres list", "[NAME]", 0, 1, "list the databases, their primaries and standbys", NULL,
	 NULL, cli_list_objects, &cli_databases},
	{"postgres promote", "NAME NODE", 2, 2,
	 "use the old data of NODE, because the newest data are lost for good",
	 "Without the option it says what would be lost. For a planned switch: holdfast group move",
	 promote_options, cli_postgres_promote, CHANGE("VolumePromote", "database", "volume")},
	{"disk init", "DEVICE", 1, 1,
	 "make a quorum disk of a disk or partition that all nodes share",
	 "It needs 16 MiB. A disk that is in use or contains anything is refused. "
	 "Prints the\n"
	 "line for holdfast.conf.",
	 disk_options, cli_disk_init, NULL},
	{"disk status", "[DEVICE]", 0, 1, "show what each node has written to the quorum disk last",
	 "Works without holdfastd.", NULL, cli_disk_show, "status"},
	{"disk dump", "DEVICE", 1, 1, "show everything that is written on a quorum disk", NULL,
	 NULL, cli_disk_show, "dump"},
	{"disk wipe", "DEVICE", 1, 1, "make an ordinary disk of a quorum disk",
	 "Removes its label. Refused while a node uses it.", NULL, cli_disk_wipe, NULL},
	{"keygen", "FILE", 1, 1, "create a heartbeat key",
	 "Copy the file to every node. With --rotate the old key is still accepted, "
	 "so that the\n"
	 "nodes can be changed one by one.",
	 keygen_options, cli_generate_cluster_key, NULL},
	{"version", "", 0, 0, "print the version", NULL, NULL, cli_print_version, NULL},
	{"help", "[COMMAND]", 0, 2, "show help", NULL, NULL, cli_print_help, NULL},
	{0},
};
