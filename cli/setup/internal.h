/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_SETUP_INTERNAL_H
#define HF_CLI_SETUP_INTERNAL_H

/*
 * Creates a cluster from machines that do not belong to a cluster yet. `holdfast setup` runs on the
 * first machine, prompts the user and makes the decisions. `holdfast join` runs on each other
 * machine and executes the first machine's requests. See docs/design/channel.md, Joining.
 */

#include "include/ipc/proxy.h"
#include "include/cluster.h"
#include "include/fence.h"
#include "include/varlink.h"
#include "lib/util/cleanup.h"
#include "lib/util/time.h"

#include <net/if.h>
#include <netinet/in.h>

#define SETUP_DIRECTORY "/etc/holdfast"
#define SETUP_CONFIG	"holdfast.conf"
#define SETUP_SECRET	".secret" /* Suffix of password files. */
#define SETUP_KEY	"key"
/* TCP port for joining. It is the TLS proxy's port, which firewalls must allow anyway. */
#define SETUP_PORT 7411
/* TCP port for joining a running cluster, whose proxy already occupies SETUP_PORT. */
#define SETUP_PORT_RUNNING    7413
#define SETUP_HEARTBEAT_PORT  7410 /* UDP port for heartbeats. */
#define SETUP_CODE_US	      (600 * USEC_PER_SEC)
#define SETUP_ERRMSG_SIZE     640 /* Size of an error message buffer. */
#define SETUP_ANSWER_SIZE     256
#define WITNESS_KEY_TEXT_SIZE 65 /* 64 hexadecimal digits and the NUL */
#define WITNESS_ID_TEXT_SIZE  64 /* for the id under which holdfast-witness knows a cluster */

/* ---- The join code that the user types (no I/O) ---- */

/* Buffer size for a join code, which has 60 random bits and is written like "k7qm-x2vd-9ahr". */
#define CODE_SIZE 15
void join_code_format(uint64_t random, char ret[CODE_SIZE]);
/*
 * Normalizes a join code that the user has typed. Capital letters, missing dashes and the letter l
 * in place of the digit 1 are accepted. Returns 0 or -EINVAL.
 */
_must_check_ int join_code_parse(const char *text, char ret[CODE_SIZE]);
/*
 * Derives the secret for the TLS connection from a join code. This is deliberately slow, so that an
 * attacker cannot try all codes during the time in which a code is valid.
 */
void join_code_derive_key(const char code[CODE_SIZE], uint8_t ret[PROXY_SECRET_BYTES]);

/* ---- prompt.c ---- */

struct setup_options {
	char *const *argv; /* NULL-terminated list of "name=value". */
	bool interactive;  /* Prompts can be answered on standard input. */
};
/* Returns the value of the option `name`, or NULL if it was not given. */
const char *setup_get_option(const struct setup_options *options, const char *name);

struct cluster_plan;
struct setup_prompt {
	const char *option, *text;
	const char *preset; /* Answer to use if the option is absent; NULL to prompt. */
	char default_answer[SETUP_ANSWER_SIZE];
	/* Validates and stores the answer. Returns -EINVAL with a message if it is invalid. */
	int (*parse)(struct cluster_plan *plan, const char *answer, char why[SETUP_ERRMSG_SIZE]);
};
/*
 * Obtains the answer to a prompt from its command-line option, from the user or from the default.
 * An interactive user is asked again until the answer is valid. Returns 0, or -errno with a message
 * in `errmsg`.
 */
_must_check_ int prompt_until_valid(const struct setup_options *options,
				    const struct setup_prompt *prompt, struct cluster_plan *plan,
				    char errmsg[SETUP_ERRMSG_SIZE]);
/* Asks a question that ends in [Y/n] or [y/N]. Without a terminal, the answer is `usual`. */
bool prompt_confirm(const struct setup_options *options, const char *question, bool usual);
/*
 * Reads a line from the terminal, without echo if `hidden` is set. Returns -ENODATA at end of
 * input.
 */
_must_check_ int prompt_read_line(const char *text, bool hidden, char ret[SETUP_ANSWER_SIZE]);

/* ---- Description of a machine ---- */

#define ADDRESSES_MAX 16
struct machine_address {
	char text[INET6_ADDRSTRLEN];
	uint8_t prefix;
	char interface[IF_NAMESIZE];
	/*
	 * Bit i is set if this address and the machine's address i share a network device, for
	 * example a bond and a VLAN on that bond.
	 */
	uint16_t shares;
};

struct bmc {
	char ip[64]; /* Empty if there is no BMC. */
	char username[64], password[SETUP_ANSWER_SIZE];
	char flags[32];	  /* IPMI workaround_flags for the fence agent, or "". */
	char protocol[8]; /* "redfish", "ipmi", or "" until it is detected */
	/*
	 * For Redfish only: the path of the system, the pinned public key and the certificate's
	 * fingerprint. Each is empty if unset. The fingerprint is set only if bmc_detect_protocol()
	 * fetched the public key.
	 */
	char system[256], pin[64], fingerprint[100];
	char uuid[80], serial[80]; /* of its machine, as bmc_test_access() has read them; or "" */
	bool ignores_identity;	   /* The user vouches for it, although these differ. */
};

struct machine {
	char name[NAME_SIZE];
	bool witness; /* The machine will only vote, and gets a ticket instead of the files. */
	uint8_t n_addresses;
	struct machine_address address[ADDRESSES_MAX];
	struct bmc bmc;
	/* protection_inspect_machine() fills in these three. */
	bool is_physical, has_watchdog;
	struct fence_identity identity;
	/*
	 * The two ends of this machine's join connection, as seen by the machine that runs
	 * `holdfast setup`.
	 */
	char remote_address[INET6_ADDRSTRLEN], local_address[INET6_ADDRSTRLEN];
	int64_t ahead_us; /* How far the machine's clock is ahead of the local clock. */
	/* For each heartbeat link, the index into `address` of the address that the link uses. */
	uint8_t link[LINKS_MAX];
#define LINK_ABSENT UINT8_MAX /* A witness lacks the link. */
};

/*
 * Collects the name and addresses of the local machine. If `require_unconfigured` is set, fails if
 * the machine already belongs to a cluster. Returns 0, or -errno with a message.
 */
_must_check_ int machine_inspect_local(bool require_unconfigured, struct machine *ret,
				       char errmsg[SETUP_ERRMSG_SIZE]);
/* Collects only the addresses. Returns 0 or -errno. */
_must_check_ int machine_collect_addresses(struct machine *machine);
/* Finds the default gateway and its interface. Both are empty if there is none. */
void machine_find_gateway(char ret[INET6_ADDRSTRLEN], char ret_interface[IF_NAMESIZE]);
bool machine_has_address(const struct machine *machine, const char *address);
json_t *machine_to_json(const struct machine *machine);
_must_check_ int machine_from_json(const json_t *json, struct machine *ret);

/* ---- The BMC, which can power off a machine ---- */

/* Reads the BMC's settings from options or prompts. Returns 0, or -errno with a message. */
_must_check_ int bmc_prompt_settings(const struct setup_options *options, struct bmc *ret,
				     char errmsg[SETUP_ERRMSG_SIZE]);
/*
 * Detects the BMC's protocol, unless the user has specified one. Redfish is preferred to IPMI. For
 * Redfish, this function also fetches the BMC's public key for pinning, unless the user has
 * supplied a key. No credentials are sent. Returns 0, or -EIO with a message.
 */
_must_check_ int bmc_detect_protocol(struct bmc *bmc, char errmsg[SETUP_ERRMSG_SIZE]);
/*
 * Shows a certificate that bmc_detect_protocol() has fetched, and asks whether to trust it. Returns
 * -ECANCELED if the user declines.
 */
_must_check_ int bmc_confirm_certificate(const struct setup_options *options, const struct bmc *bmc,
					 const char *node, char errmsg[SETUP_ERRMSG_SIZE]);
/* Tests that the BMC can be used from this machine, and reads the identity of its machine. */
_must_check_ int bmc_test_access(struct bmc *bmc, char errmsg[SETUP_ERRMSG_SIZE]);
/* The type of bmc_detect_protocol() and bmc_test_access(). */
typedef int bmc_step_fn(struct bmc *bmc, char why[SETUP_ERRMSG_SIZE]);
bool bmc_is_redfish(const struct bmc *bmc);
const char *bmc_fence_agent_name(const struct bmc *bmc);
json_t *bmc_to_json(const struct bmc *bmc);
_must_check_ int bmc_from_json(const json_t *json, struct bmc *ret);

/* ---- network.c: floating IPs ---- */

/*
 * Finds an unused IP address in the network of `local`, and writes it to `ret` with the prefix
 * length. Returns 0 or -ENOENT.
 */
_must_check_ int network_find_free_address(const struct machine_address *local,
					   char ret[SETUP_ANSWER_SIZE]);
/*
 * Checks that an address such as "10.0.0.100/24" can serve as a floating IP; the prefix length is
 * optional. Returns -EINVAL if it is malformed or in use.
 */
_must_check_ int network_check_address_free(const char *address, char errmsg[SETUP_ERRMSG_SIZE]);

/* ---- The plan of the new cluster (no I/O) ---- */

struct cluster_plan {
	char cluster[NAME_SIZE];
	char address[SETUP_ANSWER_SIZE]; /* The floating IP, or "" if there is none. */
	char arbiter[INET6_ADDRSTRLEN];	 /* The arbiter's address, or "" if there is none. */
	bool arbiter_is_fast; /* The arbiter replies fast enough for a short detection time. */
	bool fence;	      /* Nodes are fenced through their BMCs. */
	char watchdog[SETUP_ANSWER_SIZE]; /* The device on every node, or "" if there is none. */
	uint8_t n_nodes, n_links;
	char skipped
		/*
		 * Explains why a network that all nodes share is not used for heartbeats; empty if
		 * all such networks are used.
		 */
		[SETUP_ANSWER_SIZE];
	char witness_key[WITNESS_KEY_TEXT_SIZE]; /* used only if a node is a witness */
	struct machine node[NODES_MAX];		 /* node[0] is the local machine. */
};
/*
 * Chooses the heartbeat links from the networks that all nodes share, such that each link has its
 * own interface. A witness needs only the first. Returns -ENOENT if the nodes share no network.
 */
_must_check_ int plan_choose_links(struct cluster_plan *plan);
void plan_drop_link(struct cluster_plan *plan, uint8_t link);
/* Returns "" for a link that a witness lacks. */
const char *plan_get_link_address(const struct cluster_plan *plan, uint8_t node, uint8_t link);
bool plan_is_same_network(const struct machine_address *a, const struct machine_address *b);
/*
 * The detection_time that setup configures if the arbiter answers frequent pings reliably. With
 * this value, a floating IP in a two-node cluster fails over within 430 ms (A9).
 */
#define PLAN_FAST_DETECTION "240ms"
/* Returns whether every takeover waits for fencing, because an expired lease proves nothing. */
bool plan_takes_over_by_fencing(const struct cluster_plan *plan);
/* Returns the text of holdfast.conf, which the caller frees, or NULL if out of memory. */
char *plan_format_config(const struct cluster_plan *plan);

/* ---- protection.c: watchdogs, and what fencing needs and costs ---- */

#define SETUP_WATCHDOG "/dev/watchdog"
/*
 * Finds out whether this machine is physical, its identity, and whether it has a usable watchdog.
 * `watchdog` is the value of --watchdog on the first machine, or NULL. Returns 0, or -EINVAL with a
 * message.
 */
_must_check_ int protection_inspect_machine(const struct setup_options *options,
					    const char *watchdog, struct machine *machine,
					    char errmsg[SETUP_ERRMSG_SIZE]);
/* Compares the BMC of `node` with the machines, and asks the user if that leaves a doubt (X44). */
_must_check_ int protection_settle_identity(const struct setup_options *options,
					    struct cluster_plan *plan, uint8_t node,
					    char errmsg[SETUP_ERRMSG_SIZE]);
/* Sets plan->watchdog. Fails with a message only if --watchdog names an unusable device. */
_must_check_ int protection_choose_watchdog(const struct setup_options *options,
					    struct cluster_plan *plan,
					    char errmsg[SETUP_ERRMSG_SIZE]);
/* Prints how many seconds each of the plan's protections adds to which fault. */
void protection_print_costs(const struct cluster_plan *plan);

/* ---- Testing the heartbeat links before the cluster exists ---- */

struct link_probe {
	char local[INET6_ADDRSTRLEN], remote[INET6_ADDRSTRLEN];
	bool reachable;
};
#define PROBE_US (5 * USEC_PER_SEC)
/*
 * Tests all `n` links at once by exchanging probe datagrams, and sets `reachable` for each working
 * link. The other machine must call this function at the same time.
 */
void network_probe_links(struct link_probe *probe, uint8_t n, uint64_t cookie);

/* ---- The paths between a new witness and a running cluster ---- */

struct config;
struct varlink_client;

struct witness_survey {
	const struct config *config; /* of the running cluster */
	const struct machine *machine;
	struct varlink_client *client; /* the connection to `machine` */
	uint8_t replaced;	       /* the witness whose links it takes over, or NODE_NONE */
};

/* The worst figures among the paths from the witness to the nodes. */
struct witness_link {
	char address[INET6_ADDRSTRLEN]; /* of the witness; empty if it lacks the link */
	unsigned int loss_percent;	/* of round trips */
	uint64_t round_trip_us;		/* 90th percentile */
};

/* Serves the request MeasurePath on the witness, which takes up to two seconds. */
json_t *witness_measure_path(const json_t *parameters);
/* Has the machine measure each link. Returns -errno with a message unless one link is usable. */
_must_check_ int witness_find_links(const struct witness_survey *survey,
				    struct witness_link ret[LINKS_MAX],
				    char errmsg[SETUP_ERRMSG_SIZE]);
/*
 * Compares the links with the timers of `config`, which includes the witness `name`. Returns -ETIME
 * with a message if all are too slow, and logs a warning if they lose too many packets.
 */
_must_check_ int witness_check_timing(const struct config *config,
				      const struct witness_link links[LINKS_MAX], const char *name,
				      char errmsg[SETUP_ERRMSG_SIZE]);

/* ---- witness_ticket.c: what a witness gets instead of the files ---- */

struct new_witness {
	const char *name;
	struct varlink_client *client; /* the connection to its machine */
	const char *config_text;       /* the configuration that includes the witness */
	const char *local_name;	       /* this machine's node in that configuration */
};

/* These return 0, or -errno with a message. */
_must_check_ int witness_generate_key(char ret[WITNESS_KEY_TEXT_SIZE],
				      char errmsg[SETUP_ERRMSG_SIZE]);
/* Checks that the witness's service answers heartbeats from this machine on at least one link. */
_must_check_ int witness_test_service(const struct new_witness *witness,
				      char errmsg[SETUP_ERRMSG_SIZE]);
/* The witness votes from this call on. It drops the ticket again unless Start follows. */
_must_check_ int witness_hand_over_ticket(const struct new_witness *witness,
					  char errmsg[SETUP_ERRMSG_SIZE]);

/* ---- authority.c ---- */

/*
 * Returns the text of a new authority's file as a JSON string, or NULL. The authority covers the
 * nodes and floating IPs of `config`, and the networks of `machines`. `ret_names` may be NULL.
 */
json_t *authority_generate(const struct config *config, const struct machine *machines, size_t n,
			   json_t **ret_names);

/* ---- TLS in an unprivileged process ---- */

int tunnel_main(void);
/*
 * Starts the TLS tunnel process and returns our end of a socket connected to it, or
 * -errno. On that socket, the process first sends the line "ok" or "error ID MESSAGE", and then
 * relays the peer's data. `tcp` is an accepted connection that is not yet authenticated, or -1 to
 * connect to the address `to`.
 */
_must_check_ int tunnel_spawn(int tcp, const struct sockaddr_storage *to,
			      const uint8_t key[PROXY_SECRET_BYTES], pid_t *ret_pid);

/* ---- Accepting joining machines and calling them ---- */

struct join_connection {
	struct varlink_client *client;
	char remote_address[INET6_ADDRSTRLEN], local_address[INET6_ADDRSTRLEN];
};

struct invitation {
	const char *target; /* describes the machine to the administrator */
	const char *address;
	uint16_t port;
	bool witness; /* The command has the option --witness. */
};

/* Prints the join command to be run on the invited machine, and waits for that machine. */
_must_check_ int join_invite_machine(const struct invitation *invitation,
				     struct join_connection *ret, char errmsg[SETUP_ERRMSG_SIZE]);
_must_check_ int join_call_machine(struct varlink_client *client, const char *method,
				   json_t *parameters, json_t **ret);
/*
 * Writes a message to `errmsg` for the error `r` of a failed call to the machine `name`, and
 * returns `r`.
 */
int join_format_call_error(const struct varlink_client *client, const char *name, int r,
			   char errmsg[SETUP_ERRMSG_SIZE]);
void join_reject_machine(struct varlink_client *client, const char *errmsg);
/*
 * Calls the Describe method of a joining machine, stores the description in *ret, and runs the
 * checks that every joining machine must pass. Takes ownership of `parameters`, which are passed to
 * Describe.
 */
_must_check_ int join_fetch_machine_info(const struct join_connection *joiner, json_t *parameters,
					 const struct machine *self, struct machine *ret,
					 char errmsg[SETUP_ERRMSG_SIZE]);

/* ---- install.c ---- */

/*
 * Returns whether another machine may write a file of this name to /etc/holdfast. Only the cluster
 * key, the configuration and password files are allowed.
 */
bool install_is_allowed_file_name(const char *name);
/*
 * Writes the files to /etc/holdfast, either all or none. Previous versions are kept next to them.
 */
_must_check_ int install_files(const json_t *files, char errmsg[SETUP_ERRMSG_SIZE]);
void install_undo_files(const json_t *files);
/* If firewalld is running, enables its service for Holdfast in each zone of the machine. */
void install_firewall_service(const struct setup_options *options, const struct machine *machine);
/* Enables and starts holdfastd. Returns 0, or -errno with a message. */
_must_check_ int install_start_service(char errmsg[SETUP_ERRMSG_SIZE]);
/* Stops and disables holdfastd. */
void install_stop_service(void);
/*
 * Starts holdfast-witness, and makes it serve the cluster of `ticket`. Returns 0 and the
 * cluster's id, or -errno with a message. The id is empty if the witness had that ticket before.
 */
_must_check_ int install_add_ticket(const char *ticket, char ret_id[WITNESS_ID_TEXT_SIZE],
				    char errmsg[SETUP_ERRMSG_SIZE]);
void install_remove_ticket(const char *id);

/* ---- The commands; each returns the exit code ---- */

#define SETUP_INTERFACE "io.holdfast.Join."
int setup_main(const struct setup_options *options);
int join_main(const struct setup_options *options);
int node_replace_main(const struct setup_options *options);
int node_add_main(const struct setup_options *options);
int authority_renew_main(const struct setup_options *options);
int witness_ticket_main(const struct setup_options *options);

#endif
