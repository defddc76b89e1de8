/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * fence_holdfast_redfish: power control of a computer system through its BMC.
 *
 * Only the system's PowerState "Off" counts as off. The reply to a command and the state of its
 * task can show that the command failed, but never that the command succeeded.
 */
#include "fence/agents/redfish_client.h"

#include "fence/agents/api_internal.h"
#include "fence/agents/sensors.h"
#include "lib/util/clock.h"

#include <string.h>

#define TASK_POLL_US USEC_PER_SEC
/*
 * Maximum number of attempts for a command whose outcome is unknown, meaning that the request
 * failed but the BMC may have executed it.
 */
#define MAYBE_DELIVERED_MAX 2
#define PAGES_MAX	    64 /* maximum number of pages that are read from a collection */

/* The state of the last power command. */
struct command {
	enum fence_power_command type;
	enum redfish_reset reset;
	bool accepted;
	bool unavailable; /* the BMC has answered the command with HTTP status 503 */
	bool done;	  /* a reading of the power state has shown the command's effect */
	/* number of attempts that failed but may have reached the system */
	unsigned int maybe_delivered;
	struct fence_error last_error; /* the error of the last attempt */
	char task[REDFISH_PATH_SIZE];  /* path of the command's Redfish task monitor; "": none */
	ha_time task_due;
};

struct redfish {
	struct redfish_client client;
	char ca_file[FENCE_PATH_SIZE];
	/* path of the computer system on the BMC; "": not discovered yet */
	char path[REDFISH_PATH_SIZE];
	struct redfish_system system; /* the computer system as it was last read */
	bool has_system;
	struct command command;
	/* The BMC has reported PoweringOff, and every later reading was PoweringOff or Off. */
	bool saw_powering_off;
};

static int redfish_init_settings(const struct fence_args *args, void *device,
				 struct fence_error *error)
{
	struct redfish *rf = device;
	struct redfish_settings *s = &rf->client.settings;
	int r = redfish_parse_settings(args, s, error);

	if (r < 0)
		return r;
	memcpy(rf->path, s->system, sizeof rf->path);
	if (!s->ca_file)
		return 0;
	/*
	 * Check the permissions of the CA file. A user who could replace the file could impersonate
	 * the BMC.
	 */
	r = fence_check_path_permissions(s->ca_file, false, rf->ca_file, error);
	s->ca_file = rf->ca_file;
	if (r < 0) {
		const struct fence_error cause = *error;

		return fence_set_error(error, true, "ssl_ca_file of BMC %.80s: %.270s", s->host,
				       cause.text);
	}
	return 0;
}

static void redfish_close(void *device)
{
	redfish_client_close(&((struct redfish *)device)->client);
}

/* ---- reading ---- */

/*
 * Returns the deadline of one query. It is earlier than the deadline of the whole program, so that
 * a timeout can be reported in a message that names the BMC.
 */
static ha_time query_deadline(const struct redfish *rf, ha_time until)
{
	const struct redfish_settings *s = &rf->client.settings;

	return ha_time_min(until, ha_time_add(clock_boottime(), s->connect_us + s->reply_us));
}

static int get_json_resource(struct redfish *rf, const char *path, ha_time until,
			     struct redfish_reply *reply, struct fence_error *error)
{
	const struct redfish_request request = {
		.path = path, .system = path == rf->path ? path : NULL, .until = until};
	int r = redfish_send_request(&rf->client, &request, reply, error);

	if (r >= 0 && (reply->status != 200 || !reply->json))
		return redfish_fail_with_reply(&rf->client, path, reply, error);
	return r;
}

/*
 * Fetches the collection of computer systems. Its standard path is tried first, which saves a
 * request. If that fails, the path is taken from the service root.
 */
static int get_systems_collection(struct redfish *rf, ha_time until, struct redfish_reply *reply,
				  struct fence_error *error)
{
	const struct redfish_settings *s = &rf->client.settings;
	char path[REDFISH_PATH_SIZE + sizeof "/Systems"];
	const char *link;
	int r;

	(void)snprintf(path, sizeof path, "%s/Systems", s->root);
	r = get_json_resource(rf, path, until, reply, error);
	if (r >= 0 || reply->status != 404)
		return r;
	r = get_json_resource(rf, s->root, until, reply, error);
	if (r < 0)
		return r;
	link = redfish_get_string(json_object_get(reply->json, "Systems"), "@odata.id");
	if (redfish_link_to_path(s->host, link, path) < 0)
		return fence_set_error(error, true,
				       "BMC %.80s: %.100s has no link to computer systems", s->host,
				       s->root);
	return get_json_resource(rf, path, until, reply, error);
}

static int read_computer_system(struct redfish *rf, ha_time until, struct fence_error *error)
{
	_cleanup_(redfish_reply_clear) struct redfish_reply reply = {0};
	const char *host = rf->client.settings.host;
	int r = 0;

	if (!rf->path[0]) {
		r = get_systems_collection(rf, until, &reply, error);
		if (r >= 0)
			r = redfish_get_only_system(reply.json, host, rf->path, error);
	}
	if (r >= 0)
		r = get_json_resource(rf, rf->path, until, &reply, error);
	if (r >= 0)
		r = redfish_system_parse(reply.json, host, rf->path, &rf->system, error);
	rf->has_system = r >= 0;
	rf->saw_powering_off =
		r >= 0 && (rf->system.state == REDFISH_STATE_POWERING_OFF ||
			   (rf->system.state == REDFISH_STATE_OFF && rf->saw_powering_off));
	return r;
}

static int report_failed_task(struct redfish *rf, const struct redfish_reply *reply,
			      struct fence_error *error)
{
	const struct command command = rf->command;
	char message[REDFISH_TEXT_SIZE];

	rf->command = (struct command){.type = command.type};
	redfish_reply_message(&rf->client, reply, message);
	/*
	 * Make the error permanent (except for power-on), so that the next fencing level is tried
	 * at once.
	 */
	return fence_set_error(error, command.type != FENCE_CMD_ON,
			       "BMC %.80s accepted %s for %.100s, but its task failed: %s",
			       rf->client.settings.host, redfish_reset_name(command.reset),
			       rf->path, message[0] ? message : "no reason given");
}

/*
 * Polls the Redfish task of the last command, and returns an error if the task has failed. If the
 * task monitor cannot be read, it is no longer polled, and the power state alone decides.
 */
static int poll_task_monitor(struct redfish *rf, ha_time until, struct fence_error *error)
{
	struct command *command = &rf->command;
	const struct redfish_request request = {.path = command->task, .until = until};
	_cleanup_(redfish_reply_clear) struct redfish_reply reply = {0};
	struct fence_error ignored;
	int r;

	if (!command->task[0] || command->done ||
	    !ha_time_reached(command->task_due, clock_boottime()))
		return 0;
	r = redfish_send_request(&rf->client, &request, &reply, &ignored);
	if (r >= 0 && redfish_task_failed(reply.status, reply.json))
		return report_failed_task(rf, &reply, error);
	if (r < 0 || (reply.status != 200 && reply.status != 202))
		command->task[0] = '\0';
	command->task_due = ha_time_add(clock_boottime(), TASK_POLL_US);
	return 0;
}

static int redfish_read_power_state(void *device, ha_time until, enum fence_power *ret_power,
				    struct fence_error *error)
{
	struct redfish *rf = device;
	struct command *command = &rf->command;
	bool wants_on = command->type == FENCE_CMD_ON;
	enum redfish_state state;
	int r = read_computer_system(rf, query_deadline(rf, until), error);

	if (r < 0)
		return r;
	state = rf->system.state;
	/*
	 * Do not trust "Off" after HTTP 503: a BMC that is still starting can report a default
	 * instead of the real state.
	 */
	if (state == REDFISH_STATE_OFF && command->unavailable)
		return fence_set_error(error, false, "%s", command->last_error.text);
	if (state == (wants_on ? REDFISH_STATE_ON : REDFISH_STATE_OFF))
		command->done = command->accepted || command->maybe_delivered > 0;
	/* the power state has changed back, so a new command is needed */
	else if (command->done && state != REDFISH_STATE_UNKNOWN)
		*command = (struct command){.type = command->type};
	r = poll_task_monitor(rf, query_deadline(rf, until), error);
	if (r < 0)
		return r;
	/*
	 * Report a transitional state as "on", because the system has power. However, such a state
	 * does not confirm that a power-on command has completed.
	 */
	if (state == REDFISH_STATE_UNKNOWN ||
	    (wants_on && state != REDFISH_STATE_ON && state != REDFISH_STATE_OFF))
		return fence_set_error(
			error, false,
			"BMC %.80s reports neither on nor off for %.100s (PowerState: "
			"%.60s)",
			rf->client.settings.host, rf->path,
			rf->system.state_text[0] ? rf->system.state_text : "none");
	*ret_power = state == REDFISH_STATE_OFF ? FENCE_POWER_OFF : FENCE_POWER_ON;
	return 0;
}

static bool redfish_saw_powering_off(const void *device)
{
	return ((const struct redfish *)device)->saw_powering_off;
}

/* ---- commands ---- */

static bool offers_reset_type(const struct redfish *rf, enum redfish_reset reset)
{
	return rf->system.resets & (1U << reset);
}

/* If the list cannot be read, all reset types still count as offered. */
static void read_reset_info(struct redfish *rf, ha_time until)
{
	_cleanup_(redfish_reply_clear) struct redfish_reply reply = {0};
	struct fence_error ignored;

	if (rf->system.reset_info[0] &&
	    get_json_resource(rf, rf->system.reset_info, until, &reply, &ignored) >= 0)
		rf->system.resets = redfish_parse_reset_info(reply.json);
}

static int check_reset_type_offered(const struct redfish *rf, enum redfish_reset reset,
				    struct fence_error *error)
{
	const char *host = rf->client.settings.host;

	if (!rf->system.reset[0])
		return fence_set_error(error, true, "BMC %.80s offers no reset action for %.100s",
				       host, rf->path);
	if (!offers_reset_type(rf, reset))
		return fence_set_error(error, true,
				       "BMC %.80s does not offer the reset type %s for %.100s",
				       host, redfish_reset_name(reset), rf->path);
	return 0;
}

/*
 * Returns the Redfish ResetType for a command. There is no fallback for ForceOff, because the power
 * button only toggles the power, and a hung node ignores a graceful shutdown.
 */
static enum redfish_reset choose_reset_type(const struct redfish *rf, enum fence_power_command type)
{
	static const enum redfish_reset resets[] = {
		[FENCE_CMD_OFF] = REDFISH_RESET_FORCE_OFF,
		[FENCE_CMD_ON] = REDFISH_RESET_ON,
		[FENCE_CMD_RESET] = REDFISH_RESET_FORCE_RESTART,
		[FENCE_CMD_CYCLE] = REDFISH_RESET_POWER_CYCLE,
		[FENCE_CMD_DIAG] = REDFISH_RESET_NMI,
		[FENCE_CMD_SOFT] = REDFISH_RESET_GRACEFUL_SHUTDOWN,
	};

	if (type == FENCE_CMD_ON && !offers_reset_type(rf, REDFISH_RESET_ON) &&
	    offers_reset_type(rf, REDFISH_RESET_FORCE_ON))
		return REDFISH_RESET_FORCE_ON;
	return resets[type];
}

static bool is_already_in_target_state(const struct redfish *rf, enum fence_power_command type)
{
	if (type == FENCE_CMD_ON)
		return rf->system.state == REDFISH_STATE_ON;
	return (type == FENCE_CMD_OFF || type == FENCE_CMD_SOFT) &&
	       rf->system.state == REDFISH_STATE_OFF;
}

static int post_reset_action(struct redfish *rf, ha_time until, struct fence_error *error)
{
	struct command *command = &rf->command;
	const char *name = redfish_reset_name(command->reset);
	char body[64];
	const struct redfish_request request = {
		.path = rf->system.reset, .body = body, .system = rf->path, .until = until};
	_cleanup_(redfish_reply_clear) struct redfish_reply reply = {0};
	int r;

	(void)snprintf(body, sizeof body, "{\"ResetType\":\"%s\"}", name);
	r = redfish_send_request(&rf->client, &request, &reply, error);
	command->unavailable = reply.status == 503;
	if (r >= 0 && (reply.status / 100 == 2 || reply.status == 303)) {
		command->accepted = true;
		if (reply.status == 202)
			memcpy(command->task, reply.location, sizeof command->task);
		command->task_due = ha_time_add(clock_boottime(), TASK_POLL_US);
		return 0;
	}
	/*
	 * If the system is already in the requested state, Dell's iDRAC answers 409 and HPE's iLO
	 * answers 400.
	 */
	if (r >= 0 && (reply.status == 400 || reply.status == 409) &&
	    is_already_in_target_state(rf, command->type))
		return 0;
	if (r >= 0)
		r = redfish_fail_with_reply(&rf->client, name, &reply, error);
	/* A BMC may accept a reset type only in some power states, and "On" only a little later. */
	if (command->type != FENCE_CMD_ON && rf->system.state == REDFISH_STATE_ON &&
	    redfish_is_unsupported_value(reply.json))
		error->final = true;
	if (reply.delivery == REDFISH_SENT)
		command->maybe_delivered = MAYBE_DELIVERED_MAX;
	else if (reply.delivery == REDFISH_MAYBE_LOST || reply.status == 302 ||
		 (reply.status >= 500 && reply.status != 503))
		command->maybe_delivered++;
	command->last_error = *error;
	return r;
}

/*
 * Sends a power command. A command that the BMC has already received is not sent again while its
 * effect is still pending. A slow BMC queues commands, and a duplicate ForceOff would cut the
 * node's power while the node boots.
 */
static int redfish_send_power_command(void *device, enum fence_power_command type, ha_time until,
				      struct fence_error *error)
{
	struct redfish *rf = device;
	struct command *command = &rf->command;
	int r;

	/*
	 * A power-on command may always be repeated. A duplicate is harmless, and some BMCs ignore
	 * a power-on right after ForceOff.
	 */
	if (command->type != type || type == FENCE_CMD_ON)
		*command = (struct command){.type = type};
	if (command->accepted || command->done)
		return 0;
	if (command->maybe_delivered >= MAYBE_DELIVERED_MAX ||
	    (command->maybe_delivered > 0 && rf->system.state == REDFISH_STATE_POWERING_OFF))
		return fence_set_error(
			error, false,
			"%.280s; the %s request was not sent again because it may still be pending",
			command->last_error.text, redfish_reset_name(command->reset));
	r = rf->has_system ? 0 : read_computer_system(rf, until, error);
	if (r < 0)
		return r;
	if (type != FENCE_CMD_OFF) /* ForceOff has no alternative, and must not be delayed. */
		read_reset_info(rf, query_deadline(rf, until));
	command->reset = choose_reset_type(rf, type);
	/* Some BMCs list only the reset types that apply in the present state. */
	if (!offers_reset_type(rf, command->reset) && is_already_in_target_state(rf, type))
		return 0;
	r = check_reset_type_offered(rf, command->reset, error);
	/* ForceOff is sent even if the system reads off, in case that reading is stale. */
	return r < 0 ? r : post_reset_action(rf, until, error);
}

/* ---- queries ---- */

/* Also checks that the BMC offers ForceOff, so that its lack is found before a failover. */
static int read_and_check_system(struct redfish *rf, ha_time until, enum fence_power *ret_power,
				 struct fence_error *error)
{
	int r = redfish_read_power_state(rf, until, ret_power, error);

	if (r < 0 || rf->system.state != REDFISH_STATE_ON)
		return r;
	read_reset_info(rf, query_deadline(rf, until));
	return check_reset_type_offered(rf, REDFISH_RESET_FORCE_OFF, error);
}

static int redfish_check_can_power_off(void *device, ha_time until, struct fence_error *error)
{
	enum fence_power power;

	return read_and_check_system(device, until, &power, error);
}

static void print_identifiers(const struct redfish_system *system, FILE *out)
{
	if (system->uuid[0])
		(void)fprintf(out, "uuid=%s\n", system->uuid);
	if (system->serial[0])
		(void)fprintf(out, "serial=%s\n", system->serial);
	if (system->name[0])
		(void)fprintf(out, "name=%s\n", system->name);
}

static int redfish_print_identity(void *device, ha_time until, FILE *out, struct fence_error *error)
{
	struct redfish *rf = device;
	int r = read_computer_system(rf, query_deadline(rf, until), error);

	if (r >= 0)
		print_identifiers(&rf->system, out);
	return r;
}

static void print_missing_reset_types(const struct redfish *rf, FILE *out)
{
	static const enum redfish_reset optional[] = {REDFISH_RESET_FORCE_RESTART,
						      REDFISH_RESET_POWER_CYCLE, REDFISH_RESET_NMI};
	unsigned int n = 0;

	for (size_t i = 0; i < FENCE_LENGTH(optional); i++)
		if (!offers_reset_type(rf, optional[i]))
			(void)fprintf(out, "%s%s",
				      n++ ? ", " : "lacks=", redfish_reset_name(optional[i]));
	if (n > 0)
		(void)fputc('\n', out);
}

static int redfish_inspect(void *device, ha_time until, FILE *out, enum fence_power *ret_power,
			   struct fence_error *error)
{
	struct redfish *rf = device;
	int r = read_and_check_system(rf, until, ret_power, error);

	if (r < 0)
		return r;
	print_identifiers(&rf->system, out);
	if (rf->system.state == REDFISH_STATE_ON)
		print_missing_reset_types(rf, out);
	return 0;
}

static int redfish_read_sensors(void *device, ha_time until, struct fence_faults *faults,
				struct fence_error *error)
{
	/* The newer resources need more requests, so they only replace missing older ones. */
	static const struct {
		const char *link, *unless, *query;
	} parts[] = {
		{"Thermal", NULL, ""},
		{"Power", NULL, ""},
		{"Sensors", "Thermal", "?$expand=."},
		{"ThermalSubsystem", "Thermal", ""},
		{"PowerSubsystem", "Power", ""},
	};
	_cleanup_(redfish_reply_clear) struct redfish_reply chassis = {0}, part = {0};
	struct redfish *rf = device;
	int r = read_computer_system(rf, query_deadline(rf, until), error);

	if (r < 0 || !rf->system.chassis[0])
		return r;
	r = get_json_resource(rf, rf->system.chassis, query_deadline(rf, until), &chassis, error);
	for (size_t i = 0; r >= 0 && i < FENCE_LENGTH(parts); i++) {
		char link[REDFISH_PATH_SIZE], path[REDFISH_PATH_SIZE];

		if ((parts[i].unless && json_object_get(chassis.json, parts[i].unless)) ||
		    !redfish_get_link(json_object_get(chassis.json, parts[i].link),
				      rf->client.settings.host, link) ||
		    snprintf(path, sizeof path, "%s%s", link, parts[i].query) >= (int)sizeof path)
			continue;
		r = get_json_resource(rf, path, query_deadline(rf, until), &part, error);
		if (r >= 0)
			sensors_judge_redfish(part.json, faults);
		else if (part.status == 400 || part.status == 404 || part.status == 501)
			r = 0; /* The BMC lacks the resource, or cannot expand it. */
	}
	return r;
}

static int redfish_list_systems(void *device, ha_time until, FILE *out, struct fence_error *error)
{
	struct redfish *rf = device;
	const char *host = rf->client.settings.host;
	_cleanup_(redfish_reply_clear) struct redfish_reply reply = {0};
	char path[REDFISH_PATH_SIZE];
	int r;

	until = query_deadline(rf, until);
	r = get_systems_collection(rf, until, &reply, error);
	for (unsigned int page = 0; r >= 0 && page < PAGES_MAX; page++) {
		const json_t *members = json_object_get(reply.json, "Members");

		for (size_t i = 0; i < json_array_size(members); i++) {
			const char *link =
				redfish_get_string(json_array_get(members, i), "@odata.id");

			if (redfish_link_to_path(host, link, path) >= 0)
				(void)fprintf(out, "%s,\n", path);
		}
		if (redfish_link_to_path(host,
					 redfish_get_string(reply.json, "Members@odata.nextLink"),
					 path) < 0)
			return 0;
		r = get_json_resource(rf, path, until, &reply, error);
	}
	return r < 0 ? r
		     : fence_set_error(error, true, "BMC %.80s lists more than %d pages of systems",
				       host, PAGES_MAX);
}

static int redfish_show_certificate(void *device, ha_time until, FILE *out,
				    struct fence_error *error)
{
	struct redfish *rf = device;

	return redfish_print_certificate(&rf->client, query_deadline(rf, until), out, error);
}

const struct fence_driver fence_redfish_driver = {
	.name = "fence_holdfast_redfish",
	.short_text = "Fence agent for Redfish, using libcurl",
	.long_text =
		"Switches the power of a computer system through its BMC (Redfish over HTTPS). "
		"The off action succeeds only after the BMC has reported PowerState Off twice; a "
		"transitional state or an error never counts as off. The reset and diag actions "
		"do not confirm that the node was off.",
	.params = fence_redfish_params,
	.n_params = FENCE_REDFISH_PARAMS,
	.actions = FENCE_ACTION_BIT(FENCE_ACTION_STATUS) | FENCE_ACTION_BIT(FENCE_ACTION_LIST) |
		   FENCE_ACTION_BIT(FENCE_ACTION_OFF) | FENCE_ACTION_BIT(FENCE_ACTION_ON) |
		   FENCE_ACTION_BIT(FENCE_ACTION_REBOOT) | FENCE_ACTION_BIT(FENCE_ACTION_RESET) |
		   FENCE_ACTION_BIT(FENCE_ACTION_CYCLE) | FENCE_ACTION_BIT(FENCE_ACTION_DIAG) |
		   FENCE_ACTION_BIT(FENCE_ACTION_SOFT) | FENCE_ACTION_BIT(FENCE_ACTION_IDENTIFY) |
		   FENCE_ACTION_BIT(FENCE_ACTION_CERTIFICATE) |
		   FENCE_ACTION_BIT(FENCE_ACTION_CHECK) | FENCE_ACTION_BIT(FENCE_ACTION_SENSORS),
	.device_size = sizeof(struct redfish),
	.check = redfish_init_settings,
	.read = redfish_read_power_state,
	.send_command = redfish_send_power_command,
	.saw_transition = redfish_saw_powering_off,
	.list = redfish_list_systems,
	.identify = redfish_print_identity,
	.certificate = redfish_show_certificate,
	.inspect = redfish_inspect,
	.sensors = redfish_read_sensors,
	.monitor = redfish_check_can_power_off,
	.close = redfish_close,
};
