/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Messages between the agent and a PostgreSQL supervisor (include/ipc/postgres.h). */
#include "include/ipc/postgres.h"

#include "lib/util/cleanup.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

/* ---- messages ---- */

static json_t *addresses_to_json(const char addresses[LINKS_MAX][INET6_ADDRSTRLEN])
{
	json_t *list = json_array();

	for (size_t i = 0; i < LINKS_MAX && addresses[i][0]; i++)
		(void)json_array_append_new(list, json_string(addresses[i]));
	return list;
}

/*
 * These strings end up in the server's configuration, so only the allowed characters are accepted.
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
			list, json_pack("{s:s, s:o, s:b, s:b, s:b}", "name", p->name, "addresses",
					addresses_to_json(p->addresses), "member", p->member,
					"in_record", p->in_record, "unusable", p->unusable));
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
	}
	return ret->n_peers > 0;
}

json_t *postgres_directive_to_json(const struct postgres_directive *d)
{
	return json_pack("{s:s, s:o, s:o, s:s, s:I, s:b, s:b, s:b, s:I, s:b, s:b, s:I, s:o, s:b}",
			 "other", d->peer, "theirs", addresses_to_json(d->peer_addresses), "ours",
			 addresses_to_json(d->local_addresses), "secret", d->secret, "timeout_ms",
			 (json_int_t)d->timeout_ms, "there", d->peer_is_member, "follow", d->follow,
			 "old", d->stale, "chosen", (json_int_t)d->chosen, "doubt",
			 d->newest_unknown, "go_on", d->allow_async, "change",
			 (json_int_t)d->change, "peers", peers_to_json(d), "strict", d->strict);
}

int postgres_directive_from_json(const json_t *json, struct postgres_directive *ret)
{
	json_int_t timeout_ms, chosen, change;
	int there, follow, old, doubt, go_on;
	const char *other, *secret;
	struct postgres_directive l = {0};
	json_t *theirs, *ours;

	if (json_unpack((json_t *)(uintptr_t)json,
			"{s:s, s:o, s:o, s:s, s:I, s:b, s:b, s:b, s:I, s:b, s:b, s:I}", "other",
			&other, "theirs", &theirs, "ours", &ours, "secret", &secret, "timeout_ms",
			&timeout_ms, "there", &there, "follow", &follow, "old", &old, "chosen",
			&chosen, "doubt", &doubt, "go_on", &go_on, "change", &change) < 0 ||
	    !peers_from_json(json_object_get(json, "peers"), &l) || parse_object_name(other) < 0 ||
	    !addresses_from_json(theirs, l.peer_addresses) ||
	    !addresses_from_json(ours, l.local_addresses) ||
	    !copy_validated_string(secret, "0123456789abcdef", l.secret, sizeof l.secret))
		return -EINVAL;
	(void)snprintf(l.peer, sizeof l.peer, "%s", other);
	l.timeout_ms = (uint32_t)timeout_ms;
	l.chosen = (uint32_t)chosen;
	l.change = (uint32_t)change;
	l.peer_is_member = there;
	l.follow = follow;
	l.stale = old;
	l.newest_unknown = doubt;
	l.allow_async = go_on;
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

/* Copies a text that will be logged. `text` may be NULL, and `ret` must be zeroed. */
static void copy_printable_text(const char *text, char ret[static POSTGRES_TEXT_SIZE])
{
	for (size_t i = 0; text && i < POSTGRES_TEXT_SIZE - 1 && text[i]; i++)
		ret[i] = (char)(text[i] < ' ' || text[i] > '~' ? '?' : text[i]);
}

json_t *postgres_report_to_json(const struct postgres_report *r)
{
	return json_pack("{s:s, s:i, s:i, s:I, s:b, s:b, s:b, s:b, s:I, s:s, s:o}", "other",
			 r->peer, "copy", r->replica_state, "percent", r->percent, "change",
			 (json_int_t)r->change, "promoted", r->promoted, "in_sync", r->in_sync,
			 "frozen", r->frozen, "ahead", r->ahead, "behind_bytes",
			 (json_int_t)r->behind_bytes, "problem", r->problem, "warnings",
			 warnings_to_json(r));
}

int postgres_report_from_json(const json_t *json, struct postgres_report *ret)
{
	int copy, percent, promoted, in_sync, frozen, ahead;
	const char *other, *problem;
	json_int_t change, behind;

	if (json_unpack((json_t *)(uintptr_t)json,
			"{s:s, s:i, s:i, s:I, s:b, s:b, s:b, s:b, s:I, s:s}", "other", &other,
			"copy", &copy, "percent", &percent, "change", &change, "promoted",
			&promoted, "in_sync", &in_sync, "frozen", &frozen, "ahead", &ahead,
			"behind_bytes", &behind, "problem", &problem) < 0 ||
	    copy <= REPLICA_UNKNOWN || copy >= REPLICA_STATE_COUNT_ || percent < 0 || percent > 100)
		return -EINVAL;
	*ret = (struct postgres_report){.replica_state = (uint8_t)copy,
					.percent = (uint8_t)percent,
					.change = (uint32_t)change,
					.promoted = promoted,
					.in_sync = in_sync,
					.frozen = frozen,
					.ahead = ahead,
					.behind_bytes = behind};
	(void)snprintf(ret->peer, sizeof ret->peer, "%s", other);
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
