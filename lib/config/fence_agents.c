/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What "off" means for each fence agent of ClusterLabs. This is the only such table: the
 * configuration check and the fence process use it, the importer gets it from `holdfast-tool
 * fence-agents`, and a test compares docs/fence-agents.md with it.
 *
 * The installed version is not consulted, because it may differ between the nodes.
 */
#include "include/fence_agents.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define DEBIAN_12      "4.12.1"
#define DEBIAN_13      "4.16.0"
#define NOT_IN_DEBIAN  "none"
#define INSTEAD_OF_SBD "Use a quorum disk and a watchdog; see QUORUM DISK in holdfast.conf(5)"

const struct fence_known_agent fence_known_agents[] = {
	{"fence_idrac, fence_ilo3, fence_ilo4, fence_ilo5, fence_imm, fence_ipmilan, "
	 "fence_ipmilanplus",
	 FENCE_OFF_POWER, DEBIAN_12, "reads the chassis power over IPMI", NULL},
	{"fence_redfish", FENCE_OFF_POWER, DEBIAN_12, "reads off only for the power state Off",
	 NULL},
	{"fence_alom, fence_drac, fence_drac5, fence_ilo, fence_ilo2, fence_ilo3_ssh, "
	 "fence_ilo4_ssh, fence_ilo5_ssh, fence_ilo_mp, fence_ilo_ssh, fence_rsa, fence_rsb",
	 FENCE_OFF_POWER, DEBIAN_12, "reads the power state from the management controller", NULL},
	{"fence_ibmblade, fence_ilo_moonshot, fence_intelmodular, fence_hds_cb", FENCE_OFF_POWER,
	 DEBIAN_12, "reads the power state from the enclosure", NULL},
	{"fence_bladecenter, fence_hpblade", FENCE_OFF_POWER, DEBIAN_12,
	 "reads the power state from the enclosure; with missing_as_off, a blade that is not "
	 "found reads off",
	 NULL},
	{"fence_apc, fence_apc_snmp, fence_cdu, fence_eaton_snmp, "
	 "fence_emerson, fence_eps, fence_ipdu, fence_lindypdu, fence_netio, fence_powerman, "
	 "fence_raritan, fence_raritan_px3, fence_tripplite_snmp, fence_wti",
	 FENCE_OFF_POWER, DEBIAN_12, "reads the state of a PDU outlet", NULL},
	{"fence_eaton_ssh", FENCE_OFF_POWER, DEBIAN_13, "reads the state of a PDU outlet", NULL},

	{"fence_aliyun, fence_aws, fence_ecloud, fence_gce, fence_ibm_powervs, fence_ibm_vpc, "
	 "fence_openstack",
	 FENCE_OFF_VM_STOPPED, DEBIAN_12, "reads off if the cloud reports the instance as stopped",
	 NULL},
	{"fence_azure_arm", FENCE_OFF_VM_STOPPED, DEBIAN_12,
	 "reads off for a stopped or deallocated instance; network_fencing is rejected", NULL},
	{"fence_docker", FENCE_OFF_VM_STOPPED, DEBIAN_12,
	 "reads off for a container that is not running; a paused container reads on", NULL},
	{"fence_kubevirt", FENCE_OFF_VM_STOPPED, DEBIAN_12,
	 "reads off if the virtual machine has no instance", NULL},
	{"fence_ldom", FENCE_OFF_VM_STOPPED, DEBIAN_12, "reads off for a domain in the state bound",
	 NULL},
	{"fence_rhevm, fence_xenapi", FENCE_OFF_VM_STOPPED, DEBIAN_12,
	 "reads off for a stopped guest; a suspended guest reads on", NULL},

	{"fence_virsh", FENCE_OFF_AMBIGUOUS, DEBIAN_12,
	 "reads off for a guest that is suspended, saved or shutting down, or has migrated to "
	 "another host",
	 "Use fence_holdfast_libvirt"},
	{"fence_virt, fence_xvm", FENCE_OFF_AMBIGUOUS, DEBIAN_12,
	 "reads off for a guest that is saved or not found", NULL},
	{"fence_pve", FENCE_OFF_AMBIGUOUS, DEBIAN_12,
	 "reads off for the status stopped, which a guest that is suspended to disk has too",
	 "Use fence_holdfast_proxmox"},
	{"fence_vmware_rest, fence_vmware, fence_vmware_soap, fence_vmware_vcloud",
	 FENCE_OFF_AMBIGUOUS, DEBIAN_12, "reads off for a suspended guest", NULL},
	{"fence_vbox", FENCE_OFF_AMBIGUOUS, DEBIAN_12, "reads off for a saved guest", NULL},
	{"fence_skalar", FENCE_OFF_AMBIGUOUS, DEBIAN_12,
	 "reads off for a guest that is suspended or starting, or whose host is offline", NULL},
	{"fence_ovm", FENCE_OFF_AMBIGUOUS, DEBIAN_13, "reads off for a suspended guest", NULL},
	{"fence_nutanix_ahv", FENCE_OFF_AMBIGUOUS, DEBIAN_13, "reads off for a paused guest", NULL},
	{"fence_lpar", FENCE_OFF_AMBIGUOUS, DEBIAN_12,
	 "reads off for most states other than Running, such as those of a migration", NULL},
	{"fence_ibmz", FENCE_OFF_AMBIGUOUS, DEBIAN_12,
	 "reads off for every state other than active or operating", NULL},
	{"fence_zvmip", FENCE_OFF_AMBIGUOUS, DEBIAN_12, "reads off for a guest that is not found",
	 NULL},
	{"fence_amt", FENCE_OFF_AMBIGUOUS, DEBIAN_12, "reads off for every sleep state", NULL},
	{"fence_ironic", FENCE_OFF_AMBIGUOUS, DEBIAN_12,
	 "reads the state that Ironic has recorded, and not the machine", NULL},
	{"fence_cisco_ucs", FENCE_OFF_AMBIGUOUS, DEBIAN_12,
	 "reads off for every power state other than on, such as unknown or degraded", NULL},
	{"fence_cyberpower_ssh", FENCE_OFF_AMBIGUOUS, DEBIAN_12,
	 "reads the state of another outlet on a PDU with more than nine outlets", NULL},

	{"fence_scsi, fence_mpath", FENCE_OFF_STORAGE, DEBIAN_12,
	 "removes the reservation key of the node",
	 "Set reservation = true in resources of type \"disk\""},
	{"fence_brocade, fence_cisco_mds, fence_sanbox2", FENCE_OFF_STORAGE, DEBIAN_12,
	 "disables a Fibre Channel port", NULL},
	{"fence_ifmib", FENCE_OFF_STORAGE, DEBIAN_12,
	 "disables a switch port, which must be the only path to the storage", NULL},

	{"fence_sbd", FENCE_OFF_NOTHING, DEBIAN_12,
	 "reads back its own message, even if no sbd daemon acts on it", INSTEAD_OF_SBD},
	{"fence_watchdog", FENCE_OFF_NOTHING, NOT_IN_DEBIAN,
	 "relies on Pacemaker and sbd to reset the node", INSTEAD_OF_SBD},
	{"fence_compute, fence_evacuate", FENCE_OFF_NOTHING, DEBIAN_12,
	 "only changes the records of OpenStack Nova", NULL},
	{"fence_kdump", FENCE_OFF_NOTHING, DEBIAN_12,
	 "only waits for a message from a crash kernel", NULL},
	{"fence_crosslink", FENCE_OFF_NOTHING, DEBIAN_12,
	 "reads off whenever a ping is not answered", NULL},
	{"fence_heuristics_ping", FENCE_OFF_NOTHING, DEBIAN_12, "only pings other hosts", NULL},
	{"fence_dummy", FENCE_OFF_NOTHING, DEBIAN_12, "only writes a file", NULL},
	{"fence_ack_manual", FENCE_OFF_NOTHING, DEBIAN_12, "only asks an administrator", NULL},
	{"fence_ovh, fence_rcd_serial", FENCE_OFF_NOTHING, DEBIAN_12,
	 "resets the machine and has no action to read its state", NULL},
	{"fence_aws_vpc_net", FENCE_OFF_NOTHING, NOT_IN_DEBIAN, "only blocks network access",
	 "Use fence_aws"},

	{.names = NULL},
};

static bool list_has_name(const char *list, const char *name)
{
	for (; *list; list += strspn(list, ", ")) {
		size_t n = strcspn(list, ",");

		if (n == strlen(name) && strncmp(list, name, n) == 0)
			return true;
		list += n;
	}
	return false;
}

const struct fence_known_agent *fence_agent_find(const struct fence_device_config *device)
{
	const char *slash = device->agent ? strrchr(device->agent, '/') : NULL;
	const char *name = slash ? slash + 1 : device->agent;

	for (const struct fence_known_agent *known = fence_known_agents; name && known->names;
	     known++)
		if (list_has_name(known->names, name))
			return known;
	return NULL;
}

bool fence_agent_off_means(const struct fence_device_config *device, enum fence_off_meaning off)
{
	const struct fence_known_agent *known = fence_agent_find(device);

	return known && known->off == off;
}

const struct fence_device_config *fence_level_blind_device(const struct config *config,
							   uint8_t node, uint8_t level)
{
	const struct fence_level_config *l = &config->nodes[node].fence[level];

	for (uint8_t i = 0; i < l->n_devices; i++) {
		const struct fence_device_config *device =
			&config->fencing.devices[l->devices[i].device];

		if (fence_agent_off_means(device, FENCE_OFF_AMBIGUOUS) &&
		    !config_fence_agent_is(device, "fence_vmware_rest"))
			return device;
	}
	return NULL;
}

bool fence_agent_is_rejected(const struct fence_device_config *device,
			     char ret[FENCE_REJECTION_SIZE])
{
	const struct fence_known_agent *known = fence_agent_find(device);

	if (!known || known->off != FENCE_OFF_NOTHING)
		return false;
	(void)snprintf(ret, FENCE_REJECTION_SIZE,
		       "the fence agent %s, so it cannot confirm that a node is off. %s",
		       known->behaviour,
		       known->advice ? known->advice : "Use a power fencing agent");
	return true;
}

/* ---- switches ---- */

/* The library removes trailing blanks and a pair of quotes before it compares a value. */
static bool value_is_one_of(const char *value, const char *const words[4])
{
	size_t n = strlen(value);

	while (n > 0 && isspace((unsigned char)value[n - 1]))
		n--;
	if (n >= 2 && value[0] == '"' && value[n - 1] == '"') {
		value++;
		n -= 2;
	}
	for (size_t i = 0; i < 4; i++)
		if (n == strlen(words[i]) && strncasecmp(value, words[i], n) == 0)
			return true;
	return false;
}

bool fence_value_is_true(const char *value)
{
	static const char *const words[] = {"1", "yes", "on", "true"};

	return value_is_one_of(value, words);
}

bool fence_value_is_false(const char *value)
{
	static const char *const words[] = {"0", "no", "off", "false"};

	return value_is_one_of(value, words);
}

bool fence_pair_sets(const char *pair, const char *name)
{
	for (; *name; name++, pair++)
		if ((*pair == '-' ? '_' : *pair) != (*name == '-' ? '_' : *name))
			return false;
	return *pair == '=';
}

bool fence_switch_is_set(const struct fence_device_config *device, const char *name)
{
	for (char *const *pair = device->parameters; pair && *pair; pair++)
		if (fence_pair_sets(*pair, name) && !fence_value_is_false(*pair + strlen(name) + 1))
			return true;
	return false;
}
