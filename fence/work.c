/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs fence agents side by side; several plugs of one device one after the other, for many power
 * strips take one session at a time. */
#include "fence/tool.h"

#include "util/clock.h"
#include "util/file.h"
#include "util/utf8.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <poll.h>
#include <string.h>
#include <sys/uio.h>

#define EXIT_OFF 2 /* of the action status */

/* ---- what is said ---- */

/* The text may have been cut within a character, or never have been UTF-8. */
static json_t *text_json(const char *text, size_t size)
{
	char copy[FENCE_TEXT];

	return json_stringn(copy, utf8_clean(copy, size, text, strlen(text)));
}

static void print_line(struct fence_work *work, json_t *line)
{
	char *text = line ? json_dumps(line, JSON_COMPACT) : NULL;
	size_t n = text ? strlen(text) : 0;

	json_decref(line);
	if (!text)
		return;
	text[n] = '\n'; /* in the place of the NUL */
	if (file_write_all(work->out, text, n + 1) < 0)
		work->ended = true;
	free(text);
}

void fence_work_say(struct fence_work *work, size_t i, const char *step)
{
	const struct fence_result *r = &work->result[i];
	const char *plug = work->unit[i].plug;

	print_line(work,
		   json_pack("{s:s, s:o, s:i, s:s, s:b, s:I, s:o, s:s, s:o, s:o}", "device",
			     work->unit[i].device->name, "plug",
			     plug ? text_json(plug, NAME_SIZE) : json_null(), "outlet", (int)i,
			     "step", step, "ok", r->ok, "took_us", (json_int_t)r->took_us, "text",
			     text_json(r->text, sizeof r->text), "state",
			     fence_power_word_to_string(r->power), "uuid",
			     text_json(r->uuid, sizeof r->uuid), "serial",
			     text_json(r->serial, sizeof r->serial)));
}

void fence_work_end(struct fence_work *work, const char *result, const struct fence_end *end)
{
	print_line(work, json_pack("{s:s, s:s, s:I, s:o}", "result", result, "state",
				   fence_power_word_to_string((enum fence_power_word)end->power),
				   "took_us", (json_int_t)end->took_us, "text",
				   text_json(end->text, sizeof end->text)));
}

/* ---- one agent ---- */

/* Keeps the identifiers, and describes the machine in the text of the result. */
static void take_identity(struct fence_work *work, size_t i)
{
	struct fence_result *r = &work->result[i];
	char name[FENCE_IDENTIFIER_SIZE], text[FENCE_TEXT];

	fence_output_value(&work->output[i], &work->secrets, "name", name, sizeof name);
	fence_output_value(&work->output[i], &work->secrets, "uuid", r->uuid, sizeof r->uuid);
	fence_output_value(&work->output[i], &work->secrets, "serial", r->serial, sizeof r->serial);
	(void)snprintf(text, sizeof text, "%.64s%s%s%.64s%sUUID %.64s", name, *name ? ", " : "",
		       *r->serial ? "serial number " : "", r->serial, *r->serial ? ", " : "",
		       *r->uuid ? r->uuid : "unknown");
	memcpy(r->text, text, sizeof text);
}

/* Exit codes of the interface: 0 is success; of a reading 0 is on and 2 off. */
static void judge(struct fence_work *work, size_t i, const struct fence_action *action)
{
	const bool reads = action->reads;
	const struct proc_end end = work->process[i].end;
	struct fence_result *r = &work->result[i];
	bool exited = end.how == PROC_EXITED && !end.cut;
	char printed[FENCE_TEXT];

	*r = (struct fence_result){.code = exited ? end.code : -1, .took_us = end.took_us};
	r->ok = proc_is_good(&end);
	if (reads && r->ok) {
		r->power = FENCE_READ_ON;
	} else if (reads && exited && end.code == EXIT_OFF &&
		   fence_output_allows_off(&work->output[i])) {
		r->power = FENCE_READ_OFF;
		r->ok = true;
	}
	fence_output_text(&work->output[i], &work->secrets, printed, sizeof printed);
	if (r->ok && action->identifies)
		take_identity(work, i);
	explicit_bzero(work->kept[i], sizeof work->kept[i]);
	if (r->ok && action->identifies)
		return;
	if (r->ok && !strstr(printed, "Success") && !strstr(printed, "Status"))
		return; /* warnings of an interpreter, and the like */
	if (exited && printed[0])
		(void)snprintf(r->text, sizeof r->text, "%s", printed);
	else if (!r->ok)
		(void)snprintf(r->text, sizeof r->text, "%s%s%.150s", end.text,
			       printed[0] ? ": " : "", printed);
}

/* The agent's standard input; close *ret_fd once the agent is started. All of it fits into a pipe,
 * which is never swapped out as a file in memory may be. */
static int fill_input(const struct fence_action *action, const char *body, int *ret_fd)
{
	char head[128];
	int n = snprintf(head, sizeof head, "action=%s\n%s", action->name, action->extra), fds[2];
	const struct iovec parts[] = {{head, (size_t)n}, {(void *)(uintptr_t)body, strlen(body)}};
	ssize_t size = (ssize_t)(parts[0].iov_len + parts[1].iov_len);

	if (pipe2(fds, O_CLOEXEC | O_NONBLOCK) < 0)
		return -errno;
	*ret_fd = fds[0];
	n = writev(fds[1], parts, 2) == size && fcntl(fds[0], F_SETFL, 0) >= 0 ? 0 : -EIO;
	(void)close(fds[1]);
	return n;
}

static void start(struct fence_work *work, const struct fence_action *action, size_t i)
{
	const struct fence_unit *unit = &work->unit[i];
	uint64_t left_us = ha_time_since(work->until, clock_boot());
	uint64_t timeout_us = unit->device->timeout_us * work->patience;
	struct proc_program program = {
		.argv = (char *[]){(char *)(uintptr_t)unit->path, NULL},
		.env = fence_environment,
		.limit_us = left_us < timeout_us ? left_us + 1 : timeout_us,
		.ends_with_us = true,
	};
	_cleanup_close_ int input = -1;

	work->output[i] = (struct proc_output){
		.data = work->kept[i], .size = sizeof work->kept[i], .most = FENCE_OUTPUT_MOST};
	work->process[i] = (struct proc_watch){.end.text = "cannot create a pipe"};
	if (fill_input(action, unit->body, &input) < 0)
		return;
	program.input = input;
	proc_watch_start(&work->process[i], &program, &work->output[i]);
}

/* ---- all of them ---- */

static bool device_is_busy(const struct fence_work *work, size_t i)
{
	for (size_t k = 0; k < work->n; k++)
		if (work->process[k].pid > 0 && work->unit[k].device == work->unit[i].device)
			return true;
	return false;
}

/* False: nothing is left to run, and nothing runs. */
static bool start_waiting(struct fence_work *work, const struct fence_action *action)
{
	bool running = false;

	for (size_t i = 0; i < work->n; i++) {
		if (!(work->waiting & 1U << i) || device_is_busy(work, i))
			continue;
		work->waiting &= ~(1U << i);
		start(work, action, i);
		if (work->process[i].pid <= 0) {
			judge(work, i, action);
			fence_work_say(work, i, action->name);
		}
	}
	for (size_t i = 0; i < work->n; i++)
		running = running || work->process[i].pid > 0;
	return running || work->waiting;
}

static void wait_for_news(struct fence_work *work)
{
	struct pollfd fds[2 + 2 * FENCE_LEVEL_DEVICES_MAX] = {
		{.fd = work->signals, .events = POLLIN},
		{.fd = work->out}, /* POLLERR: nobody reads it any more */
	};
	ha_time at = HA_TIME_NEVER;
	nfds_t n = 2;

	for (size_t i = 0; i < work->n; i++) {
		const struct proc_watch *p = &work->process[i];

		if (p->pid <= 0)
			continue;
		fds[n++] = (struct pollfd){.fd = p->pidfd, .events = POLLIN};
		fds[n++] = (struct pollfd){.fd = p->output, .events = POLLIN};
		at = ha_time_min(at, p->due);
	}
	if (poll(fds, n, ha_time_poll_ms(at, clock_boot())) < 0)
		return;
	if ((fds[0].revents & POLLIN) || (fds[1].revents & (POLLERR | POLLHUP)))
		work->ended = true;
}

static void serve(struct fence_work *work, const struct fence_action *action)
{
	for (size_t i = 0; i < work->n; i++) {
		struct proc_watch *p = &work->process[i];

		if (p->pid <= 0)
			continue;
		proc_watch_serve(p);
		if (p->pid > 0)
			continue;
		judge(work, i, action);
		fence_work_say(work, i, action->name);
	}
}

static void end_all(struct fence_work *work)
{
	for (size_t i = 0; i < work->n; i++) {
		proc_watch_kill(&work->process[i]);
		work->result[i] = (struct fence_result){.code = -1};
	}
	work->waiting = 0;
}

bool fence_work_run(struct fence_work *work, const struct fence_action *action)
{
	bool ok = true;

	work->waiting = action->mask;
	for (size_t i = 0; i < work->n; i++)
		if (action->mask & 1U << i)
			work->result[i] = (struct fence_result){.code = -1};
	while (!work->ended && start_waiting(work, action)) {
		wait_for_news(work);
		serve(work, action);
	}
	if (work->ended)
		end_all(work);
	for (size_t i = 0; i < work->n; i++)
		if (action->mask & 1U << i)
			ok = ok && work->result[i].ok;
	return ok && !work->ended;
}
