/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/senders.h"

#include "agent/drivers/postgres/files.h"
#include "agent/drivers/postgres/warnings.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"

#include <signal.h>
#include <string.h>

#define STATUS_MAX 16384

static uint64_t get_status_number(const char *status, const char *label)
{
	const char *at = strstr(status, label);

	return at ? strtoull(at + strlen(label), NULL, 10) : 0;
}

/*
 * Updates `ran_at`. A process that a CPU limiter stops and continues may be stopped at every check,
 * but its context switches show that it runs. Returns false if the sender no longer exists.
 */
static bool observe_sender(struct watched_sender *sender, pid_t postmaster)
{
	_cleanup_free_ char *status = NULL;
	char *path = PG_PATH("/proc/%d/status", (int)sender->pid);
	uint64_t switches;
	size_t n;

	if (file_load(path, STATUS_MAX, &status, &n, NULL) < 0 ||
	    get_status_number(status, "\nPPid:") != (uint64_t)postmaster)
		return false;
	switches = get_status_number(status, "\nvoluntary_ctxt_switches:");
	if (switches != sender->switches || !strstr(status, "\nState:\tT"))
		sender->ran_at = clock_boottime();
	sender->switches = switches;
	return true;
}

/* SIGKILL is not used, because the postmaster would treat it as a crash of the whole server. */
static void end_sender(struct watched_sender *sender, const struct postgres_peer *peer,
		       const char *reason)
{
	(void)kill(sender->pid, SIGTERM);
	(void)kill(sender->pid, SIGCONT);
	if (!sender->ended)
		pg_log_action("ended WAL sender %d for %s: %s", (int)sender->pid,
			      peer ? peer->name : "a base backup", reason);
	sender->ended = true;
}

static struct watched_sender find_sender(const struct pg_senders *senders, pid_t pid)
{
	for (size_t i = 0; i < PROBE_SENDERS_MAX; i++)
		if (senders->watched[i].pid == pid)
			return senders->watched[i];
	return (struct watched_sender){.pid = pid, .ran_at = clock_boottime()};
}

void pg_senders_check(struct pg_senders *senders, const struct pg_server *server,
		      const struct pg_probe *last, const struct postgres_directive *directive)
{
	const struct pg_senders before = *senders;
	bool stopping = server->signal == SIGINT;

	*senders = (struct pg_senders){0};
	for (size_t i = 0; i < PROBE_SENDERS_MAX && last->senders[i].pid > 0; i++) {
		unsigned int index = last->senders[i].peer;
		const struct postgres_peer *peer =
			index < directive->n_peers ? &directive->peers[index] : NULL;
		struct watched_sender *sender = &senders->watched[i];

		*sender = find_sender(&before, last->senders[i].pid);
		if (!observe_sender(sender, server->process.pid))
			continue;
		if (stopping && peer && !peer->member)
			end_sender(sender, peer, "that node has left the cluster");
		else if (stopping && directive->blocked) /* The next lease awaits this stop. */
			end_sender(sender, peer, "this node has lost quorum");
		else if (stopping && peer &&
			 postgres_is_on_links(peer, last->senders[i].address, peer->dead_links))
			end_sender(sender, peer, "its network link is down");
		else if (stopping) /* The standby needs the last WAL, so only resume its sender. */
			(void)kill(sender->pid, SIGCONT);
		else if (!directive->in_maintenance &&
			 ha_time_since(clock_boottime(), sender->ran_at) >=
				 postgres_standby_timeout_us(directive))
			end_sender(sender, peer, "the process was suspended");
	}
}
