/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Checks a configuration against the local machine, which involves accessing files and pinging the
 * arbiters. Also loads configuration files.
 */
#include "lib/config/internal.h"

#include "include/config_tiebreakers.h"
#include "lib/util/address.h"
#include "lib/util/echo.h"
#include "lib/util/hostname.h"
#include "lib/util/secret.h"

#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <limits.h>
#include <linux/bpf.h>
#include <net/if.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* ---- the kernel ---- */

/*
 * Tests whether BPF programs can be loaded at all, using a minimal one that is never attached.
 * Returns 0 or -errno.
 */
static int try_load_bpf_program(void)
{
	const struct bpf_insn program[] = {
		{.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = BPF_REG_0, .imm = 0},
		{.code = BPF_JMP | BPF_EXIT},
	};
	union bpf_attr attr = {
		.prog_type = BPF_PROG_TYPE_SCHED_CLS,
		.insn_cnt = sizeof program / sizeof *program,
		.insns = (uintptr_t)program,
		.license = (uintptr_t) "GPL",
	};
	long fd;

	if (geteuid() != 0)
		/*
		 * Skip the test for an unprivileged user. It would always fail, even if the daemon
		 * is able to load BPF programs.
		 */
		return 0;
	fd = syscall(SYS_bpf, BPF_PROG_LOAD, &attr, sizeof attr);
	if (fd < 0)
		return -errno;
	(void)close((int)fd);
	return 0;
}

static void check_bpf_available(const struct config *config, struct config_report *report)
{
	bool needed = false;
	int r;

	for (uint16_t g = 0; g < config->n_groups; g++)
		needed |= config_group_needs_bpf(config, g);
	r = needed ? try_load_bpf_program() : 0;
	if (r < 0)
		config_report_warning(
			report, config_cluster_key_line(config, "ebpf"),
			"cluster: BPF programs cannot be loaded on this machine (%s). If this "
			"machine is a node, its floating IPs could be active on two nodes at once "
			"if holdfastd hangs. Allow BPF programs, or configure a watchdog",
			strerror(-r));
}

static void check_drbd_version(const struct config *config, struct config_report *report)
{
	_cleanup_close_ int fd = config->storage.volume_group
					 ? open("/sys/module/drbd/version", O_RDONLY | O_CLOEXEC)
					 : -1;
	char major;

	if (fd >= 0 && read(fd, &major, 1) == 1 && major == '9')
		config_report_warning(report, config->storage.line,
				      "storage: this machine has DRBD 9, with which Holdfast has "
				      "never been tested. Use the kernel's own DRBD 8.4");
}

void config_check_quorum_device(const struct config *config, struct config_report *report)
{
	if (config_has_quorum_disk(config) && access(config->quorum_disk.device, F_OK) < 0)
		config_report_warning(
			report, config->quorum_disk.line,
			"quorum_disk: device = \"%.150s\" cannot be used on this machine: %s. "
			"Connect the disk. If it was initialised on another node, the device "
			"appears when holdfastd starts",
			config->quorum_disk.device, strerror(errno));
}

/* ---- reachability of the arbiters; these checks block ---- */

/*
 * The interval between the pings that test an arbiter. Together with the pings of a running
 * holdfastd, the rate stays below 50 per second (rule A20).
 */
#define CHECK_PING_GAP_MS 70

void config_ping_arbiters(const struct config *config, bool must_answer,
			  struct config_report *report)
{
	bool any = false;

	for (char *const *a = config->arbiters; config_has_arbiter(config) && *a; a++) {
		struct sockaddr_storage to;
		unsigned int percent;

		if (address_parse(*a, &to) < 0)
			continue; /* Parsing has already validated the address. */
		percent = config_is_local_address(&to)
				  ? 0
				  : echo_measure_reply_rate(&to, CHECK_PING_GAP_MS);
		any |= percent > 0;
		if (config_is_local_address(&to))
			config_report_warning(
				report, 0,
				"cluster: arbiter = \"%s\" is an address of this machine. If "
				"this machine is a node, use an address outside both nodes",
				*a);
		else if (percent == 0)
			config_report_warning(
				report, 0,
				"cluster: arbiter = \"%s\" does not answer pings from this "
				"machine. If this machine is a cluster node, its groups stop when "
				"the other node fails. To test the arbiter: ping %s",
				*a, *a);
		else if (percent < ECHO_GOOD_PERCENT)
			config_report_warning(
				report, 0,
				"cluster: arbiter = \"%s\" answers only %u %% of pings. Add a "
				"second address outside both nodes, such as a switch or a name "
				"server",
				*a, percent);
	}
	if (must_answer && config_has_arbiter(config) && !any)
		config_report_error(report, config_cluster_key_line(config, "arbiter"),
				    "cluster: no arbiter answers the pings of this node, so "
				    "its groups would stop when the other node fails. Correct "
				    "the address in arbiter");
}

/*
 * Returns whether the floating IP's interface supports ARP or neighbour discovery. Returns true if
 * the interface does not exist on this machine, which may not be a cluster node.
 */
static bool fip_interface_has_arp_or_nd(const struct ifaddrs *all, const struct net_fip_config *fip)
{
	for (const struct ifaddrs *i = all; i; i = i->ifa_next)
		if (strcmp(i->ifa_name, fip->interface) == 0)
			return !(i->ifa_flags & (IFF_LOOPBACK | IFF_NOARP | IFF_POINTOPOINT));
	return true;
}

void config_check_fips_probeable(const struct config *config, struct config_report *report)
{
	struct ifaddrs *all;

	if (!config_has_arbiter(config) || getifaddrs(&all) < 0)
		return;
	for (uint16_t g = 0; g < config->n_groups; g++) {
		const struct resource_config *last = NULL;
		bool any = false;

		for (uint16_t i = 0; i < config->n_resources; i++) {
			if (config->resources[i].group != g || !config->resources[i].fip)
				continue;
			last = &config->resources[i];
			any |= fip_interface_has_arp_or_nd(all, last->fip);
		}
		if (last && !any)
			config_report_error(
				report, last->line,
				"group \"%s\": none of its floating IPs can be probed, because "
				"interface %s uses neither ARP nor neighbour discovery. With an "
				"arbiter, the group would never fail over. Add a floating IP on an "
				"Ethernet interface, or use a witness, a quorum disk or fencing",
				config->groups[g].name, last->fip->interface);
	}
	freeifaddrs(all);
}

/* ---- network interfaces ---- */

static void check_interface(const char *name, enum config_section section, const void *object,
			    struct config_report *report)
{
	/* if_nametoindex() cannot look up a long alternative name. */
	if (name && *name && strlen(name) < IF_NAMESIZE && !if_nametoindex(name))
		config_warning(report, section, object,
			       "there is no interface \"%s\" on this node. To list them: ip link",
			       name);
}

void config_check_interfaces(const struct config *config, struct config_report *report)
{
	int self = config_find_local_node(config);

	for (uint16_t i = 0; self >= 0 && i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];
		const struct group_config *g = &config->groups[r->group];

		if (!r->fip || !memchr(g->nodes, self, g->n_nodes))
			continue;
		check_interface(r->fip->interface, CONFIG_RESOURCE, r, report);
		for (char *const *uplink = r->fip->uplinks; uplink && *uplink; uplink++)
			check_interface(*uplink, CONFIG_RESOURCE, r, report);
	}
	for (uint16_t i = 0; self >= 0 && i < config->n_monitors; i++) {
		const struct monitor_config *m = &config->monitors[i];

		if (node_mask_has(m->nodes, (uint8_t)self))
			check_interface(m->interface, CONFIG_MONITOR, m, report);
	}
}

/* ---- files named in the configuration ---- */

/*
 * Warns if a configured command is not executable, or if it runs as root from a path with unsafe
 * permissions. The key's auxiliary field, if any, names the user that runs the command; the default
 * is root.
 */
static void check_command_executable(const struct config_slot *slot, struct config_report *report)
{
	char *const *argv = *(char ***)slot->field;
	const char *user = slot->key->aux_offset ? *(char **)config_get_aux_field(slot) : NULL;
	char real[PATH_MAX], errmsg[SECRET_ERRMSG_SIZE];

	if (argv && access(argv[0], X_OK) < 0)
		config_warning(report, slot->section, slot->object,
			       "%s = \"%.200s\" cannot be executed on this machine: %s",
			       slot->key->name, argv[0], strerror(errno));
	else if (argv && !user && secret_check_path_perms(argv[0], false, real, errmsg) == -EINVAL)
		config_warning(report, slot->section, slot->object, "%s runs as root, but %.300s",
			       slot->key->name, errmsg);
}

static void check_secret_file(const struct config_slot *slot, const char *path,
			      struct config_report *report)
{
	const char *section_name = config_section_to_string(slot->section);
	struct stat st;

	if (stat(path, &st) < 0) {
		config_warning(report, slot->section, slot->object,
			       "cannot read the secret %.200s: %s. This machine cannot use the %s",
			       path, strerror(errno), section_name);
		config_report_set_code(report, CONFIG_PROBLEM_MISSING_SECRET);
		return;
	}
	if (!S_ISREG(st.st_mode))
		config_warning(report, slot->section, slot->object,
			       "the secret %.200s is not a regular file", path);
	else if (st.st_uid != 0 || (st.st_mode & (S_IRWXG | S_IRWXO)))
		config_warning(
			report, slot->section, slot->object,
			"the secret %.200s is not used, because other users can read or change "
			"this file. Set its owner to root and its mode to 0600",
			path);
}

static void check_secret_files(const struct config_slot *slot, struct config_report *report)
{
	char *const *secrets = *(char ***)slot->field;

	for (size_t i = 0; secrets && secrets[i]; i++)
		check_secret_file(slot, strchr(secrets[i], '=') + 1, report);
}

static bool is_fence_agent_installed(const char *agent)
{
	static const char *const dirs[] = {"/usr/libexec/holdfast", "/usr/sbin"};
	char path[PATH_MAX];

	if (agent[0] == '/')
		return access(agent, X_OK) == 0;
	for (size_t i = 0; i < sizeof dirs / sizeof *dirs; i++) {
		(void)snprintf(path, sizeof path, "%s/%s", dirs[i], agent);
		if (access(path, X_OK) == 0)
			return true;
	}
	return false;
}

static void check_fence_agent_installed(const struct config_slot *slot,
					struct config_report *report)
{
	static const char ours[] = "fence_holdfast_";
	const char *agent = *(char **)slot->field;

	if (!is_fence_agent_installed(agent))
		config_warning(
			report, slot->section, slot->object,
			"agent = \"%.100s\" cannot be executed on this machine%s", agent,
			agent[0] == '/' ? ""
			: strcmp(agent, "fence_holdfast_modbus") == 0
				? ". It is in the DEB holdfast and in the RPM holdfast-modbus"
			: strncmp(agent, ours, sizeof ours - 1) == 0
				? ". Install the package holdfast"
				: ". Many fence agents are in the package fence-agents");
}

static void check_field_on_machine(const struct config_slot *slot, struct config_report *report)
{
	const struct config_type *type = slot->key->type;

	if (type == &config_type_command)
		check_command_executable(slot, report);
	else if (type == &config_type_secrets || type == &config_type_fence_secrets)
		check_secret_files(slot, report);
	else if (type == &config_type_fence_agent)
		check_fence_agent_installed(slot, report);
	else if (type->check_local)
		type->check_local(slot, report);
}

/*
 * Warns if the script directory has unsafe permissions. A warning is enough, because no service
 * depends on these scripts and the daemon refuses to run them from an unsafe directory.
 */
static void check_script_dir_perms(const struct config *config, struct config_report *report)
{
	char errmsg[SECRET_ERRMSG_SIZE];

	if (secret_check_dir_perms(config->script_directory, errmsg) == -EINVAL)
		config_report_warning(
			report, 0, "script_directory: %s. Scripts in this directory cannot be run",
			errmsg);
}

/* ---- entry points ---- */

void config_check_local_machine(const struct config *config, mode_t mode,
				struct config_report *report)
{
	if (mode & (S_IWGRP | S_IWOTH))
		config_report_warning(
			report, 0,
			"other users can change this file, which specifies programs that run as "
			"root. Remove their write permission with chmod go-w");
	if ((mode & S_IROTH) && config_get_keyless_nodes(config))
		config_report_warning(
			report, 0,
			"all users can read this file, and could vote in place of the witness with "
			"its witness_key. Remove their read permission with chmod o-r");
	if (config->power_command)
		config_report_warning(
			report, 0,
			"agent: power_command = \"%.200s\" replaces the real power-off and reboot "
			"commands, so the node would keep running. Remove power_command, which is "
			"only for tests",
			config->power_command);
	check_bpf_available(config, report);
	check_drbd_version(config, report);
	check_script_dir_perms(config, report);
	if (config->agent_watchdog.device && access(config->agent_watchdog.device, F_OK) < 0)
		config_report_warning(
			report, config->agent_watchdog.line,
			"watchdog: device = \"%.200s\" cannot be used: %s. Load the driver of the "
			"watchdog, or softdog if the machine has none",
			config->agent_watchdog.device, strerror(errno));
	for (enum config_section s = CONFIG_CLUSTER; s < CONFIG_SECTION_COUNT_; s++)
		config_check_each_field(config, s, check_field_on_machine, report);
	config_report_sort(report);
}

static void report_host_name(bool failed, unsigned int line, const char *message, void *report)
{
	config_report_add(report, !failed, line, "%s", message);
}

/* Like config_load_text(), but first replaces the host names in *text with their addresses. */
static int load_with_host_names(const char *path, char **text, struct config **ret,
				struct config_report *report)
{
	_cleanup_free_ struct config_report *notes = calloc(1, sizeof *notes);
	int r = notes ? hostname_replace_in_config(text, report_host_name, notes) : -ENOMEM;

	if (r >= 0)
		r = config_load_text(path, *text, ret, report);
	for (size_t i = 0; notes && i < notes->n; i++)
		report_host_name(!notes->problem[i].warning, notes->problem[i].line,
				 notes->problem[i].text, report);
	return r;
}

static int load_and_check_file(const char *path, bool wait, struct config **ret,
			       struct config_report *report, char **ret_text)
{
	_cleanup_free_ char *text = NULL;
	mode_t mode = 0;
	int r;

	memset(report, 0, sizeof *report);
	r = (wait ? config_text_load_input : config_text_load)(path, &text, &mode, report);
	if (r >= 0)
		r = wait ? load_with_host_names(path, &text, ret, report)
			 : config_load_text(path, text, ret, report);
	if (r < 0)
		return r;
	config_check_local_machine(*ret, mode, report);
	*ret_text = TAKE_PTR(text);
	return 0;
}

int config_load_with_text(const char *path, struct config **ret, struct config_report *report,
			  char **ret_text)
{
	return load_and_check_file(path, true, ret, report, ret_text);
}

int config_load(const char *path, struct config **ret, struct config_report *report)
{
	_cleanup_free_ char *text = NULL;

	return load_and_check_file(path, false, ret, report, &text);
}
