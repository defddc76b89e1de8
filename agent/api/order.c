/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/api/order.h"

#include "agent/api/jobs.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/log.h"
#include "util/program.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sysexits.h>

#define ORDERS_MAX  16
#define LIMIT_US    (180 * USEC_PER_SEC) /* of one run of `config apply` */
#define PATIENCE_US (20 * USEC_PER_SEC)	 /* another change may come first again and again */
#define AGAIN_US    (500 * USEC_PER_MSEC)
#define UUID_SIZE   37

struct orders {
	struct api *api;
	size_t n;
	struct order order[ORDERS_MAX]; /* the first one is in hand */
	uint32_t running;		/* job of `config apply`; 0: none */
	ha_time at;			/* when the first one is tried */
	char uuid[UUID_SIZE];		/* for a cluster that has none */
};

/* ---- for edits ---- */

int order_refuse(struct order *order, const char *answer, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	(void)vsnprintf(order->why, sizeof order->why, format, args);
	va_end(args);
	(void)snprintf(order->error, sizeof order->error, "%s", answer);
	return -EINVAL;
}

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

/* ---- the end of the first one ---- */

static void finish(struct orders *o)
{
	struct order *first = &o->order[0];

	json_decref(first->parameters);
	o->n--;
	memmove(first, first + 1, o->n * sizeof *first);
	o->order[o->n] = (struct order){0};
	o->at = HA_TIME_ZERO;
}

static void refused(struct orders *o)
{
	const struct order *first = &o->order[0];

	if (first->call)
		ctl_refuse(first->call, first->error, "%s", first->why);
	else
		log_notice("%s %s: %s", first->object, first->error, first->why);
	finish(o);
}

static void accepted(struct orders *o)
{
	struct order *first = &o->order[0];
	uint64_t job = first->kind ? jobs_begin(o->api, first) : 0;

	if (first->call)
		ctl_reply_checked(first->call,
				  first->reply ? first->reply(first, job)
					       : json_pack("{s:I}", "job", (json_int_t)job));
	finish(o);
}

/* ---- agreeing on it ---- */

/* A node has refused the change, and said why. One that was silent, or busy, is asked again. */
static bool is_refusal(const struct proc_end *end)
{
	return end->how == PROC_EXITED && end->code == EX_DATAERR;
}

static void on_applied(uint32_t, const struct proc_end *end, void *userdata)
{
	struct orders *o = userdata;
	struct order *first = &o->order[0];
	ha_time now = clock_boot();

	o->running = 0;
	if (proc_is_good(end)) {
		accepted(o);
	} else if (!is_refusal(end) && ha_time_since(now, first->begun) < PATIENCE_US) {
		o->at = ha_time_add(now, AGAIN_US);
	} else {
		(void)order_refuse(
			first, "failed", "%s",
			end->text[0] ? end->text
				     : "the nodes did not accept the change of the configuration");
		refused(o);
	}
	o->api->host->turn(o->api->host);
}

/* The same program as for people: it asks every node. */
static int apply(struct orders *o, const char *managed)
{
	const struct host *host = o->api->host;
	char path[PATH_MAX], hash[17];
	char *argv[] = {path,
			(char *)"config",
			(char *)"apply",
			(char *)"/dev/stdin",
			(char *)"--managed",
			hash,
			(char *)"--yes",
			(char *)"--stop-groups",
			(char *)"--socket",
			host->config->socket_path,
			NULL};
	_cleanup_close_ int text = -1;
	struct proc_program program = {
		.name = "order", .argv = argv, .mark = "holdfast: ", .limit_us = LIMIT_US};
	int r = program_find("holdfast", path);

	if (r < 0)
		return r;
	(void)snprintf(hash, sizeof hash, "%016" PRIx64, host->config->hash);
	text = file_in_memory("holdfast-order", managed, strlen(managed));
	if (text < 0)
		return text;
	program.input = text;
	r = proc_job_run(host->jobs, &program, on_applied, o);
	if (r > 0)
		o->running = (uint32_t)r;
	return r;
}

/* 1: the order changes nothing; 0: it does; -EINVAL: refused, for the first error of its text. */
static int check(const struct orders *o, struct order *order, const char *managed)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *text = config_join(o->api->apply->text, managed);
	struct config *config = NULL;
	int r;

	if (!report || !text)
		return -ENOMEM;
	if (config_load_text("order", text, &config, report) < 0) {
		size_t i = 0;

		while (i + 1 < report->n && report->problem[i].warning)
			i++;
		return order_refuse(order, "bad-value", "%s", report->problem[i].text);
	}
	r = config->hash == o->api->host->config->hash;
	(void)config_free(config);
	return r;
}

/* The part that agents write, as text, after the order's edit; NULL: refused, or no memory. */
static char *make(struct orders *o, struct order *order)
{
	_cleanup_free_ struct config *copy = malloc(sizeof *copy);

	if (!copy)
		return NULL;
	memcpy(copy, o->api->host->config, sizeof *copy); /* only its own part is freed */
	if (!copy->managed.uuid)
		copy->managed.uuid = o->uuid;
	return order->edit(order, copy) < 0 ? NULL : config_print_managed(copy);
}

static void attempt(struct orders *o)
{
	struct order *first = &o->order[0];
	_cleanup_free_ char *managed = make(o, first);
	int r = managed ? check(o, first, managed) : -EINVAL;

	if (r == 0)
		r = apply(o, managed);
	else if (r > 0)
		accepted(o);
	if (r >= 0)
		return;
	if (!first->error[0])
		(void)order_refuse(first, "failed", "%s", strerror(r == -EINVAL ? ENOMEM : -r));
	refused(o);
}

void orders_progress(struct orders *o, ha_time now)
{
	while (o->n > 0 && !o->running && ha_time_reached(o->at, now))
		attempt(o);
}

/* ---- entry ---- */

static uint8_t node_of(const struct host *host, const struct ctl_call *call)
{
	const char *origin = call ? ctl_call_origin(call) : NULL;
	int n = origin ? config_find_node(host->config, origin) : host->self;

	return n < 0 ? NODE_NONE : (uint8_t)n;
}

void order_enter(struct api *api, struct ctl_call *call, json_t *parameters,
		 const struct order *order)
{
	struct orders *o = api->orders;
	struct core_self_info self;
	struct order *last;

	core_self_info(api->host->core, clock_boot(), &self);
	if (call && !self.quorate) {
		ctl_refuse(call, answer_code_to_string(ANSWER_NO_QUORUM),
			   "command refused, this node has no quorum");
		return;
	}
	if (o->n == ORDERS_MAX) {
		if (call)
			ctl_refuse(call, answer_code_to_string(ANSWER_BUSY),
				   "too many commands wait on this node. Try again later");
		return;
	}
	last = &o->order[o->n++];
	*last = *order;
	last->call = call;
	last->uid = call ? ctl_call_uid(call) : 0;
	last->from = node_of(api->host, call);
	last->parameters = parameters ? json_deep_copy(parameters) : NULL;
	last->begun = clock_boot();
	last->wall_s = clock_wall_us() / USEC_PER_SEC;
	api->host->turn(api->host);
}

bool orders_gone(struct orders *o, const struct ctl_call *call)
{
	for (size_t i = 0; i < o->n; i++)
		if (o->order[i].call == call) {
			o->order[i].call = NULL;
			return true;
		}
	return false;
}

bool orders_busy(const struct orders *o)
{
	return o->n > 0;
}

/* Random, by RFC 4122. */
static int make_uuid(char ret[UUID_SIZE])
{
	uint8_t b[16];
	size_t n = 0;

	if (getrandom(b, sizeof b, 0) != sizeof b)
		return -EIO;
	b[6] = (uint8_t)((b[6] & 0x0f) | 0x40);
	b[8] = (uint8_t)((b[8] & 0x3f) | 0x80);
	for (size_t i = 0; i < sizeof b; i++)
		n += (size_t)snprintf(ret + n, UUID_SIZE - n, "%s%02x",
				      i == 4 || i == 6 || i == 8 || i == 10 ? "-" : "", b[i]);
	return 0;
}

int orders_new(struct api *api, struct orders **ret)
{
	*ret = calloc(1, sizeof **ret);
	if (!*ret)
		return -ENOMEM;
	(*ret)->api = api;
	return make_uuid((*ret)->uuid);
}

struct orders *orders_free(struct orders *o)
{
	for (size_t i = 0; o && i < o->n; i++)
		json_decref(o->order[i].parameters);
	free(o);
	return NULL;
}
