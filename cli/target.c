/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "cli/target.h"

#include "cli/call.h"
#include "include/status.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/utf8.h"

#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <poll.h>
#include <pthread.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>

#define PART_BYTES	   (CTL_MESSAGE_MAX - 4096) /* of a text in one message, as JSON */
#define PREPARE_TIMEOUT_US 40000000ULL
#define MEET_US		   (10 * USEC_PER_SEC) /* for a node that takes part, to take commands */
#define MEET_AGAIN_MS	   100

/* ---- calls ---- */

static void explain(struct target *target, const char *method, int r)
{
	const char *message, *error;

	if (r != -EREMOTEIO) {
		snprintf(target->error, sizeof(target->error), "%s: %s", method, strerror(-r));
		return;
	}
	error = ctl_client_error(target->client);
	message = field_string(ctl_client_error_parameters(target->client), "message");
	if (!*message && strstr(error, "PermissionDenied"))
		message = "permission denied: the right to change the configuration is needed";
	else if (!*message && strstr(error, "Method"))
		message = "its version of holdfastd does not have this command";
	else if (!*message)
		message = error;
	snprintf(target->error, sizeof(target->error), "%s", message);
}

int target_call(struct target *target, const char *method, json_t *parameters, uint64_t timeout_us,
		json_t **ret)
{
	json_t *reply = NULL;
	int r;

	if (!target->client) {
		json_decref(parameters);
		return -ENOTCONN;
	}
	r = ctl_client_call(target->client, method, parameters, timeout_us, &reply);
	if (r < 0) {
		explain(target, method, r);
		return r;
	}
	if (ret)
		*ret = reply;
	else
		json_decref(reply);
	return 0;
}

static int connect_to(struct cli *cli, struct target *target)
{
	const char *host = target->self ? cli->host : target->name;
	int r;

	target->client = ctl_client_free(target->client);
	target->error[0] = '\0';
	r = host ? ctl_client_connect_host(cli->socket, host, target->error, &target->client)
		 : ctl_client_connect(cli->socket, &target->client);
	if (r < 0 && !target->error[0])
		snprintf(target->error, sizeof(target->error), "%s", strerror(-r));
	return r;
}

int target_refresh(struct target *target)
{
	json_t *reply = NULL;
	int r = target_call(target, "GetStatus", json_pack("{s:[]}", "lists"), CALL_TIMEOUT_US,
			    &reply);

	if (r < 0)
		return r;
	json_decref(target->status);
	target->status = json_incref(json_object_get(reply, "status"));
	json_decref(reply);
	return 0;
}

int target_reconnect(struct cli *cli, struct target *target)
{
	int r = connect_to(cli, target);

	return r < 0 ? r : target_refresh(target);
}

bool target_has_stopped(struct target *target)
{
	_cleanup_json_ json_t *reply = NULL;
	int r = target_call(target, "GetStatus", json_pack("{s:[s]}", "lists", "servers"),
			    CALL_TIMEOUT_US, &reply);
	const json_t *status = r < 0 ? NULL : json_object_get(reply, "status");

	return field_is(field_find(status, "servers", target->name), "mode", "stopped");
}

/* ---- all of them ---- */

void targets_done(struct targets *targets)
{
	for (size_t i = 0; i < targets->n; i++) {
		targets->of[i].client = ctl_client_free(targets->of[i].client);
		json_decref(targets->of[i].status);
		json_decref(targets->of[i].prepared);
	}
	json_decref(targets->status);
	*targets = (struct targets){0};
}

/* Whether the agent that we ask hears it: then it must be reached, or it would be passed over. */
static bool takes_part(const json_t *server)
{
	static const char *const states[] = {"member", "stalled", "heard", "isolated",
					     "quarantined"};

	for (size_t i = 0; i < sizeof(states) / sizeof(*states); i++)
		if (field_is(server, "state", states[i]))
			return true;
	return field_bool(server, "self");
}

struct errand {
	struct cli *cli;
	struct target *target;
	target_fn fn;
	void *userdata;
	pthread_t thread;
	bool sent;
};

static void *run_errand(void *userdata)
{
	const struct errand *errand = userdata;

	errand->fn(errand->cli, errand->target, errand->userdata);
	return NULL;
}

/* Most of the time goes by with waiting for another node. */
void targets_each(struct cli *cli, struct targets *targets, size_t first, target_fn fn,
		  void *userdata)
{
	struct errand errands[TARGETS_MAX];

	(void)mallopt(M_ARENA_MAX, 1); /* they hardly work: more would only be more to fill */
	for (size_t i = first; i < targets->n; i++) {
		struct errand *e = &errands[i];

		*e = (struct errand){
			.cli = cli, .target = &targets->of[i], .fn = fn, .userdata = userdata};
		e->sent = pthread_create(&e->thread, NULL, run_errand, e) == 0;
		if (!e->sent)
			(void)run_errand(e);
	}
	for (size_t i = first; i < targets->n; i++)
		if (errands[i].sent)
			(void)pthread_join(errands[i].thread, NULL);
}

/* The heartbeats of an agent that has just been started are heard a moment before it listens for
 * commands from other nodes. */
static void meet(struct cli *cli, struct target *target, void *)
{
	ha_time end = ha_time_add(clock_boot(), MEET_US);
	int r = connect_to(cli, target);

	while (r < 0 && r != -ENXIO && target->in_cluster && ha_time_before(clock_boot(), end)) {
		(void)poll(NULL, 0, MEET_AGAIN_MS);
		r = connect_to(cli, target);
	}
	if (r >= 0 && target_refresh(target) < 0)
		target->client = ctl_client_free(target->client);
}

enum cli_exit targets_find(struct cli *cli, struct targets *ret)
{
	enum cli_exit code = call_status(cli, &ret->status);
	const json_t *server;

	field_each (server, ret->status, "servers") {
		struct target *target = &ret->of[ret->n];

		if (ret->n == TARGETS_MAX)
			break;
		ret->n++;

		snprintf(target->name, sizeof(target->name), "%s", field_string(server, "name"));
		target->self = field_bool(server, "self");
		target->in_cluster = takes_part(server);
	}
	targets_each(cli, ret, 0, meet, NULL);
	return code;
}

/* ---- a configuration ---- */

size_t target_part(const char *text, size_t n)
{
	size_t fits = 0, bytes = 0;

	while (fits < n) {
		unsigned char c = (unsigned char)text[fits];
		bool is_short = c == '\n' || c == '\t' || c == '"' || c == '\\';

		bytes += is_short ? 2 : c < ' ' || c > '~' ? 6 : 1;
		if (bytes > PART_BYTES)
			break;
		fits++;
	}
	return utf8_part(text, n, fits);
}

static int send_text(struct target *target, const char *id, const char *text, size_t n)
{
	size_t at = 0;

	do {
		size_t part = target_part(text + at, n - at);
		int r = target_call(target, "ConfigPut",
				    json_pack("{s:s, s:I, s:s%}", "id", id, "offset",
					      (json_int_t)at, "text", text + at, part),
				    CALL_TIMEOUT_US, NULL);

		if (r < 0)
			return r;
		at += part;
	} while (at < n);
	return 0;
}

static int reserve(struct target *target)
{
	unsigned long long random = 0;
	int r;

	if (getrandom(&random, sizeof(random), 0) != sizeof(random))
		return -EIO;
	snprintf(target->id, sizeof(target->id), "%016llx", random);
	r = target_call(target, "ConfigReserve", json_pack("{s:s}", "id", target->id),
			CALL_TIMEOUT_US, NULL);
	target->reserved = r >= 0;
	return r;
}

static int hand_over(struct target *target, const struct config_text *text)
{
	json_t *reply = NULL;
	int r = send_text(target, target->id, text->text, text->n);

	if (r >= 0)
		r = target_call(target, "ConfigPrepare",
				json_pack("{s:s, s:s*}", "id", target->id, "base", text->base),
				PREPARE_TIMEOUT_US, &reply);
	if (r < 0)
		return r;
	json_decref(target->prepared);
	target->prepared = reply;
	return 0;
}

static void prepare(struct cli *, struct target *target, void *text)
{
	if (!target->client)
		return;
	if (!target->reserved)
		target->result = reserve(target);
	if (target->result >= 0)
		target->result = hand_over(target, text);
}

struct target *targets_prepare(struct cli *cli, struct targets *targets, struct config_text *text)
{
	struct target *first = targets->of;

	while (first + 1 < targets->of + targets->n && !first->client)
		first++;
	if (first->client)
		first->result = reserve(first);
	if (first->result >= 0)
		targets_each(cli, targets, (size_t)(first - targets->of), prepare, text);
	return first;
}

/* ---- the file ---- */

/* Line of the first byte that is no UTF-8, 0: all is. */
static unsigned int bad_line(const char *text, size_t n)
{
	unsigned int line = 1;
	uint32_t code;

	for (size_t at = 0, step; at < n; at += step) {
		step = utf8_next(text + at, n - at, &code);
		if (step == 0)
			return line;
		line += code == '\n';
	}
	return 0;
}

enum cli_exit config_read_file(struct cli *cli, const char *path, char **ret, size_t *ret_n)
{
	_cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	_cleanup_free_ char *text = NULL;
	unsigned int line;
	size_t n = 0;
	int r = fd < 0 ? -errno : file_read_all(fd, CONFIG_TEXT_MAX + 1, &text, &n);

	if (r >= 0 && n > CONFIG_TEXT_MAX)
		return cli_fail(cli, CLI_FAILED, "TooLong", "%s: over 1 MiB", path);
	if (r < 0 || !text)
		return cli_fail(cli, CLI_FAILED, "NoFile", "%s: %s", path, strerror(-r));
	if (memchr(text, '\0', n))
		return cli_fail(cli, CLI_FAILED, "NoText",
				"%s: there is a NUL byte in it: this is no text file", path);
	line = bad_line(text, n);
	if (line)
		return cli_fail(cli, CLI_FAILED, "NoText", "%s:%u: this line is not UTF-8", path,
				line);
	*ret = TAKE_PTR(text);
	*ret_n = n;
	return CLI_OK;
}
