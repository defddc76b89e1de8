/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The agent stands between the core and `holdfast-volume watch`, "the program" here. It tells the
 * program the settings of each copy on this node, the core's clearances, and orders. It takes the
 * program's reports to the core, makes events of them, and keeps them for the status.
 */
#include "agent/peers/volumes.h"

#include "agent/peers/companion.h"
#include "agent/peers/copy_links.h"
#include "include/channel.h"
#include "include/copies.h"
#include "util/clock.h"
#include "util/digest.h"
#include "util/log.h"
#include "util/program.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#define PAUSE_FIRST_US (100 * USEC_PER_MSEC)
#define PAUSE_MAX_US   (10 * USEC_PER_SEC)
#define GOODBYE_MS     2500
#define SAY_AGAIN_US   (60 * USEC_PER_SEC) /* another problem of the same copy */
#define ORDERS_MAX     32
#define LINKS_US       (100 * USEC_PER_MSEC)
#define LET_GO_US      (5 * USEC_PER_SEC) /* for a clearance that may still come */

struct snapshots {
	uint8_t n;
	struct volume_snapshot all[VOLUME_SNAPSHOTS_MAX];
};

/* What is known of the copy of one volume here. */
struct copy {
	struct volume_report report; /* id 0: nothing */
	struct snapshots snapshots;
	char said[VOLUME_PROBLEM_SIZE]; /* the problem that the last event has told; "": none */
	ha_time said_at;
	ha_time frozen_at; /* writes wait since then; HA_TIME_ZERO: they do not */
};

/* This site's end of a volume that may be paired with one at another site. */
struct end {
	uint32_t id;			  /* of the volume; 0: free */
	bool wanted;			  /* this site is to have it in use */
	bool said;			  /* so the core was told that it has */
	bool told;			  /* `pair` */
	struct volume_pair pair;	  /* as it is to be */
	struct volume_pair_report report; /* id 0: nothing was said */
};

struct open_order {
	uint32_t number; /* 0: free */
	struct volume_order what;
	volumes_done_fn *done;
	void *userdata;
};

struct volumes {
	struct host *host;
	struct channel_secret secret; /* of the links between copies */
	char program[PATH_MAX];	      /* "": there has been nothing to do, or it is not installed */
	char folder[PATH_MAX + 16];
	char *argv[4];
	struct companion process;
	char problem[VOLUME_PROBLEM_SIZE];
	struct copy copies[VOLUMES_MAX];
	struct copy_links links;
	ha_time look_until; /* at the links, also if nothing else wakes the agent */
	struct end ends[VOLUMES_MAX];
	uint32_t last_order;
	struct open_order orders[ORDERS_MAX];
};

/* Any message of the program. */
union message {
	uint8_t kind;
	struct volume_report report;
	struct volume_snapshot snapshot;
	struct volume_done done;
	struct volume_pair_report pair;
};

/* ---- the copies on this node ---- */

/* The place of this node's copy among the volume's copies; -1: there is none. */
static int own_place(const struct host *host, const struct volume_config *volume)
{
	for (uint8_t i = 0; i < volume->n_nodes; i++)
		if (volume->nodes[i] == host->self)
			return i;
	return -1;
}

/* This node has a copy, or is to have one, or had one that is not removed yet. */
static bool is_here(const struct host *host, const struct volume_config *volume)
{
	return config_copy_of(host->config, volume, host->self) != CONFIG_COPY_NONE;
}

static uint8_t count_copies(const struct host *host)
{
	uint8_t n = 0;

	for (uint8_t i = 0; i < host->config->n_volumes; i++)
		n = (uint8_t)(n + is_here(host, &host->config->volumes[i]));
	return n;
}

static int find_volume(const struct volumes *v, uint32_t id)
{
	int i = config_volume_by_id(v->host->config, id);

	return i >= 0 && is_here(v->host, &v->host->config->volumes[i]) ? i : -1;
}

/* The place of what is known of a copy, or a free one. */
static struct copy *find_copy(struct volumes *v, uint32_t id)
{
	struct copy *free = NULL;

	for (size_t i = 0; i < VOLUMES_MAX; i++) {
		if (v->copies[i].report.id == id)
			return &v->copies[i];
		if (!free && !v->copies[i].report.id)
			free = &v->copies[i];
	}
	return free;
}

/* ---- their ends towards other sites ---- */

/* The end of volume `id`; NULL: there is none. `add`: then a blank one is made. */
static struct end *find_end(struct volumes *v, uint32_t id, bool add)
{
	struct end *free = NULL;

	for (size_t i = 0; i < VOLUMES_MAX; i++) {
		if (v->ends[i].id == id)
			return &v->ends[i];
		if (!free && !v->ends[i].id)
			free = &v->ends[i];
	}
	if (!add || !free)
		return NULL;
	*free = (struct end){.id = id};
	return free;
}

/* The program was told just this last. */
static bool is_told(const struct end *end, const struct volume_pair *pair)
{
	/* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison): it is cleared as a whole */
	return end->told && memcmp(&end->pair, pair, sizeof *pair) == 0;
}

/* Forgets the ends of volumes that have no copy here any more. The program does so too, and has to
 * be told anew if one comes back. */
static void forget_ends(struct volumes *v)
{
	const struct config *config = v->host->config;

	for (size_t i = 0; i < VOLUMES_MAX; i++) {
		int k = v->ends[i].id ? config_volume_by_id(config, v->ends[i].id) : -1;

		if (k < 0 ||
		    config_copy_of(config, &config->volumes[k], v->host->self) != CONFIG_COPY_USED)
			v->ends[i] = (struct end){0};
	}
}

/* The program begins anew: it is told again, and what the last one said is over. */
static void restart_ends(struct volumes *v)
{
	for (size_t i = 0; i < VOLUMES_MAX; i++) {
		v->ends[i].told = false;
		v->ends[i].report = (struct volume_pair_report){0};
	}
}

/* Programs of this site may use the volume, as far as the core is concerned (rule Y5). */
static bool site_serves(struct volumes *v, uint8_t volume)
{
	const struct volume_config *config = &v->host->config->volumes[volume];
	const struct end *end = find_end(v, config->id, false);
	struct core_volume_info info;

	if (!end)
		return !config->target && !config->back &&
		       !config_volume_pair(v->host->config, volume);
	if (!end->wanted || !end->pair.uuid[0])
		return end->wanted;
	if (end->report.id)
		return end->report.up && end->report.serves;
	/* what runs goes on while the program that knows begins anew */
	core_volume_info(v->host->core, volume, &info);
	return !info.away;
}

/* ---- settings for the program ---- */

/* own_place(), but a copy that comes has the place of the one that it replaces, and one that
 * has gone the place of the one that replaced it. */
static int find_place(const struct host *host, const struct volume_config *volume)
{
	int own = own_place(host, volume);

	for (int i = 0; own < 0 && i < volume->n_nodes; i++)
		if (config_copy_of(host->config, volume, host->self) == CONFIG_COPY_COMES
			    ? strcmp(host->config->nodes[volume->nodes[i]].name, volume->from) == 0
			    : volume->to && strcmp(host->config->nodes[volume->nodes[i]].name,
						   volume->to) == 0)
			return i;
	return own < 0 ? 0 : own;
}

static uint8_t wanted_here(const struct host *host, const struct volume_config *volume)
{
	bool goes = config_copy_of(host->config, volume, host->self) == CONFIG_COPY_GOES;

	if (volume->purged_s || (goes && !volume->to))
		return VOLUME_PURGED;
	return volume->deleted_s || goes ? VOLUME_KEPT : VOLUME_IN_USE;
}

static void put_copy(const struct node_config *node, uint8_t link, struct volume_settings *s, int i)
{
	memcpy(s->copy[i].name, node->name, NAME_SIZE);
	s->copy[i].address = node->link[link];
}

/* Letters and digits that only the nodes of this cluster know. */
static void put_secret(const struct channel_secret *secret, uint32_t id, struct volume_settings *s)
{
	uint8_t digest[DIGEST_BYTES];

	digest_hmac(secret->bytes, sizeof secret->bytes, &id, sizeof id, digest);
	for (size_t i = 0; i < sizeof digest / 2; i++)
		(void)snprintf(s->secret + 2 * i, 3, "%02x", digest[i]);
}

/* All but `index` and `n`. */
static void make_settings(struct volumes *v, uint8_t index, struct volume_settings *ret)
{
	const struct host *host = v->host;
	const struct config *config = host->config;
	const struct volume_config *volume = &config->volumes[index];
	uint8_t link = copy_links_get(&v->links, host, volume->id);
	int place = find_place(host, volume);
	const char *self = config->nodes[host->self].name;

	*ret = (struct volume_settings){
		.kind = VOLUME_MESSAGE_SETTINGS,
		.wanted = wanted_here(host, volume),
		.id = volume->id,
		.bytes = volume->bytes,
		.moved = volume->to && strcmp(volume->to, self) == 0 ? volume->moved_s : 0,
		.first = place == 0,
		.link = (uint8_t)(link + 1),
	};
	memcpy(ret->name, volume->name, NAME_SIZE);
	(void)snprintf(ret->group, sizeof ret->group, "%s", config->storage.volume_group);
	if (volume->thin)
		(void)snprintf(ret->pool, sizeof ret->pool, "%s", config->storage.thin_pool);
	put_copy(&config->nodes[host->self], link, ret, 0);
	put_copy(&config->nodes[volume->nodes[!place]], link, ret, 1);
	put_secret(&v->secret, volume->id, ret);
}

static int tell(const struct volumes *v, const void *message, size_t n)
{
	ssize_t r = send(v->process.fd, message, n, MSG_DONTWAIT | MSG_NOSIGNAL);

	if (r < 0)
		return -errno;
	return r == (ssize_t)n ? 0 : -EMSGSIZE;
}

static int tell_none(const struct volumes *v)
{
	const struct volume_settings none = {.kind = VOLUME_MESSAGE_SETTINGS};

	return tell(v, &none, sizeof none);
}

static int tell_settings(struct volumes *v)
{
	const struct config *config = v->host->config;
	uint8_t n = count_copies(v->host), index = 0;
	int r = n ? 0 : tell_none(v);

	for (uint8_t i = 0; r >= 0 && i < config->n_volumes; i++) {
		struct volume_settings s;

		if (!is_here(v->host, &config->volumes[i]))
			continue;
		if (own_place(v->host, &config->volumes[i]) >= 0)
			(void)copy_links_choose(&v->links, v->host, i,
						volumes_report(v, config->volumes[i].id));
		make_settings(v, i, &s);
		s.index = index++;
		s.n = n;
		r = tell(v, &s, sizeof s);
		explicit_bzero(s.secret, sizeof s.secret);
	}
	return r;
}

/* ---- what the program says ---- */

/* Tells the core of a report, but not of a copy that comes or goes: it knows none (rule U17). */
static void tell_core(struct volumes *v, uint8_t index, const struct volume_report *r)
{
	const struct volume_config *volume = &v->host->config->volumes[index];
	bool serves = site_serves(v, index);
	struct end *end = find_end(v, volume->id, false);
	node_mask self = node_bit(v->host->self);
	node_mask other = node_bit(volume->nodes[!own_place(v->host, volume)]);
	const struct core_event event = {
		.type = CORE_EVENT_VOLUME,
		.volume = {.volume = index,
			   .copy = r->copy,
			   .percent = r->percent,
			   .frozen = r->frozen,
			   .ahead = r->ahead,
			   .serves = serves,
			   .change = r->change,
			   .clearance = r->clearance,
			   .connected = r->connected ? other : 0,
			   .in_sync = r->in_sync ? other : 0,
			   .promoted = (r->promoted ? self : 0) | (r->there ? other : 0),
			   .wall_s = clock_wall_us() / USEC_PER_SEC}};

	if (own_place(v->host, volume) < 0)
		return;
	v->host->post(v->host, &event);
	if (end)
		end->said = serves;
}

/* An event is due when a copy begins to have a problem, and when that ends: at once. For one that
 * follows another: a while after the last event. */
static ha_time trouble_due(const struct copy *copy)
{
	if (strcmp(copy->report.problem, copy->said) == 0)
		return HA_TIME_NEVER;
	return *copy->report.problem && *copy->said ? ha_time_add(copy->said_at, SAY_AGAIN_US)
						    : HA_TIME_ZERO;
}

static void say_trouble(struct volumes *v, struct copy *copy, ha_time now)
{
	const char *problem = copy->report.problem;
	int index;

	if (!ha_time_reached(trouble_due(copy), now))
		return;
	memcpy(copy->said, problem, sizeof copy->said);
	copy->said_at = now;
	index = find_volume(v, copy->report.id);
	if (index >= 0)
		host_say(v->host, *problem ? EVENT_VOLUME_PROBLEM : EVENT_VOLUME_WORKS,
			 (uint64_t)index, 0, problem);
}

/* That a volume has grown is told by the node that has it in use, or by each if none has. */
static void say_size(struct host *host, uint8_t index, uint64_t before,
		     const struct volume_report *r)
{
	if (before && r->bytes > before && (r->promoted || !r->there))
		host_say(host, EVENT_VOLUME_GROWN, index, r->bytes, "");
}

/* Both nodes notice a split; the one with the first copy says it. One that looks for the first time
 * has said it before. */
static void say_split(struct host *host, uint8_t index, uint8_t before, uint8_t now)
{
	if (before == now || before == COPY_UNKNOWN || now == COPY_UNKNOWN ||
	    own_place(host, &host->config->volumes[index]) != 0)
		return;
	if (now == COPY_SPLIT)
		host_say(host, EVENT_VOLUME_SPLIT, index, 0, "");
	else if (before == COPY_SPLIT)
		host_say(host, EVENT_VOLUME_HEALED, index, 0, "");
}

static void take_report(struct volumes *v, struct volume_report *report)
{
	int index = find_volume(v, report->id);
	struct copy *copy = report->id ? find_copy(v, report->id) : NULL;

	report->problem[sizeof report->problem - 1] = '\0';
	if (index < 0 || !copy || report->copy >= COPY_STATE_COUNT_)
		return; /* it was configured a moment ago */
	/* a copy that comes or goes is not one of the volume's */
	if (own_place(v->host, &v->host->config->volumes[index]) >= 0) {
		say_size(v->host, (uint8_t)index, copy->report.bytes, report);
		say_split(v->host, (uint8_t)index, copy->report.copy, report->copy);
	}
	copy->report = *report;
	if (report->copy != COPY_UNKNOWN) /* else only the problem counts */
		tell_core(v, (uint8_t)index, report);
	if (!report->promoted || !report->frozen)
		copy->frozen_at = HA_TIME_ZERO;
	else if (copy->frozen_at.us == 0)
		copy->frozen_at = clock_boot();
	say_trouble(v, copy, clock_boot());
}

/* Tells the core again if it has changed whether this site has the volume in use. */
static void tell_core_again(struct volumes *v, const struct end *end)
{
	int index = find_volume(v, end->id);
	const struct volume_report *report = volumes_report(v, end->id);

	if (index >= 0 && report && report->copy != COPY_UNKNOWN &&
	    site_serves(v, (uint8_t)index) != end->said)
		tell_core(v, (uint8_t)index, report);
}

static void take_pair_report(struct volumes *v, struct volume_pair_report *report)
{
	struct end *end = report->id ? find_end(v, report->id, false) : NULL;

	report->problem[sizeof report->problem - 1] = '\0';
	if (!end)
		return;
	if (report->back && !end->report.back && strcmp(end->pair.back, VOLUME_BACK_NOW) != 0 &&
	    find_volume(v, report->id) >= 0)
		host_say(v->host, EVENT_VOLUME_BACK, (uint64_t)find_volume(v, report->id), 0,
			 end->pair.back);
	end->report = *report;
	tell_core_again(v, end);
}

static void take_snapshot(struct volumes *v, struct volume_snapshot *snapshot)
{
	struct copy *copy = snapshot->id ? find_copy(v, snapshot->id) : NULL;

	snapshot->name[sizeof snapshot->name - 1] = '\0';
	if (!copy || find_volume(v, snapshot->id) < 0 || snapshot->n > VOLUME_SNAPSHOTS_MAX)
		return;
	copy->report.id = snapshot->id;
	copy->snapshots.n = snapshot->n;
	if (snapshot->index < snapshot->n)
		copy->snapshots.all[snapshot->index] = *snapshot;
}

/* An order was carried out. Who has given the order looks for the snapshot at once; the list comes
 * later. `bytes`: of the volume. */
static void snapshots_ordered(struct snapshots *s, const struct volume_order *order, uint64_t bytes)
{
	struct volume_snapshot *last = &s->all[s->n % VOLUME_SNAPSHOTS_MAX];
	uint8_t i = 0;

	while (i < s->n && strcmp(s->all[i].name, order->name) != 0)
		i++;
	if (order->what == VOLUME_SNAPSHOT && i == s->n && i < VOLUME_SNAPSHOTS_MAX) {
		*last = (struct volume_snapshot){
			.id = order->id, .created_wall_us = clock_wall_us(), .bytes = bytes};
		memcpy(last->name, order->name, sizeof last->name);
		s->n++;
	} else if (order->what == VOLUME_SNAPSHOT_REMOVE && i < s->n) {
		s->n--;
		memmove(&s->all[i], &s->all[i + 1], (size_t)(s->n - i) * sizeof s->all[i]);
	}
}

static void take_done(struct volumes *v, struct volume_done *done)
{
	done->problem[sizeof done->problem - 1] = '\0';
	for (size_t i = 0; i < ORDERS_MAX; i++) {
		struct open_order order = v->orders[i];
		int volume = order.number ? find_volume(v, order.what.id) : -1;

		if (!done->number || order.number != done->number)
			continue;
		v->orders[i] = (struct open_order){0};
		if (done->good && volume >= 0)
			snapshots_ordered(&find_copy(v, order.what.id)->snapshots, &order.what,
					  v->host->config->volumes[volume].bytes);
		order.done(order.userdata, done->good, done->problem);
		return;
	}
}

static bool on_message(void *userdata)
{
	struct volumes *v = userdata;
	union message message = {0};
	ssize_t n = recv(v->process.fd, &message, sizeof message, MSG_DONTWAIT);

	if (n <= 0)
		return n < 0 && (errno == EAGAIN || errno == EINTR);
	if (message.kind == VOLUME_MESSAGE_REPORT && n == sizeof message.report)
		take_report(v, &message.report);
	else if (message.kind == VOLUME_MESSAGE_SNAPSHOT && n == sizeof message.snapshot)
		take_snapshot(v, &message.snapshot);
	else if (message.kind == VOLUME_MESSAGE_PAIR_REPORT && n == sizeof message.pair)
		take_pair_report(v, &message.pair);
	else if (message.kind == VOLUME_MESSAGE_DONE && n == sizeof message.done)
		take_done(v, &message.done);
	v->host->turn(v->host);
	return true;
}

/* ---- the process ---- */

static int on_opened(void *userdata)
{
	struct volumes *v = userdata;

	v->problem[0] = '\0';
	restart_ends(v);
	return tell_settings(v);
}

static void on_ended(void *userdata, uint64_t pause_us, const char *why)
{
	struct volumes *v = userdata;

	for (size_t i = 0; i < ORDERS_MAX; i++) {
		struct open_order order = v->orders[i];

		v->orders[i] = (struct open_order){0};
		if (order.number)
			order.done(order.userdata, false, "its process has ended");
	}
	(void)snprintf(v->problem, sizeof v->problem,
		       "the process that looks after volumes has "
		       "ended: %.80s",
		       why);
	host_say(v->host, EVENT_VOLUMES_ENDED, pause_us, 0, why);
}

/* The program is not started before there is anything for it to do. */
static void look_for_program(struct volumes *v)
{
	if (v->program[0] || count_copies(v->host) == 0)
		return;
	if (program_find(VOLUME_PROGRAM, v->program) < 0) {
		v->program[0] = '\0';
		(void)snprintf(v->problem, sizeof v->problem, VOLUME_PROGRAM " is not installed");
		log_err("cannot find " VOLUME_PROGRAM ": volumes cannot be used on this node");
	}
}

void volumes_keys(struct volumes *v, const struct hb_keys *keys)
{
	char purpose[NAME_SIZE + 16];

	(void)snprintf(purpose, sizeof purpose, "volumes of %s", v->host->config->cluster_name);
	channel_secret_derive(keys->key[0], keys->id[0], purpose, &v->secret);
	if (v->process.fd >= 0 && tell_settings(v) < 0)
		companion_close(&v->process);
}

int volumes_new(struct host *host, const struct hb_keys *keys, struct volumes **ret)
{
	struct volumes *v = calloc(1, sizeof *v);

	if (!v)
		return -ENOMEM;
	*ret = v;
	v->host = host;
	(void)snprintf(v->folder, sizeof v->folder, "folder=%s/" VOLUME_FOLDER,
		       host->config->run_directory);
	v->argv[0] = v->program;
	v->argv[1] = (char *)"watch";
	v->argv[2] = v->folder;
	v->process = (struct companion){.host = host,
					.name = "volumes",
					.argv = v->argv,
					.pause_first_us = PAUSE_FIRST_US,
					.pause_max_us = PAUSE_MAX_US,
					.userdata = v,
					.opened = on_opened,
					.spoke = on_message,
					.ended = on_ended,
					.fd = -1};
	look_for_program(v);
	volumes_keys(v, keys);
	return 0;
}

/* Waits until the program has said goodbye to the other copies, whose writes need not wait then. */
static void say_goodbye(const struct volumes *v)
{
	ha_time end = ha_time_add(clock_boot(), GOODBYE_MS * USEC_PER_MSEC);
	union message message = {.kind = VOLUME_MESSAGE_REPORT};

	if (v->process.fd < 0 || tell_none(v) < 0)
		return;
	while (!(message.kind == VOLUME_MESSAGE_DONE && message.done.number == 0)) {
		ha_time now = clock_boot();
		struct pollfd p = {.fd = v->process.fd, .events = POLLIN};
		int left_ms = (int)(ha_time_since(end, now) / USEC_PER_MSEC);

		if (!ha_time_before(now, end) || poll(&p, 1, left_ms) <= 0 ||
		    recv(v->process.fd, &message, sizeof message, MSG_DONTWAIT) <= 0)
			return;
	}
}

struct volumes *volumes_free(struct volumes *v, bool left)
{
	if (!v)
		return NULL;
	if (left)
		say_goodbye(v);
	companion_close(&v->process);
	explicit_bzero(v, sizeof *v);
	free(v);
	return NULL;
}

/* What is known already of a copy whose part in the volume may be another one now. */
static void take_new_part(struct volumes *v, uint8_t index, struct volume_report *r)
{
	const struct volume_config *volume = &v->host->config->volumes[index];

	if (config_copy_of(v->host->config, volume, v->host->self) == CONFIG_COPY_GOES)
		r->copy = COPY_UNKNOWN; /* only news tell that it is removed */
	else if (r->copy != COPY_UNKNOWN && (volume->purged_s || volume->to))
		tell_core(v, index, r); /* to the core, a new name or copy is a new volume */
}

void volumes_reload(struct volumes *v)
{
	for (size_t i = 0; i < VOLUMES_MAX; i++) {
		const struct volume_report *r = &v->copies[i].report;
		int index = r->id ? find_volume(v, r->id) : -1;

		if (r->id && index < 0)
			v->copies[i] = (struct copy){0};
		else if (r->id)
			take_new_part(v, (uint8_t)index, &v->copies[i].report);
	}
	forget_ends(v);
	look_for_program(v);
	if (v->process.fd >= 0 && tell_settings(v) < 0)
		companion_close(&v->process); /* it does not read: the end of its input ends it */
	/* for the first copy here the program is started now, and told by on_opened() */
	companion_dispatch(&v->process, clock_boot());
}

/* ---- time ---- */

ha_time volumes_deadline(const struct volumes *v)
{
	bool looks = ha_time_before(v->links.looked_at, v->look_until);
	ha_time due = looks ? ha_time_add(v->links.looked_at, LINKS_US) : HA_TIME_NEVER;

	for (size_t i = 0; i < VOLUMES_MAX; i++)
		if (v->copies[i].report.id)
			due = ha_time_min(due, trouble_due(&v->copies[i]));
	return ha_time_min(due, companion_deadline(&v->process));
}

void volumes_links_changed(struct volumes *v, ha_time now)
{
	if (v->process.fd >= 0)
		v->look_until = ha_time_add(now, 10 * LINKS_US);
}

static void on_let_go(void *, bool good, const char *problem)
{
	if (!good)
		log_warning("writes to a volume still wait: %s", problem);
}

/* The group of the volume is to stop here, and no clearance to continue will come. */
static bool is_given_up(const struct volumes *v, const struct copy *copy, ha_time now)
{
	int volume = find_volume(v, copy->report.id);
	uint16_t resource =
		volume < 0 ? UINT16_MAX : config_volume_resource(v->host->config, (uint8_t)volume);
	struct core_group_info group;
	struct core_self_info self;

	if (resource == UINT16_MAX || !v->host->core)
		return false;
	core_self_info(v->host->core, now, &self);
	core_group_info(v->host->core, v->host->config->resources[resource].group, now, &group);
	if (!self.lease_valid)
		return true;
	return (group.intent.owner != v->host->self || group.intent.wanted != WANTED_ONLINE) &&
	       ha_time_since(now, copy->frozen_at) >= LET_GO_US;
}

/* Rule U7: while writes wait, nothing that uses the volume can be stopped. */
static void let_go(struct volumes *v, struct copy *copy, ha_time now)
{
	const struct volume_order order = {.what = VOLUME_LET_GO, .id = copy->report.id};

	if (copy->frozen_at.us == 0 || copy->frozen_at.us == UINT64_MAX ||
	    !is_given_up(v, copy, now))
		return;
	if (volumes_order(v, &order, on_let_go, v) >= 0)
		copy->frozen_at = HA_TIME_NEVER; /* once */
}

/* The link between copies has failed, or a better one works again (rule U9b). */
static void look_at_links(struct volumes *v, ha_time now)
{
	const struct config *config = v->host->config;
	bool changed = false;

	if (ha_time_since(now, v->links.looked_at) < LINKS_US)
		return;
	v->links.looked_at = now;
	for (uint8_t i = 0; i < config->n_volumes; i++) {
		uint32_t id = config->volumes[i].id;
		int own = own_place(v->host, &config->volumes[i]);

		if (own < 0 || !copy_links_choose(&v->links, v->host, i, volumes_report(v, id)))
			continue;
		changed = true;
		if (own == 0) /* both nodes choose, the first one says it */
			host_say(v->host, EVENT_VOLUME_LINK, i,
				 copy_links_get(&v->links, v->host, id) + 1U, "");
	}
	if (changed && v->process.fd >= 0 && tell_settings(v) < 0)
		companion_close(&v->process);
}

void volumes_dispatch(struct volumes *v, ha_time now)
{
	companion_dispatch(&v->process, now);
	look_at_links(v, now);
	for (size_t i = 0; i < VOLUMES_MAX; i++) {
		if (!v->copies[i].report.id)
			continue;
		let_go(v, &v->copies[i], now);
		say_trouble(v, &v->copies[i], now);
	}
}

/* ---- clearances, pairs and orders for the program ---- */

void volumes_allow(struct volumes *v, const struct core_action *action)
{
	const struct volume_config *volume = &v->host->config->volumes[action->volume.volume];
	const struct volume_clearance clearance = {
		.kind = VOLUME_MESSAGE_CLEARANCE,
		.id = volume->id,
		.number = action->volume.number,
		.change = action->volume.change,
		.go_on = action->volume.go_on,
		.link = action->volume.link != 0,
		.leaves = action->volume.leaves,
		.fresh = action->volume.fresh,
	};

	copy_links_allow(&v->links, v->host, volume->id, clearance.link);
	if (v->process.fd >= 0 && tell(v, &clearance, sizeof clearance) < 0)
		companion_close(&v->process); /* the next one begins with the whole state */
}

void volumes_pair(struct volumes *v, const struct volume_pair *pair, bool wanted)
{
	struct end *end = find_end(v, pair->id, true);

	if (!end)
		return;
	if (!is_told(end, pair)) {
		end->pair = *pair;
		end->pair.kind = VOLUME_MESSAGE_PAIR;
		end->told = v->process.fd >= 0 && tell(v, &end->pair, sizeof end->pair) >= 0;
	}
	end->wanted = wanted;
	tell_core_again(v, end);
}

int volumes_order(struct volumes *v, const struct volume_order *order, volumes_done_fn *done,
		  void *userdata)
{
	struct volume_order message = *order;
	int r;

	if (v->process.fd < 0)
		return -ENOTCONN;
	for (size_t i = 0; i < ORDERS_MAX; i++) {
		if (v->orders[i].number)
			continue;
		message.kind = VOLUME_MESSAGE_ORDER;
		message.number = ++v->last_order;
		r = tell(v, &message, sizeof message);
		if (r >= 0)
			v->orders[i] = (struct open_order){message.number, *order, done, userdata};
		return r;
	}
	return -EBUSY;
}

void volumes_forget(struct volumes *v, const void *userdata)
{
	for (size_t i = 0; i < ORDERS_MAX; i++)
		if (v->orders[i].userdata == userdata)
			v->orders[i] = (struct open_order){0};
}

/* ---- for the status ---- */

const struct volume_report *volumes_report(const struct volumes *v, uint32_t id)
{
	for (size_t i = 0; i < VOLUMES_MAX; i++)
		if (v->copies[i].report.id == id)
			return &v->copies[i].report;
	return NULL;
}

const struct volume_pair_report *volumes_pair_report(struct volumes *v, uint32_t id)
{
	const struct end *end = find_end(v, id, false);

	return end && end->report.id && end->report.up ? &end->report : NULL;
}

bool volumes_is_back(struct volumes *v, uint32_t id)
{
	const struct end *end = find_end(v, id, false);

	return end && end->report.back;
}

const struct volume_snapshot *volumes_snapshot(const struct volumes *v, uint32_t id, size_t i)
{
	for (size_t k = 0; k < VOLUMES_MAX; k++)
		if (v->copies[k].report.id == id && i < v->copies[k].snapshots.n)
			return &v->copies[k].snapshots.all[i];
	return NULL;
}

const char *volumes_problem(const struct volumes *v)
{
	return v->process.fd < 0 ? v->problem : "";
}
