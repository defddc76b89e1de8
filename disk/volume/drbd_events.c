/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Parses the output of `drbdsetup events2` for DRBD 8.4 and 9. The output begins with the full
 * state and continues with one line for each change.
 */
#include "disk/volume/drbd_events.h"

#include "lib/util/parse.h"

#include <stdio.h>
#include <string.h>

#define PREFIX "hf-"
#define SUFFIX "-site"

/* The objects that a line can be about. */
enum object { RESOURCE, DEVICE, CONNECTION, PEER_DEVICE, HELPER, OBJECTS };

struct keyword {
	const char *text;
	int value;
};

static const struct keyword objects[] = {{"resource", RESOURCE},     {"device", DEVICE},
					 {"connection", CONNECTION}, {"peer-device", PEER_DEVICE},
					 {"helper", HELPER},	     {0}};

static const struct keyword disks[] = {{"Diskless", DRBD_DISKLESS},
				       {"Attaching", DRBD_DISK_TRANSIENT},
				       {"Detaching", DRBD_DISK_TRANSIENT},
				       {"Failed", DRBD_DISK_FAILED},
				       {"Negotiating", DRBD_DISK_TRANSIENT},
				       {"Inconsistent", DRBD_INCONSISTENT},
				       {"Outdated", DRBD_OUTDATED},
				       {"DUnknown", DRBD_DISK_UNKNOWN},
				       {"Consistent", DRBD_CONSISTENT},
				       {"UpToDate", DRBD_UP_TO_DATE},
				       {0}};

/* DRBD's two stable connection states. All others count as DRBD_CONNECTING. */
static const struct keyword links[] = {
	{"StandAlone", DRBD_STANDALONE}, {"Connected", DRBD_CONNECTED}, {0}};

static const struct keyword resyncs[] = {{"Off", RESYNC_OFF},
					 {"Established", RESYNC_ESTABLISHED},
					 {"SyncTarget", RESYNC_TARGET},
					 {"PausedSyncT", RESYNC_TARGET},
					 {"SyncSource", RESYNC_SOURCE},
					 {"PausedSyncS", RESYNC_SOURCE},
					 {"StartingSyncS", RESYNC_OTHER},
					 {"VerifyS", RESYNC_ESTABLISHED},
					 {"VerifyT", RESYNC_ESTABLISHED},
					 {0}};

static int lookup_keyword(const struct keyword *all, const char *token, int otherwise)
{
	for (; all->text; all++)
		if (strcmp(all->text, token) == 0)
			return all->value;
	return otherwise;
}

uint32_t drbd_parse_resource_name(const char *name, bool *ret_site)
{
	size_t n = strlen(name), end = strlen(SUFFIX), begin = strlen(PREFIX);
	char number[16] = "";
	uint64_t id;

	if (strncmp(name, PREFIX, begin) != 0)
		return 0;
	*ret_site = n > begin + end && strcmp(name + n - end, SUFFIX) == 0;
	n -= begin + (*ret_site ? end : 0);
	if (n >= sizeof number)
		return 0;
	memcpy(number, name + begin, n);
	return parse_u64(number, 1, UINT32_MAX, &id) < 0 ? 0 : (uint32_t)id;
}

/*
 * Parses a connection state. DRBD 8.4 may give a replication state instead, which implies that it
 * is connected.
 */
static enum drbd_link_state parse_link_state(const char *token)
{
	if (lookup_keyword(resyncs, token, -1) >= 0)
		return DRBD_CONNECTED;
	return (enum drbd_link_state)lookup_keyword(links, token, DRBD_CONNECTING);
}

/* Sets the replication state, and clears the split-brain flag if replication is working. */
static void set_resync_state(struct drbd_state *d, const char *token)
{
	enum drbd_resync_state resync =
		(enum drbd_resync_state)lookup_keyword(resyncs, token, RESYNC_OTHER);

	d->resync = resync;
	d->verifying = strncmp(token, "Verify", strlen("Verify")) == 0;
	d->split &= resync == RESYNC_OFF || resync == RESYNC_OTHER;
}

static void apply_event_field(struct drbd_state *d, enum object object, const char *key,
			      const char *value)
{
	uint64_t number;

	if (strcmp(key, "role") == 0)
		*(object == CONNECTION ? &d->peer_promoted : &d->promoted) =
			strcmp(value, "Primary") == 0;
	else if (strcmp(key, "suspended") == 0)
		d->frozen = strcmp(value, "no") != 0 && strcmp(value, "user") != 0;
	else if (strcmp(key, "disk") == 0)
		d->disk = (enum drbd_disk_state)lookup_keyword(disks, value, DRBD_DISK_TRANSIENT);
	else if (strcmp(key, "peer-disk") == 0)
		d->peer_disk =
			(enum drbd_disk_state)lookup_keyword(disks, value, DRBD_DISK_UNKNOWN);
	else if (strcmp(key, "connection") == 0)
		d->link = parse_link_state(value);
	else if (strcmp(key, "replication") == 0)
		set_resync_state(d, value);
	else if (strcmp(key, "out-of-sync") == 0 && parse_u64(value, 0, UINT64_MAX, &number) >= 0)
		d->behind_kib = number;
	else if (strcmp(key, "size") == 0 && parse_u64(value, 0, UINT64_MAX, &number) >= 0)
		d->size_kib = number;
	else if (strcmp(key, "lower-pending") == 0)
		d->idle = strcmp(value, "0") == 0;
	else if (strcmp(key, "helper") == 0)
		d->split |= strcmp(value, "split-brain") == 0;
}

/*
 * Updates the state after DRBD has destroyed one of its objects. DRBD 8.4 destroys a connection on
 * disconnect, and DRBD 9 when the connection is deleted.
 */
static void apply_destroy_event(struct drbd_state *d, enum object object)
{
	if (object == RESOURCE)
		*d = (struct drbd_state){0};
	if (object == DEVICE)
		d->disk = DRBD_DISKLESS;
	if (object == CONNECTION) {
		d->link = DRBD_STANDALONE;
		d->peer_promoted = false;
	}
	if (object == CONNECTION || object == PEER_DEVICE) {
		d->resync = RESYNC_OFF;
		d->peer_disk = DRBD_DISK_UNKNOWN;
	}
}

enum drbd_event_result drbd_apply_event_line(char *line,
					     struct drbd_state *(*find)(uint32_t id, bool site,
									void *userdata),
					     void *userdata)
{
	const char *action = strsep(&line, " "), *object_name = line ? strsep(&line, " ") : "";
	int object = lookup_keyword(objects, object_name, OBJECTS);
	struct drbd_state *d = NULL;
	bool site = false;
	char *token;

	if (strcmp(action, "exists") == 0 && strcmp(object_name, "-") == 0)
		return DRBD_EVENT_INITIAL_DONE;
	if (strcmp(action, "-") == 0) /* a line such as "- skipped 3" */
		return DRBD_EVENT_LOST;
	while (object != OBJECTS && (token = strsep(&line, " "))) {
		char *value = strchr(token, ':');

		if (!value)
			continue;
		*value++ = '\0';
		if (strcmp(token, "name") == 0) {
			uint32_t id = drbd_parse_resource_name(value, &site);

			d = id ? find(id, site, userdata) : NULL;
			if (!d)
				return DRBD_EVENT_IGNORED;
			d->up = true;
		} else if (d) {
			apply_event_field(d, (enum object)object, token, value);
		}
	}
	if (d && strcmp(action, "destroy") == 0)
		apply_destroy_event(d, (enum object)object);
	return d ? DRBD_EVENT_CHANGE : DRBD_EVENT_IGNORED;
}

/*
 * Extracts the addresses and the secret from the output of `drbdsetup show`. DRBD 8.4 prints
 * "_this_host { address ipv4 10.0.0.1:7507; }". DRBD 9 omits the braces and the word "address".
 */
void drbd_parse_show_addresses(char *text, struct drbd_path *ret)
{
	char *to = NULL, *token;
	const char *family = NULL;

	*ret = (struct drbd_path){0};
	while ((token = strsep(&text, " \t\n;{}\""))) {
		if (strcmp(token, "_this_host") == 0) {
			to = ret->local;
		} else if (strcmp(token, "_remote_host") == 0) {
			to = ret->remote;
		} else if (strcmp(token, "shared-secret") == 0) {
			to = ret->secret;
		} else if (strcmp(token, "ipv4") == 0 || strcmp(token, "ipv6") == 0) {
			family = token;
		} else if (*token && to && (family || to == ret->secret)) {
			(void)snprintf(to, DRBD_TOKEN_SIZE, "%s%s%s", family ? family : "",
				       family ? ":" : "", token);
			family = NULL;
			to = NULL;
		}
	}
}

/*
 * Parses a device's line in /proc/drbd, such as "7201: cs:Connected ro:Secondary/Primary
 * ds:UpToDate/UpToDate C r-----". The protocol letter ("C") is present only while there is a
 * connection. The last field begins with 's' if I/O is suspended, and with 'r' otherwise.
 */
bool drbd_parse_proc_entry(const char *text, const char *minor, struct drbd_state *ret)
{
	char begin[24], link[24], role[24], peer_role[24], disk[24], other_disk[24],
		flags[2][8] = {""};
	const char *line;
	int n;

	(void)snprintf(begin, sizeof begin, "\n%s: cs:", minor);
	line = strstr(text, begin);
	n = line ? sscanf(line + strlen(begin), "%23s ro:%23[^/]/%23s ds:%23[^/]/%23s %7s %7s",
			  link, role, peer_role, disk, other_disk, flags[0], flags[1])
		 : 0;
	if (n < 6)
		return false;
	*ret = (struct drbd_state){
		.up = true,
		.promoted = strcmp(role, "Primary") == 0,
		.peer_promoted = strcmp(peer_role, "Primary") == 0,
		.frozen = *flags[flags[0][1] == '\0'] == 's',
		.disk = (enum drbd_disk_state)lookup_keyword(disks, disk, DRBD_DISK_TRANSIENT),
		.peer_disk =
			(enum drbd_disk_state)lookup_keyword(disks, other_disk, DRBD_DISK_UNKNOWN),
		.link = parse_link_state(link),
	};
	if (ret->link == DRBD_CONNECTED)
		ret->resync =
			(enum drbd_resync_state)lookup_keyword(resyncs, link, RESYNC_ESTABLISHED);
	return true;
}
