/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Finds missing prerequisites of groups on this node (G16): programs, OCF agents, systemd units,
 * devices, and free space on the file systems of running groups.
 */
#include "agent/daemon/node/prereq_client.h"

#include "agent/daemon/worker_client.h"
#include "include/config_guests.h"
#include "include/config_key.h"
#include "include/resource_type.h"
#include "include/config_mounts.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"
#include "lib/util/parse.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>

#define SCAN_INTERVAL_US   (10 * USEC_PER_SEC)
#define RESCAN_INTERVAL_US (5 * USEC_PER_SEC) /* scan interval while a prerequisite is missing */
#define SCAN_TIMEOUT_US	   (20 * USEC_PER_SEC)
#define OWNER_PROBES_MAX   8 /* Each can take 1.2 s of the timeout. */
#define FAILURES_TO_WARN   2

static bool may_provide_for(const struct resource_config *earlier, const struct resource_config *r)
{
	const struct resource_type *type = earlier->type;

	if (type->get_unit)
		return strcmp(strrchr(type->get_unit(earlier), '.') ?: "", ".mount") != 0;
	/* An address can select the interface of another one, and a disk can contain devices. */
	return strcmp(type->name, "exec") == 0 || strcmp(type->name, "ocf") == 0 ||
	       (r->fip && earlier->fip) || (r->type->shared_disk && !earlier->fip);
}

bool prereq_may_be_provided(const struct config *config, uint16_t resource)
{
	const struct resource_config *r = &config->resources[resource];
	bool is_earlier[RESOURCES_MAX] = {false};

	/* Dependencies have lower indexes than their dependents. */
	for (uint16_t i = resource + 1; i-- > 0;) {
		const struct resource_config *other = &config->resources[i];

		if (is_earlier[i] && may_provide_for(other, r))
			return true;
		for (uint8_t d = 0; (is_earlier[i] || i == resource) && d < other->n_deps; d++)
			is_earlier[other->deps[d]] = true;
	}
	return false;
}

static bool is_stopped_by_command(const struct daemon_context *ctx, uint16_t i)
{
	const struct resource_config *all = ctx->config->resources;
	struct core_group_info info;
	unsigned int bit = 0;

	while (bit < i && all[i - bit - 1].group == all[i].group)
		bit++;
	core_get_group_info(ctx->core, all[i].group, clock_boottime(), &info);
	return info.desired.stopped[bit / 8] & 1U << bit % 8;
}

static enum prereq_need classify_need(const struct daemon_context *ctx, uint16_t i)
{
	const struct resource_config *r = &ctx->config->resources[i];

	if (prereq_may_be_provided(ctx->config, i) || ctx->config->groups[r->group].n_start_after)
		return NEED_PROVIDED;
	/* A cloned unit is already running when its group arrives. */
	if (r->start_final == FINAL_CONTINUE || (r->everywhere && r->type->get_unit) ||
	    is_stopped_by_command(ctx, i))
		return NEED_OPTIONAL;
	return NEED_REQUIRED;
}

static void print_resource_needs(const struct daemon_context *ctx, uint16_t i, FILE *out)
{
	const struct resource_config *r = &ctx->config->resources[i];
	const char *user = r->type->output_user ? r->type->output_user(r) : NULL;
	char item[RESOURCE_PREREQ_SIZE];
	enum prereq_need need;

	if (!r->type->get_prerequisite)
		return;
	need = classify_need(ctx, i);
	(void)fprintf(out, "%u %c account %s\n", i, need, user ?: "");
	for (unsigned int k = 0; r->type->get_prerequisite(r, k, item); k++)
		(void)fprintf(out, "%u %c %s\n", i, need, item);
}

/* Lists the programs of the monitors of a group, under the index of its last resource. */
static void print_monitor_needs(const struct daemon_context *ctx, uint16_t last, FILE *out)
{
	const struct config *config = ctx->config;

	for (uint16_t k = 0; k < config->n_monitors; k++) {
		const struct monitor_config *m = &config->monitors[k];

		if (m->type == MONITOR_SCRIPT && node_mask_has(m->nodes, ctx->self) &&
		    config_get_monitor_group(config, m) == config->resources[last].group)
			(void)fprintf(out, "%u %c account %s\n%u %c program %s\n", last,
				      NEED_PROVIDED, m->user ?: "", last, NEED_PROVIDED,
				      m->command[0]);
	}
}

/* A floating IP that names its interface is located even if that interface has no IPv6. */
static void print_ipv6_need(const struct prereq_scan *scan, uint16_t i, FILE *out)
{
	const struct daemon_context *ctx = scan->ctx;
	const struct net_fip_config *fip = ctx->config->resources[i].fip;
	struct net_fip_location place;
	char interface[IF_NAMESIZE];

	if (fip && fip->family == AF_INET6 &&
	    core_get_resource_state(ctx->core, i, ctx->self) == RESOURCE_OFFLINE &&
	    net_fip_locate(scan->net, fip, &place) >= 0 &&
	    if_indextoname((unsigned int)place.link, interface))
		(void)fprintf(out, "%u %c ipv6 %s\n", i, classify_need(ctx, i), interface);
}

static void print_stop_script(const struct config *config, uint16_t i, FILE *out)
{
	struct resource_guests guests;

	config_get_guests(&config->resources[i], &guests);
	if (*guests.script && !strchr(guests.script, '\n'))
		(void)fprintf(out, "%u %c script %s\n", i, NEED_GUESTS, guests.script);
}

static void print_resource_lines(struct prereq_scan *scan, uint16_t i, FILE *out)
{
	const struct config *config = scan->ctx->config;
	const struct resource_config *r = &config->resources[i];
	const struct group_config *group = &config->groups[r->group];
	/* The disk of a bind mount already reports a lack of space. */
	const char *mounted = r->type == &resource_bind ? NULL : config_get_mount_point(r);

	if (!memchr(group->nodes, scan->ctx->self, group->n_nodes))
		return;
	print_stop_script(config, i, out);
	scan->space_checked[i] =
		mounted &&
		core_get_resource_state(scan->ctx->core, i, scan->ctx->self) == RESOURCE_ONLINE;
	if (scan->space_checked[i]) {
		(void)fprintf(out, "%u %c room %s\n", i, NEED_REQUIRED, mounted);
		return;
	}
	print_resource_needs(scan->ctx, i, out);
	print_ipv6_need(scan, i, out);
	if (i + 1 == config->n_resources || r[1].group != r->group)
		print_monitor_needs(scan->ctx, i, out);
}

/* Returns whether the peer has served floating IP `i` since the scan began, with working links. */
static bool is_served_by_peer(const struct prereq_scan *scan, uint16_t i)
{
	const struct daemon_context *ctx = scan->ctx;
	ha_time now = clock_boottime();
	struct core_group_info info;

	core_get_group_info(ctx->core, ctx->config->resources[i].group, now, &info);
	return info.state == GROUP_ONLINE && info.current != ctx->self &&
	       info.current != NODE_NONE &&
	       info.online_us >= ha_time_since(now, scan->started_at) &&
	       info.unmet_prereq[info.current] < PREREQ_NO_LINK &&
	       info.unmet_prereq[ctx->self] < PREREQ_NO_LINK &&
	       core_get_resource_state(ctx->core, i, info.current) == RESOURCE_ONLINE;
}

/* Probes one of the peer's floating IPs for each interface and address family (A26). */
static void print_owner_probes(struct prereq_scan *scan, FILE *out)
{
	const struct config *config = scan->ctx->config;
	char address[INET6_ADDRSTRLEN], interface[IF_NAMESIZE];
	int links[OWNER_PROBES_MAX], families[OWNER_PROBES_MAX];
	size_t n = 0;

	memset(scan->probed, 0, sizeof scan->probed);
	if (!config_has_arbiter(config))
		return;
	for (uint16_t i = 0; i < config->n_resources && n < OWNER_PROBES_MAX; i++) {
		const struct net_fip_config *fip = config->resources[i].fip;
		const struct group_config *group = &config->groups[config->resources[i].group];
		struct net_fip_location place;
		size_t k = 0;

		if (!fip || !memchr(group->nodes, scan->ctx->self, group->n_nodes) ||
		    !is_served_by_peer(scan, i) || !net_fip_can_probe(scan->net, fip) ||
		    net_fip_locate(scan->net, fip, &place) < 0)
			continue;
		while (k < n && (links[k] != place.link || families[k] != fip->family))
			k++;
		if (k < n || !if_indextoname((unsigned int)place.link, interface) ||
		    !inet_ntop(fip->family, &fip->address, address, sizeof address))
			continue;
		links[n] = place.link;
		families[n++] = fip->family;
		scan->probed[i] = true;
		(void)fprintf(out, "%u %c owner %s %s\n", i, NEED_OPTIONAL, address, interface);
	}
}

/* Builds the request text for the scan; the caller frees it. */
static char *build_scan_request(struct prereq_scan *scan)
{
	const struct config *config = scan->ctx->config;
	_cleanup_(config_free_mounts) struct config_mounts *mounts = config_collect_mounts(config);
	char *text = NULL;
	size_t size;
	FILE *out = mounts ? open_memstream(&text, &size) : NULL;

	if (!out)
		return NULL;
	for (uint16_t i = 0; i < config->n_resources; i++)
		if (mounts->path[i])
			(void)fprintf(out, "%u %c mount %s\n", i, NEED_OPTIONAL, mounts->path[i]);
	for (uint16_t i = 0; i < config->n_resources; i++)
		print_resource_lines(scan, i, out);
	print_owner_probes(scan, out);
	if (fclose(out) == 0)
		return text;
	free(text);
	return NULL;
}

static void parse_scan_reply_line(struct prereq_scan *scan, char *line)
{
	char *rest = line;
	const char *number = strsep(&rest, " "), *need = strsep(&rest, " ");
	uint64_t i;

	if (!rest || parse_u64(number, 0, scan->ctx->config->n_resources - 1U, &i) < 0)
		return;
	if (*need == NEED_GUESTS) {
		scan->script_needs_guests[i] = true;
		return;
	}
	if (scan->probed[i] && !is_served_by_peer(scan, (uint16_t)i))
		return;
	if (scan->text[i][0] && (!scan->is_warning[i] || *need != NEED_REQUIRED))
		return;
	scan->is_warning[i] = *need != NEED_REQUIRED;
	(void)snprintf(scan->text[i], EVENT_TEXT_SIZE, "%s", rest);
}

static void announce_result(struct prereq_scan *scan)
{
	scan->has_result = true;
	if (scan->waiter)
		*scan->waiter = clock_boottime();
	scan->waiter = NULL;
}

/* Old results must not keep a group away for ever, and an unchecked standby is not healthy. */
static void record_scan_failure(struct prereq_scan *scan, const char *reason)
{
	log_debug("cannot check the programs that groups require: %s", reason);
	if (++scan->failures < FAILURES_TO_WARN)
		return;
	for (uint16_t i = 0; i < scan->ctx->config->n_resources; i++) {
		if (scan->space_checked[i])
			continue;
		scan->is_warning[i] = true;
		(void)snprintf(scan->text[i], EVENT_TEXT_SIZE, "cannot check its prerequisites: %s",
			       reason);
	}
	announce_result(scan);
}

static void on_scan_reply(void *userdata, bool ok, const char *reply, size_t n)
{
	struct prereq_scan *scan = userdata;
	_cleanup_free_ char *text = ok ? strndup(reply, n) : NULL;
	char *rest = text, *line;

	scan->in_progress = false;
	if (scan->hash != scan->ctx->config->hash)
		/* discard the reply, because the configuration has changed since the scan began */
		return;
	if (!text) {
		record_scan_failure(scan, reply);
		return;
	}
	scan->failures = 0;
	memset(scan->text, 0, sizeof scan->text);
	memset(scan->script_needs_guests, 0, sizeof scan->script_needs_guests);
	if (*text)
		scan->scan_at = ha_time_add(clock_boottime(), RESCAN_INTERVAL_US);
	while ((line = strsep(&rest, "\n")))
		parse_scan_reply_line(scan, line);
	announce_result(scan);
}

void prereq_scan_start_if_due(struct prereq_scan *scan, ha_time now)
{
	struct worker_job job = {.queue = WORKER_QUEUE_CHECK,
				 .limit_us =
					 ha_time_scale(SCAN_TIMEOUT_US, scan->ctx->timeout_ratio),
				 .args = {"missing"},
				 .done = on_scan_reply,
				 .userdata = scan};
	_cleanup_free_ char *request = NULL;
	int r;

	if (scan->in_progress || !ha_time_reached(scan->scan_at, now))
		return;
	scan->scan_at = ha_time_add(now, SCAN_INTERVAL_US);
	scan->started_at = now;
	request = build_scan_request(scan);
	if (request && !*request) {
		memset(scan->text, 0, sizeof scan->text);
		announce_result(scan);
	}
	if (!request || !*request)
		return;
	job.text = request;
	job.n = strlen(request);
	scan->hash = scan->ctx->config->hash;
	r = worker_submit_job(scan->files, &job);
	scan->in_progress = r >= 0;
	if (r < 0)
		record_scan_failure(scan, strerror(-r));
}

const char *prereq_scan_get_message(const struct prereq_scan *scan, uint16_t resource, bool runs)
{
	const char *text = scan->text[resource];

	return *text && scan->space_checked[resource] == runs ? text : NULL;
}
