/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Messages between holdfastd and a PostgreSQL supervisor (include/ipc/postgres.h). */
#include "include/ipc/postgres.h"

#include "lib/util/cleanup.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

bool postgres_is_on_links(const struct postgres_peer *peer, const char *address, uint8_t links)
{
	for (size_t k = 0; *address && k < LINKS_MAX; k++)
		if (links >> k & 1 && strcmp(peer->addresses[k], address) == 0)
			return true;
	return false;
}

/* ---- messages ---- */

static json_t *addresses_to_json(const char addresses[LINKS_MAX][INET6_ADDRSTRLEN])
{
	json_t *list = json_array();

	for (size_t i = 0; i < LINKS_MAX && addresses[i][0]; i++)
		(void)json_array_append_new(list, json_string(addresses[i]));
	return list;
}

/*
 * Copies a string if it contains only allowed characters. The check is needed because the string is
 * written to the server's configuration.
 */
static bool copy_validated_string(const char *text, const char *allowed, char *ret, size_t size)
{
	if (!text || strlen(text) >= size || text[strspn(text, allowed)])
		return false;
	memcpy(ret, text, strlen(text) + 1);
	return true;
}

static bool addresses_from_json(const json_t *list, char ret[LINKS_MAX][INET6_ADDRSTRLEN])
{
	for (size_t i = 0; i < LINKS_MAX && i < json_array_size(list); i++)
		if (!copy_validated_string(json_string_value(json_array_get(list, i)),
					   "0123456789abcdef.:", ret[i], INET6_ADDRSTRLEN))
			return false;
	return json_array_size(list) > 0;
}

static json_t *peers_to_json(const struct postgres_directive *d)
{
	json_t *list = json_array();

	for (const struct postgres_peer *p = d->peers; p < d->peers + d->n_peers; p++)
		(void)json_array_append_new(
			list,
			json_pack("{s:s, s:o, s:b, s:b, s:b, s:b, s:b, s:i}", "name", p->name,
				  "addresses", addresses_to_json(p->addresses), "member", p->member,
				  "in_record", p->in_record, "unusable", p->unusable,
				  "out_of_service", p->out_of_service, "is_successor",
				  p->is_successor, "dead_links", p->dead_links));
	return list;
}

static bool peers_from_json(const json_t *list, struct postgres_directive *ret)
{
	if (json_array_size(list) > POSTGRES_PEERS_MAX)
		return false;
	for (; ret->n_peers < json_array_size(list); ret->n_peers++) {
		const json_t *json = json_array_get(list, ret->n_peers);
		const char *name = json_string_value(json_object_get(json, "name"));
		struct postgres_peer *peer = &ret->peers[ret->n_peers];

		if (!name || parse_object_name(name) < 0 ||
		    !addresses_from_json(json_object_get(json, "addresses"), peer->addresses))
			return false;
		(void)snprintf(peer->name, sizeof peer->name, "%s", name);
		peer->member = json_is_true(json_object_get(json, "member"));
		peer->in_record = json_is_true(json_object_get(json, "in_record"));
		peer->unusable = json_is_true(json_object_get(json, "unusable"));
		peer->out_of_service = json_is_true(json_object_get(json, "out_of_service"));
		peer->is_successor = json_is_true(json_object_get(json, "is_successor"));
		peer->dead_links = (uint8_t)json_integer_value(json_object_get(json, "dead_links"));
	}
	return ret->n_peers > 0;
}

json_t *postgres_directive_to_json(const struct postgres_directive *d)
{
	return json_pack(
		"{s:s, s:o, s:o, s:s, s:I, s:b, s:b, s:b, s:I, s:b, s:b, s:I, s:o, s:b, s:I, s:b, "
		"s:b, s:b, s:i, s:b}",
		"other", d->peer, "peer_addresses", addresses_to_json(d->peer_addresses),
		"local_addresses", addresses_to_json(d->local_addresses), "secret", d->secret,
		"timeout_ms", (json_int_t)d->timeout_ms, "member", d->peer_is_member, "follow",
		d->follow, "stale", d->stale, "chosen", (json_int_t)d->chosen, "newest_unknown",
		d->newest_unknown, "recorded", d->recorded, "change", (json_int_t)d->change,
		"peers", peers_to_json(d), "strict", d->strict, "number", (json_int_t)d->number,
		"stays_online", d->stays_online, "in_maintenance", d->in_maintenance, "blocked",
		d->blocked, "ratio", (int)d->ratio, "clients_cut_off", d->clients_cut_off);
}

int postgres_directive_from_json(const json_t *json, struct postgres_directive *ret)
{
	json_int_t timeout_ms, chosen, change;
	int member, follow, stale, newest_unknown, recorded;
	const char *other, *secret;
	struct postgres_directive l = {0};
	json_t *peer_addresses, *local_addresses;

	if (json_unpack((json_t *)(uintptr_t)json,
			"{s:s, s:o, s:o, s:s, s:I, s:b, s:b, s:b, s:I, s:b, s:b, s:I}", "other",
			&other, "peer_addresses", &peer_addresses, "local_addresses",
			&local_addresses, "secret", &secret, "timeout_ms", &timeout_ms, "member",
			&member, "follow", &follow, "stale", &stale, "chosen", &chosen,
			"newest_unknown", &newest_unknown, "recorded", &recorded, "change",
			&change) < 0 ||
	    !peers_from_json(json_object_get(json, "peers"), &l) || parse_object_name(other) < 0 ||
	    !addresses_from_json(peer_addresses, l.peer_addresses) ||
	    !addresses_from_json(local_addresses, l.local_addresses) ||
	    !copy_validated_string(secret, "0123456789abcdef", l.secret, sizeof l.secret))
		return -EINVAL;
	(void)snprintf(l.peer, sizeof l.peer, "%s", other);
	l.timeout_ms = (uint32_t)timeout_ms;
	l.chosen = (uint32_t)chosen;
	l.change = (uint32_t)change;
	l.peer_is_member = member;
	l.follow = follow;
	l.stale = stale;
	l.newest_unknown = newest_unknown;
	l.recorded = recorded;
	l.number = (uint32_t)json_integer_value(json_object_get(json, "number"));
	l.ratio = (uint16_t)json_integer_value(json_object_get(json, "ratio"));
	l.stays_online = json_is_true(json_object_get(json, "stays_online"));
	l.in_maintenance = json_is_true(json_object_get(json, "in_maintenance"));
	l.blocked = json_is_true(json_object_get(json, "blocked"));
	l.clients_cut_off = json_is_true(json_object_get(json, "clients_cut_off"));
	l.strict = json_is_true(json_object_get(json, "strict"));
	*ret = l;
	return 0;
}

static json_t *warnings_to_json(const struct postgres_report *r)
{
	json_t *list = json_array();

	for (size_t i = 0; i < PG_WARNING_COUNT_; i++)
		(void)json_array_append_new(list, json_string(r->warnings[i]));
	return list;
}

/*
 * Copies a text for logging, with "?" for each unprintable character. `text` may be NULL. `ret`
 * must be zeroed.
 */
static void copy_printable_text(const char *text, char ret[static POSTGRES_TEXT_SIZE])
{
	for (size_t i = 0; text && i < POSTGRES_TEXT_SIZE - 1 && text[i]; i++)
		ret[i] = (char)(text[i] < ' ' || text[i] > '~' ? '?' : text[i]);
}

static json_t *position_to_json(struct log_position position)
{
	return json_pack("[I, I]", (json_int_t)position.timeline, (json_int_t)position.lsn);
}

static struct log_position position_from_json(const json_t *json)
{
	return (struct log_position){.timeline =
					     (uint32_t)json_integer_value(json_array_get(json, 0)),
				     .lsn = (uint64_t)json_integer_value(json_array_get(json, 1))};
}

static json_t *history_to_json(const struct log_history *history)
{
	json_t *ends = json_array();

	for (size_t i = 0; i < LOG_HISTORY_DEPTH && history->ends[i].timeline; i++)
		(void)json_array_append_new(ends, position_to_json(history->ends[i]));
	return ends;
}

static json_t *replica_to_json(const struct database_observed *d)
{
	return json_pack("{s:o, s:b, s:b, s:b, s:b, s:b, s:b}", "position",
			 position_to_json(d->position), "verified", d->verified, "primary",
			 d->primary, "diverged", d->diverged, "readable", d->readable, "has_slots",
			 d->has_slots, "has_space", d->has_space);
}

static struct database_observed replica_from_json(const json_t *json)
{
	return (struct database_observed){
		.position = position_from_json(json_object_get(json, "position")),
		.verified = json_is_true(json_object_get(json, "verified")),
		.primary = json_is_true(json_object_get(json, "primary")),
		.diverged = json_is_true(json_object_get(json, "diverged")),
		.readable = json_is_true(json_object_get(json, "readable")),
		.has_slots = json_is_true(json_object_get(json, "has_slots")),
		.has_space = json_is_true(json_object_get(json, "has_space")),
	};
}

json_t *postgres_report_to_json(const struct postgres_report *r)
{
	return json_pack("{s:I, s:i, s:i, s:I, s:o, s:o, s:s, s:b, s:b, s:I, s:s, s:o, s:b, s:o}",
			 "applied", (json_int_t)r->applied, "copy", r->replica_state, "percent",
			 r->percent, "change", (json_int_t)r->change, "replica",
			 replica_to_json(&r->database), "acknowledged",
			 position_to_json(r->acknowledged), "in_sync", r->in_sync, "frozen",
			 r->frozen, "ahead", r->ahead, "behind_bytes", (json_int_t)r->behind_bytes,
			 "problem", r->problem, "warnings", warnings_to_json(r), "stalled",
			 r->stalled, "history", history_to_json(&r->history));
}

int postgres_report_from_json(const json_t *json, struct postgres_report *ret)
{
	int copy, percent, frozen, ahead;
	const char *in_sync, *problem;
	json_int_t applied, change, behind;

	if (json_unpack((json_t *)(uintptr_t)json, "{s:I, s:i, s:i, s:I, s:s, s:b, s:b, s:I, s:s}",
			"applied", &applied, "copy", &copy, "percent", &percent, "change", &change,
			"in_sync", &in_sync, "frozen", &frozen, "ahead", &ahead, "behind_bytes",
			&behind, "problem", &problem) < 0 ||
	    copy <= REPLICA_UNKNOWN || copy >= REPLICA_STATE_COUNT_ || percent < 0 || percent > 100)
		return -EINVAL;
	*ret = (struct postgres_report){.replica_state = (uint8_t)copy,
					.percent = (uint8_t)percent,
					.change = (uint32_t)change,
					.applied = (uint32_t)applied,
					.frozen = frozen,
					.ahead = ahead,
					.behind_bytes = behind};
	ret->stalled = json_is_true(json_object_get(json, "stalled"));
	ret->database = replica_from_json(json_object_get(json, "replica"));
	ret->acknowledged = position_from_json(json_object_get(json, "acknowledged"));
	for (size_t i = 0; i < LOG_HISTORY_DEPTH; i++)
		ret->history.ends[i] =
			position_from_json(json_array_get(json_object_get(json, "history"), i));
	(void)snprintf(ret->in_sync, sizeof ret->in_sync, "%s", in_sync);
	copy_printable_text(problem, ret->problem);
	for (size_t i = 0; i < PG_WARNING_COUNT_; i++)
		copy_printable_text(
			json_string_value(json_array_get(json_object_get(json, "warnings"), i)),
			ret->warnings[i]);
	return 0;
}

/* ---- the socket ---- */

int postgres_send_message(int fd, json_t *json)
{
	char text[POSTGRES_MESSAGE_SIZE];
	size_t n = json ? json_dumpb(json, text, sizeof text, JSON_COMPACT) : 0;
	int r = n && n <= sizeof text ? 0 : -ENOMEM;

	json_decref(json);
	if (r == 0 && send(fd, text, n, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		r = -errno;
	explicit_bzero(text, sizeof text);
	return r;
}

int postgres_receive_message(int fd, json_t **ret)
{
	char text[POSTGRES_MESSAGE_SIZE];
	ssize_t n = recv(fd, text, sizeof text, MSG_DONTWAIT);

	if (n <= 0)
		return n == 0 ? -ECONNRESET : errno == EINTR ? -EAGAIN : -errno;
	*ret = json_loadb(text, (size_t)n, 0, NULL);
	explicit_bzero(text, sizeof text);
	return *ret ? 0 : -EBADMSG;
}

static int create_supervisor_socket(const char *run_directory, const char *name,
				    struct sockaddr_un *ret)
{
	int fd;

	*ret = (struct sockaddr_un){.sun_family = AF_UNIX};
	if (snprintf(ret->sun_path, sizeof ret->sun_path, "%s/" POSTGRES_DIRECTORY "/%s.sock",
		     run_directory, name) >= (int)sizeof ret->sun_path)
		return -ENAMETOOLONG;
	fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	return fd < 0 ? -errno : fd;
}

int postgres_connect_supervisor(const char *run_directory, const char *name)
{
	struct sockaddr_un address;
	_cleanup_close_ int fd = create_supervisor_socket(run_directory, name, &address);

	if (fd < 0)
		return fd;
	return connect(fd, (struct sockaddr *)&address, sizeof address) < 0 ? -errno : TAKE_FD(fd);
}

int postgres_listen_for_agent(const char *run_directory, const char *name)
{
	struct sockaddr_un address;
	_cleanup_close_ int fd = create_supervisor_socket(run_directory, name, &address);

	if (fd < 0)
		return fd;
	(void)unlink(address.sun_path);
	if (bind(fd, (struct sockaddr *)&address, sizeof address) < 0 ||
	    chmod(address.sun_path, 0600) < 0 || listen(fd, 4) < 0)
		return -errno;
	return TAKE_FD(fd);
}
