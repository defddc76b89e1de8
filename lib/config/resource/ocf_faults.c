/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Known faults of OCF resource agents. This is the only such table: `holdfast config check` prints
 * its warnings, the importer recognizes them by their first words, and a test compares
 * docs/resource-agents.md with it.
 *
 * The installed version is not consulted. The agents do not report it reliably, it may differ
 * between the nodes, and no version is known to be free of these faults.
 */
#include "lib/config/resource/ocf.h"

#include "lib/config/resource/disk.h"

#include <string.h>

static bool has_mount_option(const struct resource_config *resource, const char *option)
{
	const char *at = ocf_get_parameter(resource, "options");

	for (; at && *at; at += strspn(at, ", ")) {
		size_t n = strcspn(at, ", ");

		if (n == strlen(option) && strncmp(at, option, n) == 0)
			return true;
		at += n;
	}
	return false;
}

static bool uses_heartbeat_agent(const struct resource_config *resource, const char *name)
{
	const char *agent = resource->type == &resource_ocf
				    ? ((const struct ocf_priv *)resource->priv)->agent
				    : NULL;

	return agent && strncmp(agent, "heartbeat:", 10) == 0 && strcmp(agent + 10, name) == 0;
}

static const char *get_configured_device(const struct resource_config *resource)
{
	if (resource->type == &resource_disk)
		return ((const struct disk_priv *)resource->priv)->device;
	return uses_heartbeat_agent(resource, "Filesystem") ? ocf_get_parameter(resource, "device")
							    : NULL;
}

/* ---- conditions ---- */

static bool is_read_only_bind(const struct config *, const struct resource_config *resource)
{
	return has_mount_option(resource, "bind") && has_mount_option(resource, "ro");
}

static bool is_block_mount(const struct config *, const struct resource_config *resource)
{
	static const char *const prefixes[] = {"/dev/",	    "UUID=",	  "LABEL=",
					       "PARTUUID=", "PARTLABEL=", "-U",
					       "-L",	    "--uuid",	  "--label"};
	const char *device = get_configured_device(resource);

	for (size_t i = 0; device && i < sizeof prefixes / sizeof *prefixes; i++)
		if (strncmp(device, prefixes[i], strlen(prefixes[i])) == 0)
			return !has_mount_option(resource, "bind");
	return false;
}

const char *ocf_get_mounted_device(const struct resource_config *resource)
{
	const char *device = get_configured_device(resource);

	return is_block_mount(NULL, resource) && !resource->everywhere &&
			       strncmp(device, "/dev/drbd", strlen("/dev/drbd")) != 0
		       ? device
		       : NULL;
}

static bool is_prefix_of_other_device(const struct config *config,
				      const struct resource_config *resource)
{
	const char *device = get_configured_device(resource);

	for (uint16_t i = 0; is_block_mount(config, resource) && i < config->n_resources; i++) {
		const char *other = get_configured_device(&config->resources[i]);

		if (other && strncmp(other, device, strlen(device)) == 0 && other[strlen(device)])
			return true;
	}
	return false;
}

static bool shares_squid_port(const struct config *config, const struct resource_config *resource)
{
	const char *port = ocf_get_parameter(resource, "squid_port");

	for (uint16_t i = 0; port && i < config->n_resources; i++) {
		const struct resource_config *other = &config->resources[i];
		const char *other_port = uses_heartbeat_agent(other, "Squid")
						 ? ocf_get_parameter(other, "squid_port")
						 : NULL;

		if (other != resource && other_port && strcmp(other_port, port) == 0)
			return true;
	}
	return false;
}

/*
 * Returns whether the resource is the default Postfix instance. The postfix agent then acts on all
 * instances of the node. Other instances are not looked for, because they may run outside the
 * cluster.
 */
static bool is_default_postfix(const struct config *, const struct resource_config *resource)
{
	const char *directory = ocf_get_parameter(resource, "config_dir");

	return !directory || !*directory || strcmp(directory, "/etc/postfix") == 0 ||
	       strcmp(directory, "/etc/postfix/") == 0;
}

static bool has_shutdown_mode(const struct config *, const struct resource_config *resource)
{
	return ocf_get_parameter(resource, "shutdown_mode") &&
	       !ocf_get_parameter(resource, "CRM_shutdown_mode");
}

/* ---- the table ---- */

#define TESTED_VERSIONS "4.12.0, 4.16.0"
#define USE_DISK	"Use type = \"disk\""

const struct ocf_fault ocf_faults[] = {
	{"Filesystem", TESTED_VERSIONS, is_block_mount,
	 "depending on the node's other mounts, the agent may overlook its own mount and leave it "
	 "mounted. The stop then fails, and the group cannot move",
	 USE_DISK},
	{"Filesystem", TESTED_VERSIONS, is_prefix_of_other_device,
	 "stopping it also unmounts every device whose name has this device as a prefix, such as "
	 "sdb10 for sdb1",
	 USE_DISK},
	{"Filesystem", TESTED_VERSIONS, is_read_only_bind,
	 "with the options bind and ro, it makes the whole source file system read-only, even "
	 "after the resource stops",
	 "Use a systemd mount unit"},
	{"IPsrcaddr", TESTED_VERSIONS, NULL,
	 "it rewrites the routes of the node, and these routes are lost if the address expires. "
	 "In version 4.12.0, the agent also fails to start if the gateway has the onlink flag",
	 "Set source = true in the floating IP instead"},
	{"iface-vlan", TESTED_VERSIONS, NULL,
	 "its stop action fails whenever its monitor action fails, for example when the link is "
	 "down, so the group cannot fail over",
	 "Create the VLAN in the network configuration of every node"},
	{"Squid", TESTED_VERSIONS, shares_squid_port,
	 "it identifies the Squid process by port number, so it can kill another Squid that "
	 "uses the same port on another address",
	 "Use type = \"systemd\" with one unit for each instance"},
	{"Squid", "4.16.0", NULL,
	 "with the defaults of Debian 13, it does not detect correctly whether Squid is running",
	 "Use type = \"systemd\" with unit = \"squid.service\""},
	{"named", "4.16.0", NULL,
	 "with the defaults of Debian 13, its monitor fails although the server is healthy",
	 "Use type = \"systemd\" with unit = \"named.service\""},
	{"nfsnotify", "4.12.0", NULL,
	 "it looks for NFSv3 clients in /var/lib/nfs/statd, which Debian does not use. It then "
	 "succeeds without notifying anyone, and the clients lose their locks in a failover",
	 "Replace it, nfsserver and exportfs with one resource of type = \"nfs\""},
	{"postfix", TESTED_VERSIONS, is_default_postfix,
	 "for the default instance, its commands apply to all instances on the node, so it can "
	 "stop the wrong instance or fail to stop the right instance",
	 "Use type = \"systemd\" with the unit of the instance"},
	{"rsyncd", TESTED_VERSIONS, NULL,
	 "after a crash of the server or the node, the stale PID file makes every start fail",
	 "Use type = \"systemd\" with unit = \"rsync.service\""},
	{"VirtualDomain", "4.12.0", has_shutdown_mode,
	 "it ignores shutdown_mode, so a guest that needs this mode is powered off when its stop "
	 "times out",
	 "Also set CRM_shutdown_mode, which the agent reads"},
	{.agent = NULL},
};

void ocf_check_faults(const struct config *config, uint16_t index, struct config_report *report)
{
	const struct resource_config *resource = &config->resources[index];

	for (const struct ocf_fault *fault = ocf_faults; fault->agent; fault++)
		if (uses_heartbeat_agent(resource, fault->agent) &&
		    (!fault->applies || fault->applies(config, resource)))
			config_warning(report, CONFIG_RESOURCE, resource,
				       "known fault of agent %s (resource-agents %s): %s. %s",
				       fault->agent, fault->versions, fault->effect, fault->advice);
}

/* As read in resource-agents 4.12.0: these use the kernel's tables, or look up a PID locally. */
bool ocf_monitor_reads_local_state(const struct resource_config *resource)
{
	const char *pidfile = ocf_get_parameter(resource, "pidfile");

	if (resource->everywhere)
		return false;
	if (uses_heartbeat_agent(resource, "anything"))
		return !pidfile || strncmp(pidfile, "/run/", 5) == 0 ||
		       strncmp(pidfile, "/var/run/", 9) == 0;
	return uses_heartbeat_agent(resource, "Filesystem") ||
	       uses_heartbeat_agent(resource, "IPaddr2") ||
	       uses_heartbeat_agent(resource, "apache") || uses_heartbeat_agent(resource, "nginx");
}
