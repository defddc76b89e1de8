/* SPDX-License-Identifier: GPL-3.0-or-later */
/* How any order is carried out: its edit is made on a copy of the configuration, and all nodes take
 * the result, by the transaction of `holdfast config apply` (ctl/transaction.c). */
#include "manage/order.h"

#include "include/transaction.h"
#include "util/clock.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#define PATIENCE_US (20 * USEC_PER_SEC) /* another change may come first again and again */
#define AGAIN_US    (500 * USEC_PER_MSEC)

/* ---- for edits ---- */

/* Ids of volumes that are there at the same time differ in their last byte: it is their port. */
static bool port_is_taken(const struct config *config, uint32_t id)
{
	for (uint8_t i = 0; i < config->n_volumes; i++)
		if (config->volumes[i].id % VOLUME_PORTS == id % VOLUME_PORTS)
			return true;
	return false;
}

uint32_t order_next_id(const struct config *config, uint32_t from)
{
	uint32_t id = config->managed.last_id + 1;

	if (id < from)
		id = from;
	while (port_is_taken(config, id))
		id++;
	return id;
}

uint32_t order_new_id(struct config *config)
{
	config->managed.last_id = order_next_id(config, 0);
	return config->managed.last_id;
}

char *order_new_uuid(void)
{
	char *uuid = or_end(malloc(SITE_UUID_SIZE));
	uint8_t random[16];

	if (getrandom(random, sizeof random, 0) != sizeof random)
		refuse("failed", "there are no random numbers");
	site_uuid(random, uuid);
	return uuid;
}

struct order order_about(const struct volume_config *volume)
{
	struct order order = {.id = volume->id};

	memcpy(order.object, volume->name, NAME_SIZE);
	return order;
}

struct volume_config *order_volume(struct order *order, struct config *config)
{
	int i = config_volume_by_id(config, order->id);

	if (i < 0)
		refuse("in-use", "volume %s is not there any more", order->object);
	return &config->volumes[i];
}

char *order_text(const struct order *order, const char *name)
{
	return (char *)(uintptr_t)json_string_value(given(order->q, name));
}

void order_notes(const struct order *order, char **notes)
{
	char *text = order_text(order, "notes");

	if (text && strlen(text) > NOTES_MAX)
		refuse("bad-value", "notes have at most %d bytes", NOTES_MAX);
	if (text)
		*notes = text;
}

/* ---- agreeing on it ---- */

/* The part that agents write, as text, after the order's edit. */
static char *make(struct order *order, order_edit *edit)
{
	_cleanup_free_ struct config *copy = or_end(malloc(sizeof *copy));

	memcpy(copy, order->q->config, sizeof *copy); /* its texts and lists stay the original's */
	if (!copy->managed.uuid)
		copy->managed.uuid = order_new_uuid();
	edit(order, copy);
	return or_end(config_print_managed(copy));
}

/* False: the order changes nothing. It is refused for the first error of its text. */
static bool changes(const struct question *q, const char *managed)
{
	_cleanup_free_ struct config_report *report = or_end(calloc(1, sizeof *report));
	_cleanup_free_ char *text = or_end(config_join(q->text, managed));
	struct config *config = NULL;
	size_t i = 0;
	bool same;

	if (config_load_text("order", text, &config, report) < 0) {
		while (i + 1 < report->n && report->problem[i].warning)
			i++;
		refuse("bad-value", "%s", report->problem[i].text);
	}
	same = config->hash == q->config->hash;
	(void)config_free(config);
	return !same;
}

/* False: a node was silent, or busy, and is to be asked again. The order is refused if one has
 * refused it, or if it is `late` for that. */
static bool apply(struct question *q, const char *managed, bool late)
{
	char base[17], why[TRANSACTION_WHY];
	json_t *status = json_pack("{s:o, s:o}", "servers",
				   status_rows(q, config_count_nodes(q->config), status_server),
				   "groups", status_rows(q, q->config->n_groups, status_group));
	struct transaction t = {.socket = q->config->socket_path,
				.status = or_end(status),
				.text = managed,
				.base = base};
	bool refused;
	int r;

	(void)snprintf(base, sizeof base, "%016" PRIx64, q->config->hash);
	r = transaction_prepare(&t);
	if (r >= 0 && !transaction_is_needless(&t)) {
		r = transaction_check(&t);
		r = r < 0 ? r : transaction_commit(&t);
	}
	refused = r < 0 && (t.refused || late);
	memcpy(why, t.why, sizeof why);
	transaction_done(&t);
	if (refused)
		refuse("failed", "%s", why);
	return r >= 0;
}

void order_carry_out(struct question *q, struct order *order, order_edit *edit)
{
	ha_time until;

	if (!q->own && !q->facts->quorate)
		refuse(answer_code_to_string(ANSWER_NO_QUORUM),
		       "command refused, this node has no quorum");
	take_turn(LANE_CHANGE);
	until = ha_time_add(clock_boot(), PATIENCE_US);
	order->q = q;
	order->wall_s = clock_wall_us() / USEC_PER_SEC;
	for (look(q);; look(q)) {
		_cleanup_free_ char *managed = make(order, edit);

		if (!changes(q, managed) || apply(q, managed, ha_time_reached(until, clock_boot())))
			return;
		(void)usleep(AGAIN_US);
	}
}

json_t *order_job(struct question *q, struct order order, order_edit *edit, uint8_t kind)
{
	json_t *reply;

	order_carry_out(q, &order, edit);
	reply = json_pack("{s:I}", "job",
			  (json_int_t)job_begin(kind, order.object, order.id, order.value));
	if (kind == JOB_VOLUME_CREATE || kind == JOB_SITE_COMPLETE) /* of what is new */
		(void)json_object_set_new(reply, "id", json_integer(order.id));
	return reply;
}

void order_own(struct question *q, order_edit *edit)
{
	order_carry_out(q, &(struct order){.id = q->id}, edit);
}

/* ---- how far a job is ---- */

struct progress job_has_failed(const char *format, ...)
{
	struct progress progress = {.state = JOB_FAILED};
	va_list args;

	va_start(args, format);
	(void)vsnprintf(progress.why, sizeof progress.why, format, args);
	va_end(args);
	return progress;
}

struct progress job_is(bool done, unsigned int percent)
{
	return (struct progress){.state = done ? JOB_SUCCEEDED : JOB_RUNNING,
				 .percent = (uint8_t)percent};
}
