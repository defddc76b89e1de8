/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_TRANSACTION_H
#define HF_INCLUDE_TRANSACTION_H

/*
 * The one way in which a configuration is given to a cluster (docs/operations.md, C1 to C7): every
 * node checks it, groups whose resources change are stopped, and then all nodes take it or none
 * does. `holdfast config apply` goes this way with a file, the manager with an order. It waits, and
 * says nothing to the user. Whoever is killed on the way leaves nothing stopped.
 */

#include "include/ctl.h"

#include <signal.h>

#define CONFIG_TXN_NODES_MAX 32
#define CONFIG_TXN_ERRMSG_SIZE	      (VARLINK_HOST_ERROR_SIZE + 256)

/* The agent of one node. */
struct txn_participant {
	char name[64];
	bool self;		   /* the one that is asked first */
	bool in_cluster;	   /* by its word: it takes part, so it must be reached */
	struct varlink_client *client; /* NULL: it cannot be reached, and `error` says why */
	bool reserved;		   /* for the configuration that comes by this connection */
	json_t *state;		   /* the reply of ConfigState */
	bool applied;		   /* it works by the new configuration */
	json_t *prepared;	   /* the reply of ConfigPrepare */
	int result;		   /* of the call that has failed */
	bool failed;		   /* and keeps the transaction from going on */
	char error[VARLINK_HOST_ERROR_SIZE + 64];
};

/* All zero, but for the first part. What it points to is its own, unless that says otherwise. */
struct transaction {
	/* from the caller */
	const char *socket, *host; /* of the agent that is asked first; host NULL: this node's */
	json_t *status;		   /* of that agent, with servers and groups; taken over */
	const char *text;	   /* UTF-8 */
	const char *base;   /* `text` is only what agents write, made of the configuration with this
			   * hash; NULL: it is a whole file */
	bool leave_running; /* resources that are removed need not have stopped */
	volatile sig_atomic_t interrupted; /* may be set by the handler of a signal */

	/* by transaction_prepare() */
	size_t n;
	struct txn_participant nodes[CONFIG_TXN_NODES_MAX];
	char id[17], hash[17];
	json_t *problems; /* {server, line, warning, text}; what all nodes say is there once */
	json_t *affected; /* groups whose resources change, */
	json_t *running;  /* and those of them that are not stopped */
	json_t *restart;  /* why the whole cluster has to be stopped for it */

	/* by transaction_commit() */
	bool commit_sent;	    /* the cluster was told to take it */
	bool restarted; /* the agents were, since they had stopped for it */

	/* after a failure */
	bool permanent_error;		   /* asked again, a node would say the same */
	const char *error_id;	   /* a stable one; NULL: a call to an agent has failed, with */
	struct varlink_client *client; /* this connection, which may be NULL */
	char errmsg[CONFIG_TXN_ERRMSG_SIZE];
};

/* All return 0, or -errno with the last part of the transaction filled in. */

/* Has every node that can be reached check and keep the text. No other text is taken there until
 * transaction_done(). */
_must_check_ int config_txn_prepare(struct transaction *t);
/* All nodes use this configuration already. */
bool config_txn_is_noop(const struct transaction *t);
/* Fails if the cluster has to be stopped for it, and is not. */
_must_check_ int config_txn_check_restart(struct transaction *t);
/* Returns when all nodes that take part work by it. */
_must_check_ int config_txn_commit(struct transaction *t);
/* Has the nodes forget a text that was not ordered, and frees everything. */
void config_txn_cleanup(struct transaction *t);

/* How much of a text goes in one message: JSON makes up to six bytes of one. */
size_t config_txn_chunk_length(const char *text, size_t n);

#endif
