/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The supervisor of one PostgreSQL server: its main loop, and the messages from holdfastd and
 * holdfast-postgres. It never waits for the network or the server; jobs do that.
 */
#include "agent/drivers/postgres/supervisor.h"

#include "agent/drivers/postgres/supervisor_internal.h"
#include "agent/drivers/postgres/warnings.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>

static void apply_peer_list(struct supervisor *sup, const struct postgres_directive *last)
{
	const struct postgres_directive *d = &sup->directive;
	bool changed = false;

	for (size_t i = 0; i < POSTGRES_PEERS_MAX; i++) {
		changed |= strcmp(last->peers[i].name, d->peers[i].name) != 0;
		if (memcmp(last->peers[i].addresses, d->peers[i].addresses,
			   sizeof d->peers[i].addresses) != 0)
			sup->has_admin_files = false;
	}
	if (!changed)
		return;
	pgdata_set_peer(sup->data, d->n_peers == 1 ? d->peers[0].name : NULL);
	if (pg_state_is_standby(sup->state))
		return;
	/* Discard the last probe, because its positions are indexed by the old peer list. */
	prober_reset(&sup->prober);
	sup->changed_at = clock_boottime(); /* restarts the timeout for the server's first reply */
	pg_job_cancel(&sup->sync_job);
	primary_reset_standbys(&sup->primary, d->n_peers, get_peers_in_record(d), clock_boottime());
}

/*
 * Stops streaming from the previous primary, and discards any comparison with it. If `other_node`
 * is true, a running rewind or base backup is cancelled too.
 */
static void forget_primary(struct supervisor *sup, bool other_node)
{
	supervisor_raise(sup, PG_ON_PRIMARY_CHANGED, "");
	if (sup->job.kind == JOB_COMPARE || (other_node && is_resync_running(sup)))
		pg_job_cancel(&sup->job);
}

/*
 * Stores new instructions from holdfastd, such as the list of peers and the primary to follow, and
 * resets the state that depends on the changed fields.
 */
/*
 * Only the moment of a link's failure counts, so a stream stays on a link that blocks heartbeats
 * alone if it could reach the primary on no other (U59).
 */
static void leave_dead_links(struct supervisor *sup, const struct postgres_directive *last)
{
	const struct postgres_directive *d = &sup->directive;
	const ha_time now = clock_boottime();

	for (unsigned int i = 0; i < d->n_peers && i < last->n_peers; i++) {
		const struct postgres_peer *peer = &d->peers[i];
		const uint8_t died = peer->dead_links & (uint8_t)~last->peers[i].dead_links;

		if (died && pg_state_is_primary(sup->state))
			primary_await_reconnection(
				&sup->primary, i, ha_time_add(now, postgres_standby_timeout_us(d)));
		if (postgres_is_on_links(peer, sup->source, died) &&
		    supervisor_raise(sup, PG_ON_LINK_DIED, sup->source)) {
			sup->changed_at = now;
			sup->jobs = (struct retry){0};
		}
	}
}

static void apply_directive(struct supervisor *sup, const struct postgres_directive *directive)
{
	const struct postgres_directive last = sup->directive;
	bool secret_changed = strcmp(last.secret, directive->secret) != 0;
	bool peer_changed = strcmp(last.peer, directive->peer) != 0;

	sup->directive = *directive;
	sup->has_directive = true;
	if (secret_changed &&
	    supervisor_check_write(sup, pg_server_write_passfile(sup->instance, directive),
				   "to the run directory"))
		sup->has_role = false;
	if (memcmp(last.local_addresses, directive->local_addresses, sizeof last.local_addresses) !=
	    0)
		sup->has_admin_files = false;
	if (peer_changed || (last.follow && !directive->follow) ||
	    (directive->chosen && directive->chosen != last.chosen))
		forget_primary(sup, peer_changed);
	apply_peer_list(sup, &last);
	leave_dead_links(sup, &last);
	if (last.follow != directive->follow || last.peer_is_member != directive->peer_is_member ||
	    last.stale != directive->stale) {
		sup->changed_at = clock_boottime();
		sup->jobs = (struct retry){0};
	}
}

/*
 * Lets commits stop waiting for lost standbys, once the cluster has recorded the new set of in-sync
 * replicas (U4). If no standby remains, DATA_AHEAD is saved first, so that even after a crash this
 * replica is known to have commits that the others lack.
 */
static void apply_recorded_report(struct supervisor *sup)
{
	if (pg_state_is_primary(sup->state) && !sup->server.signal && sup->directive.recorded &&
	    sup->directive.change == sup->report.change && sup->report.in_sync[0] &&
	    sup->primary.has_report &&
	    (sup->primary.in_sync || supervisor_save_data_state(sup, DATA_AHEAD))) {
		primary_set_recorded(&sup->primary);
		sup->directive.recorded = false;
	}
}

static void accept_command(struct supervisor *sup, int client, const json_t *json)
{
	const char *name = json_string_value(json_object_get(json, "order"));

	supervisor_reply(sup, "superseded by another command");
	sup->command_client = client;
	sup->request = (struct pg_request){.kind = strcmp(name, "promote") == 0 ? PG_REQUEST_PROMOTE
						   : strcmp(name, "demote") == 0 ? PG_REQUEST_DEMOTE
										 : PG_REQUEST_STOP,
					   .force = json_is_true(json_object_get(json, "force")),
					   .urgent = json_is_true(json_object_get(json, "urgent"))};
	if (sup->request.kind == PG_REQUEST_PROMOTE)
		supervisor_raise(sup, PG_ON_PROMOTE, "");
}

/*
 * Closes a client's connection. If the client was holdfastd, the server keeps its role and any
 * current replication, but no new stream or resync starts until holdfastd reconnects.
 */
static void drop_client(struct supervisor *sup, int client)
{
	(void)close(TAKE_FD(sup->clients[client]));
	if (client == sup->daemon_client) {
		sup->daemon_client = -1;
		sup->directive.stale = sup->directive.newest_unknown = sup->directive.recorded =
			false;
		sup->directive.follow &= sup->state == PG_STATE_STREAMING;
	}
	if (client == sup->command_client) {
		sup->command_client = -1;
		if (sup->request.kind == PG_REQUEST_PROMOTE)
			sup->request = (struct pg_request){0};
	}
}

static void read_client_messages(struct supervisor *sup, int client)
{
	struct postgres_directive directive;
	json_t *json;
	int r;

	while ((r = postgres_receive_message(sup->clients[client], &json)) >= 0) {
		const char *restart = json_string_value(json_object_get(json, "restart"));

		if (restart) {
			supervisor_raise_restart(sup, strcmp(restart, "primary") == 0
							      ? PG_ON_RESTART_PRIMARY
							      : PG_ON_RESTART_STANDBY);
		} else if (json_is_string(json_object_get(json, "order"))) {
			accept_command(sup, client, json);
		} else if (postgres_directive_from_json(json, &directive) >= 0) {
			sup->reported &= sup->daemon_client == client;
			sup->daemon_client = client;
			apply_directive(sup, &directive);
		}
		json_decref(json);
	}
	if (r != -EAGAIN)
		drop_client(sup, client);
}

static void wait_and_serve_clients(struct supervisor *sup)
{
	bool busy = sup->request.kind || sup->state == PG_STATE_AWAITING_RESYNC ||
		    ha_time_since(clock_boottime(), sup->changed_at) < FAST_POLL_WINDOW_US;
	bool stalled = pg_state_is_killed(sup->state) ||
		       (sup->server.signal && sup->stall.waited_us >= USEC_PER_SEC);
	struct pollfd fds[CLIENTS_MAX + 6] = {
		[CLIENTS_MAX] = {.fd = sup->listener, .events = POLLIN},
		{.fd = is_server_running(sup) ? sup->server.process.pidfd : -1, .events = POLLIN},
		{.fd = sup->job.process.pidfd, .events = POLLIN},
		{.fd = sup->job.process.output, .events = POLLIN},
		sup->prober.wait,
		{.fd = sup->sync_job.process.pidfd, .events = POLLIN}};

	if (sup->server.signal)
		fds[CLIENTS_MAX + 4].fd = -1;
	/*
	 * During a stall, poll only the sockets. Exited children are not reaped then, so their
	 * descriptors would make this loop spin.
	 */
	for (size_t i = CLIENTS_MAX + 1; stalled && i < sizeof fds / sizeof *fds; i++)
		fds[i].fd = -1;
	for (int i = 0; i < CLIENTS_MAX; i++)
		fds[i] = (struct pollfd){.fd = sup->clients[i], .events = POLLIN};
	(void)poll(fds, sizeof fds / sizeof *fds,
		   (int)((busy ? FAST_POLL_US : SLOW_POLL_US) / USEC_PER_MSEC));
	for (int i = 0; i < CLIENTS_MAX; i++) {
		if (sup->clients[i] < 0 && fds[CLIENTS_MAX].revents)
			sup->clients[i] = accept4(sup->listener, NULL, NULL, SOCK_CLOEXEC);
		if (sup->clients[i] >= 0)
			read_client_messages(sup, i);
	}
}

int pg_supervisor_main(struct pg_instance *instance, int listener)
{
	struct supervisor sup = {.state = PG_STATE_DETACHED,
				 .instance = instance,
				 .data = &instance->data,
				 .listener = listener,
				 .clients = {-1, -1, -1, -1},
				 .daemon_client = -1,
				 .command_client = -1,
				 /*
			        * Seed the report counter from the clock, so that an acknowledgement
			        * meant for a previous supervisor cannot match it.
			        */
				 .report.change = (uint32_t)(clock_boottime().us / USEC_PER_MSEC)};

	if (pg_job_init(&sup.job) < 0 || pg_job_init(&sup.sync_job) < 0 || pg_warnings_init() < 0 ||
	    pg_maintenance_init(&sup.maintenance) < 0 || pg_stall_init(&sup.stall) < 0 ||
	    prctl(PR_SET_CHILD_SUBREAPER, 1) < 0)
		return EXIT_FAILURE;
	prober_reset(&sup.prober);
	pgdata_load_state(sup.data);
	while (sup.state != PG_STATE_EXITED) {
		wait_and_serve_clients(&sup);
		apply_recorded_report(&sup);
		supervisor_iterate(&sup);
		if (sup.has_directive)
			supervisor_send_report(&sup);
	}
	supervisor_kill_children(&sup);
	pg_maintenance_stop(&sup.maintenance);
	free(sup.server.settings);
	return EXIT_SUCCESS;
}
