/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A node knows of its own links how each one works, and of other pairs of nodes only whether
 * they hear each other at all. This file makes the most of it and no more.
 */
#include "cli/render.h"

#include <string.h>

static const json_t *find_link(const json_t *server, unsigned int link)
{
	const json_t *row;

	field_each (row, server, "links")
		if (field_integer(row, "link") == (json_int_t)link)
			break;
	return row;
}

unsigned int heartbeat_count(const json_t *status)
{
	const json_t *server;
	unsigned int n = 0;

	field_each (server, status, "servers")
		for (unsigned int link = n; link < HEARTBEATS_MAX; link++)
			if (find_link(server, link))
				n = link + 1;
	return n;
}

static bool is_offline(const json_t *server)
{
	return field_is(server, "status", "Offline") || field_is(server, "status", "Unknown");
}

static const char *pair_status(const json_t *peer, unsigned int link)
{
	const json_t *row = find_link(peer, link);

	return row ? field_string(row, "status") : "Unused";
}

static bool pair_is(const json_t *peer, unsigned int link, const char *word)
{
	return strcmp(pair_status(peer, link), word) == 0;
}

/* How the link works with the peers that are up, but for one of them. */
struct links {
	size_t peers, good, bad;
};

static struct links count_links(const json_t *status, const json_t *but, unsigned int link)
{
	struct links n = {0};
	const json_t *peer;

	field_each (peer, status, "servers") {
		if (peer == but || field_bool(peer, "self") || is_offline(peer))
			continue;
		n.peers++;
		n.good += pair_is(peer, link, "Normal");
		n.bad += pair_is(peer, link, "Error");
	}
	return n;
}

/* When nobody is up to be heard, the socket still tells whether the link works at this end. */
static const char *socket_status(const json_t *status, unsigned int link)
{
	const json_t *server;
	bool used = false;

	field_each (server, status, "servers") {
		if (pair_is(server, link, "Unused"))
			continue;
		if (field_bool(find_link(server, link), "open"))
			return "Normal";
		used = true;
	}
	return used ? "Error" : "Unused";
}

/* This node's own end. */
static const char *own_status(const json_t *status, unsigned int link)
{
	struct links n = count_links(status, NULL, link);

	if (n.good > 0)
		return n.bad > 0 ? "Caution" : "Normal";
	return n.bad > 0 ? "Error" : socket_status(status, link);
}

static const char *lan_status(const json_t *status, const json_t *server, unsigned int link)
{
	struct links others;

	if (is_offline(server))
		return render_status_word(field_string(server, "status"));
	if (field_bool(server, "self"))
		return own_status(status, link);
	/* If this node hears nobody on that link, its own end is to blame, and of the peer only
	 * this one pair is known to be broken. */
	others = count_links(status, server, link);
	if (pair_is(server, link, "Error") && others.good == 0 && others.peers > 0)
		return "Caution";
	return render_status_word(pair_status(server, link));
}

/* By the newest word of `from`. */
static char lan_mark(const json_t *from, const json_t *to, unsigned int link)
{
	const json_t *number;

	if (is_offline(from))
		return '-';
	if (from == to)
		return 'o';
	field_each (number, field_object(from, "paths"), field_string(to, "name"))
		if (json_integer_value(number) == (json_int_t)link)
			return 'o';
	return field_bool(from, "self") && pair_is(to, link, "Unused") ? '-' : 'x';
}

/* ---- kernels, and the quorum disk ---- */

/* A kernel may well answer on a server whose agent is dead. */
static const char *kernel_status(const json_t *status, const json_t *server, unsigned int link)
{
	const json_t *row = find_link(server, link);
	const char *word = row ? field_string(row, "kernel_status") : "Unused";

	if (is_offline(server) && strcmp(word, "Normal") != 0)
		return render_status_word(field_string(server, "status"));
	if (field_bool(server, "self"))
		return field_is(field_object(status, "kernel"), "state", "on") ? "Normal" : "Error";
	return render_status_word(word);
}

static const char *disk_status(const json_t *server)
{
	const char *word = field_string(server, "disk_status");

	return render_status_word(is_offline(server) && strcmp(word, "Normal") != 0
					  ? field_string(server, "status")
					  : word);
}

/* ---- all of them ---- */

bool heartbeat_get(const json_t *status, unsigned int number, struct heartbeat *ret)
{
	static const struct heartbeat kinds[] = {
		{.kind = HEARTBEAT_LAN, .type = "lanhb", .comment = "LAN Heartbeat"},
		{.kind = HEARTBEAT_KERNEL,
		 .type = "lankhb",
		 .comment = "Kernel Mode LAN Heartbeat"},
		{.kind = HEARTBEAT_DISK, .type = "diskhb", .comment = "DISK Heartbeat"},
	};
	const json_t *kernel = field_object(status, "kernel");
	const unsigned int links = heartbeat_count(status);
	const unsigned int n[] = {links, kernel && !field_is(kernel, "state", "off") ? links : 0,
				  field_object(status, "quorum_disk") ? 1 : 0};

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

const char *heartbeat_status(const json_t *status, const json_t *server, unsigned int number)
{
	struct heartbeat h;

	if (!heartbeat_get(status, number, &h) || h.kind == HEARTBEAT_DISK)
		return disk_status(server);
	return (h.kind == HEARTBEAT_LAN ? lan_status : kernel_status)(status, server, h.link);
}

/* Of kernels and the disk a node knows only what it finds out itself. */
char heartbeat_mark(const json_t *status, const json_t *from, const json_t *to, unsigned int number)
{
	const char *word;

	if (number < heartbeat_count(status))
		return lan_mark(from, to, number);
	if (from != to && !field_bool(from, "self"))
		return '-';
	word = heartbeat_status(status, to, number);
	if (strcmp(word, "Normal") == 0)
		return 'o';
	return strcmp(word, "Error") == 0 || strcmp(word, "Offline") == 0 ? 'x' : '-';
}
