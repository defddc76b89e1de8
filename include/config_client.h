/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CONFIG_CLIENT_H
#define HF_CONFIG_CLIENT_H

/*
 * Client side of the transaction that changes the cluster configuration (docs/design/operations.md,
 * C1 to C7). Every node validates the new text, groups whose resources change are stopped, and then
 * either all nodes apply the text or none does. Both `holdfast config apply` and the manager's jobs
 * use this code. The functions block, and they print nothing. If the caller is killed midway, no
 * group is left stopped.
 */

#include "include/varlink.h"

#include <signal.h>

#define CONFIG_TXN_NODES_MAX   32
#define CONFIG_TXN_ERRMSG_SIZE (VARLINK_HOST_ERROR_SIZE + 256)

/* The format takes the name of the node. */
#define CONFIG_ERROR_MISSED_CHANGE                                                                \
	"nothing was changed, because %s has missed a change of the configuration. Start a node " \
	"that has it. If all of them are lost, discard that change, which revokes all API "       \
	"tokens: holdfast config apply --force /etc/holdfast/holdfast.conf"

/* The daemon of one participating node. */
struct txn_participant {
	char name[64];
	bool self; /* This is the node that the client contacts first. */
	/*
	 * The cluster status lists this node as present, so the node must take part in the
	 * transaction.
	 */
	bool in_cluster;
	/* NULL if the node is unreachable; `error` has the reason. */
	struct varlink_client *client;
	/* The node has locked its configuration for the transaction on this connection. */
	bool reserved;
	json_t *state;	  /* the node's reply to the ConfigState call */
	bool applied;	  /* The node runs the new configuration. */
	json_t *prepared; /* the node's reply to ConfigPrepare or ConfigCheck */
	int result;	  /* Result of the call that failed. */
	bool failed;	  /* A call to this node failed, so the transaction cannot continue. */
	char error[VARLINK_HOST_ERROR_SIZE + 64];
};

/*
 * The state of one configuration change. The caller zero-initializes it and sets the input fields.
 * The transaction owns the JSON values and connections in it.
 */
struct transaction {
	/* Input from the caller. */
	/* The daemon to contact first; `host` is NULL for the local one. */
	const char *socket, *host;
	/*
	 * The status from the first daemon contacted, including nodes and groups. The transaction
	 * takes ownership.
	 */
	json_t *status;
	const char *text; /* The new configuration, in UTF-8. */
	/*
	 * If set, `text` is only the part of the file that the daemons manage, derived from the
	 * configuration with this hash. If NULL, `text` is a complete file.
	 */
	const char *base;
	bool leave_running;	 /* Removed resources do not have to be stopped. */
	bool replaces_node;	 /* An absent node may get a new name or address (J10). */
	bool may_discard_missed; /* `text` may replace a change that no reachable node has (C2). */
	volatile sig_atomic_t interrupted; /* May be set by a signal handler. */

	/* Set by config_txn_prepare(). */
	size_t n;
	struct txn_participant nodes[CONFIG_TXN_NODES_MAX];
	char id[17], hash[17];
	bool discards_missed; /* The commit discards a missed change, and revokes all API tokens. */
	/* Array of {node, line, warning, text, code}, without duplicates across nodes. */
	json_t *problems;
	json_t *affected; /* Groups whose resources change. */
	json_t *running;  /* Affected groups that are not stopped. */
	json_t *fips;	  /* Floating IPs that are removed from groups that keep running. */
	json_t *restart;  /* Reasons why the whole cluster must be stopped for this change. */

	/* Set by config_txn_commit(). */
	bool commit_sent; /* The cluster was told to apply the configuration. */
	/* The daemons were restarted, because the cluster was stopped for the change. */
	bool restarted;

	/* Set after a failure. */
	bool permanent_error; /* A retry would be rejected in the same way. */
	const char *error_id; /* Stable error name, or NULL if a call on `client` failed. */
	struct varlink_client *client; /* Connection of the failed call; may be NULL. */
	char errmsg[CONFIG_TXN_ERRMSG_SIZE];
};

/* On failure, these functions return -errno and fill in the failure fields. */

/*
 * Makes every reachable node validate and store the new configuration. The nodes then reject other
 * configuration changes until config_txn_cleanup(). Fails if the first node has missed a change,
 * which any text that was derived from its configuration would undo.
 */
_must_check_ int config_txn_prepare(struct transaction *t);
/*
 * The dry run of config_txn_prepare(), after which no commit is possible (C11). It ignores `base`.
 */
_must_check_ int config_txn_check(struct transaction *t);
/* Returns true if all nodes already use this configuration. */
bool config_txn_is_noop(const struct transaction *t);
/* Fails if the change requires a stopped cluster and the cluster is running. */
_must_check_ int config_txn_check_restart(struct transaction *t);
/* Applies the configuration and waits until all participants use it. */
_must_check_ int config_txn_commit(struct transaction *t);
/* Makes the nodes discard an uncommitted configuration, and frees the transaction's contents. */
void config_txn_cleanup(struct transaction *t);

/*
 * Returns how many bytes of `text` fit in one message after JSON escaping, which can turn one byte
 * into six.
 */
size_t config_txn_chunk_length(const char *text, size_t n);

#endif
