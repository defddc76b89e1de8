/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_STARTUP_HOT_RESTART_H
#define HF_LIB_STARTUP_HOT_RESTART_H

/*
 * Hot restart (docs/design/kernel.md, K16). The core lives in a memory-mapped file in the run
 * directory, so that the next daemon can resume from it if this daemon is killed. If the file is
 * missing or cannot be trusted, the next daemon starts cold. The two daemons may be different
 * builds; see lib/startup/btf_migrate.h.
 */

#include "lib/startup/btf_migrate.h"
#include "include/core.h"
#include "include/hb.h"

#include <stdbool.h>
#include <sys/types.h>

struct hot_restart;

#define HOT_RESTART_FILE "memory" /* name of the state file in the run directory */

#define HOT_RESTART_REASON_SIZE (LAYOUT_ERROR_SIZE + 64)

/*
 * Maps the state file, creating it if necessary. If that fails, logs a warning and uses memory that
 * does not outlive this daemon. Returns NULL if that fails too.
 */
struct hot_restart *hot_restart_open(const char *run_directory);
/* Returns the descriptor from which the manager copies the core. The caller must not close it. */
int hot_restart_state_fd(const struct hot_restart *restart);

/* The last lease that the previous daemon passed to the BPF datapath. */
struct hot_restart_lease {
	uint64_t incarnation, number;
	ha_time until;
	bool handed_over; /* the previous daemon exited on purpose, to be replaced by this one */
};
/*
 * Checks whether the previous daemon's core can be resumed. Returns NULL if it can, provided that
 * the kernel still has the lease that is stored in *ret. Otherwise returns the reason for a cold
 * start ("" if no daemon was killed), and the caller must call hot_restart_invalidate().
 *
 * Call this after ensuring that no other daemon can run on this node, and before touching anything
 * that the previous daemon left behind.
 */
_must_check_ const char *hot_restart_try_restore(struct hot_restart *restart,
						 const struct core_config *config,
						 const struct durable_state *state,
						 struct hot_restart_lease *ret);
/*
 * Returns the previous daemon's core. Call this only after hot_restart_try_restore() has returned
 * NULL.
 */
struct core *hot_restart_adopt_core(struct hot_restart *restart);
/*
 * Moves `core` into the file, replacing the previous core, and returns its new address. `config` is
 * the hash of its configuration.
 */
struct core *hot_restart_store_core(struct hot_restart *restart, struct core *core,
				    uint64_t config);
/* Records the text of the active configuration, for hot_restart_config_matches(). */
void hot_restart_record_config(struct hot_restart *restart, const char *text);
/* Who the daemon is to its peers. It is part of the file's header, so its layout is fixed. */
struct daemon_identity {
	uint32_t key_ids[HB_KEYS_MAX];
	char node[NAME_SIZE]; /* "" if no daemon has recorded its identity */
	uint8_t named_by_option;
};
void hot_restart_record_identity(struct hot_restart *restart,
				 const struct daemon_identity *identity);
/* Whether a daemon of this build could continue from the saved state now. */
bool hot_restart_is_possible(const struct hot_restart *restart);
/*
 * Exits as if killed, so that the next daemon continues from the saved state. Do not call this
 * during core_step(). Returns only if the state is not backed by a file.
 */
void hot_restart_exit(struct hot_restart *restart);
/*
 * Whether an administrator has stopped the node's cluster service. The next daemon keeps it stopped
 * (O4).
 */
enum admin_stop_state {
	ADMIN_STOP_NONE, /* not stopped, or the daemon itself is shutting down */
	ADMIN_STOP_IN_PROGRESS,
	ADMIN_STOP_DONE, /* all resources have stopped */
};
void hot_restart_record_stopped(struct hot_restart *restart, enum admin_stop_state stopped);
/*
 * Returns true if the previous daemon exited unexpectedly, during this boot, while an administrator
 * had stopped the node's cluster service.
 */
bool hot_restart_was_stopped(const struct hot_restart *restart);
/*
 * Records that this node of a two-node cluster was running without its peer at time `at`. Passing
 * HA_TIME_ZERO clears the record.
 */
void hot_restart_record_peerless(struct hot_restart *restart, ha_time at);
/*
 * Returns true if the previous daemon died, or has just stopped, while running without its peer
 * (K16a). Call this before hot_restart_invalidate().
 */
bool hot_restart_was_peerless(const struct hot_restart *restart);
/* Marks the saved state as invalid, so that the next daemon starts cold. */
void hot_restart_invalidate(struct hot_restart *restart);
/* Frees `restart` and unmaps the core. Returns NULL. */
struct hot_restart *hot_restart_free(struct hot_restart *restart);

/*
 * Call these before and after each change of the core. If the daemon dies in between, the saved
 * state is not used.
 */
void hot_restart_begin_update(struct hot_restart *restart);
void hot_restart_end_update(struct hot_restart *restart);
/*
 * Records the lease that was passed to the kernel. `enforced` says whether the BPF lease filter
 * covers all floating IPs.
 */
void hot_restart_record_lease(struct hot_restart *restart, uint64_t number, ha_time until,
			      bool enforced);

/*
 * For `holdfastd --cleanup`: returns true if a daemon is about to start and will do a hot restart.
 */
bool hot_restart_is_expected(const char *run_directory);
/*
 * Returns true if there is a usable saved state, written by this executable with exactly this
 * configuration text.
 */
bool hot_restart_config_matches(const char *run_directory, const char *text);

/* ---- holdfastd --hand-over ---- */

/* Returns a hash of all build properties that decide whether a saved state can be used. */
uint64_t hot_restart_abi_hash(void);
/*
 * Returns the version of the saved state's format. A daemon never resumes from a state of another
 * version.
 */
uint64_t hot_restart_state_version(void);
/*
 * Returns the complete layout description of `struct core` in this build. Its pointers refer to
 * static data.
 */
struct struct_layout hot_restart_core_layout(void);

struct running_daemon_info {
	pid_t pid;	      /* process ID of the running daemon */
	uint64_t config_hash; /* hash of that daemon's active configuration */
	uint32_t n_restarts;  /* hot restarts since the last cold start */
	bool stopped; /* an administrator has stopped the node, so a restart harms nothing */
	struct daemon_identity identity;
	/* buffer for the string that hot_restart_inspect_daemon() returns */
	char mismatch[HOT_RESTART_REASON_SIZE];
};
/*
 * Checks whether this build could take over from the running daemon. Returns NULL if it could, ""
 * if no daemon is running, and otherwise the reason why it could not.
 */
_must_check_ const char *hot_restart_inspect_daemon(const char *run_directory,
						    struct running_daemon_info *ret);
/*
 * Returns a copy of the running daemon's core for queries, or NULL if it cannot be read. The daemon
 * may be updating the core meanwhile. The caller frees the copy with free().
 */
struct core *hot_restart_read_core(const char *run_directory);

#endif
