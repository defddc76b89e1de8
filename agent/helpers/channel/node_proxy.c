/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The proxy between nodes (docs/design/channel.md). A local client names a target node. An outbound
 * relay process connects to that node, where an inbound relay process connects to holdfastd. The
 * listener for both directions is at the end of this file.
 */
#include "lib/proxy/proxy.h"

#include "include/ipc/tcp.h"
#include "lib/util/address.h"
#include "lib/util/login.h"
#include "lib/util/node_match.h"

#include <errno.h>
#include <string.h>

struct node_proxy {
	/* The listener, with one port per heartbeat link, followed by the local socket. */
	struct proxy proxy;
	struct proxy_settings settings, new_settings;
	struct varlink_groups groups;
	struct varlink_listener clients;
};
_Static_assert(LINKS_MAX < PROXY_PORTS, "a port for each link, and one more");

static const char *get_node_name(const struct node_proxy *channel, uint8_t node)
{
	return node < channel->settings.n_nodes ? channel->settings.node[node].name : "?";
}

/* Returns the index of the node that has this name or address, or -ENOENT. */
static int find_target_node(const struct proxy_settings *s, const char *target)
{
	struct sockaddr_storage address = {0};
	struct node_match match = {.typed = target};

	for (uint8_t n = 0; n < s->n_nodes; n++)
		node_match_offer(&match, s->node[n].name, n);
	if (node_match_get(&match) >= 0)
		return node_match_get(&match);
	if (address_parse(target, &address) < 0)
		return -ENOENT;
	for (uint8_t n = 0; n < s->n_nodes; n++)
		for (uint8_t i = 0; i < s->n_links; i++)
			if (address_equal(&s->node[n].link[i], &address))
				return n;
	return -ENOENT;
}

/* ---- Outbound: from a local client to the target node ---- */

/*
 * Opens a TLS connection to the target node over one link. Returns 0, -EACCES if the node rejects
 * the key, or another -errno.
 */
static int connect_via_link(struct relay *relay, uint8_t link, const struct proxy_secret *secret)
{
	const struct proxy_settings *s = &relay->channel->settings;
	const struct proxy_node *server = &s->node[relay->slot->node];
	/*
	 * Bind to our address on the same link, because the peer identifies this node by the source
	 * address.
	 */
	struct sockaddr_storage from = s->node[s->self].link[link], to = server->link[link];
	struct tls_key key = {.unknown = "the peer rejected the cluster key. Check that both nodes "
					 "have the same key file and node names"};
	char address[PROXY_ADDRESS_SIZE], target[2 * PROXY_ADDRESS_SIZE];
	int r;

	address_set_port(&to, s->port);
	address_set_port(&from, 0);
	r = relay_connect_tcp(relay, &from, &to);
	if (r >= 0) {
		proxy_format_psk_identity(secret, relay->proxy->name, server->name, key.identity);
		proxy_derive_psk(secret, relay->proxy->name, server->name, key.bytes);
		r = tls_connect(relay, &key);
		explicit_bzero(key.bytes, sizeof key.bytes);
		if (r >= 0)
			return 0;
		r = r == -ETIMEDOUT ? r : -EACCES;
	}
	proxy_format_address(&to, address);
	(void)snprintf(target, sizeof target, "link %u (%s)", link + 1U, address);
	relay_record_failed_attempt(relay, target);
	return r;
}

/*
 * Connects to the target node and returns whether that succeeded. Tries each link with each local
 * key, because during a key rotation the peer may have only the old key.
 */
static bool connect_to_node(struct relay *relay, const char *name)
{
	const struct proxy_settings *s = &relay->channel->settings;

	for (unsigned int k = 0; k < 2U * s->n_links; k++) {
		const uint8_t link = (uint8_t)(k < s->n_links ? k : k - s->n_links);
		const bool is_dead = s->dead_links[relay->slot->node] >> link & 1;
		int r = -EACCES;

		if (is_dead != (k >= s->n_links))
			continue; /* The second pass tries the dead links. */
		if (!s->node[s->self].link[link].ss_family ||
		    !s->node[relay->slot->node].link[link].ss_family)
			continue; /* A witness may lack a link. */
		for (uint8_t i = 0; i < s->n_secrets && r == -EACCES; i++)
			r = connect_via_link(relay, link, &s->secret[i]);
		if (r >= 0)
			return true;
	}
	proxy_log_ratelimited(&relay->proxy->shared->locals, LOG_LEVEL_NOTICE,
			      "channel: cannot reach holdfastd on %s: %s", name, relay->attempts);
	relay_send_error(relay, "unreachable", "cannot reach holdfastd on %s: %s", name,
			 relay->attempts);
	return false;
}

/*
 * Returns whether this client is read-only and the connection limit for read-only clients to the
 * target node has been reached. The limit keeps such clients from using all the connections that
 * the peer accepts from this node.
 */
static bool is_reader_limit_reached(const struct relay *relay)
{
	unsigned int n = 0;

	for (size_t i = 0; i < PROXY_SLOTS; i++) {
		const struct conn_slot *p = &relay->proxy->shared->slot[i];

		n += p != relay->slot && p->state == SLOT_STARTED && p->kind == RELAY_DIAL &&
		     p->node == relay->slot->node && p->peer.access == VARLINK_ACCESS_VIEW;
	}
	return relay->open.access == VARLINK_ACCESS_VIEW && n >= PROXY_READERS_NODE_MAX;
}

/*
 * Reads the target that the client names. Returns false if the client was rejected or has
 * disconnected.
 */
static bool read_target_name(struct relay *relay, char name[PROXY_TARGET_SIZE])
{
	char *line = NULL;
	ssize_t n = relay_read_line(relay, &relay->local, '\n', &line);

	/* For other users the prefix remains, and makes the name invalid. */
	if (n >= 0 && relay->open.uid == 0 &&
	    strncmp(line, TCP_TARGET_PREFIX, strlen(TCP_TARGET_PREFIX)) == 0) {
		relay->to_tcp_helper = true;
		line += strlen(TCP_TARGET_PREFIX);
		n -= (ssize_t)strlen(TCP_TARGET_PREFIX);
	}
	if (n == -ETIMEDOUT)
		relay_send_error(relay, "protocol", "timed out waiting for the request");
	else if (n == -EMSGSIZE)
		relay_send_error(relay, "protocol", "the request line is too long");
	else if (n >= 0 && line_parse_target(line, (size_t)n, name) < 0)
		relay_send_error(relay, "protocol", "invalid node name or address");
	else if (n >= 0 && relay_queue_length(&relay->local.in) > 0)
		relay_send_error(relay, "protocol",
				 "the client sent more data "
				 "without waiting for the reply");
	else
		return n >= 0;
	return false;
}

/*
 * Sends the user's login name, which only this node can look up, ahead of the user's own calls. The
 * call is one-way, because the user's client expects replies only to its own calls.
 */
static void forward_with_login(struct relay *relay)
{
	const struct varlink_peer *peer = &relay->slot->peer;
	uid_t uid = login_find_uid(peer->pid, peer->uid);
	char name[LOGIN_SIZE];

	if (uid != 0 && peer->access > VARLINK_ACCESS_VIEW && !relay->to_tcp_helper) {
		login_look_up_name(uid, name);
		if (relay_send_json(relay, &relay->remote,
				    json_pack("{s:s, s:b, s:{s:s}}", "method",
					      VARLINK_INTERFACE "SetLogin", "oneway", 1,
					      "parameters", "name", name)) < 0) {
			relay_send_error(relay, "unreachable", "the node closed the connection");
			return;
		}
	}
	relay_forward_until_closed(relay);
}

/*
 * Tells the remote node which user the connection is for. An error reply is passed to the client
 * unchanged.
 */
static void open_remote_session(struct relay *relay, const char *name)
{
	char line[PROXY_LINE_MAX], *reply = NULL;
	ssize_t n;
	int r;

	(void)line_format_open_request(&relay->open, line);
	n = relay_exchange_line(relay, relay->to_tcp_helper ? PROXY_TCP_REQUEST "\n" : line,
				&reply);
	r = n < 0 ? (int)n : line_parse_reply(reply, (size_t)n);
	if (r == -ETIMEDOUT) {
		relay_send_error(relay, "timeout", "holdfastd on %s is not responding", name);
	} else if (n < 0) {
		relay_send_error(relay, "unreachable", "%s closed the connection", name);
	} else if (r == -EINVAL) {
		relay_send_error(relay, "protocol", "%s sent an invalid reply", name);
	} else if (r < 0) {
		reply[n] = '\n';
		(void)relay_send_all(relay, &relay->local, reply, (size_t)n + 1);
	} else {
		forward_with_login(relay);
	}
}

static bool has_address(const struct proxy_settings *s, uint8_t node)
{
	for (uint8_t link = 0; link < s->n_links; link++)
		if (s->node[node].link[link].ss_family)
			return true;
	return false;
}

static void run_outbound_relay(struct relay *relay)
{
	const struct node_proxy *channel = relay->channel;
	const struct varlink_peer *peer = &relay->slot->peer;
	char name[PROXY_TARGET_SIZE];
	int node;

	relay->open = (struct proxy_open_request){.access = peer->access, .uid = peer->uid};
	relay->origin = relay->proxy->name;
	relay_set_timeout(relay, PROXY_LINE_US);
	if (!read_target_name(relay, name))
		return;
	node = find_target_node(&channel->settings, name);
	if (node < 0 || (relay->to_tcp_helper && node == channel->settings.self)) {
		relay_send_error(relay, "no-such-node",
				 "there is no node with the name or address '%s'", name);
		return;
	}
	relay->slot->node = (uint8_t)node;
	if (node == channel->settings.self) {
		if (relay_connect_agent(relay, &relay->remote))
			forward_with_login(relay);
	} else if (!has_address(&channel->settings, (uint8_t)node)) {
		relay_send_error(relay, "no-such-node",
				 "node %s is a witness, which takes no commands from the cluster. "
				 "Run the command on another node",
				 name);
	} else if (is_reader_limit_reached(relay)) {
		relay_send_error(relay, "busy", "read-only users have too many connections to %s",
				 name);
	} else if (connect_to_node(relay, get_node_name(channel, relay->slot->node))) {
		open_remote_session(relay, get_node_name(channel, relay->slot->node));
	}
}

/* ---- Inbound: no data reaches holdfastd until the peer has authenticated ---- */

static void log_rejected_connection(const struct relay *relay, const char *reason)
{
	proxy_log_ratelimited(&relay->proxy->shared->members, LOG_LEVEL_WARNING,
			      "channel: connection from %s (%s) refused: %s",
			      get_node_name(relay->channel, relay->slot->node),
			      relay->slot->address, reason);
}

/*
 * Sets relay->errmsg to explain why the peer's TLS PSK identity matches no local key. The identity
 * is untrusted, so only the key ID in it is shown.
 */
static void describe_unknown_identity(struct relay *relay, const char *identity, size_t size)
{
	static const char prefix[] = "hf1:";
	const size_t n = sizeof prefix - 1;
	char number[9] = "", *end = number;
	unsigned long id = 0;

	if (size >= n + 8 && memcmp(identity, prefix, n) == 0) {
		memcpy(number, identity + n, 8);
		id = strtoul(number, &end, 16);
	}
	if (end != number + 8)
		(void)snprintf(relay->errmsg, sizeof relay->errmsg,
			       "the peer is not holdfastd, or runs a different version");
	else if (id == relay->channel->settings.secret[0].id)
		(void)snprintf(relay->errmsg, sizeof relay->errmsg,
			       "the peer has cluster key %08lx, but its node names or cluster "
			       "name do not match",
			       id);
	else
		(void)snprintf(relay->errmsg, sizeof relay->errmsg,
			       "the peer uses the key %08lx, which is not in the local key file",
			       id);
}

static int find_node_psk(struct relay *relay, const char *identity, size_t n,
			 uint8_t ret[PROXY_SECRET_BYTES])
{
	const struct node_proxy *channel = relay->channel;
	const char *client = get_node_name(channel, relay->slot->node);
	char ours[PROXY_IDENTITY_SIZE];

	for (uint8_t i = 0; i < channel->settings.n_secrets; i++) {
		const struct proxy_secret *secret = &channel->settings.secret[i];

		proxy_format_psk_identity(secret, client, channel->proxy.name, ours);
		if (n != strlen(ours) || memcmp(identity, ours, n) != 0)
			continue;
		proxy_derive_psk(secret, client, channel->proxy.name, ret);
		return 0;
	}
	describe_unknown_identity(relay, identity, n);
	return -ENOENT;
}

/*
 * Returns whether `node` may open another inbound connection. `open` holds the current number of
 * connections from each node. Each node has some reserved slots. Once a node's reserved slots are
 * in use, the node may take only slots that are not reserved for other nodes.
 */
bool proxy_admits_node(const uint8_t open[NODES_MAX], uint8_t n_nodes, uint8_t self, uint8_t node)
{
	unsigned int taken = 0;

	if (open[node] >= PROXY_INBOUND_NODE_MAX)
		return false;
	if (open[node] < PROXY_INBOUND_NODE_RESERVED)
		return true;
	for (uint8_t n = 0; n < n_nodes; n++) {
		bool other = n != node && n != self;

		taken += other && open[n] < PROXY_INBOUND_NODE_RESERVED
				 ? PROXY_INBOUND_NODE_RESERVED
				 : open[n];
	}
	return taken < PROXY_INBOUND_MAX;
}

/*
 * Claims a slot for an inbound connection. Returns false if the node has too many connections. The
 * process marks its own slot before it counts the used slots, so that two processes cannot both
 * take the last free slot.
 */
static bool claim_inbound_slot(const struct relay *relay)
{
	const struct proxy_settings *s = &relay->channel->settings;
	uint8_t open[NODES_MAX] = {0};

	relay->slot->state = SLOT_AUTHENTICATED;
	for (size_t i = 0; i < PROXY_SLOTS; i++) {
		const struct conn_slot *p = &relay->proxy->shared->slot[i];

		if (p != relay->slot && p->kind == RELAY_ACCEPT && p->state == SLOT_AUTHENTICATED)
			open[p->node]++;
	}
	return proxy_admits_node(open, s->n_nodes, s->self, relay->slot->node);
}

/*
 * Reads the line that names the user. Returns false if the peer was rejected or has disconnected.
 */
static bool read_open_request(struct relay *relay)
{
	char *line = NULL;
	ssize_t n = relay_read_line(relay, &relay->remote, '\n', &line);
	bool tcp = n == (ssize_t)strlen(PROXY_TCP_REQUEST) && strcmp(line, PROXY_TCP_REQUEST) == 0;
	int r = n < 0 ? (int)n : tcp ? 0 : line_parse_open_request(line, (size_t)n, &relay->open);
	const char *errmsg = r == -EMSGSIZE	     ? "the request line is too long"
			     : r == -EPROTONOSUPPORT ? "protocol version mismatch"
			     : n >= 0 && r < 0	     ? "the request line is malformed"
						     : NULL;

	relay->to_tcp_helper = tcp;
	if (errmsg) {
		log_rejected_connection(relay, errmsg);
		relay_send_error(relay, "protocol", "%s", errmsg);
	} else if (n == -ETIMEDOUT) {
		log_rejected_connection(relay, "timed out waiting for the request");
	} else if (n >= 0 && relay_queue_length(&relay->remote.in) > 0) {
		relay_send_error(relay, "protocol",
				 "the client sent more data "
				 "without waiting for the reply");
	} else {
		return n >= 0;
	}
	return false;
}

/* Connects to the local holdfast-tcp, and tells it which node is at the other end. */
static bool connect_tcp_helper(struct relay *relay)
{
	char path[PROXY_PATH_SIZE + sizeof TCP_SOCKET_SUFFIX];
	struct sockaddr_un address;
	int r;

	(void)snprintf(path, sizeof path, "%s" TCP_SOCKET_SUFFIX, relay->proxy->agent_socket);
	r = varlink_make_address(path, &address);
	if (r >= 0)
		r = relay->local.fd = endpoint_start_connect(NULL, &address, sizeof address);
	if (r >= 0)
		r = relay_send_all(relay, &relay->local, (const char *)&relay->slot->node, 1);
	if (r < 0)
		relay_send_error(relay, "agent", "cannot reach " TCP_PROGRAM " on %s: %s",
				 relay->proxy->name, strerror(-r));
	return r >= 0;
}

static void run_inbound_relay(struct relay *relay)
{
	relay->origin = get_node_name(relay->channel, relay->slot->node);
	if (tcp_enable_keepalive(relay->remote.fd) < 0)
		return; /* The peer has disconnected. */
	if (tls_accept(relay, find_node_psk) < 0) {
		log_rejected_connection(relay, relay->errmsg);
	} else if (!claim_inbound_slot(relay)) {
		relay_send_error(relay, "busy", "%s has too many connections from %s",
				 relay->proxy->name, relay->origin);
	} else {
		relay_set_timeout(relay, PROXY_LINE_US);
		if (read_open_request(relay) &&
		    (relay->to_tcp_helper ? connect_tcp_helper(relay)
					  : relay_connect_agent(relay, &relay->local)))
			relay_forward_until_closed(relay);
	}
}

/* ---- Admission: unauthorized connections are rejected before forking ---- */

/*
 * Starts a relay process for an inbound connection. The sending node is identified by its address
 * on this link, and connections from other addresses are closed.
 */
static int accept_node_connection(struct proxy *proxy, size_t link, int fd,
				  const struct sockaddr_storage *from)
{
	const struct proxy_settings *s = &((struct node_proxy *)proxy)->settings;
	struct conn_slot info = {.kind = RELAY_ACCEPT};

	proxy_format_address(from, info.address);
	for (info.node = 0; info.node < s->n_nodes; info.node++)
		if (info.node != s->self && address_equal(from, &s->node[info.node].link[link])) {
			proxy_limit_handshakes(proxy, &info);
			return relay_spawn(proxy, fd, &info, run_inbound_relay);
		}
	(void)close(fd);
	proxy_log_ratelimited(
		&proxy->shared->unknown_peers, LOG_LEVEL_WARNING,
		"channel: connection from %s refused: not the address of a peer on link %zu",
		info.address, link + 1);
	return 0;
}

bool proxy_admits_client(const struct client_counts *counts, const struct varlink_peer *peer)
{
	if (peer->uid == 0)
		return counts->all < PROXY_CLIENTS_MAX;
	if (peer->access == VARLINK_ACCESS_VIEW && counts->readers >= PROXY_READERS_MAX)
		return false;
	/*
	 * Administrators are exempt from the per-user limit, because applying a configuration needs
	 * a connection to every node.
	 */
	return (counts->same < PROXY_CLIENTS_UID_MAX || peer->access == VARLINK_ACCESS_ADMIN) &&
	       counts->others < PROXY_CLIENTS_MAX - PROXY_CLIENTS_ROOT;
}

static bool client_has_slot(const struct node_proxy *channel, const struct varlink_peer *peer)
{
	struct client_counts counts = {0};

	for (size_t i = 0; i < PROXY_SLOTS; i++) {
		const struct conn_slot *p = &channel->proxy.shared->slot[i];

		if (p->kind != RELAY_DIAL || p->state == SLOT_FREE)
			continue;
		counts.all++;
		counts.others += p->peer.uid != 0;
		counts.same += p->peer.uid == peer->uid;
		counts.readers += p->peer.access == VARLINK_ACCESS_VIEW;
	}
	return proxy_admits_client(&counts, peer);
}

static void reject_client(int fd, const char *error_id, const char *message)
{
	char line[PROXY_LINE_MAX];
	size_t n = line_format_error(error_id, message, line);

	(void)send(fd, line, n, MSG_DONTWAIT | MSG_NOSIGNAL); /* best effort */
	(void)close(fd);
}

static int accept_local_client(struct proxy *proxy, size_t, int fd, const struct sockaddr_storage *)
{
	struct node_proxy *channel = (struct node_proxy *)proxy;
	struct conn_slot info = {.kind = RELAY_DIAL, .node = NODE_NONE};
	int r = varlink_read_peer_creds(fd, &channel->groups, &info.peer);
	_varlink_close_timer_ struct varlink_close_timer timer =
		varlink_close_timer_start(r < 0 || info.peer.uid != 0);

	if (r < 0)
		(void)close(fd);
	else if (info.peer.access == VARLINK_ACCESS_NONE)
		reject_client(fd, "denied", "no read permission");
	else if (!client_has_slot(channel, &info.peer))
		reject_client(fd, "busy", "this user has too many connections to other nodes");
	else
		r = relay_spawn(proxy, fd, &info, run_outbound_relay);
	return r;
}

/* Listens on the Unix socket for local clients, and on TCP at each local link address. */
static int open_listeners(struct node_proxy *channel)
{
	const struct proxy_settings *s = &channel->settings;
	struct sockaddr_un path;
	int r = varlink_proxy_address(s->agent_socket, &path);

	if (r >= 0)
		r = varlink_listener_open(&channel->clients, path.sun_path);
	if (r < 0) {
		log_err("channel: cannot listen on " VARLINK_PEER_SOCKET " next to %s: %s",
			s->agent_socket, strerror(-r));
		return -EIO;
	}
	channel->proxy.port[LINKS_MAX] = (struct proxy_port){.accepted = accept_local_client,
							     .address.ss_family = AF_UNIX,
							     .fd = channel->clients.fd};
	for (uint8_t i = 0; i < s->n_links; i++) {
		struct proxy_port port = {.accepted = accept_node_connection,
					  .address = s->node[s->self].link[i]};

		if (!port.address.ss_family)
			continue;
		address_set_port(&port.address, s->port);
		(void)snprintf(port.log_suffix, sizeof port.log_suffix, " (link %u)", i + 1U);
		(void)snprintf(port.impact, sizeof port.impact,
			       "other nodes cannot send commands over link %u", i + 1U);
		proxy_set_port(&channel->proxy, i, &port);
	}
	return 0;
}

/* ---- the settings, which holdfastd sends ---- */

static bool are_settings_valid(const struct proxy_settings *s)
{
	bool ok = s->n_nodes > 0 && s->n_nodes <= NODES_MAX && s->self < s->n_nodes &&
		  s->n_links <= LINKS_MAX && s->n_secrets > 0 &&
		  s->n_secrets <= PROXY_SECRETS_MAX &&
		  proxy_is_nul_terminated(s->cluster, NAME_SIZE) &&
		  proxy_is_nul_terminated(s->agent_socket, PROXY_PATH_SIZE);

	for (size_t i = 0; ok && i < VARLINK_ACCESS_COUNT_; i++)
		ok = proxy_is_nul_terminated(s->group[i], PROXY_GROUP_SIZE);
	for (uint8_t n = 0; ok && n < s->n_nodes; n++) {
		ok = proxy_is_nul_terminated(s->node[n].name, NAME_SIZE);
		for (uint8_t i = 0; ok && i < s->n_links; i++)
			ok = s->node[n].link[i].ss_family == AF_INET ||
			     s->node[n].link[i].ss_family == AF_INET6 ||
			     s->node[n].link[i].ss_family == AF_UNSPEC;
	}
	return ok;
}

/*
 * Returns whether `a` and `b` are equal in all settings that affect listening sockets and open
 * connections.
 */
static bool has_same_endpoints(const struct proxy_settings *a, const struct proxy_settings *b)
{
	return a->self == b->self && a->n_nodes == b->n_nodes && a->n_links == b->n_links &&
	       a->port == b->port && strcmp(a->cluster, b->cluster) == 0 &&
	       strcmp(a->agent_socket, b->agent_socket) == 0 &&
	       memcmp(a->node, b->node, sizeof a->node) == 0;
}

static int apply_settings(struct proxy *proxy)
{
	struct node_proxy *channel = (struct node_proxy *)proxy;
	bool first = channel->clients.fd < 0;
	const char *names[VARLINK_ACCESS_COUNT_];

	if (!are_settings_valid(&channel->new_settings))
		return -EBADMSG;
	if (!first && !has_same_endpoints(&channel->settings, &channel->new_settings))
		return -ESTALE;
	/* Looking up the groups can need the network that has just failed. */
	const bool keeps_groups =
		!first &&
		memcmp(channel->settings.group, channel->new_settings.group,
		       sizeof channel->settings.group) == 0 &&
		memcmp(channel->settings.dead_links, channel->new_settings.dead_links,
		       sizeof channel->settings.dead_links) != 0;

	channel->settings = channel->new_settings;
	proxy->name = get_node_name(channel, channel->settings.self);
	for (size_t i = 0; i < VARLINK_ACCESS_COUNT_; i++)
		names[i] = channel->settings.group[i];
	if (!keeps_groups)
		varlink_groups_load(&channel->groups, names);
	return first ? open_listeners(channel) : 0;
}

int node_proxy_run(int settings_fd)
{
	struct node_proxy channel = {.proxy = {.label = "channel",
					       .agent_socket = channel.settings.agent_socket,
					       .apply_settings = apply_settings,
					       .new_settings = &channel.new_settings,
					       .settings_size = sizeof channel.new_settings},
				     .clients.fd = -1};
	int code = proxy_run_listener(&channel.proxy, settings_fd);

	varlink_listener_close(&channel.clients);
	explicit_bzero(&channel.settings, sizeof channel.settings);
	return code;
}
