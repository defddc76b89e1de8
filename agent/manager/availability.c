/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The method GetAvailability, and the summary of the history that the status includes. */
#include "agent/manager/history.h"
#include "agent/manager/maintenance.h"

#include "include/config_services.h"
#include "include/resource_type.h"
#include "lib/util/clock.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#define DEFAULT_PERIOD_US ((int64_t)(30 * 86400 * USEC_PER_SEC))

static int64_t get_now_us(void)
{
	return (int64_t)clock_wall_us();
}

static json_t *name_or_null(const char *name)
{
	return status_string_to_json(*name ? name : NULL);
}

static json_t *name_list_to_json(const char list[HISTORY_NAMES_SIZE])
{
	char names[HISTORY_NAMES_SIZE], *rest = names, *name;
	json_t *array = json_array();

	memcpy(names, list, sizeof names);
	while ((name = strsep(&rest, " ")) && *name)
		(void)json_array_append_new(array, status_string_to_json(name));
	return array;
}

static json_t *event_number_or_null(const struct event_ring *ring, int64_t number)
{
	struct event_record record;
	uint64_t position = event_ring_find_above(ring, (uint64_t)number - 1);

	if (position < event_ring_end_position(ring) && event_ring_read(ring, position, &record) &&
	    record.number == (uint64_t)number)
		return json_integer(number);
	return json_null();
}

json_t *interruption_to_json(const struct request_context *req, const struct history_entry *entry)
{
	char title[TIMELINE_TEXT_SIZE];

	history_describe(entry, title);
	return json_pack("{s:o, s:o, s:s, s:b, s:o, s:o, s:o, s:o, s:I, s:b, s:I, s:I, s:I, s:o}",
			 "group", status_string_to_json(entry->group), "resources",
			 name_list_to_json(entry->resources), "kind",
			 history_kind_name(entry->kind), "planned", entry->planned, "cause",
			 status_string_to_json(entry->cause), "title", status_string_to_json(title),
			 "from", status_string_to_json(entry->from), "to", name_or_null(entry->to),
			 "started_wall_us", (json_int_t)entry->start_us, "ongoing", !entry->end_us,
			 "length_us", (json_int_t)history_length_us(entry, get_now_us()),
			 "unnoticed_us", (json_int_t)entry->unnoticed_us, "unconfirmed_us",
			 (json_int_t)entry->unconfirmed_us, "number",
			 event_number_or_null(req->events, entry->number));
}

static json_t *blind_spot_to_json(const struct history_entry *entry)
{
	char text[TIMELINE_TEXT_SIZE];

	history_describe(entry, text);
	return json_pack("{s:o, s:s, s:o, s:I, s:b, s:I}", "group", name_or_null(entry->group),
			 "kind", history_kind_name(entry->kind), "text",
			 status_string_to_json(text), "started_wall_us",
			 (json_int_t)entry->start_us, "ongoing", !entry->end_us, "length_us",
			 (json_int_t)history_length_us(entry, get_now_us()));
}

/* A group that no event has shown running counts only for as long as it is known to run. */
static int64_t measure_recorded_us(const struct request_context *req, const struct history *history,
				   const struct history_query *query)
{
	int group = config_find_group(req->config, query->group);
	int64_t from_us = 0;
	struct core_group_info info;

	for (size_t i = 0; i < history->n_groups; i++)
		if (strcmp(history->groups[i].name, query->group) == 0)
			from_us = history->groups[i].first_us;
	if (!from_us) {
		core_get_group_info(req->core, (uint16_t)group, req->now, &info);
		from_us = get_now_us() - (int64_t)info.online_us;
	}
	/* A group that was removed and added again keeps its earlier interruptions. */
	for (size_t i = 0; i < history->n_entries; i++)
		if (strcmp(history->entries[i].group, query->group) == 0 &&
		    history->entries[i].start_us < from_us)
			from_us = history->entries[i].start_us;
	if (from_us < history->since_us)
		from_us = history->since_us;
	if (from_us < query->since_us)
		from_us = query->since_us;
	return from_us < query->until_us ? query->until_us - from_us : 0;
}

static json_t *totals_to_json(const struct request_context *req, const struct history *history,
			      const struct history_query *query, const char *name)
{
	int64_t recorded_us = measure_recorded_us(req, history, query);
	struct history_query recorded = *query, ever = *query;
	const struct history_entry *last;
	struct history_totals sum;

	recorded.since_us = query->until_us - recorded_us;
	history_sum(history, &recorded, &sum);
	ever.since_us = 0;
	last = history_find_last(history, &ever);
	return json_pack("{s:o, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:o}", "name",
			 status_string_to_json(name), "recorded_us", (json_int_t)recorded_us,
			 "interruptions", (json_int_t)sum.n_planned + sum.n_unplanned,
			 "planned_interruptions", (json_int_t)sum.n_planned, "planned_us",
			 (json_int_t)sum.planned_us, "unplanned_us", (json_int_t)sum.unplanned_us,
			 "unnoticed_us", (json_int_t)sum.unnoticed_us, "unconfirmed_us",
			 (json_int_t)sum.unconfirmed_us, "unobserved_us", (json_int_t)sum.blind_us,
			 "last_interruption", last ? interruption_to_json(req, last) : json_null());
}

static bool belongs_to_other_service(const struct config *config, const struct config_service *own,
				     uint16_t resource)
{
	struct config_service other;

	if (config->resources[resource].group != own->group ||
	    config_service_has_resource(config, own, resource))
		return false;
	for (size_t cursor = 0; config_next_service(config, &cursor, &other);)
		if (other.group == own->group &&
		    config_service_has_resource(config, &other, resource))
			return true;
	return false;
}

static json_t *service_to_json(const struct request_context *req, const struct history *history,
			       struct history_query query, const struct config_service *service)
{
	const struct config *config = req->config;
	char others[RESOURCES_MAX * NAME_SIZE] = "";
	size_t n = 0;

	for (uint16_t i = 0; i < config->n_resources; i++)
		if (belongs_to_other_service(config, service, i))
			n += (size_t)snprintf(others + n, sizeof others - n, "%s%s", n ? " " : "",
					      config->resources[i].name);
	query.ignored = others;
	return totals_to_json(req, history, &query, service->name);
}

static json_t *check_delay_to_json(const struct config *config, const char *group)
{
	struct history_check check;
	int64_t delay_us = 0;

	for (uint16_t i = 0; i < config->n_monitors; i++)
		if (history_describe_check(config, i, &check) && strcmp(check.group, group) == 0 &&
		    check.delay_us > delay_us)
			delay_us = check.delay_us;
	return delay_us ? json_integer(delay_us) : json_null();
}

static json_t *group_to_json(const struct request_context *req, const struct history *history,
			     struct history_query query, uint16_t group)
{
	json_t *services = json_array(), *json;
	struct config_service service;
	bool polled = false;

	query.group = req->config->groups[group].name;
	for (uint16_t i = 0; i < req->config->n_resources; i++)
		polled |= req->config->resources[i].group == group &&
			  req->config->resources[i].type->has_monitor;
	for (size_t cursor = 0; config_next_service(req->config, &cursor, &service);)
		if (service.group == group)
			(void)json_array_append_new(services,
						    service_to_json(req, history, query, &service));
	json = totals_to_json(req, history, &query, query.group);
	(void)json_object_set_new(json, "services", services);
	(void)json_object_set_new(json, "polled", json_boolean(polled));
	(void)json_object_set_new(json, "check_delay_us",
				  check_delay_to_json(req->config, query.group));
	return json;
}

static struct history_query parse_query(const struct request_context *req)
{
	uint64_t now_us = clock_wall_us();
	uint64_t until_us = param_optional_number(req, "until_wall_us", now_us), since_us;
	struct history_query query = {0};

	if (until_us > now_us)
		until_us = now_us;
	since_us = until_us > DEFAULT_PERIOD_US ? until_us - DEFAULT_PERIOD_US : 0;
	since_us = param_optional_number(req, "since_wall_us", since_us);
	if (since_us > until_us)
		fail_exit_invalid_param("since_wall_us");
	query.since_us = (int64_t)since_us;
	query.until_us = (int64_t)until_us;
	if (param_get(req, "group"))
		query.group =
			req->config->groups[param_required_object(req, "group", "group")].name;
	return query;
}

json_t *handle_get_availability(struct request_context *req)
{
	const struct history *history = history_load(req);
	const struct history_query query = parse_query(req);
	const struct config *config = req->config;
	json_t *groups = json_array(), *interruptions = json_array(), *blind_spots = json_array();

	for (uint16_t g = 0; g < config->n_groups; g++)
		if (!query.group || strcmp(query.group, config->groups[g].name) == 0)
			(void)json_array_append_new(groups, group_to_json(req, history, query, g));
	for (size_t i = 0; i < history->n_entries; i++) {
		const struct history_entry *entry = &history->entries[i];

		if (!history_matches(entry, &query))
			continue;
		if (history_is_blind_spot(entry))
			(void)json_array_append_new(blind_spots, blind_spot_to_json(entry));
		else
			(void)json_array_append_new(interruptions,
						    interruption_to_json(req, entry));
	}
	return json_pack("{s:o, s:I, s:I, s:I, s:o, s:o, s:o, s:o}", "node",
			 status_string_to_json(config->nodes[req->self].name), "since_wall_us",
			 (json_int_t)query.since_us, "until_wall_us", (json_int_t)query.until_us,
			 "records_since_wall_us", (json_int_t)history->since_us, "groups", groups,
			 "interruptions", interruptions, "blind_spots", blind_spots, "absent_nodes",
			 status_node_names_json(config, config_get_daemon_nodes(config) &
								~req->known &
								~node_bit(req->self)));
}

/* ---- The summary for the status ---- */

static const char *get_summary_path(const struct request_context *req, char path[PATH_MAX])
{
	(void)snprintf(path, PATH_MAX, "%s.history", req->config->socket_path);
	return path;
}

json_t *handle_history_update(struct request_context *req)
{
	const struct history *history = history_load_and_save(req);
	struct history_query query = parse_query(req);
	json_t *summary = json_object(), *drills = drills_update(req);
	char path[PATH_MAX];

	for (uint16_t g = 0; g < req->config->n_groups; g++) {
		query.group = req->config->groups[g].name;
		(void)json_object_set_new(summary, query.group,
					  totals_to_json(req, history, &query, query.group));
		(void)json_object_set(json_object_get(summary, query.group), "last_drill",
				      json_object_get(drills, query.group));
	}
	(void)save_json_without_sync(get_summary_path(req, path), summary);
	maintenance_look_after(req);
	return NULL;
}

const json_t *availability_get_summary(const struct request_context *req, const char *group)
{
	static json_t *summary; /* A process serves one request. */
	char path[PATH_MAX];
	json_t *last;
	int64_t length_us;

	if (!summary)
		summary = json_load_file(get_summary_path(req, path), 0, NULL) ?: json_null();
	last = json_object_get(json_object_get(summary, group), "last_interruption");
	length_us = get_now_us() - field_get_int(last, "started_wall_us");
	if (field_get_bool(last, "ongoing") && length_us > 0)
		(void)json_object_set_new(last, "length_us", json_integer(length_us));
	return json_object_get(summary, group);
}
