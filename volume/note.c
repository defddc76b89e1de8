/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A file in the run directory for each volume, with a line for each of its settings. Only root can
 * read it: it has the secret of the link. */
#include "volume/helper.h"
#include "volume/volume.h"

#include "util/file.h"
#include "util/parse.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NOTE_MAX 4096

#define LINE(member)                                                                         \
	{                                                                                    \
#member, offsetof(struct volume, member), sizeof((struct volume *)0)->member \
	}
static const struct {
	const char *key;
	size_t offset, size;
} lines[] = {LINE(id),	    LINE(name),	      LINE(bytes),	 LINE(group),  LINE(pool),
	     LINE(here),    LINE(there),      LINE(peer),	 LINE(secret), LINE(first),
	     LINE(told),    LINE(pair),	      LINE(serves),	 LINE(sync),   LINE(wait),
	     LINE(discard), LINE(site_first), LINE(site_secret), LINE(moved),  LINE(link)};
#define LINES (sizeof lines / sizeof *lines)

static void print_address(const struct sockaddr_storage *address, unsigned int port,
			  char ret[static ADDRESS_SIZE])
{
	char text[INET6_ADDRSTRLEN] = "";

	if (address->ss_family == AF_INET6) {
		(void)inet_ntop(AF_INET6, &((const struct sockaddr_in6 *)address)->sin6_addr, text,
				sizeof text);
		(void)snprintf(ret, ADDRESS_SIZE, "ipv6:[%s]:%u", text, port);
	} else {
		(void)inet_ntop(AF_INET, &((const struct sockaddr_in *)address)->sin_addr, text,
				sizeof text);
		(void)snprintf(ret, ADDRESS_SIZE, "ipv4:%s:%u", text, port);
	}
}

/* Fills in the names and paths that follow from the volume's id, name and group. */
static void name_parts(struct volume *v, const char *folder)
{
	uint64_t id;

	if (parse_u64(v->id, 1, UINT32_MAX, &id) < 0)
		id = 0; /* no resource has it */
	if (parse_u64(v->bytes, 0, UINT64_MAX / 2, &v->size) < 0)
		v->size = 0;
	(void)snprintf(v->folder, sizeof v->folder, "%s", folder);
	(void)snprintf(v->resource, sizeof v->resource, "hf-%" PRIu64, id);
	(void)snprintf(v->minor, sizeof v->minor, "%" PRIu64, HELPER_MINOR + id % VOLUME_PORTS);
	(void)snprintf(v->device, sizeof v->device, "/dev/drbd%s", v->minor);
	(void)snprintf(v->lower, sizeof v->lower, "/dev/%s/%s", v->group, v->resource);
	(void)snprintf(v->top, sizeof v->top, "holdfast-%s", v->name);
}

static void describe_pair(const struct volume_pair *p, struct volume *v)
{
	const struct {
		char *flag;
		bool set;
	} flags[] = {{v->told, p->kind != 0}, {v->serves, p->serves},	{v->sync, p->sync},
		     {v->wait, p->wait},      {v->discard, p->discard}, {v->site_first, p->first}};

	for (size_t i = 0; i < sizeof flags / sizeof *flags; i++)
		flags[i].flag[0] = flags[i].set ? '1' : '0';
	(void)snprintf(v->pair, sizeof v->pair, "%s", p->uuid);
	(void)snprintf(v->site_secret, sizeof v->site_secret, "%s", p->secret);
}

void volume_between(const struct volume *v, struct volume *ret)
{
	struct sockaddr_in loopback = {.sin_family = AF_INET};
	uint64_t id;

	*ret = *v;
	if (parse_u64(v->id, 1, UINT32_MAX, &id) < 0)
		id = 0;
	ret->between = true;
	(void)snprintf(ret->resource, sizeof ret->resource, "hf-%" PRIu64 "-site", id);
	(void)snprintf(ret->minor, sizeof ret->minor, "%" PRIu64,
		       HELPER_MINOR + VOLUME_PORTS + id % VOLUME_PORTS);
	(void)snprintf(ret->device, sizeof ret->device, "/dev/drbd%s", ret->minor);
	/* no name that people give begins so */
	(void)snprintf(ret->lower, sizeof ret->lower, "/dev/mapper/holdfast-+%" PRIu64, id);
	loopback.sin_addr.s_addr = htonl(VOLUME_LOOPBACK + (uint32_t)(id % VOLUME_PORTS));
	print_address((const struct sockaddr_storage *)&loopback, VOLUME_SITE_PORT, ret->here);
	print_address((const struct sockaddr_storage *)&loopback, VOLUME_CARRIER_PORT, ret->there);
	(void)snprintf(ret->peer, sizeof ret->peer, "site");
	memcpy(ret->secret, v->site_secret, sizeof ret->secret);
	memcpy(ret->first, v->site_first, sizeof ret->first);
}

void volume_describe(const struct volume_settings *s, const struct volume_pair *pair,
		     const char *folder, struct volume *ret)
{
	unsigned int port = VOLUME_PORT + s->id % VOLUME_PORTS;

	*ret = (struct volume){.moved = "0", .first = "0"};
	(void)snprintf(ret->id, sizeof ret->id, "%" PRIu32, s->id);
	(void)snprintf(ret->name, sizeof ret->name, "%s", s->name);
	(void)snprintf(ret->bytes, sizeof ret->bytes, "%" PRIu64, s->bytes);
	(void)snprintf(ret->group, sizeof ret->group, "%s", s->group);
	(void)snprintf(ret->pool, sizeof ret->pool, "%s", s->pool);
	(void)snprintf(ret->peer, sizeof ret->peer, "%s", s->copy[1].name);
	(void)snprintf(ret->secret, sizeof ret->secret, "%s", s->secret);
	print_address(&s->copy[0].address, port, ret->here);
	print_address(&s->copy[1].address, port, ret->there);
	(void)snprintf(ret->moved, sizeof ret->moved, "%" PRIu64, s->moved);
	ret->first[0] = s->first ? '1' : '0';
	(void)snprintf(ret->link, sizeof ret->link, "%u", s->link);
	describe_pair(pair, ret);
	name_parts(ret, folder);
}

static void find_path(const struct volume *v, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/%s" VOLUME_NOTE, v->folder, v->id);
}

int volume_write(const struct volume *v)
{
	char text[NOTE_MAX], path[PATH_MAX];
	size_t n = 0;

	for (size_t i = 0; i < LINES; i++)
		n += (size_t)snprintf(text + n, sizeof text - n, "%s=%s\n", lines[i].key,
				      (const char *)v + lines[i].offset);
	find_path(v, path);
	return file_put(path, text, n, NULL);
}

static void take_line(struct volume *v, char *line)
{
	char *value = strchr(line, '=');

	if (!value)
		return;
	*value++ = '\0';
	for (size_t i = 0; i < LINES; i++)
		if (strcmp(line, lines[i].key) == 0)
			(void)snprintf((char *)v + lines[i].offset, lines[i].size, "%s", value);
}

int volume_read(const char *folder, const char *id, const char *name, struct volume *ret)
{
	_cleanup_free_ char *text = NULL;
	char path[PATH_MAX], *rest, *line;
	mode_t mode;
	size_t n;
	int r;

	*ret = (struct volume){.moved = "0", .first = "0"};
	(void)snprintf(ret->id, sizeof ret->id, "%s", id);
	(void)snprintf(ret->name, sizeof ret->name, "%s", name);
	name_parts(ret, folder);
	find_path(ret, path);
	r = file_load(path, NOTE_MAX, &text, &n, &mode);
	if (r < 0)
		return r;
	for (rest = text; (line = strsep(&rest, "\n"));)
		take_line(ret, line);
	name_parts(ret, folder);
	return 0;
}

/* ---- for which pair the resource between the sites is ---- */

static void find_pair(const struct volume *v, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/%s.pair", v->folder, v->id);
}

int volume_note_pair(const struct volume *v)
{
	char path[PATH_MAX];

	find_pair(v, path);
	return file_put(path, v->pair, strlen(v->pair), NULL);
}

bool volume_is_of_pair(const struct volume *v)
{
	_cleanup_free_ char *text = NULL;
	char path[PATH_MAX];
	mode_t mode;
	size_t n;

	find_pair(v, path);
	/* no file: an earlier version of Holdfast has made the resource */
	return file_load(path, sizeof v->pair, &text, &n, &mode) < 0 || strcmp(text, v->pair) == 0;
}

/* ---- a stop that is not over ---- */

static void find_stop(const struct volume *v, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/%s.stop", v->folder, v->id);
}

void volume_mark_stop(const struct volume *v, bool stops)
{
	char path[PATH_MAX];
	int fd;

	find_stop(v, path);
	if (!stops) {
		(void)unlink(path);
		return;
	}
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (fd >= 0) /* else nobody completes a stop that fails */
		(void)close(fd);
}

bool volume_stops(const struct volume *v)
{
	char path[PATH_MAX];

	find_stop(v, path);
	return access(path, F_OK) == 0;
}

bool volume_is_left(const char *folder, uint32_t id)
{
	struct volume v = {0};
	struct work w = {.v = &v, .lock = -1, .io_lock = -1};
	bool left;

	(void)snprintf(v.id, sizeof v.id, "%" PRIu32, id);
	(void)snprintf(v.folder, sizeof v.folder, "%s", folder);
	left = volume_stops(&v) && work_begin(&w, 0);
	work_end(&w);
	return left;
}

void volume_forget(const struct volume *v)
{
	char path[PATH_MAX];

	volume_mark_stop(v, false);
	find_pair(v, path);
	(void)unlink(path);
	find_path(v, path);
	(void)unlink(path);
	(void)snprintf(path, sizeof path, "%s/%s.io-lock", v->folder, v->id);
	(void)unlink(path);
	(void)snprintf(path, sizeof path, "%s/%s.lock", v->folder, v->id);
	(void)unlink(path);
}
