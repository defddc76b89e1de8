/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Writes a readable trace of the simulation to a file or to a ring buffer. */
#include "tests/sim/world.h"

#include <string.h>

#define LINE_SIZE 256

static void emit_trace_line(struct world *w, const char *line)
{
	if (w->trace.file) {
		(void)fputs(line, w->trace.file);
		(void)fputc('\n', w->trace.file);
	}
	if (w->trace.ring)
		(void)snprintf(w->trace.ring[w->trace.ring_n++ % w->trace.ring_capacity], LINE_SIZE,
			       "%s", line);
}

void sim_trace_printf(struct world *w, int node, const char *format, ...)
{
	char line[LINE_SIZE], source[16] = "world";
	va_list args;
	int n;

	if (node >= 0)
		(void)snprintf(source, sizeof(source), "%c%d", w->site ? 'm' : 'n', node);
	n = snprintf(line, sizeof(line), "%13.6f  %-6s", (double)w->now / 1e6, source);
	va_start(args, format);
	(void)vsnprintf(line + n, sizeof(line) - (size_t)n, format, args);
	va_end(args);
	emit_trace_line(w, line);
}

static void trace_logged_event(struct world *w, const struct node *n, const struct event *event)
{
	static const struct event_names no_names;
	const struct event_info *info = event_lookup_info(event->id);
	char text[180];

	sim_trace_printf(w, n->id, "event   %-22s %s", info ? info->name : "?",
			 event_format_message(event, &no_names, text, sizeof(text)));
}

static void trace_qdisk_cycle(struct world *w, const struct node *n, const struct core_action *a)
{
	const struct qdisk_heartbeat *b = &a->disk.beat;

	if (!w->trace.datagrams && !a->disk.read_records && !a->disk.state && !b->lock_us)
		return;
	sim_trace_printf(w, n->id, "disk    round %u: claim %llu, hold %llu%s%s", a->disk.round,
			 (unsigned long long)b->claim,
			 (unsigned long long)(b->lock_us ? b->renewal : 0),
			 a->disk.state ? ", state" : "", a->disk.read_records ? ", rows" : "");
}

static void trace_device_action(struct world *w, const struct node *n, const struct core_action *a)
{
	static const char *const action_names[] = {"off", "on", "on if it is off"};

	if (a->type == CORE_ACTION_DISK)
		trace_qdisk_cycle(w, n, a);
	else if (a->type == CORE_ACTION_VOLUME)
		sim_trace_printf(w, n->id, "leave   v%u number %u after change %u: link %#x%s%s",
				 a->volume.volume, a->volume.number, a->volume.report_seq,
				 a->volume.may_connect, a->volume.resume_io ? ", goes on" : "",
				 a->volume.leaving ? ", leaves" : "");
	else if (a->type == CORE_ACTION_FENCE)
		sim_trace_printf(w, n->id, "order   n%u %s, level %u (operation %u)",
				 a->fence.target, action_names[a->fence.command], a->fence.level,
				 a->fence.operation);
	else
		sim_trace_printf(w, n->id, "end     order %u", a->fence.operation);
}

static void trace_core_action(struct world *w, const struct node *n, const struct core_action *a)
{
	switch ((unsigned int)a->type) {
	case CORE_ACTION_SEND:
		if (w->trace.datagrams)
			sim_trace_printf(w, n->id, "send%s", a->send.full_sync ? "    whole" : "");
		break;
	case CORE_ACTION_RESOURCE_START:
	case CORE_ACTION_RESOURCE_STOP:
		sim_trace_printf(w, n->id, "%-7s %s (operation %u, %s%s%s)",
				 a->type == CORE_ACTION_RESOURCE_START ? "start" : "stop",
				 n->config.resources[a->resource.resource].name,
				 a->resource.operation,
				 placement_cause_to_string(a->resource.cause),
				 a->resource.exclusive ? ", proven" : "",
				 a->resource.urgent ? ", urgent" : "");
		break;
	case CORE_ACTION_RESOURCE_KILL:
		sim_trace_printf(w, n->id, "kill    operation %u", a->resource.operation);
		break;
	case CORE_ACTION_LEASE:
		if (w->trace.datagrams || !a->lease.until.us)
			sim_trace_printf(w, n->id, "lease   %llu until %.6f, epoch %llu",
					 (unsigned long long)a->lease.number,
					 (double)a->lease.until.us / 1e6,
					 (unsigned long long)a->lease.epoch);
		break;
	case CORE_ACTION_EVENT:
		trace_logged_event(w, n, &a->event);
		break;
	case CORE_ACTION_REPLY:
		sim_trace_printf(w, n->id, "answer  command %llu: %s",
				 (unsigned long long)a->reply.token,
				 reply_code_to_string(a->reply.code));
		break;
	case CORE_ACTION_PERSIST:
	case CORE_ACTION_LEFT:
		sim_trace_printf(w, n->id, "%s", a->type == CORE_ACTION_LEFT ? "left" : "persist");
		break;
	case CORE_ACTION_MONITOR:
		sim_trace_printf(w, n->id, "monitor %u %s%s", a->monitor.monitor,
				 a->monitor.run ? "checks" : "rests",
				 a->monitor.failing ? ", dummy failure" : "");
		break;
	case CORE_ACTION_SCRIPT:
		sim_trace_printf(w, n->id, "script  before step %u of monitor %u (operation %u)",
				 a->script.step, a->script.monitor, a->script.operation);
		break;
	case CORE_ACTION_POWER:
		sim_trace_printf(w, n->id, "power   %s",
				 final_action_to_string((enum final_action)a->power.action));
		break;
	case CORE_ACTION_RATIO:
		sim_trace_printf(w, n->id, "ratio   %u", a->ratio.ratio);
		break;
	case CORE_ACTION_CONFIG:
		sim_trace_printf(w, n->id, "config  %llu, generation %llu",
				 (unsigned long long)a->config.hash,
				 (unsigned long long)a->config.generation);
		break;
	case CORE_ACTION_DISK:
	case CORE_ACTION_VOLUME:
	case CORE_ACTION_FENCE:
	case CORE_ACTION_FENCE_CANCEL:
		trace_device_action(w, n, a);
		break;
	case CORE_ACTION_PROBE_ADDRESS:
	case CORE_ACTION_PROBE_CANCEL:
	case CORE_ACTION_SITE:
	case CORE_ACTION_DELEGATE: /* traced by sim_bpf_update_delegations() */
	default:
		break;
	}
}

void sim_trace_actions(struct world *w, const struct node *n, const struct core_actions *actions)
{
	if (!w->trace.file && !w->trace.ring)
		return;
	for (size_t i = 0; i < actions->n; i++)
		trace_core_action(w, n, &actions->action[i]);
}

void sim_trace_print_tail(const struct world *w, FILE *to, size_t lines)
{
	size_t first = w->trace.ring_n > lines ? w->trace.ring_n - lines : 0;

	if (w->trace.ring_n - first > w->trace.ring_capacity)
		first = w->trace.ring_n - w->trace.ring_capacity;
	for (size_t i = first; i < w->trace.ring_n; i++)
		(void)fprintf(to, "%s\n", w->trace.ring[i % w->trace.ring_capacity]);
}
