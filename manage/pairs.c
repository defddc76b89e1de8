/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Volumes that are paired with those of other sites (docs/volumes.md, Y3 to Y9): what people order,
 * what holdfastd orders when it has heard the other site (agent/api/pair*.c), and how it is shown.
 */
#include "manage/order.h"

#include "report/command.h"
#include "util/clock.h"
#include "util/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define OFFER_US      (10 * USEC_PER_SEC) /* for the other site to tell of a key */
#define BOUND_US      (30 * USEC_PER_SEC) /* for it to tell that its key was used */
#define PAIR_SWITCH_S 120		  /* then a switch that was not possible is given up */
#define PAIR_HEALS    100		  /* `value` of a PairModify that ends a split */

/* ---- what is known ---- */

static const struct board_pair *known_of(const struct question *q, uint32_t id)
{
	return &q->board->volumes[config_volume_by_id(q->config, id)].pair;
}

/* NULL: the pair has no site yet. */
static const struct site_heard *site_of(const struct question *q, const struct pair_config *pair)
{
	int site = config_find(q->config, CONFIG_SITE, pair->site);

	return site < 0 ? NULL : &q->board->sites[site];
}

/* What any node of the other site has told of the pair; NULL: nothing. */
static const struct pair_told *told_of(const struct question *q, const struct pair_config *pair)
{
	return site_pair_told(site_of(q, pair), pair->uuid);
}

static bool is_heard(const struct question *q, const struct pair_config *pair)
{
	return site_of(q, pair) && site_is_connected(site_of(q, pair), q->now);
}

void pair_check_size(const struct question *q, const struct volume_config *volume, uint64_t bytes)
{
	const struct pair_config *pair = pair_find(q->config, volume->id);
	const struct pair_told *told = pair && pair->source ? told_of(q, pair) : NULL;
	char size[SIZE_STRLEN];

	if (told && told->bytes < bytes)
		refuse("too-small",
		       "the copy at site %s has only %s. Enlarge it first, there: holdfast volume "
		       "resize %s SIZE",
		       pair->site, format_size(size, told->bytes), told->name);
}

/* ---- parameters ---- */

static const struct volume_config *get_volume(const struct question *q)
{
	const struct volume_config *volume = needed_volume(q);

	if (volume->deleted_s)
		refuse_no_such("volume", needed_text(q, "volume"));
	return volume;
}

/* Its pair, whose key has been used. */
static const struct pair_config *get_pair(const struct question *q,
					  const struct volume_config *volume)
{
	const struct pair_config *pair = pair_find(q->config, volume->id);

	if (!pair)
		refuse("not-paired", "volume %s has no copy at another site", volume->name);
	if (!pair->site[0])
		refuse("not-paired", "the key of volume %s has not been used at another site yet",
		       volume->name);
	return pair;
}

static uint8_t get_mode(const struct question *q, uint8_t fallback)
{
	const char *text = given_text(q, "mode");

	for (uint8_t i = 0; text && i <= PAIR_SNAPSHOTS_ONLY; i++)
		if (strcasecmp(pair_mode_word(i), text) == 0)
			return i;
	if (text)
		refuse_invalid("mode");
	return fallback;
}

/* The pair that the order changes. */
static struct pair_config *find(const struct order *order, const struct config *config)
{
	struct pair_config *pair = pair_find(config, order->id);

	if (!pair)
		refuse("not-paired", "volume %s is not paired any more", order->object);
	return pair;
}

static struct pair_config *add(struct order *order, struct config *config,
			       const struct volume_config *volume)
{
	struct pair_config *pair = &config->pairs[config->n_pairs];

	if (config->n_pairs == VOLUMES_MAX)
		refuse("busy", "there are too many pairs");
	*pair = (struct pair_config){.line = 1, .since_s = order->wall_s, .term = 1};
	memcpy(pair->name, volume->name, NAME_SIZE);
	config->n_pairs++;
	return pair;
}

static _Noreturn void refuse_paired(const struct volume_config *volume)
{
	refuse_as("AlreadyPaired", json_pack("{s:s}", "volume", volume->name));
}

static _Noreturn void refuse_key(const char *reason)
{
	refuse_as("KeyRefused", json_pack("{s:s}", "reason", reason));
}

/* ---- PairStart ---- */

/* A second key makes the first one void. */
static void offer(struct order *order, struct config *config)
{
	int volume = config_volume_by_id(config, order->id);
	struct pair_config *pair = pair_find(config, order->id);
	struct pair_key key = {.volume = order->id};

	if (volume < 0 || (pair && pair->site[0]))
		refuse("paired", "volume %.40s %s", order->object,
		       pair ? "is paired already" : "is not there any more");
	if (!pair)
		pair = add(order, config, &config->volumes[volume]);
	pair->uuid = order_text(order, "uuid");
	pair->mode = get_mode(order->q, PAIR_ASYNC);
	pair->source = true;
	site_place_print(config->site.address, config->site.port, key.address);
	memcpy(key.name, order->object, NAME_SIZE);
	(void)snprintf(key.uuid, sizeof key.uuid, "%s", pair->uuid);
	(void)json_object_set_new(order->q->parameters, "key", json_string(pair_key_print(&key)));
	order_notes(order, &pair->notes);
}

json_t *pair_start(struct question *q)
{
	const struct config *config = q->config;
	const struct volume_config *volume = get_volume(q);
	const struct pair_config *pair = pair_find(config, volume->id);
	struct order order = order_about(volume);

	(void)get_mode(q, PAIR_ASYNC);
	if (pair && pair->site[0])
		refuse_paired(volume);
	if (volume->target)
		refuse("not-ready",
		       "volume %s is a copy of another site. To use it here first: holdfast volume "
		       "unpair %s",
		       volume->name, volume->name);
	if (config->n_sites == 0 || !config->site.address)
		refuse("not-ready",
		       "volume %s cannot be paired yet: this cluster is not paired with another "
		       "one. To do that: holdfast site pair",
		       volume->name);
	(void)json_object_set_new(q->parameters, "uuid", json_string(order_new_uuid()));
	order_carry_out(q, &order, offer);
	return json_pack("{s:O}", "key", given(q, "key"));
}

/* ---- PairComplete ---- */

static void join(struct order *order, struct config *config)
{
	int volume = config_volume_by_id(config, order->id);
	struct pair_config *pair = pair_find(config, order->id);
	const json_t *p = order->q->parameters;

	if (pair && field_is(p, "uuid", pair->uuid))
		return; /* by the first try */
	if (volume < 0 || pair)
		refuse("paired", "volume %.40s is paired already", order->object);
	pair = add(order, config, &config->volumes[volume]);
	config->volumes[volume].target = true;
	pair->uuid = order_text(order, "uuid");
	pair->remote_name = order_text(order, "name");
	pair->remote_id = (uint32_t)field_integer(p, "id");
	pair->mode = (uint8_t)order->value;
	(void)snprintf(pair->site, sizeof pair->site, "%s", field_string(p, "site"));
	order_notes(order, &pair->notes);
}

/* The group that uses the volume now, or NULL: a program must not lose its data under its feet. */
static const char *find_user(const struct question *q, const struct volume_config *volume)
{
	uint16_t g = volume_group(q->config, (uint8_t)(volume - q->config->volumes));

	if (g == UINT16_MAX || config_group_is_own(&q->config->groups[g]) || volume->target)
		return NULL;
	return q->facts->groups[g].current == NODE_NONE ? NULL : q->config->groups[g].name;
}

static void check_join(const struct question *q, const struct volume_config *volume,
		       const struct pair_told *told)
{
	const char *user = find_user(q, volume);
	char size[SIZE_STRLEN];
	bool overwrite = given_flag(q, "overwrite");

	if (!told->waiting)
		refuse_key("used");
	if (told->bytes > volume->bytes)
		refuse("too-small",
		       "volume %s is too small: the one at the other site has %s. To enlarge "
		       "it: holdfast volume resize",
		       volume->name, format_size(size, told->bytes));
	if (!overwrite && !volume->target)
		refuse("data-loss",
		       "all data of volume %s will be overwritten by those of volume %s at "
		       "the other site. If that is right, add --overwrite",
		       volume->name, told->name);
	if (user)
		refuse("in-use", "group %s uses volume %s. Stop it first: holdfast group stop %s",
		       user, volume->name, user);
}

/* No site has told of the key. */
static _Noreturn void give_up(const struct question *q, const struct pair_key *key)
{
	const struct config *config = q->config;
	char address[SITE_PLACE_SIZE];

	for (uint8_t i = 0; i < config->n_sites; i++) {
		const struct site_config *site = &config->sites[i];

		if (!site->addresses)
			continue;
		site_place_print(site->addresses[0], site->port, address);
		if (strcmp(address, key->address) == 0 &&
		    !site_is_connected(&q->board->sites[i], q->now))
			refuse("target-down", "site %s cannot be reached", site->name);
	}
	refuse_key("used");
}

/* Refuses for what is wrong with the key itself. */
static struct pair_key get_key(const struct question *q)
{
	const struct pair_config *pairs = q->config->pairs;
	struct pair_key key;
	int r = pair_key_parse(needed_text(q, "key"), &key);

	if (r < 0)
		refuse_key(r == -EBADMSG ? "other" : "damaged");
	for (uint8_t i = 0; i < q->config->n_pairs; i++)
		if (strcmp(pairs[i].uuid, key.uuid) == 0)
			refuse_key(pairs[i].source && !pairs[i].site[0] ? "own" : "used");
	return key;
}

/* The site that tells of the key: each does every few seconds. */
static uint8_t wait_for_site(struct question *q, const struct pair_key *key)
{
	ha_time until = ha_time_add(clock_boot(), OFFER_US);

	for (; ha_time_before(clock_boot(), until); look_later(q))
		for (uint8_t i = 0; i < q->config->n_sites; i++)
			if (site_pair_told(&q->board->sites[i], key->uuid))
				return i;
	give_up(q, key);
}

/* The key comes first: a wrong one is told whatever volume is named. */
json_t *pair_complete(struct question *q)
{
	const struct pair_key key = get_key(q);
	const struct pair_told *told;
	struct order order;
	uint8_t site;

	if (pair_find(q->config, get_volume(q)->id))
		refuse_paired(get_volume(q));
	site = wait_for_site(q, &key);
	if (client_has_left(q)) /* he may have seen that it is the wrong volume */
		refuse("failed", "the command was interrupted");
	told = site_pair_told(&q->board->sites[site], key.uuid);
	check_join(q, get_volume(q), told);
	order = order_about(get_volume(q));
	order.value = told->mode;
	(void)json_object_update_new(q->parameters,
				     json_pack("{s:s, s:s, s:s, s:I}", "uuid", key.uuid, "site",
					       q->config->sites[site].name, "name", told->name,
					       "id", (json_int_t)told->id));
	return order_job(q, order, join, JOB_PAIR_COMPLETE);
}

/* ---- PairModify, PairRemove ---- */

static void modify(struct order *order, struct config *config)
{
	struct pair_config *pair = find(order, config);
	const json_t *paused = given(order->q, "paused");
	const char *cut = order_text(order, "when_cut");
	bool wait = cut && strcmp(cut, "wait") == 0;
	uint8_t mode = get_mode(order->q, pair->mode);

	if (cut && !wait && strcmp(cut, "continue") != 0)
		refuse("bad-value", "when_cut is wait or continue");
	wait = cut ? wait : pair->wait_when_cut && mode == PAIR_SYNC;
	if (wait && mode != PAIR_SYNC)
		refuse("bad-value", "writes can wait for the other site in mode Sync only");
	if (mode != pair->mode || wait != pair->wait_when_cut)
		pair->changes++;
	pair->mode = mode;
	pair->wait_when_cut = wait;
	if (json_is_boolean(paused))
		pair->paused = json_is_true(paused);
}

json_t *pair_modify(struct question *q)
{
	const struct volume_config *volume = get_volume(q);
	const struct pair_config *pair = get_pair(q, volume);
	const struct board_pair *known = known_of(q, volume->id);
	const json_t *paused = given(q, "paused");

	if (json_is_false(paused) && !pair->paused && known->paused_there)
		refuse("elsewhere", "copying of volume %s was paused at site %s. Resume it there",
		       volume->name, pair->site);
	if (json_is_true(paused) && known->state == PAIR_STATE_SPLIT)
		refuse("busy", "volume %s is not copied: it was written at both sites",
		       volume->name);
	if (json_is_true(paused) && known->state == PAIR_STATE_SWITCHING)
		refuse("busy", "volume %s is changing to the other site", volume->name);
	return order_job(q, order_about(volume), modify, JOB_PAIR_MODIFY);
}

/* The volume here is one of its own from then on, whoever had it in use. */
static void part(struct order *order, struct config *config)
{
	struct pair_config *pair = pair_find(config, order->id);
	int volume = config_volume_by_id(config, order->id);

	if (volume < 0)
		return;
	if (config->volumes[volume].target || (pair && !pair->source))
		config->volumes[volume].back = (char *)VOLUME_BACK_NOW;
	config->volumes[volume].target = false;
	if (!pair)
		return;
	if (pair->until_s)
		refuse("busy", "volume %s is changing to the other site", pair->name);
	ORDER_REMOVE(config->pairs, config->n_pairs, pair);
}

json_t *pair_remove(struct question *q)
{
	const struct volume_config *volume = get_volume(q);

	if (!volume->target && !pair_find(q->config, volume->id))
		refuse("not-paired", "volume %s has no copy at another site", volume->name);
	return order_job(q, order_about(volume), part, JOB_PAIR_REMOVE);
}

/* ---- which site has the volume in use: in good order (Y6), or without the other one (Y7) ---- */

/* The way back of pair_written(). */
static void write_down(struct config *config, struct pair_config *pair, const struct pair_own *own)
{
	int volume = config_find(config, CONFIG_VOLUME, pair->name);

	if (own->term.number != pair->term)
		pair->taken = pair->resigns = false;
	pair->term = own->term.number;
	pair->source = own->term.source;
	pair->over = own->term.over;
	if (!own->leaving) {
		pair->until_s = 0;
		pair->accept_loss = false;
	} else if (!pair->until_s) {
		pair->until_s = clock_wall_us() / USEC_PER_SEC + PAIR_SWITCH_S;
	}
	if (volume >= 0)
		config->volumes[volume].target = !pair->source;
}

/* Begins a switch: at the source the volume is to leave, at the other site it is asked for. `value`
 * is not 0 if this site is to have it. */
static void switch_over(struct order *order, struct config *config)
{
	struct pair_config *pair = find(order, config);

	if (pair->source == (order->value != 0))
		return;
	pair->until_s = order->wall_s + PAIR_SWITCH_S;
	pair->accept_loss = given_flag(order->q, "accept_data_loss");
}

/* Makes this site the source. `term` of the parameters: the newest one that was heard of the other
 * site. With PAIR_HEALS, what that site has written may be thrown away. */
static void decide(struct order *order, struct config *config)
{
	struct pair_config *pair = find(order, config);
	const struct pair_word theirs = {.term = {.number = given_number(order->q, "term", 0)}};
	struct pair_own own = pair_written(pair);
	bool over = order->value == PAIR_HEALS;

	if (pair->source && !over && !pair->until_s)
		return;
	pair_decide(&own, &theirs, over);
	write_down(config, pair, &own);
	pair->taken = !over;
}

/* An order about the volume, with this `value`. */
static struct order order_for(const struct question *q, uint32_t id, uint64_t value)
{
	int i = config_volume_by_id(q->config, id);
	struct order order = {.id = id};

	if (i >= 0)
		order = order_about(&q->config->volumes[i]);
	order.value = value;
	return order;
}

static json_t *make_source(struct question *q, uint32_t id, bool over)
{
	(void)json_object_set_new(q->parameters, "term",
				  json_integer((json_int_t)known_of(q, id)->newest_term));
	return order_job(q, order_for(q, id, over ? PAIR_HEALS : 1), decide,
			 over ? JOB_PAIR_MODIFY : JOB_PAIR_SWITCH);
}

/* What the copy lacks, as far as it is known. */
static _Noreturn void refuse_loss(const struct pair_config *pair, uint64_t complete_us)
{
	uint64_t now = clock_wall_us();
	char span[DURATION_STRLEN];

	if (complete_us && complete_us < now)
		refuse("data-loss",
		       "site %s cannot be reached. The copy here lacks what was written there "
		       "in the last %s. To use it nevertheless: --accept-data-loss",
		       pair->site, format_time_span(span, now - complete_us));
	refuse("data-loss",
	       "site %s cannot be reached, and it is not known how old the copy here "
	       "is. To use it nevertheless: --accept-data-loss",
	       pair->site);
}

static json_t *take_over(struct question *q, const struct volume_config *volume,
			 const struct pair_config *pair)
{
	const struct board_pair *known = known_of(q, volume->id);
	const struct pair_told *told = told_of(q, pair);

	if (told && told->serves && is_heard(q, pair)) /* then it has to give it away */
		refuse("in-use",
		       "volume %s is in use at site %s, and the copy here does not have all data "
		       "yet. Wait until it has ('holdfast volume list'), or stop the volume's "
		       "group there first. If that site was lost just now, repeat this in 10 s",
		       volume->name, pair->site);
	if (!known->whole)
		refuse("data-loss",
		       "the copy of volume %s here is not complete, and cannot be used",
		       volume->name);
	if (!given_flag(q, "accept_data_loss"))
		refuse_loss(pair, known->complete_us);
	return make_source(q, volume->id, false);
}

json_t *pair_switch(struct question *q)
{
	const struct volume_config *volume = get_volume(q);
	const struct pair_config *pair = get_pair(q, volume);
	enum pair_state state = known_of(q, volume->id)->state;
	bool accept = given_flag(q, "accept_data_loss");

	if (state == PAIR_STATE_ACTIVE && !pair->source && !accept && !is_heard(q, pair))
		state = PAIR_STATE_CUT; /* who accepts a loss has it asked first, if it is there */
	if (state == PAIR_STATE_ACTIVE || (state == PAIR_STATE_SWITCHING && !accept))
		return order_job(q, order_for(q, volume->id, !pair->source), switch_over,
				 JOB_PAIR_SWITCH);
	if (state == PAIR_STATE_SPLIT)
		refuse("busy",
		       "volume %s was written at both sites. First decide which data are kept: "
		       "holdfast volume heal %s --keep SITE",
		       volume->name, volume->name);
	if (state == PAIR_STATE_IDLE)
		refuse("busy",
		       "volume %s is copied at snapshots only. First have it copied all the time: "
		       "holdfast volume pair %s --mode Async",
		       volume->name, volume->name);
	if (pair->source)
		refuse("target-down",
		       "site %s does not have all data of volume %s: see 'holdfast volume list'",
		       pair->site, volume->name);
	return take_over(q, volume, pair);
}

/* It may have waited for its turn: what holdfastd has seen has to be so still (rule Y7). */
static void take(struct order *order, struct config *config)
{
	const struct pair_config *pair = find(order, config);
	const struct board_pair *known = known_of(order->q, order->id);

	if (!pair->source && !known->whole)
		refuse("data-loss", "volume %s is not taken over: the copy here is not complete",
		       order->object);
	if (!pair->source && (pair_state_has_link(known->state) || is_heard(order->q, pair)))
		refuse("in-use", "volume %s is not taken over: site %s is back", order->object,
		       pair->site);
	decide(order, config);
}

/* The same two, as orders of holdfastd. */
json_t *pair_switch_along(struct question *q)
{
	return order_job(q, order_for(q, q->id, given_flag(q, "here")), switch_over,
			 JOB_PAIR_SWITCH);
}

json_t *pair_take(struct question *q)
{
	return order_job(q, order_for(q, q->id, 1), take, JOB_PAIR_SWITCH);
}

/* ---- after a split ---- */

/* This site gives up its data of a split; the other site decides when it hears that. */
static void resign(struct order *order, struct config *config)
{
	struct pair_config *pair = pair_find(config, order->id);

	if (pair)
		pair->resigns = true;
}

json_t *pair_heal(struct question *q, const struct volume_config *volume, bool ours)
{
	if (known_of(q, volume->id)->state != PAIR_STATE_SPLIT)
		refuse("nothing-to-do", "volume %s was not written at two sites", volume->name);
	if (ours)
		return make_source(q, volume->id, true);
	if (!volume->thin && !given_flag(q, "accept_data_loss"))
		refuse("data-loss",
		       "no snapshot can be kept of the data that are overwritten: volume %s is not "
		       "thin. To accept that: --accept-data-loss",
		       volume->name);
	return order_job(q, order_for(q, volume->id, PAIR_HEALS), resign, JOB_PAIR_MODIFY);
}

/* ---- at snapshots ---- */

static void refresh(struct order *order, struct config *config)
{
	struct pair_config *pair = pair_find(config, order->id);

	if (pair)
		pair->refresh = order_text(order, "name");
}

void pair_refresh(struct question *q, uint32_t id, const char *name)
{
	const struct pair_config *pair = pair_find(q->config, id);

	if (!pair || !pair->source || pair->mode != PAIR_SNAPSHOTS_ONLY)
		return;
	q->parameters = json_pack("{s:s}", "name", name);
	order_carry_out(q, &(struct order){.id = id}, refresh);
}

/* SnapshotsOnly: the other site has all data of the snapshot `refresh`, and is to keep them. */
void pair_keep(struct order *order, struct config *config)
{
	struct pair_config *pair = pair_find(config, order->id);

	if (!pair || !pair->refresh)
		return;
	pair->kept = pair->refresh;
	pair->refresh = NULL;
}

/* ---- what holdfastd orders when it has heard the other site ---- */

/* The key of the pair was used: binds the pair to the site that says so first. */
void pair_bind(struct order *order, struct config *config)
{
	struct pair_config *pair = pair_find(config, order->id);
	const json_t *p = order->q->parameters;

	if (!pair || pair->site[0] || !field_is(p, "uuid", pair->uuid))
		return;
	(void)snprintf(pair->site, sizeof pair->site, "%s", field_string(p, "site"));
	pair->remote_name = order_text(order, "name");
	pair->remote_id = (uint32_t)field_integer(p, "id");
}

/* The volume stays as it is: a copy that nobody asked for stays unused. */
void pair_end(struct order *order, struct config *config)
{
	struct pair_config *pair = pair_find(config, order->id);

	if (!pair || !field_is(order->q->parameters, "uuid", pair->uuid))
		return;
	ORDER_REMOVE(config->pairs, config->n_pairs, pair);
}

/* The volume did not change sites in time: the switch is given up. */
void pair_stay(struct order *order, struct config *config)
{
	struct pair_config *pair = pair_find(config, order->id);

	if (pair && field_integer(order->q->parameters, "term") == (json_int_t)pair->term) {
		pair->until_s = 0;
		pair->accept_loss = false;
	}
}

void pair_take_step(struct order *order, struct config *config)
{
	struct pair_config *pair = pair_find(config, order->id);
	const json_t *p = order->q->parameters;
	struct pair_word theirs = {.term = {.number = (uint64_t)field_integer(p, "term"),
					    .source = field_bool(p, "source"),
					    .over = field_bool(p, "over")}};
	enum pair_step step = (enum pair_step)field_integer(p, "step");
	struct pair_own own;

	if (!pair || pair->term != (uint64_t)field_integer(p, "from") ||
	    pair->until_s != (uint64_t)field_integer(p, "until"))
		return; /* somebody has decided something else meanwhile */
	own = pair_written(pair);
	pair_write(&own, &theirs, step);
	write_down(config, pair, &own);
}

/* Both copies are the same again: the marks of a forced takeover or a heal are cleared. */
void pair_settle(struct order *order, struct config *config)
{
	struct pair_config *pair = pair_find(config, order->id);

	if (pair && pair->term == given_number(order->q, "term", 0))
		pair->taken = pair->over = pair->resigns = false;
}

void pair_adopt_mode(struct order *order, struct config *config)
{
	struct pair_config *pair = pair_find(config, order->id);
	const json_t *p = order->q->parameters;

	if (!pair)
		return;
	pair->mode = (uint8_t)field_integer(p, "mode");
	pair->wait_when_cut = field_bool(p, "wait");
	pair->changes = (uint64_t)field_integer(p, "changes");
}

/* ---- how it is shown ---- */

static const char *const words[PAIR_STATE_COUNT_] = {
	[PAIR_STATE_NONE] = "cut",
	[PAIR_STATE_WAITING] = "waiting",
	[PAIR_STATE_COPYING] = "copying",
	[PAIR_STATE_ACTIVE] = "active",
	[PAIR_STATE_IDLE] = "idle",
	[PAIR_STATE_PAUSED] = "paused",
	[PAIR_STATE_CUT] = "cut",
	[PAIR_STATE_SLOW] = "slow",
	[PAIR_STATE_FULL] = "full",
	[PAIR_STATE_SWITCHING] = "switching",
	[PAIR_STATE_TAKEN_OVER] = "taken-over",
	[PAIR_STATE_SPLIT] = "split",
	[PAIR_STATE_BROKEN] = "broken",
};

/* Why the pair is in this state, and what to do; "": nothing. */
static void explain(const struct pair_config *pair, enum pair_state state,
		    const struct pair_told *told, const struct volume_pair_report *report,
		    char text[static 320])
{
	text[0] = '\0';
	if (told && pair_is_far(pair, told))
		(void)snprintf(text, 320,
			       "site %s tells a number of switches that cannot be right. End the "
			       "pairing at both sites, and pair the volume again: holdfast volume "
			       "unpair %s",
			       pair->site, pair->name);
	else if (state == PAIR_STATE_WAITING)
		(void)snprintf(text, 320,
			       "its key is not used yet. At the other site: holdfast volume pair "
			       "NAME --key");
	else if (state == PAIR_STATE_SPLIT)
		(void)snprintf(text, 320,
			       "written at both sites without each other. To keep the data of one: "
			       "holdfast volume heal %s --keep SITE",
			       pair->name);
	else if (state == PAIR_STATE_PAUSED && pair->paused)
		(void)snprintf(text, 320, "to continue: holdfast volume resume %s", pair->name);
	else if (state == PAIR_STATE_TAKEN_OVER)
		(void)snprintf(text, 320, "taken over without site %s, which does not know it yet",
			       pair->site);
	else if (report)
		(void)snprintf(text, 320, "%s", report->problem);
}

json_t *pair_json(const struct question *q, uint8_t volume)
{
	const struct config *config = q->config;
	uint32_t id = config->volumes[volume].id;
	const struct pair_config *pair = pair_find(config, id);
	const struct board_pair *known = known_of(q, id);
	const struct volume_pair_report *report = known->report.up ? &known->report : NULL;
	int site = pair ? config_find(config, CONFIG_SITE, pair->site) : -1;
	enum pair_state state = known->state;
	bool copies = report && state == PAIR_STATE_COPYING;
	uint64_t now = clock_wall_us(), complete_us = known->complete_us;
	char message[320];

	if (!pair)
		return json_null();
	explain(pair, state, told_of(q, pair), report, message);
	return status_json(
		pair, .uuid = pair->uuid, .site = pair->site,
		.site_id = site < 0 ? 0 : config->sites[site].id, .remote_id = pair->remote_id,
		.remote_name = pair->remote_name ? pair->remote_name : "",
		.mode = pair_mode_word(pair->mode),
		.when_cut = pair->wait_when_cut ? "wait" : "continue", .source = pair->source,
		.state = words[state],
		.since_wall_us = known->since_us ? known->since_us : pair->since_s * USEC_PER_SEC,
		.paused = state != PAIR_STATE_PAUSED ? NULL
			  : pair->paused	     ? "here"
						     : "there",
		.behind_us = complete_us && complete_us < now ? now - complete_us : STATUS_NONE,
		.behind_bytes = report ? report->behind_bytes : STATUS_NONE,
		.complete_wall_us = complete_us ? complete_us : STATUS_NONE,
		.percent = copies ? report->percent : STATUS_NONE,
		.left_us = copies && report->left_us ? report->left_us : STATUS_NONE,
		.message = *message ? message : NULL, .notes = pair->notes ? pair->notes : "");
}

/* `value` of a PairSwitch is not 0 if this site is to have the volume. */
struct progress pair_job_look(const struct question *q, const struct job *job)
{
	const struct pair_config *pair = pair_find(q->config, job->id);
	const struct pair_told *told = pair ? told_of(q, pair) : NULL;

	if (!pair)
		return job_has_failed("the pair was ended meanwhile");
	if (job->kind == JOB_PAIR_COMPLETE)
		return job_is((told && !told->waiting) ||
				      clock_wall_us() > job->began_wall_us + BOUND_US,
			      0);
	if (job->kind == JOB_PAIR_MODIFY)
		return job_is(job->value != PAIR_HEALS ||
				      known_of(q, job->id)->state != PAIR_STATE_SPLIT,
			      0);
	if (pair->source == (job->value != 0))
		return job_is(true, 0);
	if (pair->until_s)
		return job_is(false, 0);
	return job_has_failed("not possible in time. It stays at %s",
			      pair->source ? "this site" : pair->site);
}
