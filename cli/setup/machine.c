/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Inspects the local machine for setup, and converts the result to and from JSON. */
#include "cli/setup/internal.h"

#include "include/config.h"
#include "include/net.h"

#include "lib/util/address.h"
#include "lib/util/hex.h"
#include "lib/util/hostname.h"
#include "lib/util/parse.h"
#include "lib/util/errmsg.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/route.h>
#include <stdio.h>
#include <string.h>

/* ---- addresses ---- */

static void add_machine_address(struct machine *machine, const struct machine_address *address)
{
	if (machine->n_addresses < ADDRESSES_MAX)
		machine->address[machine->n_addresses++] = *address;
}

static void collect_ipv4_address(struct machine *machine, const struct ifaddrs *i)
{
	const struct sockaddr_in *local = (const struct sockaddr_in *)i->ifa_addr,
				 *mask = (const struct sockaddr_in *)i->ifa_netmask;
	struct machine_address a = {0};

	if (!local || local->sin_family != AF_INET || !mask || !(i->ifa_flags & IFF_UP) ||
	    i->ifa_flags & IFF_LOOPBACK || strlen(i->ifa_name) >= sizeof a.interface ||
	    !inet_ntop(AF_INET, &local->sin_addr, a.text, sizeof a.text))
		return;
	memcpy(a.interface, i->ifa_name, strlen(i->ifa_name) + 1);
	a.prefix = (uint8_t)__builtin_popcount(mask->sin_addr.s_addr);
	add_machine_address(machine, &a);
}

/*
 * Adds the global IPv6 addresses from /proc/net/if_inet6. Each line, such as "fd00...01 02 40 00 80
 * eth0", holds the address, interface index, prefix length, scope, flags and interface name.
 * Temporary (RFC 8981) and unusable addresses are skipped.
 */
static void collect_ipv6_addresses(struct machine *machine)
{
	enum { GLOBAL = 0x00, NOT_MEANT = 0x01 | 0x08 | 0x20 | 0x40 };
	FILE *file = fopen("/proc/net/if_inet6", "re");
	char line[128], hex[33], interface[IF_NAMESIZE];
	unsigned int index, prefix, scope, flags;
	struct in6_addr local;

	while (file && fgets(line, sizeof line, file)) {
		struct machine_address a = {0};

		/* NOLINTNEXTLINE(cert-err34-c): the kernel wrote it */
		if (sscanf(line, "%32s %x %x %x %x %15s", hex, &index, &prefix, &scope, &flags,
			   interface) != 6 ||
		    scope != GLOBAL || flags & NOT_MEANT ||
		    hex_decode(hex, sizeof local, &local) < 0 ||
		    !inet_ntop(AF_INET6, &local, a.text, sizeof a.text))
			continue;
		a.prefix = (uint8_t)prefix;
		memcpy(a.interface, interface, sizeof interface);
		add_machine_address(machine, &a);
	}
	if (file)
		(void)fclose(file);
}

int machine_collect_addresses(struct machine *machine)
{
	struct ifaddrs *all = NULL;

	if (getifaddrs(&all) < 0)
		return -errno;
	for (const struct ifaddrs *i = all; i; i = i->ifa_next)
		collect_ipv4_address(machine, i);
	freeifaddrs(all);
	collect_ipv6_addresses(machine);
	return 0;
}

static int mark_addresses_sharing_a_device(struct machine *machine)
{
	int interfaces[ADDRESSES_MAX] = {0};
	char device[NET_DEVICE_SIZE];
	struct net *net = NULL;
	int r = net_new(&net);

	if (r < 0)
		return r;
	for (uint8_t i = 0; i < machine->n_addresses; i++) {
		struct sockaddr_storage address;

		if (address_parse(machine->address[i].text, &address) >= 0)
			interfaces[i] = net_interface_by_address(net, &address);
	}
	for (uint8_t i = 0; i < machine->n_addresses; i++)
		for (uint8_t k = 0; k < machine->n_addresses; k++)
			if (net_find_shared_device(net, interfaces[i], interfaces[k], device))
				machine->address[i].shares |= (uint16_t)(1U << k);
	(void)net_free(net);
	return 0;
}

void machine_find_gateway(char ret[INET6_ADDRSTRLEN], char ret_interface[IF_NAMESIZE])
{
	FILE *file = fopen("/proc/net/route", "re");
	unsigned int to, gateway, flags, metric, mask, best = UINT32_MAX;
	char line[256], interface[IF_NAMESIZE];

	*ret = *ret_interface = '\0';
	while (file && fgets(line, sizeof line, file)) {
		/* NOLINTNEXTLINE(cert-err34-c): the kernel wrote it */
		if (sscanf(line, "%15s %x %x %x %*s %*s %u %x", interface, &to, &gateway, &flags,
			   &metric, &mask) != 6 ||
		    to || mask || !(flags & RTF_GATEWAY) || metric >= best)
			continue;
		best = metric;
		(void)inet_ntop(AF_INET, &gateway, ret, INET6_ADDRSTRLEN);
		memcpy(ret_interface, interface, sizeof interface);
	}
	if (file)
		(void)fclose(file);
}

/* ---- this machine ---- */

static int read_host_name(struct machine *machine, char errmsg[SETUP_ERRMSG_SIZE])
{
	char host[HOSTNAME_SIZE] = "";

	if (hostname_get_node_name(host) < 0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -errno,
				  "this machine has no host name");
	if (parse_object_name(host) < 0 || strcmp(host, "localhost") == 0)
		return set_errmsg(
			errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
			"the host name \"%s\" is not a valid node name, which must consist "
			"of the characters A-Z a-z 0-9 _ - . and must not be localhost. To "
			"change it: hostnamectl set-hostname NAME",
			host);
	memcpy(machine->name, host, strlen(host) + 1);
	return 0;
}

/*
 * Returns whether the local configuration file marks this machine as removed from its cluster. Such
 * a machine may join that cluster again, or any other.
 */
static bool was_removed_from_cluster(void)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	struct config *config = NULL;
	char name[HOSTNAME_SIZE] = "";
	bool removed;

	if (!report || hostname_get_node_name(name) < 0 ||
	    config_load(SETUP_DIRECTORY "/" SETUP_CONFIG, &config, report) < 0)
		return false;
	removed = config_find_node(config, name) < 0 && config_find_node_slot(config, name) >= 0;
	(void)config_free(config);
	return removed;
}

int machine_inspect_local(bool require_unconfigured, struct machine *ret,
			  char errmsg[SETUP_ERRMSG_SIZE])
{
	int r;

	*ret = (struct machine){0};
	if (geteuid() != 0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EPERM,
				  "permission denied: run this command as root");
	if (require_unconfigured && access(SETUP_DIRECTORY "/" SETUP_CONFIG, F_OK) == 0 &&
	    !was_removed_from_cluster())
		return set_errmsg(
			errmsg, SETUP_ERRMSG_SIZE, -EEXIST,
			"this machine is already in a cluster: " SETUP_DIRECTORY "/" SETUP_CONFIG
			" exists. To change that cluster: "
			"holdfast config apply. To start over, stop holdfast and rename the file");
	r = machine_collect_addresses(ret);
	if (r < 0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, r, "cannot read the addresses: %s",
				  strerror(-r));
	if (ret->n_addresses == 0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -ENETDOWN,
				  "no interface has an address. Connect this machine to a network");
	r = mark_addresses_sharing_a_device(ret);
	if (r < 0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, r, "cannot read the interfaces: %s",
				  strerror(-r));
	return read_host_name(ret, errmsg);
}

bool machine_has_address(const struct machine *machine, const char *address)
{
	for (uint8_t i = 0; i < machine->n_addresses; i++)
		if (strcmp(machine->address[i].text, address) == 0)
			return true;
	return false;
}

/* ---- JSON for the other machine ---- */

static json_t *identity_to_json(const struct fence_identity *identity)
{
	char uuid[2 * FENCE_UUID_SIZE + 1];

	hex_encode(identity->uuid, FENCE_UUID_SIZE, uuid);
	return json_pack("[s, I, I]", uuid, (json_int_t)identity->serials[0],
			 (json_int_t)identity->serials[1]);
}

static struct fence_identity identity_from_json(const json_t *json)
{
	struct fence_identity identity =
		fence_identity_parse(json_string_value(json_array_get(json, 0)) ?: "", "", "");

	for (size_t i = 0; i < 2; i++)
		identity.serials[i] = (uint64_t)json_integer_value(json_array_get(json, i + 1));
	return identity;
}

json_t *machine_to_json(const struct machine *machine)
{
	json_t *addresses = json_array();

	for (uint8_t i = 0; i < machine->n_addresses; i++) {
		const struct machine_address *a = &machine->address[i];

		(void)json_array_append_new(addresses,
					    json_pack("{s:s, s:i, s:s, s:i}", "address", a->text,
						      "prefix", a->prefix, "interface",
						      a->interface, "shares", a->shares));
	}
	return json_pack("{s:s, s:b, s:o, s:o, s:b, s:b, s:o}", "name", machine->name, "witness",
			 machine->witness, "addresses", addresses, "bmc",
			 bmc_to_json(&machine->bmc), "physical", machine->is_physical, "watchdog",
			 machine->has_watchdog, "identity", identity_to_json(&machine->identity));
}

static int address_from_json(const json_t *json, struct machine_address *ret)
{
	const char *text, *interface;
	struct sockaddr_storage address;
	int prefix, shares;

	if (json_unpack((json_t *)json, "{s:s, s:i, s:s, s:i}", "address", &text, "prefix", &prefix,
			"interface", &interface, "shares", &shares) < 0 ||
	    strlen(text) >= sizeof ret->text || strlen(interface) >= sizeof ret->interface ||
	    address_parse(text, &address) < 0 || prefix < 0 || prefix > 128)
		return -EINVAL;
	*ret = (struct machine_address){.prefix = (uint8_t)prefix, .shares = (uint16_t)shares};
	memcpy(ret->text, text, strlen(text) + 1);
	memcpy(ret->interface, interface, strlen(interface) + 1);
	return 0;
}

int machine_from_json(const json_t *json, struct machine *ret)
{
	const json_t *addresses = json_object_get(json, "addresses");
	const char *name = json_string_value(json_object_get(json, "name"));
	size_t n = json_array_size(addresses);

	*ret = (struct machine){.witness = json_is_true(json_object_get(json, "witness")),
				.is_physical = json_is_true(json_object_get(json, "physical")),
				.has_watchdog = json_is_true(json_object_get(json, "watchdog")),
				.identity = identity_from_json(json_object_get(json, "identity")),
				.n_addresses = (uint8_t)n};
	if (!name || parse_object_name(name) < 0 || n == 0 || n > ADDRESSES_MAX)
		return -EINVAL;
	memcpy(ret->name, name, strlen(name) + 1);
	for (size_t i = 0; i < n; i++)
		if (address_from_json(json_array_get(addresses, i), &ret->address[i]) < 0)
			return -EINVAL;
	return bmc_from_json(json_object_get(json, "bmc"), &ret->bmc);
}
