/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_MATRIX_H
#define HF_SIM_MATRIX_H

/*
 * The protection matrix (tests/sim/README.md). A cell is one cluster and one fault. The cluster is
 * read from a configuration file, so it has the real defaults, and its status is the real one.
 */

#include "include/config.h"
#include "tests/sim/world.h"

/* The owner has the group when the fault begins. */
enum { OWNER, STANDBY, WITNESS };
enum { CLIENT_LINK, SECOND_LINK };

enum tie_breaker { TIE_WITNESS, TIE_DISK, TIE_ARBITER, TIE_MANUAL, TIE_COUNT_ };
/* An unprotected service needs a watchdog, fencing, or accept_split_brain_risk. */
enum service { ONLY_ADDRESS, ISOLATED_SERVICE, UNPROTECTED_SERVICE, SERVICE_KIND_COUNT_ };
enum links { ONE_LINK, TWO_LINKS, TWO_LINKS_BUT_WITNESS, LINKS_COUNT_ };
#define NO_FENCING (-1)

struct cluster {
	enum tie_breaker tie_breaker;
	enum service service;
	bool is_virtual;
	/* The protections. */
	enum links links;
	bool watchdog;
	int power_off_s; /* how long the fence devices need at most, or NO_FENCING */
};

enum fault_kind {
	POWER_CUT,
	POWER_CUT_WITH_BMC,
	SHUTDOWN,
	DAEMON_CRASH,
	DAEMON_HANG,
	MACHINE_PAUSE, /* only virtual machines; it ends by itself */
	DEAD_PORT,     /* The port keeps its carrier, and forwards nothing. */
	DEAD_NETWORK,
	CUT_BETWEEN_HOSTS, /* Both still reach everything else. */
	DEAD_BMC_PORT,
	DEAD_GATEWAY,
	DEAD_DISK_PATH,
	DEAD_DISK,
};

struct single_fault {
	const char *name;
	enum fault_kind kind;
	uint8_t node, link;
};

struct outcome {
	bool is_valid;	 /* The cluster can exist, and can have the fault. */
	bool survived;	 /* The clients are served in the end, and nobody has helped. */
	bool two_owners; /* at any moment, with none of the simulator's usual exceptions */
	uint64_t downtime_us;
	char command[128]; /* what has restored the service, if it did not survive */
	char error[512];   /* a broken invariant or a state without a way out; "" if none */
};

/* ---- cluster.c ---- */

/* Returns the configuration that `holdfast setup` writes for the cluster, or NULL if none is valid. */
struct config *cluster_load_config(const struct cluster *cluster);
/* Returns a static text. */
const char *cluster_describe(const struct cluster *cluster);
/* Returns false if the cluster lacks the part that fails. */
bool cluster_build_schedule(const struct cluster *cluster, const struct config *config,
			    const struct single_fault *fault, struct schedule *ret);
#define FAULT_AT_US (12 * USEC_PER_SEC)

/* ---- cell.c ---- */

void cell_run(struct world *w, const struct cluster *cluster, const struct single_fault *fault,
	      struct outcome *ret);

#endif
