/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Nodes send each other a report with their own identity, their findings about each node's fence
 * devices, and the results of power-cycle tests. A report is repeated until it is acknowledged.
 */
#include "agent/daemon/fence/internal.h"

#include "include/hb.h"
#include "lib/util/backoff.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <stdio.h>
#include <string.h>

/* maximum resend interval; a peer that receives nothing never acknowledges */
#define RESEND_MAX_US (5 * USEC_PER_SEC)

_Static_assert(FENCE_REPORT_SIZE <= HB_EVENT_MSG_MAX, "a report fits into one datagram");

/* ---- sending ---- */

static struct fence_finding get_local_finding(const struct fencing *fencing, uint8_t target)
{
	struct fence_finding finding = {.controls = NODE_NONE};

	for (uint8_t l = 0; l < fencing->targets[target].n_levels; l++) {
		enum fence_verification grade = fence_level_verification(fencing, target, l);

		if (fence_verification_is_trusted(grade) &&
		    finding.verification == FENCE_UNVERIFIED)
			finding.verification = (uint8_t)grade;
		if (fence_verification_is_faulty(grade) && finding.fault == FENCE_UNVERIFIED) {
			finding.fault = (uint8_t)grade;
			finding.controls = fencing->targets[target].levels[l].controls;
		}
	}
	if (fencing->targets[target].n_levels)
		finding.off_s = fencing->targets[target].levels[0].off_s;
	if (finding.verification == FENCE_UNVERIFIED)
		finding.verification = finding.fault;
	return finding;
}

static void add_tests_to_report(const struct fencing *fencing, enum fence_test_result result,
				struct fence_report *report)
{
	for (uint8_t n = 0; n < NODES_MAX; n++)
		for (uint8_t l = 0; l < fencing->targets[n].n_levels; l++) {
			const struct fence_level *level = &fencing->targets[n].levels[l];

			if (level->evidence.test == result && level->evidence.test_number &&
			    report->n_tests < FENCE_REPORT_TESTS)
				report->tests[report->n_tests++] = (struct fence_report_test){
					level->fingerprint, level->evidence.test_number,
					(uint8_t)result};
		}
}

static void build_local_report(const struct fencing *fencing, struct fence_report *ret)
{
	const struct daemon_context *ctx = fencing->ctx;
	uint8_t data[FENCE_REPORT_SIZE];

	*ret = (struct fence_report){.identity = fencing->identities[ctx->self],
				     .n_nodes = ctx->config->n_nodes};
	for (uint8_t n = 0; n < ret->n_nodes; n++)
		ret->findings[n] = get_local_finding(fencing, n);
	/*
	 * The report may be too small for all test results. Add failures first, because they stop
	 * the other nodes from relying on a faulty device.
	 */
	add_tests_to_report(fencing, FENCE_TEST_NOT_PASSED, ret);
	add_tests_to_report(fencing, FENCE_UNTESTED, ret);
	add_tests_to_report(fencing, FENCE_TEST_PASSED, ret);
	(void)fence_report_encode(ret, data); /* called only to compute the digest */
}

static void send_report(struct fencing *fencing, uint8_t node, struct fence_report *report)
{
	uint8_t data[FENCE_REPORT_SIZE];

	report->wants_reply = fencing->peers[node].acknowledged != report->digest;
	report->acknowledges = fencing->peers[node].report.digest;
	hb_udp_send_event_msg(fencing->lan, node, data, fence_report_encode(report, data),
			      clock_boottime());
}

void fence_share_send_reports(struct fencing *fencing, ha_time now)
{
	struct fence_report report;

	fencing->share_at = HA_TIME_NEVER;
	if (!fencing->lan || fencing->n_devices == 0)
		return;
	build_local_report(fencing, &report);
	for (uint8_t n = 0; n < fencing->ctx->config->n_nodes; n++) {
		if (!fencing->peers[n].reachable || fencing->peers[n].acknowledged == report.digest)
			continue;
		send_report(fencing, n, &report);
		fencing->share_at = ha_time_add(now, fencing->resend_us);
	}
	fencing->resend_us = backoff_delay_us(1, fencing->resend_us, RESEND_MAX_US);
}

/* ---- receiving ---- */

static void apply_reported_test(struct fencing *fencing, uint8_t from,
				const struct fence_report_test *test)
{
	char text[EVENT_TEXT_SIZE];

	(void)snprintf(text, sizeof text, "reported by %s", fencing->ctx->config->nodes[from].name);
	for (uint8_t n = 0; n < NODES_MAX; n++)
		for (uint8_t l = 0; l < fencing->targets[n].n_levels; l++) {
			struct fence_level *level = &fencing->targets[n].levels[l];

			if (level->fingerprint != test->fingerprint ||
			    !fence_evidence_add_test(&level->evidence, test->number, test->result))
				continue;
			level->fault[0] = '\0';
			fence_verify_on_evidence_change(fencing, n, l, text);
			fence_schedule_early_check(fencing, n);
		}
}

void fence_share_apply_peer_tests(struct fencing *fencing, uint8_t from)
{
	const struct fence_report *report = &fencing->peers[from].report;

	for (uint8_t i = 0; i < report->n_tests; i++)
		apply_reported_test(fencing, from, &report->tests[i]);
}

static void update_peer_identity(struct fencing *fencing, uint8_t from,
				 const struct fence_identity *identity)
{
	if (memcmp(identity, &fencing->identities[from], sizeof *identity) == 0)
		return;
	fencing->identities[from] = *identity;
	fencing->save_at = ha_time_min(fencing->save_at, clock_boottime());
	/*
	 * Check the devices of all nodes, because any of them may turn out to control the machine
	 * with this identity.
	 */
	for (uint8_t n = 0; n < fencing->ctx->config->n_nodes; n++)
		fence_schedule_early_check(fencing, n);
}

bool fencing_receive_report(struct fencing *fencing, uint8_t from, const void *data, size_t n)
{
	struct fence_peer *peer = &fencing->peers[from];
	struct fence_report report;

	if (n == 0 || *(const uint8_t *)data != FENCE_REPORT_FORMAT)
		return false;
	if (fence_report_decode(data, n, &report) < 0) {
		log_debug("ignoring a malformed fencing report from node %u", from);
		return true;
	}
	peer->report = report;
	peer->acknowledged = report.acknowledges;
	update_peer_identity(fencing, from, &report.identity);
	fence_share_apply_peer_tests(fencing, from);
	build_local_report(fencing, &report);
	if (peer->report.wants_reply)
		send_report(fencing, from, &report);
	if (peer->acknowledged != report.digest)
		fencing->share_at = ha_time_min(
			fencing->share_at, ha_time_add(clock_boottime(), FENCE_RESEND_FIRST_US));
	return true;
}

/* ---- status ---- */

static void format_finding_fault(const struct config *config, uint8_t target,
				 const struct fence_finding *finding, char ret[FENCE_TEXT])
{
	const char *name = config->nodes[target].name;
	const char *other = config_node_name(config, finding->controls);

	if (finding->fault == FENCE_WRONG_MACHINE)
		(void)snprintf(ret, FENCE_TEXT, "a fencing device controls %s%s, not node %s",
			       other ? "node " : "another machine", other ? other : "", name);
	else if (finding->fault == FENCE_READS_OFF)
		(void)snprintf(ret, FENCE_TEXT,
			       "a fencing device reports power off although node %s is running",
			       name);
	else if (finding->fault == FENCE_TEST_FAILED)
		(void)snprintf(ret, FENCE_TEXT, "fencing or the power-cycle test of node %s failed",
			       name);
}

/*
 * Stores in *ret what node `by` has found out about the fence devices of `target`. Returns false if
 * `by` is the target itself, or has not reported on it.
 */
static bool get_finding_of_node(const struct fencing *fencing, uint8_t by, uint8_t target,
				struct fence_finding *ret)
{
	const struct fence_peer *peer = &fencing->peers[by];

	if (by == target)
		return false;
	if (by == fencing->ctx->self) {
		*ret = get_local_finding(fencing, target);
		return true;
	}
	*ret = peer->report.findings[target];
	return peer->reachable && target < peer->report.n_nodes;
}

uint8_t fence_share_get_off_s(const struct fencing *fencing, uint8_t target)
{
	struct fence_finding finding;
	uint8_t off_s = 0;

	for (uint8_t by = 0; by < fencing->ctx->config->n_nodes; by++)
		if (get_finding_of_node(fencing, by, target, &finding) && finding.off_s > off_s)
			off_s = finding.off_s;
	return off_s;
}

void fencing_get_summary(const struct fencing *fencing, uint8_t target, struct fence_summary *ret)
{
	const struct fence_target *local = &fencing->targets[target];
	struct fence_finding finding;

	*ret = (struct fence_summary){0};
	if (local->n_levels == 0)
		return;
	memcpy(ret->on_failure, local->on_failure, sizeof ret->on_failure);
	/* Prefer this node's own description of a fault, because it names the device. */
	for (uint8_t l = 0; target != fencing->ctx->self && l < local->n_levels; l++)
		if (!ret->fault[0] &&
		    fence_verification_is_faulty(fence_level_verification(fencing, target, l)))
			memcpy(ret->fault, local->levels[l].fault, sizeof ret->fault);
	for (uint8_t by = 0; by < fencing->ctx->config->n_nodes; by++) {
		if (!get_finding_of_node(fencing, by, target, &finding))
			continue;
		if (finding.verification > ret->verification)
			ret->verification = finding.verification;
		if (!ret->fault[0])
			format_finding_fault(fencing->ctx->config, target, &finding, ret->fault);
	}
	(void)config_explain_fence_race(fencing->ctx->config, target,
					fence_share_get_off_s(fencing, target), ret->race,
					sizeof ret->race);
}
