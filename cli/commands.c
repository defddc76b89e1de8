/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The command table. The parser, the help and the shell completions are derived from it, and the
 * manual page is checked against it. Commands with the same first word must be adjacent, and that
 * word must be listed in a section of help.c. The help wraps long texts itself.
 */
#include "cli/commands/change.h"
#include "cli/commands/config.h"
#include "cli/operation.h"
#include "cli/tool.h"

/* clang-format off */
#define YES_OPTION {"yes", 'y', NULL, "do not ask for confirmation"}
#define WATCH_OPTION {"watch", 0, "=TIME", "refresh the display at this interval (default 2s)"}
#define WAIT_OPTIONS \
	{"wait", 0, NULL, "show progress and wait for the result (default on a terminal)"}, \
	{"no-wait", 0, NULL, "return as soon as the cluster has accepted the command"}, \
	{"timeout", 0, "TIME", "stop waiting after TIME; the command is not canceled " \
			       "(default 5m, or 1m with --no-wait)"}
#define SET_OPTIONS \
	{"dry-run", 0, NULL, "show the effect without changing anything"}, \
	{"no-move", 0, NULL, "leave a group on a node that the new rules forbid"}, \
	{"force", 0, NULL, \
	 "keep the change even if a check fails or a service does not run with it"}, \
	YES_OPTION
#define FENCE_TIMEOUT_OPTION \
	{"timeout", 0, "TIME", "stop waiting after TIME; the operation continues (default 5m)"}
#define KEY_OPTION \
	{"key", 0, "=FILE", "read the other site's pairing key from FILE or standard input"}
#define BMC_OPTIONS \
	{"bmc", 0, "ADDRESS", "address of the local machine's BMC; enables fencing"}, \
	{"bmc-user", 0, "NAME", "user name for the BMC"}, \
	{"bmc-password", 0, "FILE", "file with the BMC password, readable only by root"}, \
	{"bmc-protocol", 0, "redfish|ipmi", "protocol of the BMC (default: detect it)"}, \
	{"bmc-pin", 0, "PIN", "fingerprint of the public key that a Redfish BMC must present"}, \
	{"bmc-system", 0, "URI", \
	 "Redfish URI of this machine, if the BMC manages several systems"}, \
	{"machine", 0, "physical|virtual", "kind of the local machine (default: detect it)"}, \
	{"yes", 'y', NULL, "accept the proposed settings without asking"}
/* clang-format on */

const struct cli_option cli_common_options[] = {
	{"host", 'H', "NODE", "send the command to another node (name or address)"},
	{"json", 0, NULL, "print JSON"},
	{"socket", 0, "PATH", "socket of holdfastd (also set by $HOLDFAST_SOCKET)"},
	{"no-color", 0, NULL, "do not use colors (also set by $NO_COLOR)"},
	{"help", 'h', NULL, "show this help"},
	{"version", 'V', NULL, "print the version"},
	{0},
};

static const struct cli_option status_options[] = {
	WATCH_OPTION,
	{"detail", 0, NULL, "also show resources, monitors, timers and counters"},
	{"local", 0, NULL,
	 "show the status as this node sees it, even if it is not a cluster member"},
	{"summary", 's', NULL, "show the status in the layout of clpstat"},
	{"groups", 'g', NULL, "show the groups of each node"},
	{"heartbeats", 'n', NULL, "show the state of the heartbeat links between the nodes"},
	{"monitors", 'm', NULL, "show the results of the monitors on each node"},
	{"info", 'i', NULL, "list the active configuration"},
	{"cl", 0, NULL, "like --info, for the cluster settings only"},
	{"sv", 0, NULL, "like --info, for nodes only"},
	{"hb", 0, NULL, "like --info, for heartbeat links only"},
	{"grp", 0, NULL, "like --info, for groups only"},
	{"rsc", 0, NULL, "like --info, for resources only"},
	{"mon", 0, NULL, "like --info, for monitors only"},
	{"xcl", 0, NULL, "like --info, for exclusion rules only"},
	{"vol", 0, NULL, "like --info, for replicated volumes only"},
	{"long", 0, NULL, "do not truncate long names"},
	{0},
};

static const struct cli_option yes_options[] = {
	YES_OPTION,
	{0},
};

static const struct cli_option wait_options[] = {
	WAIT_OPTIONS,
	{0},
};

static const struct cli_option stop_options[] = {
	WAIT_OPTIONS,
	YES_OPTION,
	{0},
};

static const struct cli_option move_options[] = {
	WAIT_OPTIONS,
	{"force", 0, NULL,
	 "move even if the standby is not ready, or cannot be verified to be in sync"},
	{0},
};

static const struct cli_option leave_options[] = {
	WAIT_OPTIONS,
	{"force", 0, NULL,
	 "proceed even if groups will stop, or a standby is not ready or not verified"},
	YES_OPTION,
	{0},
};

static const struct cli_option node_options[] = {
	WAIT_OPTIONS,
	{"node", 0, "NODE", "act only on NODE"},
	{0},
};

static const struct cli_option standby_options[] = {
	WAIT_OPTIONS,
	{"force", 0, NULL, "proceed even if a group cannot continue safely on another node"},
	{0},
};

static const struct cli_option maintenance_options[] = {
	{"node", 0, "NODE", "apply only to NODE and the groups that run on it"},
	{"group", 0, "GROUP", "apply only to GROUP and the groups colocated with it"},
	WAIT_OPTIONS,
	{0},
};

static const struct cli_option maintenance_on_options[] = {
	{"node", 0, "NODE", "apply only to NODE and the groups that run on it"},
	{"group", 0, "GROUP", "apply only to GROUP and the groups colocated with it"},
	{"reason", 0, "TEXT", "why; the status shows it with your name"},
	{"for", 0, "TIME", "end the mode automatically after TIME, such as 2h"},
	WAIT_OPTIONS,
	{0},
};

static const struct cli_option restart_options[] = {
	{"wait", 0, NULL, "wait for the result (always enabled for a restart)"},
	{"timeout", 0, "TIME", "time limit for the stop and for the start (default 5m each)"},
	{0},
};

static const struct cli_option edit_options[] = {
	YES_OPTION,
	{"stop-groups", 0, NULL, "restart groups whose resources change, without asking"},
	{0},
};

static const struct cli_option events_options[] = {
	{"follow", 'f', NULL, "keep printing new events"},
	{"since", 0, "TIME", "show events since TIME, such as 1h, 2d, 14:30 or 2026-01-31"},
	{"after", 0, "N", "show the events that follow event number N in this node's log"},
	{"lines", 'n', "N", "show the last N events (default with --follow: 10)"},
	{"severity", 0, "info|notice|warning|error", "show events of at least this severity"},
	{"all", 'a', NULL, "also show intermediate steps, and duplicate events from other nodes"},
	{0},
};

static const struct cli_option explain_options[] = {
	{"event", 0, "N", "explain the incident that includes event number N"},
	{"list", 0, NULL, "list all recorded interruptions"},
	{"detail", 0, NULL, "show every step with its time"},
	{0},
};

static const struct cli_option availability_options[] = {
	{"since", 0, "TIME", "begin at TIME, such as 7d or 2026-01-01 (default: 30d)"},
	{"until", 0, "TIME", "end at TIME (default: now)"},
	{"list", 0, NULL, "list the interruptions"},
	{"csv", 0, NULL, "print the totals, or with --list the interruptions, as CSV"},
	{"metrics", 0, NULL, "print the totals in the text format of Prometheus"},
	{0},
};

static const struct cli_option simulate_options[] = {
	{"down", 0, "NODES", "simulate a power failure of these nodes (example: n1,n2)"},
	{"cut", 0, "A[,B]",
	 "simulate a lost connection between nodes A and B, or between A and all other nodes"},
	{"leave", 0, "NODES", "simulate a clean stop of these nodes"},
	{"fail", 0, "MONITORS", "simulate a failure of these monitors (example: web1@n1,db1)"},
	{"move", 0, "GROUPS", "simulate moving these groups (example: web@n2,db)"},
	{"start", 0, "GROUPS", "simulate starting these groups (example: web@n2,db)"},
	{"stop", 0, "GROUPS", "simulate stopping these groups"},
	{"config", 0, "FILE", "use this file instead of the active configuration"},
	{"service-time", 0, "TIME",
	 "assume that each service takes this long to start or stop (default 0)"},
	{"for", 0, "TIME", "length of the simulated period (default 1h)"},
	{"state", 0, "FILE",
	 "start the simulation from a cluster state that was written by --save"},
	{"save", 0, "FILE", "write the current state to FILE and exit"},
	{0},
};

static const struct cli_option drill_options[] = {
	{"by", 0, "move|monitor|node|manual",
	 "how to cause the failover (default: move); 'manual' waits for you to cause a failure"},
	{"monitor", 0, "MONITOR", "the monitor in which to inject a failure (with --by monitor)"},
	{"back", 0, NULL, "move the group back afterwards"},
	{"force", 0, NULL, "run even if the cluster is not healthy, or a standby not ready"},
	YES_OPTION,
	{"timeout", 0, "TIME", "time limit for each step (default 5m)"},
	{0},
};

static const struct cli_option is_active_options[] = {
	{"quiet", 'q', NULL, "print only errors"},
	{0},
};
static const struct cli_option may_options[] = {
	{"take", 0, NULL,
	 "acquire the reboot lock, which lets only one node reboot at a time, and move all groups "
	 "off the node"},
	{"release", 0, NULL,
	 "release the reboot lock, even if the node that holds it has not rejoined the cluster"},
	{"wait", 0, NULL, "wait until the reboot is safe"},
	{"timeout", 0, "TIME", "time limit for --wait (default 5m)"},
	{0},
};

static const struct cli_option check_options[] = {
	{"print", 0, NULL, "print all settings, including defaults"},
	{"allow-missing-disks", 0, NULL, "treat a missing shared disk as a warning"},
	{0},
};

static const struct cli_option import_options[] = {
	{"output", 'o', "FILE", "write to this new file instead of standard output"},
	{"stopped", 0, NULL, "keep all groups stopped until 'holdfast cutover'"},
	{0},
};

static const struct cli_option cutover_options[] = {
	{"back", 0, NULL, "return the services to the previous cluster manager"},
	{"dry-run", 0, NULL, "show the plan without changing anything"},
	YES_OPTION,
	{0},
};

static const struct cli_option node_remove_options[] = {
	{"manual-mode", 0, NULL, "accept that the two remaining nodes fail over only on command"},
	{"force", 0, NULL, "stop the node even if 'node stop' would refuse"},
	YES_OPTION,
	{0},
};

static const struct cli_option service_add_options[] = {
	{"address", 0, "IP", "floating IP of the service, such as 10.0.0.100/24"},
	{"data", 0, "DIRS", "also move these directories to the storage of the group"},
	{"disk", 0, "DEVICE", "shared disk to which the data are moved"},
	{"mount-point", 0, "DIR", "mount a disk that already has the data on this directory"},
	{"replicate", 0, "=DIRS", "move the data, or these directories, to a replicated volume"},
	{"from", 0, "NODE", "the node whose data are copied"},
	{"volume-group", 0, "VG", "with --replicate: LVM volume group on both nodes"},
	{"empty-disk", 0, "DEVICE", "with --replicate: create that volume group on this disk"},
	{"size", 0, "SIZE", "with --replicate: size of the volume"},
	{"snapshots", 0, NULL, "with --replicate: use a thin pool, which allows snapshots"},
	{"local-data", 0, "=DIRS",
	 "accept that each node keeps its own data, or these directories"},
	{"accept-data-loss", 0, NULL, "accept that a takeover can lose acknowledged writes"},
	{"check", 0, "CHECK", "health check: a URL, a protocol such as smtp:587, or none"},
	{"isolate", 0, NULL, "have the kernel cut the service off when its node loses quorum"},
	{"no-isolate", 0, NULL, "protect the service by the watchdog or fencing alone"},
	{"no-restart", 0, NULL, "adopt a running instance without testing its start"},
	{"clone", 0, NULL, "run a stateless service on all nodes, and move only its address"},
	{"manual-mode", 0, NULL,
	 "on two machines: fail over only on command, and not by the arbiter"},
	{"dry-run", 0, NULL, "check all nodes and show the plan without changing anything"},
	{"verbose", 0, NULL, "show the details of the plan, with each new key"},
	{"timeout", 0, "TIME", "stop waiting for the start after TIME (default 5m)"},
	YES_OPTION,
	{0},
};

static const struct cli_option service_remove_options[] = {
	{"keep-running", 0, NULL, "hand it over to systemd on its node, with its address and data"},
	{"dry-run", 0, NULL, "show the plan without changing anything"},
	YES_OPTION,
	{0},
};

static const struct cli_option service_check_options[] = {
	{"accept", 0, NULL, "remove the present findings from the status"},
	YES_OPTION,
	{0},
};

static const struct cli_option service_sync_options[] = {
	{"from", 0, "NODE", "copy from this node to all others (default: the owner)"},
	{"replace-newer", 0, NULL, "copy even if that may undo an edit on another node"},
	{"dry-run", 0, NULL, "show the plan without changing anything"},
	YES_OPTION,
	{0},
};

static const struct cli_option postgres_options[] = {
	{"address", 0, "IP", "floating IP for clients, such as 10.0.0.100/24 (default: ask)"},
	{"standby", 0, "NODES", "nodes on which to run standby servers, such as n2,n3 (at most 4)"},
	{"strict", 0, NULL, "suspend commits while no standby is in sync"},
	{"read-only-address", 0, "IP",
	 "floating IP for read-only connections; it is assigned to a standby"},
	{"data-directory", 0, "DIR", "data directory, if it cannot be detected"},
	{"user", 0, "USER", "system user that owns the data (default: postgres)"},
	{"dry-run", 0, NULL, "check all nodes and show the plan without changing anything"},
	{"timeout", 0, "TIME",
	 "undo the setup of the database if errors persist for TIME (default: 30s)"},
	YES_OPTION,
	{0},
};

static const struct cli_option postgres_set_options[] = {
	{"database", 0, "DATABASE", "name of the database, if there are several"},
	{"no-restart", 0, NULL,
	 "save the settings and reload PostgreSQL without restarting any server"},
	{"timeout", 0, "TIME", "how long a standby may take to catch up (default: 10m)"},
	YES_OPTION,
	{0},
};

static const struct cli_option observe_options[] = {
	{"for", 0, "TIME", "stop after TIME (default: run until interrupted)"},
	{"run-checks", 0, NULL, "run each check script of the other cluster manager once"},
	{0},
};

static const struct cli_option script_options[] = {
	{"timeout", 0, "TIME", "kill the script after TIME (default 3m)"},
	{"log", 0, "FILE",
	 "append the output to FILE on the node that runs the script; without admin rights, the "
	 "file must belong to the user 'nobody'"},
	{0},
};

static const struct cli_option fence_status_options[] = {
	{"long", 0, NULL, "do not truncate long names"},
	WATCH_OPTION,
	{0},
};

static const struct cli_option fence_power_options[] = {
	YES_OPTION,
	FENCE_TIMEOUT_OPTION,
	{0},
};

static const struct cli_option fence_options[] = {
	FENCE_TIMEOUT_OPTION,
	{0},
};

static const struct cli_option fence_test_options[] = {
	{"power-cycle", 0, NULL, "power NODE off and on again; no groups may be running on NODE"},
	{"level", 0, "N", "the fencing level to test with --power-cycle (default 1)"},
	YES_OPTION,
	{"timeout", 0, "TIME", "stop waiting after TIME (default 5m, or 20m with --power-cycle)"},
	{0},
};

static const struct cli_option fence_history_options[] = {
	{"lines", 'n', "N", "show the last N operations"},
	{"detail", 0, NULL, "show the steps and messages of each device"},
	{0},
};

static const struct cli_option fence_confirm_options[] = {
	{"i-checked-that-it-is-off", 0, NULL,
	 "confirm that you have verified that the machine is powered off"},
	{0},
};

static const struct cli_option force_quorum_options[] = {
	{"i-checked-that-they-are-off", 0, NULL,
	 "confirm that you have verified that the unreachable nodes are powered off"},
	{"accept-data-loss", 0, NULL, "use the data on this node even if they may be stale"},
	{0},
};

static const struct cli_option apply_options[] = {
	YES_OPTION,
	{"stop-groups", 0, NULL, "restart groups whose resources change, without asking"},
	{"leave-running", 0, NULL,
	 "remove resources even if they may still be running: those that failed to stop, and the "
	 "units and floating IPs of a group in maintenance mode"},
	{"dry-run", 0, NULL, "check the file on all nodes and show what would change"},
	{"force", 0, NULL, "discard a change that this node has missed, and revoke all API tokens"},
	{"offline", 0, NULL, "install the file on this node only, while holdfastd is stopped"},
	{"config", 0, "PATH", "the file to replace (with --offline)"},
	{0},
};

static const struct cli_option set_options[] = {
	SET_OPTIONS,
	{0},
};

static const struct cli_option device_options[] = {
	{"password-file", 0, "FILE", "read the password from FILE, readable only by root"},
	{"ask-password", 0, NULL, "ask for the password (default for a new device on a terminal)"},
	SET_OPTIONS,
	{0},
};

static const struct cli_option log_options[] = {
	{"lines", 'n', "N", "show the last N versions (default 20)"},
	{0},
};

static const struct cli_option export_options[] = {
	{"yes", 'y', NULL, "overwrite the file if it exists"},
	{0},
};

static const struct cli_option disk_options[] = {
	{"name", 0, "NAME", "name the disk /dev/holdfast/NAME on all nodes (default: quorum)"},
	{"cluster", 0, "NAME", "name of the cluster (default: from holdfast.conf)"},
	{"force", 0, NULL, "overwrite existing data"},
	{0},
};

static const struct cli_option create_options[] = {
	WAIT_OPTIONS,
	{"nodes", 0, "A,B", "the two nodes that store the replicas (default: the first two nodes)"},
	{"thin", 0, NULL, "use thin provisioning, which allows snapshots"},
	{"volume-group", 0, "VG[/POOL]",
	 "LVM volume group and thin pool; needed for the first volume only"},
	{0},
};

static const struct cli_option snapshot_options[] = {
	WAIT_OPTIONS,
	{"delete", 0, NULL, "delete the snapshot"},
	{"mount", 0, "DIR", "mount the snapshot read-only on an empty directory"},
	{"keep-for", 0, "TIME", "also delete unnamed snapshots that are older than TIME"},
	{0},
};

static const struct cli_option delete_options[] = {
	WAIT_OPTIONS,
	{"purge", 0, NULL, "erase the data now; also works on a volume that is already deleted"},
	YES_OPTION,
	{0},
};

static const struct cli_option promote_options[] = {
	WAIT_OPTIONS,
	{"accept-data-loss", 0, NULL,
	 "accept the loss of writes that only the newer replica received"},
	{0},
};

static const struct cli_option verify_options[] = {
	{"rate", 0, "SIZE", "read at most this much per second (default 50M)"},
	{"older-than", 0, "TIME",
	 "for a timer on each node: skip the volumes that were verified or created within TIME, "
	 "and those of other nodes"},
	{0},
};
static const struct cli_option heal_options[] = {
	WAIT_OPTIONS,
	{"keep", 0, "NODE", "the node or site whose data is kept"},
	{"accept-data-loss", 0, NULL,
	 "overwrite the other replica even if no snapshot can be taken"},
	{0},
};

static const struct cli_option pair_options[] = {
	WAIT_OPTIONS,
	KEY_OPTION,
	{"mode", 0, "Sync|Async|SnapshotsOnly",
	 "replication mode (default: Async); can also be changed for a volume that is already "
	 "paired"},
	{"on-disconnect", 0, "continue|wait",
	 "whether writes in Sync mode wait while the other site is unreachable (default: "
	 "continue)"},
	{"overwrite", 0, NULL,
	 "with --key, allow replication to overwrite all data on this volume"},
	{0},
};

static const struct cli_option switch_options[] = {
	WAIT_OPTIONS,
	{"accept-data-loss", 0, NULL, "proceed even if the other site is unreachable"},
	{0},
};

static const struct cli_option site_pair_options[] = {
	KEY_OPTION,
	{0},
};

static const struct cli_option setup_options[] = {
	{"cluster", 0, "NAME", "name of the cluster"},
	{"ip", 0, "ADDRESS", "floating IP (VIP) for clients, such as 10.0.0.100/24, or 'none'"},
	{"arbiter", 0, "ADDRESS",
	 "tie-breaker for two nodes: an address that always answers ping, such as the gateway"},
	{"nodes", 0, "N", "number of nodes (default 2, or 3 with --witness)"},
	{"witness", 0, NULL, "the last machine is a witness, and cannot get the cluster key"},
	{"watchdog", 0, "DEVICE|none", "watchdog of every node (default: detect it)"},
	{"measure", 0, NULL,
	 "power-cycle the other nodes at the end, to prove and time their BMCs"},
	BMC_OPTIONS,
	{0},
};

static const struct cli_option join_options[] = {
	{"code", 0, "FILE", "read the join code from FILE, readable only by root (default: ask)"},
	{"witness", 0, NULL, "join as a witness, which votes and gets no secret of the cluster"},
	BMC_OPTIONS,
	{0},
};

static const struct cli_option node_add_options[] = {
	{"witness", 0, NULL,
	 "admit only a witness, so that the machine cannot get the cluster key"},
	{0},
};

static const struct cli_option node_replace_options[] = {
	{"with-cluster-key", 0, NULL, "make a witness a full node again, as version 0.10.0 needs"},
	{0},
};

static const struct cli_option report_options[] = {
	{"force", 0, NULL, "replace FILE if it exists"},
	{"config", 0, "FILE", "configuration file to use if holdfastd is not running"},
	{"service-logs", 0, NULL, "add the unfiltered output of services (administrators only)"},
	{0},
};

static const struct cli_option backup_options[] = {
	{"force", 0, NULL, "replace FILE if it exists"},
	{0},
};

static const struct cli_option restore_options[] = {
	{"dry-run", 0, NULL, "only verify the backup and list its files"},
	{"node", 0, "NAME", "node to restore (default: the host name)"},
	{"allow", 0, "DIR,...",
	 "allow files to be restored to these directories outside /etc/holdfast"},
	{"force", 0, NULL, "replace existing files, and keep a copy of each"},
	{"partial", 0, NULL,
	 "let the cluster start as soon as it has quorum, without waiting for all nodes"},
	{"epoch", 0, "N",
	 "start with a membership epoch (generation number) higher than N; needed only if a shared "
	 "disk has a SCSI reservation key that is newer than the restored cluster"},
	{"config", 0, "FILE", "write the configuration to this file"},
	{0},
};

static const struct cli_option keygen_options[] = {
	{"rotate", 0, NULL, "add a new key and keep accepting the current one"},
	{0},
};

static const struct cli_option token_options[] = {
	{"role", 0, "view|operate|configure", "what its holder may do (default: view)"},
	{"expires", 0, "TIME", "how long it is valid (default: 90d)"},
	{0},
};

#define ACCEPTED "Once accepted, the command is carried out even if a node fails."

/* clang-format off */
#define CHANGE(method, kind, parameter) &(const struct change){method, kind, parameter, NULL, NULL}
/* Describes a command that shows its effect and asks for confirmation before it runs. */
#define CONFIRMED_CHANGE(...) &(const struct change){__VA_ARGS__}
#define FENCE(...) &(const struct fence_command){__VA_ARGS__}
/* clang-format on */

const struct cli_command cli_commands[] = {
	{"status", "[OBJECT]", 0, 1, "show the cluster's health and what runs where",
	 "OBJECT limits the output to a group, node, resource, monitor or floating IP.\n"
	 "Exit status: 0 healthy, 1 maintenance or degraded, 2 down or no quorum, 3 holdfastd is "
	 "unreachable or denies access.",
	 status_options, cli_show_status, NULL},
	{"events", "", 0, 0, "show the event log of all nodes", NULL, events_options,
	 cli_show_events, NULL},
	{"explain", "[GROUP]", 0, 1, "explain the last failover and its cause", NULL,
	 explain_options, cli_explain_failover, NULL},
	{"availability", "[GROUP]", 0, 1, "show how long each service was down, and why",
	 "Also says what Holdfast cannot know. With a group or service, lists its interruptions.",
	 availability_options, cli_show_availability, NULL},
	{"set", "OBJECT [KEY=VALUE...]", 1, CLI_ARGS_MAX, "change settings, or list them",
	 "OBJECT is a service, a section such as 'cluster', or any other name in the file. Without "
	 "KEY=VALUE, lists its keys. The command shows the effect first, keeps the comments in the "
	 "file, and changes all nodes or none. Examples for a service:\n"
	 "address=10.0.0.101/24,10.0.0.102/24\n"
	 "check=http://10.0.0.101/health interval=10s\n"
	 "restarts=3 failover_delay=2s\n"
	 "nodes=n2,n1 failback=auto\n"
	 "ban=n1\n"
	 "together=SERVICE\n"
	 "apart=SERVICE",
	 set_options, cli_set, NULL},
	{"unset", "OBJECT KEY...", 2, CLI_ARGS_MAX, "return settings to their defaults",
	 "This is the opposite of 'holdfast set'.", set_options, cli_set, NULL},
	{"service list", "[SERVICE]", 0, 1, "list the services and how they are protected",
	 "Every command that takes a group or a resource also accepts the name of a service.", NULL,
	 cli_service_list, NULL},
	{"service restart", "SERVICE", 1, 1, "stop a service and start it again",
	 "Other services of its group restart only if they depend on it.", restart_options,
	 cli_service_restart, NULL},
	{"service add", "UNIT...", 1, 9, "make a systemd service highly available",
	 "Disables the units on every node, adds them to the running cluster as one group, and "
	 "waits until the service answers. One running instance is adopted, and the others are "
	 "stopped. A failure or Ctrl-C undoes all changes.",
	 service_add_options, cli_run_operation, NULL},
	{"service remove", "SERVICE", 1, 1, "stop a systemd service and remove it from the cluster",
	 "Also removes its addresses, disks and monitors, unless another service needs them.",
	 service_remove_options, cli_run_operation, NULL},
	{"service check", "NAME", 1, 1, "compare the standbys of a service with its owner",
	 "NAME is a unit or a group. Also rehearses the start on each standby. "
	 "Exit status: 0 no unaccepted findings, 1 otherwise.",
	 service_check_options, cli_service_check, NULL},
	{"service sync", "NAME [PATH...]", 1, CLI_ARGS_MAX - 1,
	 "copy the configuration of a service from one node to the others",
	 "Lists the files that differ, and keeps a backup on each node. PATH limits the copy to "
	 "these files and directories. An accepted difference is copied only if PATH names it. "
	 "Nothing is copied if that might undo an edit.",
	 service_sync_options, cli_service_sync, NULL},
	{"group list", "[GROUP]", 0, 1, "list the groups", NULL, NULL, cli_list_objects, NULL},
	{"group is-active", "GROUP", 1, 1, "check whether a group is online on this node",
	 "Exit status: 0 it is online here, 1 it is not, 3 holdfastd is unreachable.",
	 is_active_options, cli_group_is_active, NULL},
	{"group start", "GROUP [NODE]", 1, 2,
	 "start a group on NODE, or on a node that the cluster selects",
	 "Also clears the recorded failures of the group. " ACCEPTED, wait_options,
	 cli_run_change_command, CHANGE("GroupStart", "group", "group")},
	{"group stop", "GROUP", 1, 1, "stop a group", ACCEPTED, wait_options,
	 cli_run_change_command, CHANGE("GroupStop", "group", "group")},
	{"group restart", "GROUP", 1, 1, "stop a group and start it again",
	 "The group starts on the same node if possible. The restart continues if you interrupt "
	 "the command or lose your connection.",
	 restart_options, cli_restart, CHANGE("GroupRestart", "group", "group")},
	{"group move", "GROUP [NODE]", 1, 2, "move a group to NODE, or to the next best node",
	 ACCEPTED, move_options, cli_run_change_command, CHANGE("GroupMove", "group", "group")},
	{"group clear-leak", "GROUP", 1, 1, "trust the isolation of a group again",
	 "Correct the cause first. The group can then fail over without fencing again.",
	 wait_options, cli_run_change_command, CHANGE("GroupClearLeak", "group", "group")},
	{"group add", "NAME [KEY=VALUE...]", 1, CLI_ARGS_MAX, "add an empty group",
	 "Fill it with 'resource add' or 'address add'. For a systemd unit, use 'service add'.",
	 set_options, cli_run_operation, NULL},
	{"group set", "GROUP [KEY=VALUE...]", 1, CLI_ARGS_MAX,
	 "change the settings of a group, or list them", NULL, set_options, cli_set, NULL},
	{"group remove", "GROUP", 1, 1,
	 "stop a group and remove it with its resources and monitors", NULL, set_options,
	 cli_run_operation, NULL},
	{"address add", "SERVICE IP", 2, 2, "give a service or group a further floating IP",
	 "Example: holdfast address add nginx 10.0.0.101/24", set_options, cli_run_operation, NULL},
	{"address set", "IP [KEY=VALUE...]", 1, CLI_ARGS_MAX,
	 "change the settings of a floating IP, or list them", NULL, set_options, cli_set, NULL},
	{"address remove", "IP", 1, 1, "remove a floating IP", NULL, set_options, cli_run_operation,
	 NULL},
	{"resource list", "[RESOURCE]", 0, 1,
	 "list the resources with their addresses, units and mount points", NULL, NULL,
	 cli_list_objects, NULL},
	{"resource start", "RESOURCE", 1, 1, "start a resource and its dependencies", ACCEPTED,
	 node_options, cli_run_change_command, CHANGE("ResourceStart", "resource", "resource")},
	{"resource stop", "RESOURCE", 1, 1, "stop a resource and those that depend on it", ACCEPTED,
	 wait_options, cli_run_change_command, CHANGE("ResourceStop", "resource", "resource")},
	{"resource restart", "RESOURCE", 1, 1, "restart a resource and those that depend on it",
	 "The restart continues if you interrupt the command or lose your connection.",
	 restart_options, cli_restart, CHANGE("ResourceRestart", "resource", "resource")},
	{"resource add", "SERVICE NAME KEY=VALUE...", 3, CLI_ARGS_MAX,
	 "add a resource to a service or group",
	 "holdfast.conf(5) has the types and their keys. Example:\n"
	 "web cache type=exec start=/opt/cache/start stop=/opt/cache/stop",
	 set_options, cli_run_operation, NULL},
	{"resource set", "RESOURCE [KEY=VALUE...]", 1, CLI_ARGS_MAX,
	 "change the settings of a resource, or list them", NULL, set_options, cli_set, NULL},
	{"resource remove", "RESOURCE", 1, 1, "stop a resource and remove it", NULL, set_options,
	 cli_run_operation, NULL},
	{"monitor list", "[MONITOR]", 0, 1, "list the monitors (health checks)", NULL, NULL,
	 cli_list_objects, NULL},
	{"monitor suspend", "MONITOR", 1, 1, "pause a monitor", ACCEPTED, node_options,
	 cli_run_change_command, CHANGE("MonitorSuspend", "monitor", "monitor")},
	{"monitor resume", "MONITOR", 1, 1, "resume a paused monitor", ACCEPTED, node_options,
	 cli_run_change_command, CHANGE("MonitorResume", "monitor", "monitor")},
	{"monitor fail", "MONITOR", 1, 1, "make a monitor fail, as a test",
	 "The failure triggers a real recovery. " ACCEPTED, node_options, cli_run_change_command,
	 CHANGE("MonitorFail", "monitor", "monitor")},
	{"monitor unfail", "MONITOR", 1, 1, "clear a failure that was injected with 'monitor fail'",
	 ACCEPTED, node_options, cli_run_change_command,
	 CHANGE("MonitorUnfail", "monitor", "monitor")},
	{"monitor add", "NAME KEY=VALUE...", 2, CLI_ARGS_MAX, "add a monitor",
	 "The monitor must pass once before it is added. Without a target, it only alerts. "
	 "holdfast.conf(5) has the types and their keys. Examples:\n"
	 "space type=disk path=/var limit=90%\n"
	 "router type=ping addresses=10.0.0.254 target=web",
	 set_options, cli_run_operation, NULL},
	{"monitor set", "MONITOR [KEY=VALUE...]", 1, CLI_ARGS_MAX,
	 "change the settings of a monitor, or list them", NULL, set_options, cli_set, NULL},
	{"monitor remove", "MONITOR", 1, 1, "remove a monitor", NULL, set_options,
	 cli_run_operation, NULL},
	{"notify add", "SERVICE PROGRAM...", 2, CLI_ARGS_MAX,
	 "run a program whenever a service changes its state",
	 "The program must exist on every node. Put -- before arguments that begin with a dash.",
	 set_options, cli_run_operation, NULL},
	{"notify set", "SERVICE PROGRAM...", 2, CLI_ARGS_MAX,
	 "replace the notify program of a service", NULL, set_options, cli_run_operation, NULL},
	{"notify remove", "SERVICE", 1, 1, "remove the notify program of a service", NULL,
	 set_options, cli_run_operation, NULL},
	{"link add", "NODE=ADDRESS...", 1, CLI_ARGS_MAX, "add a heartbeat link",
	 "Each node needs its address first. A witness may lack the link. The groups keep running.",
	 set_options, cli_run_operation, NULL},
	{"link set", "LINK [NODE=ADDRESS...]", 1, CLI_ARGS_MAX,
	 "change the addresses of a link, or list them",
	 "LINK is its number, or an address on it. Another link must work meanwhile.", set_options,
	 cli_set, NULL},
	{"link remove", "LINK", 1, 1, "remove a heartbeat link",
	 "LINK is its number, or an address on it.", set_options, cli_run_operation, NULL},
	{"node list", "[NODE]", 0, 1, "list the nodes", NULL, NULL, cli_list_objects, &cli_nodes},
	{"node standby", "[NODE]", 0, 1, "put a node in standby, which moves all groups off it",
	 "NODE defaults to this node. The node keeps its vote, and its replicas and clone "
	 "instances keep running. Standby persists across reboots, until 'node unstandby'.",
	 standby_options, cli_node_standby, CHANGE("NodeStandby", "node", "node")},
	{"node unstandby", "[NODE]", 0, 1,
	 "take a node out of standby, so that it can run groups again",
	 "NODE defaults to this node. Only groups with automatic failback move back.", wait_options,
	 cli_node_standby, CHANGE("NodeUnstandby", "node", "node")},
	{"node start", "NODE", 1, 1, "start the cluster service on a node", ACCEPTED, wait_options,
	 cli_run_change_command, CHANGE("NodeStart", "node", "node")},
	{"node stop", "NODE", 1, 1, "stop the cluster service on a node",
	 "The node's groups move to other nodes or stop, and the node no longer counts toward "
	 "quorum. " ACCEPTED,
	 leave_options, cli_run_change_command,
	 CONFIRMED_CHANGE("NodeStop", "node", "node", "Stop", NULL)},
	{"node shutdown", "NODE", 1, 1, "move the groups off a node and power it off", ACCEPTED,
	 leave_options, cli_run_change_command,
	 CONFIRMED_CHANGE("NodeShutdown", "node", "node", "Shut down", "powered off")},
	{"node reboot", "NODE", 1, 1, "move the groups off a node and reboot it", ACCEPTED,
	 leave_options, cli_run_change_command,
	 CONFIRMED_CHANGE("NodeReboot", "node", "node", "Reboot", "rebooted")},
	{"node add", "", 0, 0, "add a new machine to the cluster",
	 "Prints the command to run on the new machine. All groups keep running.", node_add_options,
	 cli_run_setup_tool, "add"},
	{"node remove", "NODE", 1, 1, "remove a node from the cluster",
	 "The node's groups move to other nodes first. If the node is unreachable, you must first "
	 "confirm that it is powered off.",
	 node_remove_options, cli_run_operation, NULL},
	{"node replace", "NODE", 1, 1, "replace a lost node with a new machine",
	 "Prints the command to run on the new machine, which may have another name and other "
	 "addresses. The old machine must stay off. A witness gets a new key of its own.",
	 node_replace_options, cli_run_setup_tool, "replace"},
	{"maintenance on", "", 0, 0, "leave services running, but suspend automatic recovery",
	 "Applies to the whole cluster, unless --node or --group is given. You can then stop and "
	 "start the services by hand. Monitors keep reporting, and a node that loses quorum still "
	 "stops its groups. Maintenance mode persists across reboots.",
	 maintenance_on_options, cli_set_maintenance_mode, "MaintenanceOn"},
	{"maintenance off", "", 0, 0, "end maintenance mode",
	 "Use the same --node or --group option as for 'maintenance on'.", maintenance_options,
	 cli_set_maintenance_mode, "MaintenanceOff"},
	{"cluster start", "", 0, 0, "start the cluster service on all stopped nodes", ACCEPTED,
	 wait_options, cli_run_change_command, CHANGE("ClusterStart", "cluster", NULL)},
	{"cluster stop", "", 0, 0, "stop all groups and the cluster service on all nodes", ACCEPTED,
	 stop_options, cli_run_change_command,
	 CONFIRMED_CHANGE("ClusterStop", "cluster", NULL, "Stop", NULL)},
	{"cluster shutdown", "", 0, 0, "stop all groups and power off all nodes", ACCEPTED,
	 stop_options, cli_run_change_command,
	 CONFIRMED_CHANGE("ClusterShutdown", "cluster", NULL, "Shut down", "powered off")},
	{"cluster reboot", "", 0, 0, "stop all groups and reboot all nodes", ACCEPTED, stop_options,
	 cli_run_change_command,
	 CONFIRMED_CHANGE("ClusterReboot", "cluster", NULL, "Reboot", "rebooted")},
	{"cluster force-quorum", "", 0, 0, "let this node serve although too many nodes are off",
	 "Without --i-checked-that-they-are-off, the command only shows what this node knows "
	 "about its data.",
	 force_quorum_options, cli_cluster_force_quorum, NULL},
	{"fence status", "[NODE]", 0, 1, "show the fence devices and running fence operations",
	 "Exit status: 0 if all devices work and are verified and no node is being fenced, 3 if "
	 "holdfastd is unreachable, and 1 otherwise.",
	 fence_status_options, cli_fence_status, NULL},
	{"fence test", "[NODE]", 0, 1, "test the fence devices of NODE or of all nodes",
	 "Checks the connection, password, power state, identity and response time. Only "
	 "--power-cycle changes the power state: it verifies that NODE, and no other node, goes "
	 "down.",
	 fence_test_options, cli_fence_test,
	 FENCE("FenceTest", "Normal, all devices answer", NULL, NULL)},
	{"fence off", "NODE", 1, 1, "fence a node (STONITH) by powering it off",
	 "Succeeds only if the devices confirm that the node is off. Its groups can then fail "
	 "over. To stop a node cleanly, use 'holdfast node shutdown'.",
	 fence_power_options, cli_fence_power_command,
	 FENCE("FenceOff", "is off, confirmed", "Switch off", "switched off")},
	{"fence on", "NODE", 1, 1, "power a node on", NULL, fence_options, cli_fence_power_command,
	 FENCE("FenceOn", "was switched on", NULL, NULL)},
	{"fence reset", "NODE", 1, 1, "reset a node",
	 "A reset does not count as fencing, so it does not allow a failover by itself.",
	 fence_power_options, cli_fence_power_command,
	 FENCE("FenceReset", "was reset", "Reset", "reset")},
	{"fence cycle", "NODE", 1, 1, "power a node off and on again",
	 "A power cycle does not count as fencing, so it does not allow a failover by itself.",
	 fence_power_options, cli_fence_power_command,
	 FENCE("FenceCycle", "was switched off and on again", "Cycle the power of",
	       "switched off and on again")},
	{"fence history", "[NODE]", 0, 1, "list the fence operations that this node has run", NULL,
	 fence_history_options, cli_fence_history, NULL},
	{"fence confirm", "NODE", 1, 1, "confirm manually that a node is powered off",
	 "Use this command if no fence device can confirm the power state. Without "
	 "--i-checked-that-it-is-off, the command explains what to check first. It is refused "
	 "while the node is reachable.",
	 fence_confirm_options, cli_fence_confirm_node_off, NULL},
	{"fence add", "NAME KEY=VALUE...", 2, CLI_ARGS_MAX, "add a fence device, such as a BMC",
	 "A key that the device lacks is a parameter of its agent. The device becomes the last "
	 "level of its nodes, and its password is stored on all nodes. Examples:\n"
	 "bmc1 nodes=n1 agent=fence_holdfast_ipmi ip=10.0.1.1 username=ha\n"
	 "pdu nodes=n1:3,n2:4 agent=fence_apc_snmp ip=10.0.1.9",
	 device_options, cli_fence_change, NULL},
	{"fence set", "FENCE_DEVICE [KEY=VALUE...]", 1, CLI_ARGS_MAX,
	 "change the settings of a fence device, or list them", NULL, device_options,
	 cli_fence_change, NULL},
	{"fence remove", "FENCE_DEVICE", 1, 1, "remove a fence device and the levels that need it",
	 NULL, set_options, cli_run_operation, NULL},
	{"may reboot", "[NODE]", 0, 1, "check whether a node can safely reboot now",
	 "With --take, the command also acquires a cluster-wide reboot lock, so that only one node "
	 "reboots at a time.\n"
	 "Exit status: 0 the reboot is safe, 1 it is not.",
	 may_options, cli_may_reboot, NULL},
	{"timeouts set", "RATIO [TIME]", 1, 2, "multiply all timeouts temporarily",
	 "Applies to heartbeats, monitors, resources and disks. RATIO is 1 to 10000, and "
	 "TIME is at most 30 days, as in 'timeouts set 3 2h'. Ratio 1, without TIME, restores the "
	 "configured timeouts.",
	 wait_options, cli_set_timeout_ratio, CHANGE("RatioSet", "timeout ratio", NULL)},
	{"timeouts reset", "", 0, 0, "restore the configured timeouts", ACCEPTED, wait_options,
	 cli_run_change_command, CHANGE("RatioReset", "timeout ratio", NULL)},
	{"timeouts show", "", 0, 0, "show the timeout multiplier and when it expires", NULL, NULL,
	 cli_show_timeout_ratio, NULL},
	{"script run", "SCRIPT", 1, 1, "run a script from the script directory",
	 "SCRIPT names a file in agent.script_directory, which must be owned and writable only by "
	 "root.\n"
	 "Exit status: that of the script, 124 if it timed out, 1 if it could not be run.",
	 script_options, cli_script_run, NULL},
	{"volume list", "[VOLUME]", 0, 1, "list the volumes and the state of their replicas", NULL,
	 NULL, cli_list_objects, NULL},
	{"volume create", "NAME SIZE", 2, 2, "create a volume with replicas on two nodes",
	 "SIZE is a value such as 100G or 1.5T. The volume appears as /dev/holdfast/volume/NAME on "
	 "the node that uses it. If no group in holdfast.conf uses the volume, it is activated by "
	 "an automatically created group of the same name.",
	 create_options, cli_volume_create, NULL},
	{"volume resize", "VOLUME SIZE", 2, 2, "grow a volume while it is in use",
	 "An ext4 or XFS file system that the cluster mounts grows with it.", wait_options,
	 cli_volume_resize, NULL},
	{"volume move", "VOLUME FROM TO", 3, 3,
	 "move a replica to another node while the volume is in use",
	 "The volume has no redundancy until the new replica is in sync. To undo the move, run the "
	 "command with FROM and TO swapped.",
	 stop_options, cli_volume_move, NULL},
	{"volume snapshot", "VOLUME [SNAPSHOT]", 1, 2,
	 "take a snapshot of all replicas at the same moment",
	 "The default name of the snapshot is the current time. The volume must have been created "
	 "with --thin, or by 'service add --replicate --snapshots'.",
	 snapshot_options, cli_volume_snapshot, NULL},
	{"volume snapshots", "[VOLUME]", 0, 1, "list snapshots with their time, size and nodes",
	 NULL, NULL, cli_volume_list_snapshots, NULL},
	{"volume delete", "VOLUME", 1, 1, "stop and delete a volume",
	 "The volume can be restored for 8 hours.", delete_options, cli_volume_delete, NULL},
	{"volume restore", "VOLUME [SNAPSHOT]", 1, 2,
	 "undelete a volume, or roll it back to a snapshot",
	 "Stop the group before a rollback. The snapshot is written to all replicas when the group "
	 "next starts. The current data is kept in a snapshot named 'lost-...'.",
	 stop_options, cli_volume_restore, NULL},
	{"volume promote", "VOLUME NODE", 2, 2,
	 "promote a stale replica if the up-to-date replica is permanently lost",
	 "Without --accept-data-loss, the command only shows what would be lost.", promote_options,
	 cli_volume_promote_stale_replica, CHANGE("VolumePromote", "volume", "volume")},
	{"volume verify", "[VOLUME]", 0, 1,
	 "compare the two replicas of a volume, or of all volumes",
	 "The volume stays in use. Differences make the status degraded until 'holdfast volume "
	 "heal' "
	 "is run. The exit status is 1 if the replicas differ or could not be compared.",
	 verify_options, cli_volume_verify, NULL},
	{"volume heal", "VOLUME", 1, 1, "choose the data to keep if the replicas differ",
	 "If possible, the discarded data is kept in a snapshot named 'lost-...'.", heal_options,
	 cli_volume_heal_split_brain, NULL},
	{"volume pair", "VOLUME", 1, 2, "replicate a volume to another site",
	 "First pair the clusters with 'holdfast site pair'. Run this command at the source site "
	 "to get a pairing key. Then run it with --key at the other site, where all data on "
	 "VOLUME is overwritten.",
	 pair_options, cli_volume_pair, NULL},
	{"volume pause", "VOLUME", 1, 1, "pause replication to the other site", NULL, wait_options,
	 cli_volume_pause_replication, NULL},
	{"volume resume", "VOLUME", 1, 1, "resume replication to the other site", NULL,
	 wait_options, cli_volume_resume_replication, NULL},
	{"volume switch", "VOLUME", 1, 1, "reverse the direction of replication between sites",
	 "You can run this command at either site. The group that uses the volume stops at one "
	 "site and starts at the other.",
	 switch_options, cli_volume_switch_site, NULL},
	{"volume unpair", "VOLUME", 1, 1, "end replication to the other site",
	 "Both volumes are kept. To make the replica usable, also run this command at the "
	 "replica's site.",
	 stop_options, cli_volume_unpair, NULL},
	{"postgres list", "[DATABASE]", 0, 1,
	 "list the databases with their primaries and standbys", NULL, NULL, cli_list_objects,
	 &cli_databases},
	{"postgres create", "[NAME]", 0, 1,
	 "add synchronous standbys and a floating IP to the local PostgreSQL",
	 "NAME names the group and the database resource (default: db). All nodes are checked "
	 "first. PostgreSQL then restarts once, and existing standbys are adopted. The command "
	 "waits until the standbys are in sync, and rolls back its changes if it fails. If it is "
	 "interrupted, run it again.",
	 postgres_options, cli_postgres_create, NULL},
	{"postgres set", "NAME=VALUE...", 1, CLI_ARGS_MAX,
	 "change PostgreSQL settings on all nodes",
	 "Every node validates the change first. If a setting needs a restart, the servers "
	 "restart one at a time, in the order that PostgreSQL requires.",
	 postgres_set_options, cli_run_operation, NULL},
	{"postgres reset", "NAME...", 1, CLI_ARGS_MAX,
	 "reset PostgreSQL settings to their values in postgresql.conf",
	 "Removes the settings from postgresql.auto.conf on all nodes, and otherwise works like "
	 "'holdfast postgres set'.",
	 postgres_set_options, cli_run_operation, NULL},
	{"postgres promote", "DATABASE NODE", 2, 2,
	 "promote a stale replica if the up-to-date replica is permanently lost",
	 "Without --accept-data-loss, the command only shows what would be lost. For a planned "
	 "switchover, use 'holdfast group move'.",
	 promote_options, cli_postgres_promote, CHANGE("VolumePromote", "database", "volume")},
	{"site list", "", 0, 0, "list the paired clusters at other sites", NULL, NULL,
	 cli_site_list, NULL},
	{"site status", "", 0, 0, "show which of the two sites is active", NULL, NULL,
	 cli_site_status, NULL},
	{"site pair", "", 0, 1, "pair this cluster with a cluster at another site",
	 "Run this command on one cluster to get a pairing key, and then with --key on the other. "
	 "A key can be used once, within 24 hours.",
	 site_pair_options, cli_site_pair, NULL},
	{"site switch", "", 0, 0, "swap the roles of the active and the passive site", ACCEPTED,
	 wait_options, cli_run_change_command, CHANGE("SiteSwitch", "site", NULL)},
	{"site promote", "", 0, 0, "make this site the active site", ACCEPTED, switch_options,
	 cli_site_promote, CHANGE("SitePromote", "site", NULL)},
	{"site demote", "", 0, 0, "make the other site the active site", ACCEPTED, wait_options,
	 cli_run_change_command, CHANGE("SiteDemote", "site", NULL)},
	{"site failover", "on|off", 1, 1, "enable or disable automatic failover between sites",
	 NULL, NULL, cli_site_set_auto_failover, NULL},
	{"site remove", "SITE", 1, 1, "end the pairing with another cluster",
	 "Unpair all volumes first, and run the command on both clusters.", yes_options,
	 cli_site_remove, NULL},
	{"setup", "", 0, 0, "create a new cluster",
	 "Asks a few questions, prints the command to run on the other nodes, and tests the "
	 "connections. If the tests pass, it writes the configuration and starts the cluster.",
	 setup_options, cli_run_setup_tool, "setup"},
	{"join", "ADDRESS", 1, 2, "join this machine to a cluster",
	 "'holdfast setup' and 'holdfast node add' print this command and a join code. Enter the "
	 "code at the prompt or on standard input. It can be used once, within 10 minutes.",
	 join_options, cli_run_setup_tool, "join"},
	{"config show", "", 0, 0, "print the active configuration, including defaults", NULL, NULL,
	 cli_config_show, NULL},
	{"config edit", "", 0, 0, "edit the configuration and apply it on all nodes",
	 "Opens a copy of the active configuration in $VISUAL or $EDITOR, and then proceeds like "
	 "'config apply'. If that fails, the copy is kept.",
	 edit_options, cli_config_edit, NULL},
	{"config log", "", 0, 0, "show who has changed the configuration, when and how", NULL,
	 log_options, cli_config_log, NULL},
	{"config revert", "[VERSION]", 0, 1, "return to an earlier version of the configuration",
	 "'config log' has the numbers; the default is the previous version. Tokens, volumes and "
	 "sites stay as they are now.",
	 set_options, cli_run_operation, NULL},
	{"config check", "[FILE]", 0, 1, "check a configuration file and show its failover times",
	 "The default for FILE is " CLI_DEFAULT_CONFIG
	 ". Exit status: 0 the file is valid, 2 it has errors, 66 it cannot be read.",
	 check_options, cli_config_check, NULL},
	{"config ticket", "[FILE]", 0, 1, "print the ticket for the witness",
	 "'holdfast-witness add' reads the ticket on a witness that cannot use 'holdfast join', "
	 "such as a container. The ticket contains the witness's key. The default for FILE "
	 "is " CLI_DEFAULT_CONFIG ".",
	 NULL, cli_config_ticket, NULL},
	{"config apply", "FILE", 1, 1, "apply a configuration file to the whole cluster",
	 "Every node checks the file first. Then either all nodes apply it or none does. Unchanged "
	 "resources keep running.",
	 apply_options, cli_config_apply, NULL},
	{"config export", "FILE", 1, 1, "write the active configuration to a new file", NULL,
	 export_options, cli_config_export, NULL},
	{"config diff", "[NODE]", 0, 1,
	 "compare this node's configuration with that of other nodes",
	 "Exit status: 0 the configurations are equal, 1 they differ.", NULL, cli_config_diff,
	 NULL},
	{"disk init", "DEVICE", 1, 1, "initialize a shared disk as a quorum disk",
	 "The disk or partition must be at least 16 MiB in size, and must be empty and unused. "
	 "The command prints the line to add to holdfast.conf.",
	 disk_options, cli_disk_init, NULL},
	{"disk status", "[DEVICE]", 0, 1, "show each node's latest record on the quorum disk",
	 "This command works without holdfastd.", NULL, cli_disk_show, "status"},
	{"disk dump", "DEVICE", 1, 1, "show the complete contents of a quorum disk", NULL, NULL,
	 cli_disk_show, "dump"},
	{"disk wipe", "DEVICE", 1, 1, "remove the label from a quorum disk",
	 "The command is refused while a node uses the disk.", NULL, cli_disk_wipe, NULL},
	{"token create", "TOKEN", 1, 1, "create a token for the REST API",
	 "Prints the token once; the cluster stores only its hash. It works on every node, in the "
	 "header 'Authorization: Bearer'.",
	 token_options, cli_token_create, NULL},
	{"token list", "", 0, 0, "list the API tokens", NULL, NULL, cli_token_list, NULL},
	{"token revoke", "TOKEN", 1, 1, "make an API token invalid", NULL, NULL, cli_token_revoke,
	 NULL},
	{"alert test", "", 0, 0, "make each node send a test alert",
	 "To get alerts by mail or SNMP, run 'holdfast set cluster alert_mail=ADDRESS' or "
	 "'holdfast set cluster alert_snmp=HOST' first.",
	 NULL, cli_alert_test, NULL},
	{"certificate show", "", 0, 0, "print the certificate of the cluster's authority",
	 "A browser or 'curl --cacert' that trusts this certificate accepts the web UI and the "
	 "REST API on every node and floating IP.",
	 NULL, cli_certificate_show, NULL},
	{"certificate renew", "", 0, 0, "give the cluster a new certificate authority",
	 "The authority covers the present names and networks of the cluster. The API servers "
	 "replace their generated certificates, and every client must then trust the new "
	 "authority. All nodes except the witness must be reachable.",
	 yes_options, cli_certificate_renew, NULL},
	{"keygen", "FILE", 1, 1, "create a cluster key",
	 "Copy the key file to every node. With --rotate, the old key stays valid, so that the "
	 "nodes can be updated one at a time.",
	 keygen_options, cli_generate_cluster_key, NULL},
	{"backup", "[FILE]", 0, 1, "save all nodes' configuration, keys and scripts",
	 "The archive contains secrets, but no application data. FILE may be"
	 " a directory (default: the current one), or - for standard "
	 "output.\n"
	 "Exit status: 0 all nodes were saved, 1 a node is missing or the backup failed.",
	 backup_options, cli_run_archive_tool, NULL},
	{"restore", "FILE", 1, 1, "rebuild this node after all nodes were lost",
	 "Run this command on every node before you start holdfastd on any of them. After a "
	 "restore, no replica is assumed to be in sync. To rebuild one node of a running cluster, "
	 "use 'holdfast node replace'.",
	 restore_options, cli_run_archive_tool, NULL},
	{"report", "[FILE]", 0, 1, "collect logs and diagnostics from all nodes",
	 "The archive contains the configuration, status, events, journal, "
	 "versions and network state of each reachable node, with secrets "
	 "removed. FILE may be a directory (default: the current one), or - "
	 "for standard output.",
	 report_options, cli_run_archive_tool, NULL},
	{"simulate", "", 0, 0, "predict the effect of a failure or a command",
	 "Prints each step with its time, and where each group would run. The cluster is not "
	 "changed.",
	 simulate_options, cli_simulate, NULL},
	{"drill", "GROUP [NODE]", 1, 2, "test a real failover of a group",
	 "Checks the cluster, shows the plan, causes the failover, verifies the result and "
	 "restores the cluster.\n"
	 "Exit status: 0 all steps succeeded, 1 a step failed.",
	 drill_options, cli_run_operation, NULL},
	{"import", "[FILE...]", 0, CLI_ARGS_MAX,
	 "convert the configuration of another cluster manager",
	 "Reads a Pacemaker, keepalived or CLUSTERPRO X configuration, by default the one on this "
	 "node. Settings that were not converted or behave differently are listed on standard "
	 "error.\n"
	 "Exit status: 0 the result is ready to use, 1 it must be completed by hand.",
	 import_options, cli_import_config, NULL},
	{"observe", "[FILE...]", 0, CLI_ARGS_MAX,
	 "watch another cluster manager, and change nothing",
	 "Reports when a floating IP was unassigned or active on two nodes, how long each "
	 "failover took, which health checks do not work, and the configuration that Holdfast "
	 "would use.\n"
	 "Exit status: 0 no problem was seen, 1 a problem was seen, 2 the configuration is "
	 "invalid, 66 it cannot be read.",
	 observe_options, cli_observe_other_cluster, NULL},
	{"cutover", "[GROUP...]", 0, CLI_ARGS_MAX, "migrate services from keepalived or Pacemaker",
	 "Run 'holdfast import --stopped' first. The command shows its plan, and afterwards how "
	 "long each floating IP was unavailable. If it is interrupted, run it again.\n"
	 "Exit status: 0 done, 1 the cutover failed, but the services keep running.",
	 cutover_options, cli_cutover_cluster_manager, NULL},
	{"version", "", 0, 0, "print the version", NULL, NULL, cli_print_version, NULL},
	{"help", "[COMMAND]", 0, 2, "show the help for a command", NULL, NULL, cli_print_help,
	 NULL},
	{0},
};
