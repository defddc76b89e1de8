/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * API methods that show and change which of two sites is active (docs/design/sites.md), and the
 * related messages between the sites. Promote and demote requests are both decided by the active
 * site, so the passive site forwards them.
 */
#include "agent/daemon/site/methods.h"

#include "lib/util/clock.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define STATUS_VALID_MAX_US USEC_PER_SEC /* longest validity of a SiteStatus reply */
#define SITE_REACHABLE_US   SITE_TIMEOUT_US
#define FORWARD_TIMEOUT_US  (20 * USEC_PER_SEC) /* how long to wait for the other site's reply */
#define MESSAGE_INTERVAL_MS 1000
/*
 * Upper limit for a lease from the other site, that is, for how long it promises to stay passive.
 * Longer leases are ignored.
 */
#define PEER_LEASE_MAX_US (3600 * USEC_PER_SEC)

/* ---- messages between sites ---- */

/*
 * Returns whether the other site has become the replication source of every volume whose group runs
 * only at the active site (Z10).
 */
static bool are_site_volumes_released(const struct config *config)
{
	for (uint8_t i = 0; i < config->n_pairs; i++) {
		int volume = config_find_volume(config, config->pairs[i].name);
		uint16_t r = volume < 0 ? UINT16_MAX
					: config_get_volume_resource(config, (uint8_t)volume);

		if (r != UINT16_MAX && config->groups[config->resources[r].group].site &&
		    config->pairs[i].source)
			return false;
	}
	return true;
}

/*
 * Formats a request for a peer-site lease, by which the other site promises to stay passive (Z12).
 * The other site echoes this text in its grant. It includes this node's index and incarnation,
 * because the timestamp `at_us` is meaningful only on this daemon's clock.
 */
static void format_lease_request(const struct api *api, uint64_t at_us, char ret[SITE_REQUEST_SIZE])
{
	struct core_self_info self;

	core_get_self_info(api->ctx->core, clock_boottime(), &self);
	(void)snprintf(ret, SITE_REQUEST_SIZE, "%u.%" PRIu64 ".%" PRIu64, api->ctx->self,
		       self.incarnation, at_us);
}

/*
 * Returns when this incarnation of this node sent the request `text`, or HA_TIME_ZERO if the
 * request came from another node or incarnation.
 */
static ha_time parse_lease_request_time(const struct api *api, const char *text)
{
	const char *at = text ? strrchr(text, '.') : NULL;
	char expected[SITE_REQUEST_SIZE];
	uint64_t us;

	if (!at || parse_u64(at + 1, 1, UINT64_MAX / 2, &us) < 0)
		return HA_TIME_ZERO;
	format_lease_request(api, us, expected);
	if (strcmp(text, expected) != 0)
		return HA_TIME_ZERO;
	return (ha_time){us};
}

void site_role_add_to_message(struct api *api, const struct site_config *site, json_t *msg)
{
	struct remote_site_state *remote = site_get_remote_state(api, site->id);
	char request[SITE_REQUEST_SIZE];
	ha_time now = clock_boottime();
	struct core_site_info info;
	json_t *role;

	core_get_site_info(api->ctx->core, now, &info);
	if (!info.durable)
		return;
	role = json_pack("{s:I, s:s}", "term", (json_int_t)info.term, "is",
			 site_role_to_string((enum site_role)info.role));
	if (info.serves && !info.needs_peer_lease)
		(void)json_object_set_new(role, "serving", json_true());
	if (info.needs_peer_lease) {
		format_lease_request(api, now.us, request);
		(void)json_object_set_new(role, "asks", json_string(request));
	}
	if (*remote->pending_request && info.peer_lease_us)
		(void)json_object_set_new(role, "stays_passive",
					  json_pack("{s:s, s:I}", "asked", remote->pending_request,
						    "us", (json_int_t)info.peer_lease_us));
	*remote->pending_request = '\0';
	(void)json_object_set_new(msg, "role", role);
}

/*
 * Messages between the sites are sent more often while the active site depends on a lease from the
 * passive site.
 */
unsigned int site_role_message_interval_ms(const struct api *api)
{
	uint64_t lease_ms = api->ctx->config->site.lease_us / USEC_PER_MSEC,
		 ms = MESSAGE_INTERVAL_MS;
	struct core_site_info info;

	core_get_site_info(api->ctx->core, clock_boottime(), &info);
	if (api->ctx->config->site.etcd)
		ms = info.needs_peer_lease || info.peer_report.needs_peer_lease ? lease_ms / 20
										: lease_ms / 5;
	return (unsigned int)(ms < MESSAGE_INTERVAL_MS ? ms : MESSAGE_INTERVAL_MS);
}

/*
 * Parses the peer-site lease fields in a message from the other site. A lease request is saved, to
 * be answered in this site's next message. A granted lease, which is the other site's promise to
 * stay passive, is stored in `report`.
 */
static void parse_peer_site_lease(struct api *api, const struct site_config *site,
				  const json_t *role, struct peer_site_report *report)
{
	const json_t *lease = json_object_get(role, "stays_passive");
	const char *request = json_string_value(json_object_get(role, "asks"));
	json_int_t us = json_integer_value(json_object_get(lease, "us"));

	report->needs_peer_lease = request && strlen(request) < SITE_REQUEST_SIZE;
	(void)snprintf(site_get_remote_state(api, site->id)->pending_request, SITE_REQUEST_SIZE,
		       "%s", report->needs_peer_lease ? request : "");
	report->requested_at =
		parse_lease_request_time(api, json_string_value(json_object_get(lease, "asked")));
	if (report->requested_at.us && us > 0 && (uint64_t)us < PEER_LEASE_MAX_US)
		report->peer_lease_us = (uint64_t)us;
}

void site_role_on_message(struct api *api, const struct site_config *site, const json_t *msg)
{
	const json_t *role = json_object_get(msg, "role");
	const char *is = json_string_value(json_object_get(role, "is"));
	json_int_t term = json_integer_value(json_object_get(role, "term"));
	struct core_event event = {.type = CORE_EVENT_SITE_REPORT};

	if (!is || term < 0 || term > UINT32_MAX / 2 ||
	    site != config_get_paired_site(api->ctx->config))
		return;
	while (event.site_report.role < SITE_ROLE_COUNT_ &&
	       strcmp(is, site_role_to_string((enum site_role)event.site_report.role)) != 0)
		event.site_report.role++;
	if (event.site_report.role == SITE_ROLE_COUNT_)
		return;
	event.site_report.term = (uint32_t)term;
	event.site_report.has_all_data = are_site_volumes_released(api->ctx->config);
	event.site_report.has_etcd_lease = json_is_true(json_object_get(role, "serving"));
	parse_peer_site_lease(api, site, role, &event.site_report);
	api->ctx->post_event(api->ctx, &event);
	api->ctx->run_iteration(api->ctx);
}

/* ---- requests that the other site must decide (Z9) ---- */

static void queue_remote_demotion(struct api *api, struct remote_demotion request)
{
	if (api->remote_demotion.call) {
		api_reject_call(request.call, reply_code_to_string(REPLY_BUSY),
				"another site command is in progress on this node");
		return;
	}
	request.until = ha_time_add(clock_boottime(), FORWARD_TIMEOUT_US);
	api->remote_demotion = request;
}

static struct remote_demotion pop_remote_demotion(struct api *api)
{
	struct remote_demotion request = api->remote_demotion;

	api->remote_demotion = (struct remote_demotion){.call = NULL};
	return request;
}

bool site_role_forward_promotion(struct api *api, struct varlink_call *call,
				 const struct command *command)
{
	struct core_site_info info;

	core_get_site_info(api->ctx->core, clock_boottime(), &info);
	if (command->code != REPLY_TARGET_UP || command->kind != REQUEST_SITE_PROMOTE ||
	    info.report_age_us >= SITE_REACHABLE_US)
		return false;
	queue_remote_demotion(api, (struct remote_demotion){.call = call, .wait = command->wait});
	return true;
}

json_t *site_role_demote_params(struct api *api, const struct site_config *site)
{
	struct remote_demotion *request = &api->remote_demotion;

	if (!request->call || request->sent || site != config_get_paired_site(api->ctx->config))
		return NULL;
	request->sent = true;
	return json_pack("{s:I}", "term", (json_int_t)request->term);
}

bool site_role_on_demote_reply(struct api *api, const struct site_config *site,
			       const json_t *parameters)
{
	const json_t *reply = json_object_get(parameters, "reply");
	const char *error = json_string_value(json_object_get(reply, "error"));
	const struct command command = {.kind = REQUEST_SITE_PROMOTE,
					.target = NODE_NONE,
					.code = REPLY_ACCEPTED,
					.wait = api->remote_demotion.wait};
	struct varlink_call *call;

	if (!api->remote_demotion.sent || site != config_get_paired_site(api->ctx->config))
		return false;
	call = pop_remote_demotion(api).call;
	if (!reply)
		api_reject_call(
			call, reply_code_to_string(REPLY_TIMEOUT),
			"the other site became unreachable before it had answered. The command may "
			"still take effect. Check: holdfast site status");
	else if (error)
		varlink_reply_error(call, error, json_copy(json_object_get(reply, "parameters")));
	else
		command_reply_via_manager(api, call, &command);
	return true;
}

/*
 * Makes the active site the replication source of each volume whose group may run only at the
 * active site (Z10).
 */
static void move_volumes_to_active_site(struct api *api, ha_time now)
{
	const struct config *config = api->ctx->config;
	struct core_self_info self;
	struct core_site_info info;

	core_get_self_info(api->ctx->core, now, &self);
	core_get_site_info(api->ctx->core, now, &info);
	if (!self.quorate || self.view.coordinator != api->ctx->self ||
	    (info.role != SITE_ACTIVE && info.role != SITE_LEAVING))
		return; /* only the coordinator of the active site moves volumes */
	for (uint8_t i = 0; i < config->n_pairs; i++) {
		int volume = config_find_volume(config, config->pairs[i].name);
		uint16_t r = volume < 0 ? UINT16_MAX
					: config_get_volume_resource(config, (uint8_t)volume);

		if (r != UINT16_MAX && config->groups[config->resources[r].group].site)
			pair_move_source(api, &config->volumes[volume], info.role == SITE_ACTIVE);
	}
}

/*
 * Handles the timeout of a promote request that was forwarded to the other site. This happens if
 * that site has only just become unreachable. If the client has accepted data loss, this site is
 * promoted anyway, so that the client need not repeat its command.
 */
static void on_remote_demotion_timeout(struct api *api)
{
	struct remote_demotion request = pop_remote_demotion(api);

	if (request.accepts_loss)
		command_submit(api, request.call,
			       (struct command){.kind = REQUEST_SITE_PROMOTE,
						.target = NODE_NONE,
						.group = UINT16_MAX,
						.force = true,
						.wait = request.wait});
	else
		api_reject_call(request.call, reply_code_to_string(REPLY_TARGET_DOWN),
				"the other site is not responding. Check: holdfast site list");
}

void site_role_run_timers(struct api *api, ha_time now)
{
	if (ha_time_reached(api->volume_move_at, now)) {
		api->volume_move_at = ha_time_add(now, USEC_PER_SEC);
		move_volumes_to_active_site(api, now);
	}
	if (api->remote_demotion.call && ha_time_reached(api->remote_demotion.until, now))
		on_remote_demotion_timeout(api);
}

bool site_role_drop_call(struct api *api, const struct varlink_call *call)
{
	if (api->failover_call == call) {
		api->failover_call = NULL;
		return true;
	}
	if (api->remote_demotion.call != call)
		return false;
	(void)pop_remote_demotion(api);
	return true;
}

/* ---- SitePromote, SiteDemote, SiteSwitch; PeerDemote ---- */

static bool is_site_active(const struct core_site_info *info)
{
	return info->role == SITE_ACTIVE || info->role == SITE_LEAVING;
}

void method_site_change_role(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct daemon_context *ctx = api->ctx;
	const char *method = strrchr(varlink_call_method(call), '.') + 1;
	struct command command = {.target = NODE_NONE, .group = UINT16_MAX};
	bool toggle = strcmp(method, "SiteSwitch") == 0,
	     promote = strcmp(method, "SitePromote") == 0;
	struct core_site_info info;
	uint32_t newest;
	bool force;

	if (!api_get_flag_param(call, parameters, "accept_data_loss", &force) ||
	    !api_get_flag_param(call, parameters, "wait", &command.wait))
		return;
	if (!config_get_paired_site(ctx->config)) {
		api_reject_call(
			call, reply_code_to_string(REPLY_NO_TARGET),
			"this cluster is not paired with a cluster at another site. To pair them: "
			"holdfast site pair");
		return;
	}
	core_get_site_info(ctx->core, clock_boottime(), &info);
	promote |= toggle && !is_site_active(&info);
	command.kind = promote ? REQUEST_SITE_PROMOTE : REQUEST_SITE_DEMOTE;
	command.force = promote && force;
	/*
	 * Tie the command to the current state, so that the second of two simultaneous switchovers
	 * is rejected instead of reversing the first (Z9).
	 */
	if (toggle)
		command.value =
			core_get_request_revision(ctx->core, (const struct request *)&command);
	newest = info.peer_report.term > info.term ? info.peer_report.term : info.term;
	if (promote && info.role == SITE_PASSIVE && info.report_age_us < SITE_REACHABLE_US &&
	    (info.term || info.peer_report.role != SITE_PASSIVE))
		queue_remote_demotion(api, (struct remote_demotion){.call = call,
								    .wait = command.wait,
								    .accepts_loss = force,
								    .term = toggle ? newest : 0});
	else
		command_submit(api, call, command);
}

void method_peer_demote(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct command command = {
		.kind = REQUEST_SITE_DEMOTE, .target = NODE_NONE, .group = UINT16_MAX};
	struct api *api = userdata;
	int i = site_identify_caller(api, call, "site-");
	struct core_site_info info;
	uint64_t term;

	if (i < 0 || !api_get_number_param(call, parameters, "term", 0, &term))
		return;
	core_get_site_info(api->ctx->core, clock_boottime(), &info);
	if (&api->ctx->config->sites[i] != config_get_paired_site(api->ctx->config) ||
	    info.role != SITE_ACTIVE || (term && info.term != term)) {
		api_reject_call(call, reply_code_to_string(REPLY_BUSY),
				"a conflicting site switchover was accepted first");
		return;
	}
	command.value = core_get_request_revision(api->ctx->core, (const struct request *)&command);
	command_submit(api, call, command);
}

/* ---- SiteFailover ---- */

static void on_failover_setting_written(void *userdata, const char *problem)
{
	struct api *api = userdata;
	struct varlink_call *call = api->failover_call;

	api->failover_call = NULL;
	if (call && problem)
		api_reject_call(call, "failed", "etcd does not answer: %s", problem);
	else if (call)
		varlink_reply(call, NULL);
}

void method_site_set_failover(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const json_t *enabled = json_object_get(parameters, "enabled");
	int r;

	if (!json_is_boolean(enabled)) {
		varlink_reply_invalid_param(call, "enabled");
		return;
	}
	r = etcd_client_set_failover_off(api->etcd, json_is_false(enabled),
					 on_failover_setting_written, api);
	if (r >= 0)
		api->failover_call = call;
	else
		api_reject_call(
			call, r == -EBUSY ? "busy" : "not-ready",
			r == -EBUSY
				? "the same command is in progress on this node. Try again later"
				: "automatic site failover requires etcd, which this node "
				  "does not use");
}

/* ---- SiteStatus ---- */

/* Returns this site's role as the keyword that load balancers use. */
static const char *local_site_status_name(const struct core_site_info *info)
{
	if (info->serves)
		return "active";
	if (!info->known)
		return "unknown";
	return info->role == SITE_PASSIVE ? "passive" : "switching";
}

static const char *remote_site_status_name(const struct core_site_info *info)
{
	if (info->report_age_us < SITE_REACHABLE_US)
		return info->peer_report.role == SITE_ACTIVE	? "active"
		       : info->peer_report.role == SITE_PASSIVE ? "passive"
								: "switching";
	return info->serves ? "passive" : "unknown";
}

/* Describes the consequences of an unreachable etcd, and how to recover (Z12). */
static const char *etcd_outage_advice(const struct core_site_info *info)
{
	bool passive =
		info->report_age_us < SITE_REACHABLE_US && info->peer_report.role == SITE_PASSIVE;

	if (info->serves)
		return info->by_peer_lease
			       ? "This site stays active because the other site confirms that it "
				 "is passive. If the link between the sites also fails, the "
				 "groups stop"
			       : "Another node of this site has recently reached etcd";
	if (info->role == SITE_PASSIVE)
		return info->peer_lease_us
			       ? "This site remains passive, and has confirmed this to the "
				 "other site"
			       : "The other site may be active";
	return passive ? "The other site confirms that it is passive. To run the "
			 "groups here: holdfast site promote"
		       : "The other site has not confirmed that it is passive. Restore access to "
			 "that site or to etcd. If etcd is permanently lost, set up a new "
			 "etcd server";
}

#define MESSAGE_SIZE (ETCD_TEXT_SIZE + 200)

/* Returns why this site's role is unknown or at risk, or NULL if there is no problem. */
static const char *describe_site_problem(const struct api *api, const struct core_site_info *info,
					 char text[MESSAGE_SIZE])
{
	const struct etcd_reply *etcd = etcd_client_last_reply(api->etcd);
	struct core_self_info self;

	core_get_self_info(api->ctx->core, clock_boottime(), &self);
	if (!self.quorate)
		return "this node has no quorum";
	if (api->ctx->config->site.etcd && config_get_paired_site(api->ctx->config)) {
		if (*etcd->text && etcd->result >= 0)
			return etcd->text;
		if (*etcd->text) {
			(void)snprintf(text, MESSAGE_SIZE, "etcd does not answer: %s. %s",
				       etcd->text, etcd_outage_advice(info));
			return text;
		}
		if (info->read_us == UINT64_MAX)
			return "etcd has not answered this node yet";
		if (info->renewed_by_other)
			return "another cluster with the same identity is active. Stop the "
			       "duplicate cluster";
	}
	if (info->term_rejected)
		return "the other site reports an implausible switchover count. Remove the "
		       "pairing at both sites, and pair them again after a minute: holdfast site "
		       "remove";
	if (!info->term)
		return "no site is active yet. To activate this site: holdfast site promote";
	if (!info->known)
		return "waiting for the lease of the other site to expire";
	return info->report_age_us < SITE_REACHABLE_US || !config_get_paired_site(api->ctx->config)
		       ? NULL
		       : "the other site is unreachable";
}

static uint64_t status_validity_us(const struct core_site_info *info)
{
	return info->left_us < STATUS_VALID_MAX_US ? info->left_us : STATUS_VALID_MAX_US;
}

void method_site_status(struct varlink_call *call, json_t *, void *userdata)
{
	struct api *api = userdata;
	const struct config *config = api->ctx->config;
	const struct site_config *other = config_get_paired_site(config);
	json_t *sites = json_array();
	struct core_site_info info;
	char text[MESSAGE_SIZE];

	core_get_site_info(api->ctx->core, clock_boottime(), &info);
	(void)json_array_append_new(
		sites, json_pack("{s:s, s:s, s:s, s:b}", "name", config->cluster_name, "id",
				 config->managed.uuid ? config->managed.uuid : "", "status",
				 local_site_status_name(&info), "self", true));
	if (other)
		(void)json_array_append_new(
			sites, json_pack("{s:s, s:s, s:s, s:b}", "name", other->name, "id",
					 other->cluster_uuid, "status",
					 remote_site_status_name(&info), "self", false));
	api_reply_or_oom(call,
			 json_pack("{s:s, s:I, s:I, s:I, s:b, s:b, s:s*, s:o}", "status",
				   local_site_status_name(&info), "valid_ms",
				   (json_int_t)(status_validity_us(&info) / USEC_PER_MSEC), "term",
				   (json_int_t)info.term, "since_us", (json_int_t)info.role_age_us,
				   "etcd", config->site.etcd != NULL, "failover",
				   config->site.etcd && !config->site.failover_manual &&
					   !etcd_client_last_reply(api->etcd)->off,
				   "message", describe_site_problem(api, &info, text), "sites",
				   sites));
}
