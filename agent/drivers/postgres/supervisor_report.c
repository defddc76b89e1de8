/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The supervisor's reports to holdfastd. */
#include "agent/drivers/postgres/supervisor_internal.h"

#include "agent/drivers/postgres/warnings.h"

#include <string.h>

struct log_position supervisor_get_position(const struct supervisor *sup)
{
	bool unused = sup->data->record.state == DATA_FORKED && sup->promoted_at.timeline &&
		      log_position_before(sup->promoted_at, sup->position);

	return unused ? sup->promoted_at : sup->position;
}

static uint8_t get_replica_state(const struct supervisor *sup)
{
	if (sup->data->record.state == DATA_FOREIGN)
		return pgdata_major_version(sup->data) ? REPLICA_OUTDATED : REPLICA_NONE;
	if (!is_data_consistent(sup))
		return REPLICA_PARTIAL;
	if (sup->killed_for && pg_state_is_standby(sup->state))
		return REPLICA_FAILED;
	if (!pg_state_is_standby(sup->state) || sup->position.timeline)
		return REPLICA_CONSISTENT;
	/*
	 * Report a failure if this replica cannot determine its position, so that the other
	 * replicas stop waiting for that position.
	 */
	if (sup->prober.last.sent_at.us
		    ? retry_is_persistent(&sup->sync_jobs)
		    : sup->start_failed || sup->job.damaged || sup->prober.refusal[0] ||
			      retry_is_persistent(&sup->starts) || retry_is_persistent(&sup->files))
		return REPLICA_FAILED;
	return REPLICA_CONSISTENT;
}

static const char *get_problem_text(const struct supervisor *sup)
{
	const struct retry *const retries[] = {&sup->files, &sup->starts, &sup->jobs,
					       &sup->sync_jobs};
	const struct pg_probe *probe = &sup->prober.last;

	if (sup->job.damaged && is_data_consistent(sup))
		return "PostgreSQL cannot start, because its WAL is damaged";
	for (size_t i = 0; i < sizeof retries / sizeof(struct retry *); i++)
		if (retry_is_persistent(retries[i]) &&
		    !(retries[i] == &sup->starts && probe->sent_at.us))
			return retries[i]->errmsg;
	if (sup->prober.refusal[0])
		return sup->prober.refusal;
	if (probe->sent_at.us && !probe->durable)
		return "commits are not configured to wait for a standby. "
		       "Set synchronous_commit = on";
	return probe->paused ? "WAL replay is paused" : "";
}

/*
 * Adds to the report the nodes whose replicas the cluster should record as in sync. Standbys are
 * listed only after the local state file has been set to DATA_CONSISTENT (U20).
 */
static void report_in_sync_replicas(const struct supervisor *sup, struct postgres_report *r)
{
	const struct primary_state *p = &sup->primary;
	enum pgdata_state state = sup->data->record.state;
	size_t n;

	if (sup->state == PG_STATE_EQUAL && !sup->request.kind)
		memcpy(r->in_sync, sup->directive.peer, NAME_SIZE);
	if (!pg_state_is_primary(sup->state) || !p->has_report || !is_data_consistent(sup) ||
	    (p->in_sync && state != DATA_CONSISTENT))
		return;
	n = (size_t)snprintf(r->in_sync, sizeof r->in_sync, "%s", sup->instance->node);
	for (unsigned int i = 0; i < sup->directive.n_peers; i++)
		if (p->in_sync & 1U << i)
			n += (size_t)snprintf(r->in_sync + n, sizeof r->in_sync - n, " %s",
					      sup->directive.peers[i].name);
	if (p->acknowledged_lsn && state != DATA_FORKED)
		r->acknowledged = (struct log_position){.lsn = p->acknowledged_lsn,
							.timeline = sup->timeline};
}

static struct database_observed describe_replica(const struct supervisor *sup)
{
	const struct pg_probe *probe = &sup->prober.last;

	return (struct database_observed){.position = supervisor_get_position(sup),
					  .verified = sup->position.timeline && sup->verified,
					  .primary = pg_state_is_primary(sup->state),
					  .diverged = sup->diverged,
					  .has_slots = sup->maintenance.flags->has_slots,
					  .has_space = sup->stall.has_space,
					  .readable = probe->sent_at.us && !probe->paused &&
						      !sup->server.signal};
}

void supervisor_send_report(struct supervisor *sup)
{
	const struct pg_probe *probe = &sup->prober.last;
	const struct postgres_report *last = &sup->report;
	bool promoted = pg_state_is_primary(sup->state),
	     ahead = sup->data->record.state == DATA_AHEAD;
	uint64_t first = promoted ? probe->local_lsn : probe->peer_lsn,
		 second = !promoted		? probe->local_lsn
			  : probe->replayed_lsn ? probe->replayed_lsn
						: probe->peer_lsn;
	struct postgres_report r = {.replica_state = get_replica_state(sup),
				    .percent = pg_job_percent_done(&sup->job),
				    .applied = sup->directive.number,
				    .database = describe_replica(sup),
				    .history = sup->history,
				    .frozen = promoted && primary_is_frozen(&sup->primary),
				    .ahead = ahead,
				    .stalled = sup->state == PG_STATE_KILLED_PRIMARY,
				    .behind_bytes = !probe->peer_lsn ? -1
						    : first > second ? (int64_t)(first - second)
								     : 0};
	bool changed;

	report_in_sync_replicas(sup, &r);
	changed = promoted != last->database.primary || strcmp(r.in_sync, last->in_sync) != 0 ||
		  r.frozen != last->frozen || r.ahead != last->ahead;
	r.change = last->change + changed;
	for (const char *at = get_problem_text(sup), *start = at; *at; at++)
		r.problem[at - start] = (char)(*at & 0x80 ? '?' : *at);
	pg_warnings_fill_report(&r);
	if (sup->reported && !changed && r.stalled == last->stalled && r.applied == last->applied &&
	    database_observed_equal(&r.database, &last->database) &&
	    log_position_equal(r.acknowledged, last->acknowledged) &&
	    r.replica_state == last->replica_state && r.percent == last->percent &&
	    r.behind_bytes == last->behind_bytes && strcmp(r.problem, last->problem) == 0 &&
	    memcmp(r.warnings, last->warnings, sizeof r.warnings) == 0)
		return;
	sup->report = r;
	sup->reported =
		sup->daemon_client >= 0 && postgres_send_message(sup->clients[sup->daemon_client],
								 postgres_report_to_json(&r)) >= 0;
}
