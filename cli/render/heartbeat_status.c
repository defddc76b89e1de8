/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Derives the displayed state of each heartbeat path. A node knows the state of each of its own
 * links, but for other pairs of nodes it knows only whether they reach each other.
 */
#include "cli/render/render.h"

#include <string.h>

static const json_t *find_link(const json_t *server, unsigned int link)
{
	const json_t *row;

	field_each (row, server, "links")
		if (field_get_int(row, "link") == (json_int_t)link)
			break;
	return row;
}

unsigned int heartbeat_link_count(const json_t *status)
{
	const json_t *server;
	unsigned int n = 0;

	field_each (server, status, "nodes")
		for (unsigned int link = n; link < HEARTBEATS_MAX; link++)
			if (find_link(server, link))
				n = link + 1;
	return n;
}

static bool is_node_offline(const json_t *server)
{
	return field_equals(server, "status", "Offline") ||
	       field_equals(server, "status", "Unknown");
}

static const char *get_peer_link_status(const json_t *peer, unsigned int link)
{
	const json_t *row = find_link(peer, link);

	return row ? field_get_string(row, "status") : "Unused";
}

static bool peer_link_has_status(const json_t *peer, unsigned int link, const char *state)
{
	return strcmp(get_peer_link_status(peer, link), state) == 0;
}

/*
 * For one link: the number of online peers, and how many of them have a working or a failed
 * connection over it.
 */
struct links {
	size_t peers, good, bad;
};

static struct links count_peer_link_states(const json_t *status, const json_t *except,
					   unsigned int link)
{
	struct links n = {0};
	const json_t *peer;

	field_each (peer, status, "nodes") {
		if (peer == except || field_get_bool(peer, "self") || is_node_offline(peer))
			continue;
		n.peers++;
		n.good += peer_link_has_status(peer, link, "Normal");
		n.bad += peer_link_has_status(peer, link, "Error");
	}
	return n;
}

/*
 * Returns the status of a link based only on whether its local socket is open. This is the only
 * evidence available when no peer is online.
 */
static const char *get_link_socket_status(const json_t *status, unsigned int link)
{
	const json_t *server;
	bool used = false;

	field_each (server, status, "nodes") {
		if (peer_link_has_status(server, link, "Unused"))
			continue;
		if (field_get_bool(find_link(server, link), "open"))
			return "Normal";
		used = true;
	}
	return used ? "Error" : "Unused";
}

static const char *get_local_link_status(const json_t *status, unsigned int link)
{
	struct links n = count_peer_link_states(status, NULL, link);

	if (n.good > 0)
		return n.bad > 0 ? "Caution" : "Normal";
	return n.bad > 0 ? "Error" : get_link_socket_status(status, link);
}

static const char *get_lan_heartbeat_status(const json_t *status, const json_t *server,
					    unsigned int link)
{
	struct links others;

	if (is_node_offline(server))
		return render_normalize_status(field_get_string(server, "status"));
	if (field_get_bool(server, "self"))
		return get_local_link_status(status, link);
	/*
	 * If this node receives heartbeats from no peer on the link, the local end is probably at
	 * fault. In that case the peer's link is shown as "Caution" rather than "Error".
	 */
	others = count_peer_link_states(status, server, link);
	if (peer_link_has_status(server, link, "Error") && others.good == 0 && others.peers > 0)
		return "Caution";
	return render_normalize_status(get_peer_link_status(server, link));
}

/*
 * Returns whether `node` is configured without the link, which an empty address shows. A missing
 * address shows nothing. The local node's own address is in the rows of its peers.
 */
static bool lacks_link(const json_t *node, const json_t *peer, unsigned int link)
{
	const json_t *address = field_get_bool(node, "self")
					? json_object_get(find_link(peer, link), "address")
					: json_object_get(find_link(node, link), "peer_address");

	return json_is_string(address) && json_string_length(address) == 0;
}

/*
 * Returns the heartbeat map symbol for the path from `from` to `to`: 'o' if it works, 'x' if it has
 * failed, and '-' if it is unused or unknown. This is based on the latest report from node `from`.
 */
static char get_link_connectivity_symbol(const json_t *from, const json_t *to, unsigned int link)
{
	const json_t *number;

	if (is_node_offline(from))
		return '-';
	if (from == to)
		return 'o';
	field_each (number, field_get_object(from, "paths"), field_get_string(to, "name"))
		if (json_integer_value(number) == (json_int_t)link)
			return 'o';
	if (lacks_link(from, to, link) || lacks_link(to, from, link))
		return '-';
	return field_get_bool(from, "self") && peer_link_has_status(to, link, "Unused") ? '-' : 'x';
}

/* ---- BPF responders and the quorum disk ---- */

/*
 * Returns the status of a node's eBPF heartbeat responder on a link. It can be "Normal" for an
 * offline node, because the kernel replies even if the agent is dead.
 */
static const char *get_bpf_responder_status(const json_t *status, const json_t *server,
					    unsigned int link)
{
	const json_t *row = find_link(server, link);
	const char *state = row ? field_get_string(row, "responder_status") : "Unused";

	if (is_node_offline(server) && strcmp(state, "Normal") != 0)
		return render_normalize_status(field_get_string(server, "status"));
	if (field_get_bool(server, "self"))
		return field_equals(field_get_object(status, "ebpf"), "state", "on") ? "Normal"
										     : "Error";
	return render_normalize_status(state);
}

static const char *get_disk_heartbeat_status(const json_t *server)
{
	const char *state = field_get_string(server, "disk_status");

	return render_normalize_status(is_node_offline(server) && strcmp(state, "Normal") != 0
					       ? field_get_string(server, "status")
					       : state);
}

/* ---- All heartbeat types ---- */

bool heartbeat_get_by_index(const json_t *status, unsigned int number,
			    struct heartbeat_resource *ret)
{
	static const struct heartbeat_resource kinds[] = {
		{.kind = HEARTBEAT_LAN, .type = "lanhb", .comment = "LAN Heartbeat"},
		{.kind = HEARTBEAT_KERNEL,
		 .type = "lankhb",
		 .comment = "Kernel Mode LAN Heartbeat"},
		{.kind = HEARTBEAT_DISK, .type = "diskhb", .comment = "DISK Heartbeat"},
	};
	const json_t *kernel = field_get_object(status, "ebpf");
	const unsigned int links = heartbeat_link_count(status);
	const unsigned int n[] = {links,
				  kernel && !field_equals(kernel, "state", "off") ? links : 0,
				  field_get_object(status, "quorum_disk") ? 1 : 0};

	for (size_t k = 0; k < sizeof n / sizeof *n; number -= n[k++]) {
		if (number >= n[k])
			continue;
		*ret = kinds[k];
		ret->link = number;
		(void)snprintf(ret->name, sizeof ret->name, "%s%u", ret->type, number + 1);
		return true;
	}
	return false;
}

const char *heartbeat_get_status(const json_t *status, const json_t *server, unsigned int number)
{
	struct heartbeat_resource h;

	if (!heartbeat_get_by_index(status, number, &h) || h.kind == HEARTBEAT_DISK)
		return get_disk_heartbeat_status(server);
	return (h.kind == HEARTBEAT_LAN ? get_lan_heartbeat_status
					: get_bpf_responder_status)(status, server, h.link);
}

/*
 * For eBPF and disk heartbeats, a node knows only its own observations, so paths from other nodes
 * are shown as '-'.
 */
char heartbeat_map_symbol(const json_t *status, const json_t *from, const json_t *to,
			  unsigned int number)
{
	const char *state;

	if (number < heartbeat_link_count(status))
		return get_link_connectivity_symbol(from, to, number);
	if (from != to && !field_get_bool(from, "self"))
		return '-';
	state = heartbeat_get_status(status, to, number);
	if (strcmp(state, "Normal") == 0)
		return 'o';
	return strcmp(state, "Error") == 0 || strcmp(state, "Offline") == 0 ? 'x' : '-';
}
