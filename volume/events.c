/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "volume/events.h"

#include "util/parse.h"

#include <stdio.h>
#include <string.h>

#define PREFIX "hf-"
#define SUFFIX "-site"

/* The objects that a line can be about. */
enum object { RESOURCE, DEVICE, CONNECTION, PEER_DEVICE, HELPER, OBJECTS };

struct word {
	const char *word;
	int value;
};

static const struct word objects[] = {{"resource", RESOURCE},	  {"device", DEVICE},
				      {"connection", CONNECTION}, {"peer-device", PEER_DEVICE},
				      {"helper", HELPER},	  {0}};

static const struct word disks[] = {{"Diskless", DISK_NONE},
				    {"Attaching", DISK_BUSY},
				    {"Detaching", DISK_BUSY},
				    {"Failed", DISK_FAILED_},
				    {"Negotiating", DISK_BUSY},
				    {"Inconsistent", DISK_PARTIAL},
				    {"Outdated", DISK_OLD},
				    {"DUnknown", DISK_UNKNOWN},
				    {"Consistent", DISK_ALONE},
				    {"UpToDate", DISK_NEWEST},
				    {0}};

/* All others are on the way from one of these to another. */
static const struct word links[] = {{"StandAlone", LINK_NONE}, {"Connected", LINK_UP}, {0}};

static const struct word resyncs[] = {{"Off", RESYNC_OFF},
				      {"Established", RESYNC_SAME},
				      {"SyncTarget", RESYNC_TO_HERE},
				      {"PausedSyncT", RESYNC_TO_HERE},
				      {"SyncSource", RESYNC_FROM_HERE},
				      {"PausedSyncS", RESYNC_FROM_HERE},
				      {"StartingSyncS", RESYNC_OTHER},
				      {"VerifyS", RESYNC_SAME},
				      {"VerifyT", RESYNC_SAME},
				      {0}};

static int find_word(const struct word *all, const char *word, int otherwise)
{
	for (; all->word; all++)
		if (strcmp(all->word, word) == 0)
			return all->value;
	return otherwise;
}

uint32_t events_id(const char *name, bool *ret_site)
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

/* A link of 8.4 shows its resync here, too: then it is connected. */
static enum link link_of(const char *word)
{
	if (find_word(resyncs, word, -1) >= 0)
		return LINK_UP;
	return (enum link)find_word(links, word, LINK_TRIES);
}

/* Two copies that get on with each other are split no more. */
static void set_resync(struct drbd *d, enum resync resync)
{
	d->resync = resync;
	d->split &= resync == RESYNC_OFF || resync == RESYNC_OTHER;
}

static void take_value(struct drbd *d, enum object object, const char *key, const char *value)
{
	uint64_t number;

	if (strcmp(key, "role") == 0)
		*(object == CONNECTION ? &d->there : &d->promoted) = strcmp(value, "Primary") == 0;
	else if (strcmp(key, "suspended") == 0)
		d->frozen = strcmp(value, "no") != 0 && strcmp(value, "user") != 0;
	else if (strcmp(key, "disk") == 0)
		d->disk = (enum disk)find_word(disks, value, DISK_BUSY);
	else if (strcmp(key, "peer-disk") == 0)
		d->other_disk = (enum disk)find_word(disks, value, DISK_UNKNOWN);
	else if (strcmp(key, "connection") == 0)
		d->link = link_of(value);
	else if (strcmp(key, "replication") == 0)
		set_resync(d, (enum resync)find_word(resyncs, value, RESYNC_OTHER));
	else if (strcmp(key, "out-of-sync") == 0 && parse_u64(value, 0, UINT64_MAX, &number) >= 0)
		d->behind_kib = number;
	else if (strcmp(key, "size") == 0 && parse_u64(value, 0, UINT64_MAX, &number) >= 0)
		d->size_kib = number;
	else if (strcmp(key, "lower-pending") == 0)
		d->idle = strcmp(value, "0") == 0;
	else if (strcmp(key, "helper") == 0)
		d->split |= strcmp(value, "split-brain") == 0;
}

/* 8.4 forgets a connection when it is cut, 9 when it is removed. */
static void destroy(struct drbd *d, enum object object)
{
	if (object == RESOURCE)
		*d = (struct drbd){0};
	if (object == DEVICE)
		d->disk = DISK_NONE;
	if (object == CONNECTION) {
		d->link = LINK_NONE;
		d->there = false;
	}
	if (object == CONNECTION || object == PEER_DEVICE) {
		d->resync = RESYNC_OFF;
		d->other_disk = DISK_UNKNOWN;
	}
}

enum events_news events_take(char *line,
			     struct drbd *(*find)(uint32_t id, bool site, void *userdata),
			     void *userdata)
{
	const char *action = strsep(&line, " "), *what = line ? strsep(&line, " ") : "";
	int object = find_word(objects, what, OBJECTS);
	struct drbd *d = NULL;
	bool site = false;
	char *word;

	if (strcmp(action, "exists") == 0 && strcmp(what, "-") == 0)
		return EVENTS_KNOWN;
	if (strcmp(action, "-") == 0) /* "- skipped 3" */
		return EVENTS_LOST;
	while (object != OBJECTS && (word = strsep(&line, " "))) {
		char *value = strchr(word, ':');

		if (!value)
			continue;
		*value++ = '\0';
		if (strcmp(word, "name") == 0) {
			uint32_t id = events_id(value, &site);

			d = id ? find(id, site, userdata) : NULL;
			if (!d)
				return EVENTS_NOTHING;
			d->up = true;
		} else if (d) {
			take_value(d, (enum object)object, word, value);
		}
	}
	if (d && strcmp(action, "destroy") == 0)
		destroy(d, (enum object)object);
	return d ? EVENTS_CHANGE : EVENTS_NOTHING;
}

/* "_this_host { address ipv4 10.0.0.1:7507; }" of 8.4; 9 has neither braces nor "address". */
void events_take_path(char *text, struct drbd_path *ret)
{
	char *to = NULL, *word;
	const char *family = NULL;

	*ret = (struct drbd_path){0};
	while ((word = strsep(&text, " \t\n;{}\""))) {
		if (strcmp(word, "_this_host") == 0) {
			to = ret->here;
		} else if (strcmp(word, "_remote_host") == 0) {
			to = ret->there;
		} else if (strcmp(word, "shared-secret") == 0) {
			to = ret->secret;
		} else if (strcmp(word, "ipv4") == 0 || strcmp(word, "ipv6") == 0) {
			family = word;
		} else if (*word && to && (family || to == ret->secret)) {
			(void)snprintf(to, EVENTS_WORD, "%s%s%s", family ? family : "",
				       family ? ":" : "", word);
			family = NULL;
			to = NULL;
		}
	}
}

/* "7201: cs:Connected ro:Secondary/Primary ds:UpToDate/UpToDate C r-----": of both sides, then the
 * protocol, if there is a connection, and whether writes wait ('s') or not ('r'). */
bool events_take_file(const char *text, const char *minor, struct drbd *ret)
{
	char begin[24], link[24], here[24], there[24], disk[24], other_disk[24], flags[2][8] = {""};
	const char *line;
	int n;

	(void)snprintf(begin, sizeof begin, "\n%s: cs:", minor);
	line = strstr(text, begin);
	n = line ? sscanf(line + strlen(begin), "%23s ro:%23[^/]/%23s ds:%23[^/]/%23s %7s %7s",
			  link, here, there, disk, other_disk, flags[0], flags[1])
		 : 0;
	if (n < 6)
		return false;
	*ret = (struct drbd){
		.up = true,
		.promoted = strcmp(here, "Primary") == 0,
		.there = strcmp(there, "Primary") == 0,
		.frozen = *flags[flags[0][1] == '\0'] == 's',
		.disk = (enum disk)find_word(disks, disk, DISK_BUSY),
		.other_disk = (enum disk)find_word(disks, other_disk, DISK_UNKNOWN),
		.link = link_of(link),
	};
	if (ret->link == LINK_UP)
		ret->resync = (enum resync)find_word(resyncs, link, RESYNC_SAME);
	return true;
}
