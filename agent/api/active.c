/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Which of two sites is active (docs/sites.md), as people see and change it, and as agents of the
 * two tell each other. Both kinds of orders are decided at the active site: whoever is asked at the
 * other one hands them over.
 */
#include "agent/api/internal.h"

#include "util/clock.h"
#include "util/parse.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define VALID_US      USEC_PER_SEC /* of an answer that nothing limits */
#define HEARD_US      SITE_SILENT_US
#define ASK_US	      (20 * USEC_PER_SEC) /* for the other site to answer */
#define TALK_MS	      1000
#define PLEDGE_MAX_US (3600 * USEC_PER_SEC) /* longer is none */

/* ---- what sites tell each other ---- */

/* False while a volume of a group that only the active site runs is still given away (Z10). */
static bool has_all_data(const struct config *config)
{
	for (uint8_t i = 0; i < config->n_pairs; i++) {
		int volume = config_find_volume(config, config->pairs[i].name);
		uint16_t r =
			volume < 0 ? UINT16_MAX : config_volume_resource(config, (uint8_t)volume);

		if (r != UINT16_MAX && config->groups[config->resources[r].group].site &&
		    config->pairs[i].source)
			return false;
	}
	return true;
}

/* Rule Z12: our question for the other site's promise. Only this life of this node can count from
 * `at_us`, so the question names node and incarnation too. */
static void print_question(const struct api *api, uint64_t at_us, char ret[SITE_QUESTION_SIZE])
{
	struct core_self_info self;

	core_self_info(api->host->core, clock_boot(), &self);
	(void)snprintf(ret, SITE_QUESTION_SIZE, "%u.%" PRIu64 ".%" PRIu64, api->host->self,
		       self.incarnation, at_us);
}

/* When this life of this node asked the question `text`. ZERO: it is none of ours. */
static ha_time parse_question(const struct api *api, const char *text)
{
	const char *at = text ? strrchr(text, '.') : NULL;
	char expected[SITE_QUESTION_SIZE];
	uint64_t us;

	if (!at || parse_u64(at + 1, 1, UINT64_MAX / 2, &us) < 0)
		return HA_TIME_ZERO;
	print_question(api, us, expected);
	if (strcmp(text, expected) != 0)
		return HA_TIME_ZERO;
	return (ha_time){us};
}

void active_tell(struct api *api, const struct site_config *site, json_t *say)
{
	struct site_heard *heard = site_heard(api, site->id);
	char question[SITE_QUESTION_SIZE];
	ha_time now = clock_boot();
	struct core_site_info info;
	json_t *role;

	core_site_info(api->host->core, now, &info);
	if (!info.settled)
		return;
	role = json_pack("{s:I, s:s}", "term", (json_int_t)info.term, "is",
			 site_role_to_string((enum site_role)info.role));
	if (info.serves && !info.needs)
		(void)json_object_set_new(role, "serves", json_true());
	if (info.needs) {
		print_question(api, now.us, question);
		(void)json_object_set_new(role, "asks", json_string(question));
	}
	if (*heard->question && info.pledged_us)
		(void)json_object_set_new(role, "stays_passive",
					  json_pack("{s:s, s:I}", "asked", heard->question, "us",
						    (json_int_t)info.pledged_us));
	*heard->question = '\0';
	(void)json_object_set_new(say, "role", role);
}

/* More often while one of the two needs the other's word: its right to be active hangs on that. */
unsigned int active_pause_ms(const struct api *api)
{
	uint64_t lease_ms = api->host->config->site.lease_us / USEC_PER_MSEC, ms = TALK_MS;
	struct core_site_info info;

	core_site_info(api->host->core, clock_boot(), &info);
	if (api->host->config->site.etcd)
		ms = info.needs || info.word.needs ? lease_ms / 20 : lease_ms / 5;
	return (unsigned int)(ms < TALK_MS ? ms : TALK_MS);
}

/* Keeps the other site's question, to be answered in our next talk, and takes in its promise. */
static void hear_pledge(struct api *api, const struct site_config *site, const json_t *role,
			struct site_word *word)
{
	const json_t *pledge = json_object_get(role, "stays_passive");
	const char *asks = json_string_value(json_object_get(role, "asks"));
	json_int_t us = json_integer_value(json_object_get(pledge, "us"));

	word->needs = asks && strlen(asks) < SITE_QUESTION_SIZE;
	(void)snprintf(site_heard(api, site->id)->question, SITE_QUESTION_SIZE, "%s",
		       word->needs ? asks : "");
	word->asked = parse_question(api, json_string_value(json_object_get(pledge, "asked")));
	if (word->asked.us && us > 0 && (uint64_t)us < PLEDGE_MAX_US)
		word->pledged_us = (uint64_t)us;
}

void active_heard(struct api *api, const struct site_config *site, const json_t *said)
{
	const json_t *role = json_object_get(said, "role");
	const char *is = json_string_value(json_object_get(role, "is"));
	json_int_t term = json_integer_value(json_object_get(role, "term"));
	struct core_event event = {.type = CORE_EVENT_SITE_WORD};

	if (!is || term < 0 || term > UINT32_MAX / 2 || site != config_partner(api->host->config))
		return;
	while (event.site_word.role < SITE_ROLE_COUNT_ &&
	       strcmp(is, site_role_to_string((enum site_role)event.site_word.role)) != 0)
		event.site_word.role++;
	if (event.site_word.role == SITE_ROLE_COUNT_)
		return;
	event.site_word.term = (uint32_t)term;
	event.site_word.complete = has_all_data(api->host->config);
	event.site_word.serves = json_is_true(json_object_get(role, "serves"));
	hear_pledge(api, site, role, &event.site_word);
	api->host->post(api->host, &event);
	api->host->turn(api->host);
}

/* ---- an order that the other site has to decide (rule Z9) ---- */

static void ask_other_site(struct api *api, struct role_order order)
{
	if (api->role_order.call) {
		ctl_refuse(order.call, answer_code_to_string(ANSWER_BUSY),
			   "another command about the sites is under way on this node");
		return;
	}
	order.until = ha_time_add(clock_boot(), ASK_US);
	api->role_order = order;
}

static struct role_order end_asking(struct api *api)
{
	struct role_order order = api->role_order;

	api->role_order = (struct role_order){.call = NULL};
	return order;
}

bool active_pass_on(struct api *api, struct ctl_call *call, const struct command *command)
{
	struct core_site_info info;

	core_site_info(api->host->core, clock_boot(), &info);
	if (command->code != ANSWER_TARGET_UP || command->kind != REQUEST_SITE_PROMOTE ||
	    info.heard_us >= HEARD_US)
		return false;
	ask_other_site(api, (struct role_order){.call = call, .wait = command->wait});
	return true;
}

json_t *active_say(struct api *api, const struct site_config *site)
{
	struct role_order *order = &api->role_order;

	if (!order->call || order->said || site != config_partner(api->host->config))
		return NULL;
	order->said = true;
	return json_pack("{s:I}", "term", (json_int_t)order->term);
}

bool active_answered(struct api *api, const struct site_config *site, const json_t *parameters)
{
	const json_t *heard = json_object_get(parameters, "heard");
	const char *error = json_string_value(json_object_get(heard, "error"));
	const struct command command = {.kind = REQUEST_SITE_PROMOTE,
					.target = NODE_NONE,
					.code = ANSWER_ACCEPTED,
					.wait = api->role_order.wait};
	struct ctl_call *call;

	if (!api->role_order.said || site != config_partner(api->host->config))
		return false;
	call = end_asking(api).call;
	if (!heard)
		ctl_refuse(
			call, answer_code_to_string(ANSWER_TIMEOUT),
			"the other site became unreachable before it had answered. The command may "
			"still take effect. Check: holdfast site status");
	else if (error)
		ctl_reply_error(call, error, json_copy(json_object_get(heard, "parameters")));
	else
		command_tell(api, call, &command);
	return true;
}

/* Volumes of groups that only the active site runs are in use there (rule Z10). */
static void lead_volumes(struct api *api, ha_time now)
{
	const struct config *config = api->host->config;
	struct core_self_info self;
	struct core_site_info info;

	core_self_info(api->host->core, now, &self);
	core_site_info(api->host->core, now, &info);
	if (!self.quorate || self.view.coordinator != api->host->self ||
	    (info.role != SITE_ACTIVE && info.role != SITE_LEAVES))
		return; /* the other site sees to it */
	for (uint8_t i = 0; i < config->n_pairs; i++) {
		int volume = config_find_volume(config, config->pairs[i].name);
		uint16_t r =
			volume < 0 ? UINT16_MAX : config_volume_resource(config, (uint8_t)volume);

		if (r != UINT16_MAX && config->groups[config->resources[r].group].site)
			pair_follow(api, &config->volumes[volume], info.role == SITE_ACTIVE);
	}
}

/* The other site was lost just before it was asked: who accepted data loss need not repeat it. */
static void give_up_asking(struct api *api)
{
	struct role_order order = end_asking(api);

	if (order.accepts_loss)
		command_enter(api, order.call,
			      (struct command){.kind = REQUEST_SITE_PROMOTE,
					       .target = NODE_NONE,
					       .group = UINT16_MAX,
					       .force = true,
					       .wait = order.wait});
	else
		ctl_refuse(order.call, answer_code_to_string(ANSWER_TARGET_DOWN),
			   "the other site does not answer. Check: holdfast site list");
}

void active_progress(struct api *api, ha_time now)
{
	if (ha_time_reached(api->volumes_led_at, now)) {
		api->volumes_led_at = ha_time_add(now, USEC_PER_SEC);
		lead_volumes(api, now);
	}
	if (api->role_order.call && ha_time_reached(api->role_order.until, now))
		give_up_asking(api);
}

bool active_gone(struct api *api, const struct ctl_call *call)
{
	if (api->failover_call == call) {
		api->failover_call = NULL;
		return true;
	}
	if (api->role_order.call != call)
		return false;
	(void)end_asking(api);
	return true;
}

/* ---- SitePromote, SiteDemote, SiteSwitch; PeerDemote ---- */

static bool is_active(const struct core_site_info *info)
{
	return info->role == SITE_ACTIVE || info->role == SITE_LEAVES;
}

void ctl_site_order(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct host *host = api->host;
	const char *method = strrchr(ctl_call_method(call), '.') + 1;
	struct command command = {.target = NODE_NONE, .group = UINT16_MAX};
	bool toggle = strcmp(method, "SiteSwitch") == 0,
	     promote = strcmp(method, "SitePromote") == 0;
	struct core_site_info info;
	uint32_t newest;
	bool force;

	if (!ctl_get_flag(call, parameters, "accept_data_loss", &force) ||
	    !ctl_get_flag(call, parameters, "wait", &command.wait))
		return;
	if (!config_partner(host->config)) {
		ctl_refuse(call, answer_code_to_string(ANSWER_NO_TARGET),
			   "this cluster is not paired with one at another site. To pair them: "
			   "holdfast site pair");
		return;
	}
	core_site_info(host->core, clock_boot(), &info);
	promote |= toggle && !is_active(&info);
	command.kind = promote ? REQUEST_SITE_PROMOTE : REQUEST_SITE_DEMOTE;
	command.force = promote && force;
	if (toggle) /* of two at the same moment one is refused (rule Z9) */
		command.value = core_newest(host->core, (const struct request *)&command);
	newest = info.word.term > info.term ? info.word.term : info.term;
	if (promote && info.role == SITE_PASSIVE && info.heard_us < HEARD_US &&
	    (info.term || info.word.role != SITE_PASSIVE))
		ask_other_site(api, (struct role_order){.call = call,
							.wait = command.wait,
							.accepts_loss = force,
							.term = toggle ? newest : 0});
	else
		command_enter(api, call, command);
}

void ctl_peer_demote(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct command command = {
		.kind = REQUEST_SITE_DEMOTE, .target = NODE_NONE, .group = UINT16_MAX};
	struct api *api = userdata;
	int i = site_caller(api, call, "site-");
	struct core_site_info info;
	uint64_t term;

	if (i < 0 || !ctl_get_number(call, parameters, "term", 0, &term))
		return;
	core_site_info(api->host->core, clock_boot(), &info);
	if (&api->host->config->sites[i] != config_partner(api->host->config) ||
	    info.role != SITE_ACTIVE || (term && info.term != term)) {
		ctl_refuse(call, answer_code_to_string(ANSWER_BUSY),
			   "another switch between the sites came first");
		return;
	}
	command.value = core_newest(api->host->core, (const struct request *)&command);
	command_enter(api, call, command);
}

/* ---- SiteFailover ---- */

static void on_switched(void *userdata, const char *problem)
{
	struct api *api = userdata;
	struct ctl_call *call = api->failover_call;

	api->failover_call = NULL;
	if (call && problem)
		ctl_refuse(call, "failed", "etcd does not answer: %s", problem);
	else if (call)
		ctl_reply(call, NULL);
}

void ctl_site_failover(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const json_t *enabled = json_object_get(parameters, "enabled");
	int r;

	if (!json_is_boolean(enabled)) {
		ctl_reply_invalid(call, "enabled");
		return;
	}
	r = etcd_link_set_off(api->etcd, json_is_false(enabled), on_switched, api);
	if (r >= 0)
		api->failover_call = call;
	else
		ctl_refuse(call, r == -EBUSY ? "busy" : "not-ready",
			   r == -EBUSY
				   ? "the same command is under way on this node. Try again later"
				   : "this node does not use etcd, without which no site fails "
				     "over by itself");
}

/* ---- SiteStatus ---- */

/* The role of this site in one word, as load balancers go by it. */
static const char *word_of(const struct core_site_info *info)
{
	if (info->serves)
		return "active";
	if (!info->known)
		return "unknown";
	return info->role == SITE_PASSIVE ? "passive" : "switching";
}

static const char *other_word(const struct core_site_info *info)
{
	if (info->heard_us < HEARD_US)
		return info->word.role == SITE_ACTIVE	 ? "active"
		       : info->word.role == SITE_PASSIVE ? "passive"
							 : "switching";
	return info->serves ? "passive" : "unknown";
}

/* What follows from an etcd that does not answer, and the way out (rule Z12). */
static const char *without_etcd(const struct core_site_info *info)
{
	bool passive = info->heard_us < HEARD_US && info->word.role == SITE_PASSIVE;

	if (info->serves)
		return info->by_word
			       ? "This site stays active, since the other one promises to stay "
				 "passive. If they lose each other too, its groups stop"
			       : "Another node of this site gets an answer, or got one just now";
	if (info->role == SITE_PASSIVE)
		return info->pledged_us ? "This site has promised the other one to stay passive"
					: "The other site may be active";
	return passive ? "The other site confirms that it is passive. To run the "
			 "groups here: holdfast site promote"
		       : "Nor does the other site say that it is passive. Make one of the two "
			 "reachable; if etcd is lost for good, set up a new one";
}

#define MESSAGE_SIZE (ETCD_TEXT_SIZE + 200)

/* Why the role of this site is not known, or how it cannot stay; NULL: nothing is wrong. */
static const char *message_of(const struct api *api, const struct core_site_info *info,
			      char text[MESSAGE_SIZE])
{
	const struct etcd_reply *etcd = etcd_link_reply(api->etcd);
	struct core_self_info self;

	core_self_info(api->host->core, clock_boot(), &self);
	if (!self.quorate)
		return "this node has no quorum";
	if (api->host->config->site.etcd && config_partner(api->host->config)) {
		if (*etcd->text && etcd->result >= 0)
			return etcd->text;
		if (*etcd->text) {
			(void)snprintf(text, MESSAGE_SIZE, "etcd does not answer: %s. %s",
				       etcd->text, without_etcd(info));
			return text;
		}
		if (info->read_us == UINT64_MAX)
			return "etcd has not answered this node yet";
		if (info->live)
			return "another cluster with the identity of this one is active. Stop that "
			       "copy";
	}
	if (info->far)
		return "the other site tells a number of switches that cannot be right. Remove the "
		       "pairing at both sites, and pair them again after a minute: holdfast site "
		       "remove";
	if (!info->term)
		return "no site is active yet. To begin here: holdfast site promote";
	if (!info->known)
		return "waiting until no other site can be active any more";
	return info->heard_us < HEARD_US || !config_partner(api->host->config)
		       ? NULL
		       : "the other site is unreachable";
}

static uint64_t valid_us(const struct core_site_info *info)
{
	return info->left_us < VALID_US ? info->left_us : VALID_US;
}

void ctl_site_status(struct ctl_call *call, json_t *, void *userdata)
{
	struct api *api = userdata;
	const struct config *config = api->host->config;
	const struct site_config *other = config_partner(config);
	json_t *sites = json_array();
	struct core_site_info info;
	char text[MESSAGE_SIZE];

	core_site_info(api->host->core, clock_boot(), &info);
	(void)json_array_append_new(
		sites, json_pack("{s:s, s:s, s:s, s:b}", "name", config->cluster_name, "id",
				 config->managed.uuid ? config->managed.uuid : "", "status",
				 word_of(&info), "self", true));
	if (other)
		(void)json_array_append_new(sites,
					    json_pack("{s:s, s:s, s:s, s:b}", "name", other->name,
						      "id", other->cluster_uuid, "status",
						      other_word(&info), "self", false));
	ctl_reply_checked(call, json_pack("{s:s, s:I, s:I, s:I, s:b, s:b, s:s*, s:o}", "status",
					  word_of(&info), "valid_ms",
					  (json_int_t)(valid_us(&info) / USEC_PER_MSEC), "term",
					  (json_int_t)info.term, "since_us", (json_int_t)info.us,
					  "etcd", config->site.etcd != NULL, "failover",
					  config->site.etcd && !config->site.failover_manual &&
						  !etcd_link_reply(api->etcd)->off,
					  "message", message_of(api, &info, text), "sites", sites));
}
