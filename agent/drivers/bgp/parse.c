/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Parsers for the replies of BIRD and FRR. */
#include "agent/drivers/bgp/parse.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

static void add_session(struct bgp_sessions *sessions, const struct bgp_session *session)
{
	if (sessions->n < BGP_SESSIONS_MAX)
		sessions->list[sessions->n++] = *session;
}

/*
 * ---- BIRD ----
 *
 * A line begins with a code of four digits and "-", or with a space if it continues the previous
 * code. The last line of a reply has a space after its code.
 */

#define BIRD_CODE_LENGTH 4
#define BIRD_LINE_SIZE	 160

enum bird_code {
	BIRD_OK = 0,
	BIRD_PROTOCOL = 1002,
	BIRD_ROUTE = 1007,
	BIRD_ROUTE_NOT_FOUND = 8001,
};

/* Returns the code at the start of a line, or -1 if it has none. */
static int parse_bird_code(const char *line, size_t n)
{
	int code = 0;

	if (n <= BIRD_CODE_LENGTH)
		return -1;
	for (size_t i = 0; i < BIRD_CODE_LENGTH; i++) {
		if (line[i] < '0' || line[i] > '9')
			return -1;
		code = 10 * code + (line[i] - '0');
	}
	return code;
}

/*
 * Copies the start of the next line, without its code, and advances *at. *code is updated if the
 * line has a code. Returns false at the end of the text.
 */
static bool read_bird_line(const char **at, int *code, char ret[static BIRD_LINE_SIZE])
{
	const char *line = *at;
	size_t n = strcspn(line, "\n"), skip = 0;

	if (!*line)
		return false;
	*at = line + n + (line[n] == '\n');
	if (parse_bird_code(line, n) >= 0) {
		*code = parse_bird_code(line, n);
		skip = BIRD_CODE_LENGTH + 1;
	}
	n = n - skip < BIRD_LINE_SIZE ? n - skip : BIRD_LINE_SIZE - 1;
	memcpy(ret, line + skip, n);
	ret[n] = '\0';
	return true;
}

bool bird_is_reply_complete(const char *data, size_t n)
{
	const char *last;

	if (n == 0 || data[n - 1] != '\n')
		return false;
	last = memrchr(data, '\n', n - 1);
	last = last ? last + 1 : data;
	return parse_bird_code(last, (size_t)(data + n - last)) >= 0 &&
	       last[BIRD_CODE_LENGTH] == ' ';
}

/* The position in the reply to "show protocols all". */
struct bird_protocol {
	struct bgp_session session; /* the name is empty unless the protocol is BGP */
	bool in_local_capabilities;
	struct bgp_sessions *channel; /* the list for the current channel, or NULL */
	bool channel_up;
};

/*
 * A channel of a BGP protocol is UP only while the session is established and the router has
 * accepted the channel's address family. BIRD prints the channels after the other details.
 */
static void parse_bird_detail(const char *line, struct bird_protocol *p,
			      struct bgp_sessions ret[static BGP_FAMILY_COUNT_])
{
	char word[BGP_NAME_SIZE];

	if (sscanf(line, " Neighbor address: %64[^% ]", word) == 1) {
		memcpy(p->session.neighbour, word, strlen(word) + 1);
	} else if (sscanf(line, " Hold timer: %*[^/]/%9[0-9]", word) == 1) {
		p->session.hold_time_s = (unsigned int)strtoul(word, NULL, 10);
	} else if (strstr(line, " capabilities")) {
		p->in_local_capabilities = strstr(line, " Local capabilities");
	} else if (sscanf(line, " AF supported: %64s", word) == 1) {
		/* Only the two graceful restart capabilities have this line. */
		p->session.graceful_restart |= p->in_local_capabilities;
	} else if (sscanf(line, " Channel %64s", word) == 1) {
		p->channel = strcmp(word, "ipv4") == 0	 ? &ret[BGP_IPV4]
			     : strcmp(word, "ipv6") == 0 ? &ret[BGP_IPV6]
							 : NULL;
	} else if (sscanf(line, " State: %64s", word) == 1) {
		p->channel_up = strcmp(word, "UP") == 0;
	} else if (sscanf(line, " Output filter: %64s", word) == 1) {
		if (p->channel && p->channel_up && strcmp(word, "REJECT") != 0)
			add_session(p->channel, &p->session);
	}
}

int bird_parse_sessions(const char *reply, struct bgp_sessions ret[static BGP_FAMILY_COUNT_])
{
	char line[BIRD_LINE_SIZE], type[BGP_NAME_SIZE];
	struct bird_protocol p = {0};
	int code = -1;

	ret[BGP_IPV4].n = ret[BGP_IPV6].n = 0;
	while (read_bird_line(&reply, &code, line)) {
		if (code == BIRD_PROTOCOL) {
			p = (struct bird_protocol){0};
			if (sscanf(line, "%64s %64s", p.session.name, type) != 2 ||
			    strcmp(type, "BGP") != 0)
				p.session.name[0] = '\0';
		} else if (p.session.name[0]) {
			parse_bird_detail(line, &p, ret);
		}
	}
	return code == BIRD_OK ? 0 : -EBADMSG;
}

void bird_parse_bfd(const char *reply, struct bgp_sessions *sessions)
{
	char line[BIRD_LINE_SIZE], address[BGP_NAME_SIZE], state[BGP_NAME_SIZE];
	int code = -1;

	while (read_bird_line(&reply, &code, line)) {
		if (sscanf(line, "%64s %*s %64s", address, state) != 2 || strcmp(state, "Up") != 0)
			continue;
		for (unsigned int i = 0; i < sessions->n; i++)
			sessions->list[i].bfd_up |=
				strcmp(sessions->list[i].neighbour, address) == 0;
	}
}

int bird_parse_announced(const char *reply)
{
	char line[BIRD_LINE_SIZE];
	bool found = false;
	int code = -1;

	/* A route has its protocol in brackets. The other lines with this code name the table. */
	while (read_bird_line(&reply, &code, line))
		found |= code == BIRD_ROUTE && strchr(line, '[');
	return code == BIRD_OK || code == BIRD_ROUTE_NOT_FOUND ? found : -EBADMSG;
}

/*
 * ---- FRR ----
 *
 * A reply ends with three NUL bytes and the status of the command.
 */

bool frr_is_reply_complete(const char *data, size_t n)
{
	return n >= 4 && !data[n - 4] && !data[n - 3] && !data[n - 2];
}

static bool begins_with(const json_t *object, const char *key, const char *prefix)
{
	const char *value = json_string_value(json_object_get(object, key));

	return value && strncmp(value, prefix, strlen(prefix)) == 0;
}

/* By default, FRR exports nothing to an external neighbour that has no outbound policy. */
static bool can_export(const json_t *neighbour, const char *family)
{
	const json_t *capabilities = json_object_get(neighbour, "neighborCapabilities");
	const json_t *families = json_object_get(capabilities, "multiprotocolExtensions");
	const json_t *info =
		json_object_get(json_object_get(neighbour, "addressFamilyInfo"), family);

	return json_is_true(json_object_get(json_object_get(families, family),
					    "advertisedAndReceived")) &&
	       !json_object_get(info, "outboundEbgpRequiresPolicy");
}

/*
 * In its default mode, "Helper", FRR still advertises long-lived graceful restart for its own
 * routes. BIRD then keeps them for the restart time.
 */
static bool uses_graceful_restart(const json_t *neighbour)
{
	return begins_with(json_object_get(neighbour, "gracefulRestartInfo"), "localGrMode",
			   "Restart") ||
	       begins_with(json_object_get(neighbour, "neighborCapabilities"),
			   "longLivedGracefulRestart", "advertised");
}

int frr_parse_sessions(const char *reply, struct bgp_sessions ret[static BGP_FAMILY_COUNT_])
{
	json_auto_t *root = json_loads(reply, 0, NULL);
	const char *name;
	json_t *neighbour;

	ret[BGP_IPV4].n = ret[BGP_IPV6].n = 0;
	if (!json_is_object(root))
		return -EBADMSG;
	json_object_foreach (root, name, neighbour) {
		const json_t *hold_ms = json_object_get(neighbour, "bgpTimerHoldTimeMsecs");
		struct bgp_session session = {
			.hold_time_s = (unsigned int)(json_integer_value(hold_ms) / 1000),
			.bfd_up = begins_with(json_object_get(neighbour, "peerBfdInfo"), "status",
					      "Up"),
			.graceful_restart = uses_graceful_restart(neighbour)};

		if (!begins_with(neighbour, "bgpState", "Established"))
			continue;
		(void)snprintf(session.name, sizeof session.name, "%s", name);
		if (can_export(neighbour, "ipv4Unicast"))
			add_session(&ret[BGP_IPV4], &session);
		if (can_export(neighbour, "ipv6Unicast"))
			add_session(&ret[BGP_IPV6], &session);
	}
	return 0;
}

int frr_parse_announced(const char *reply)
{
	json_auto_t *root = json_loads(reply, 0, NULL);
	json_t *path;
	size_t i;

	if (!json_is_object(root))
		return -EBADMSG;
	/* The list of receivers belongs to the prefix or to the path, depending on the version. */
	json_array_foreach (json_object_get(root, "paths"), i, path)
		if (json_is_true(json_object_get(path, "sourced")) &&
		    (json_object_size(json_object_get(root, "advertisedTo")) > 0 ||
		     json_object_size(json_object_get(path, "advertisedTo")) > 0))
			return 1;
	return 0;
}
