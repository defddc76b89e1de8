/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SETUP_INTERNAL_H
#define HF_SETUP_INTERNAL_H

/*
 * A cluster of machines that are in none: `holdfast setup` on the first one asks and decides,
 * `holdfast join` on each other one answers and does as it is told. docs/channel.md, Joining.
 */

#include "include/channel.h"
#include "include/cluster.h"
#include "include/ctl.h"
#include "util/cleanup.h"
#include "util/time.h"

#include <net/if.h>
#include <netinet/in.h>

#define SETUP_DIRECTORY	  "/etc/holdfast"
#define SETUP_CONFIG	  "holdfast.conf"
#define SETUP_NEXT	  "holdfast.conf.next" /* with one more node */
#define SETUP_SECRET	  ".secret"	       /* ends the name of a file with a password */
#define SETUP_KEY	  "key"
#define SETUP_PORT	  7411 /* TCP, that of the channel: firewalls have to let it pass anyway */
#define SETUP_PORT_RUNNING	  7413 /* TCP, where a cluster runs, which has that port */
#define SETUP_HEARTBEAT_PORT  7410 /* UDP */
#define SETUP_CODE_US	  (600 * USEC_PER_SEC)
#define SETUP_ERRMSG_SIZE	  640 /* bytes of a sentence that says what is wrong */
#define SETUP_ANSWER_SIZE 256

/* ---- code.c: what a person types; pure ---- */

/* 60 bits, as "k7qm-x2vd-9ahr". */
#define CODE_SIZE 15
void join_code_format(uint64_t random, char ret[CODE_SIZE]);
/* The code as it was written, whatever it was typed like: capital letters, no dashes, l for 1.
 * -EINVAL. */
_must_check_ int join_code_parse(const char *text, char ret[CODE_SIZE]);
/* Takes a while, so that nobody can try all codes in the time that one is valid. */
void join_code_derive_key(const char code[CODE_SIZE], uint8_t ret[PROXY_SECRET_BYTES]);

/* ---- ask.c ---- */

struct setup_options {
	char *const *argv; /* "name=value", ended by a NULL */
	bool interactive;	   /* a person answers on standard input */
};
/* NULL: not given. */
const char *setup_get_option(const struct setup_options *options, const char *name);

struct cluster_plan;
struct setup_prompt {
	const char *option, *text;
	const char *preset; /* without the option; NULL: it is asked for */
	char default_answer[SETUP_ANSWER_SIZE];
	/* -EINVAL: it says what is wrong. */
	int (*parse)(struct cluster_plan *plan, const char *answer, char why[SETUP_ERRMSG_SIZE]);
};
/* By the option, or a person, or the proposal, until it is taken. -errno: and why. */
_must_check_ int prompt_until_valid(const struct setup_options *options, const struct setup_prompt *prompt,
		     struct cluster_plan *plan, char errmsg[SETUP_ERRMSG_SIZE]);
/* A line that is read from the terminal; `hidden`: nobody sees it there. -ENODATA. */
_must_check_ int prompt_read_line(const char *text, bool hidden, char ret[SETUP_ANSWER_SIZE]);

/* ---- machine.c: what a machine is ---- */

#define ADDRESSES_MAX 16
struct machine_address {
	char text[INET6_ADDRSTRLEN];
	uint8_t prefix;
	char interface[IF_NAMESIZE];
	uint16_t shares; /* bit i: on the same device as address i, like a bond and its VLAN */
};

struct bmc {
	char ip[64]; /* "": none */
	char username[64], password[SETUP_ANSWER_SIZE];
	char flags[32];	  /* workarounds that it needs */
	char protocol[8]; /* "redfish", "ipmi", or "" until it is detected */
	/* Of Redfish; "": none. The fingerprint is set only if bmc_detect() fetched the pin. */
	char system[256], pin[64], fingerprint[100];
};

struct machine {
	char name[NAME_SIZE];
	uint8_t n_addresses;
	struct machine_address address[ADDRESSES_MAX];
	struct bmc bmc;
	/* Of one that has joined: the ends of its connection, there and on the first machine. */
	char remote_address[INET6_ADDRSTRLEN], local_address[INET6_ADDRSTRLEN];
	int64_t ahead_us;	 /* and its clock */
	uint8_t link[LINKS_MAX]; /* the address that it has on each link */
};

/* This one; `fresh`: it must be in no cluster. -errno: and why. */
_must_check_ int machine_inspect_local(bool require_unconfigured, struct machine *ret, char errmsg[SETUP_ERRMSG_SIZE]);
/* The address of the default gateway, and the interface that leads to it; "": there is none. */
void machine_find_gateway(char ret[INET6_ADDRSTRLEN], char ret_interface[IF_NAMESIZE]);
bool machine_has_address(const struct machine *machine, const char *address);
json_t *machine_to_json(const struct machine *machine);
_must_check_ int machine_from_json(const json_t *json, struct machine *ret);

/* ---- bmc.c: the device that switches a machine off ---- */

/* By options or a person. -errno: and why. */
_must_check_ int bmc_prompt_settings(const struct setup_options *options, struct bmc *ret, char errmsg[SETUP_ERRMSG_SIZE]);
/*
 * Sets the protocol, unless it was given: Redfish if the BMC offers it, otherwise IPMI. Fetches the
 * pin of a Redfish BMC, unless it was given. Sends no credentials. -EIO, with `why`.
 */
_must_check_ int bmc_detect_protocol(struct bmc *bmc, char errmsg[SETUP_ERRMSG_SIZE]);
/* Shows a certificate that bmc_detect() has fetched, and asks whether to trust it. -ECANCELED. */
_must_check_ int bmc_confirm_certificate(const struct setup_options *options, const struct bmc *bmc, const char *node,
			   char errmsg[SETUP_ERRMSG_SIZE]);
/* Whether this BMC can be used from this machine; finds the workarounds that it needs. */
_must_check_ int bmc_test_access(struct bmc *bmc, char errmsg[SETUP_ERRMSG_SIZE]);
typedef int bmc_step_fn(struct bmc *bmc, char why[SETUP_ERRMSG_SIZE]); /* bmc_detect() or bmc_test() */
bool bmc_is_redfish(const struct bmc *bmc);
const char *bmc_fence_agent_name(const struct bmc *bmc);
json_t *bmc_to_json(const struct bmc *bmc);
_must_check_ int bmc_from_json(const json_t *json, struct bmc *ret);

/* ---- network.c: floating IPs ---- */

/* One in the same network that nobody has, with its prefix. -ENOENT. */
_must_check_ int network_find_free_address(const struct machine_address *local, char ret[SETUP_ANSWER_SIZE]);
/* "10.0.0.100/24", or without the prefix. -EINVAL: it is no address, or somebody has it. */
_must_check_ int network_check_address_free(const char *address, char errmsg[SETUP_ERRMSG_SIZE]);

/* ---- plan.c: the cluster that is made; pure ---- */

struct cluster_plan {
	char cluster[NAME_SIZE];
	char address[SETUP_ANSWER_SIZE]; /* the floating IP; "": none */
	char arbiter[INET6_ADDRSTRLEN];	 /* "": none */
	bool arbiter_is_fast;		 /* answers as often as short times need it */
	bool fence;			 /* by BMCs */
	uint8_t n_nodes, n_links;
	char skipped
		[SETUP_ANSWER_SIZE]; /* why a common network is not used as a link; "": all are */
	struct machine node[NODES_MAX]; /* the first one is this machine */
};
/* Networks that all nodes are in, each by an interface of its own. -ENOENT: there is none. */
_must_check_ int plan_choose_links(struct cluster_plan *plan);
void plan_drop_link(struct cluster_plan *plan, uint8_t link);
const char *plan_get_link_address(const struct cluster_plan *plan, uint8_t node, uint8_t link);
bool plan_is_same_network(const struct machine_address *a, const struct machine_address *b);
/* The detection time of floating IPs with an arbiter that keeps up with it. */
#define PLAN_FAST_DETECTION "240ms" /* with it a pair is back within 430 ms (rule A9) */
/* The text of holdfast.conf. Allocated; NULL: no memory. */
char *plan_format_config(const struct cluster_plan *plan);

/* ---- network.c: heartbeats, before there are any ---- */

struct link_probe {
	char local[INET6_ADDRSTRLEN], remote[INET6_ADDRSTRLEN];
	bool reachable;
};
#define PROBE_US (5 * USEC_PER_SEC)
/* Sends and listens on all links at once; the other side has to do the same. */
void network_probe_links(struct link_probe *probe, uint8_t n, uint64_t cookie);

/* ---- tunnel.c: TLS, by a process that has no rights ---- */

/* Returns our end: first comes "ok", or "error WORD SENTENCE", then what the other side says.
 * `tcp`: a connection of somebody who knows the key, perhaps; or -1: it is made to `to`. -errno. */
int tunnel_main(void);
_must_check_ int tunnel_spawn(int tcp, const struct sockaddr_storage *to,
			     const uint8_t key[PROXY_SECRET_BYTES], pid_t *ret_pid);

/* ---- door.c: where other machines come in, and how they are spoken to ---- */

struct join_connection {
	struct varlink_client *client;
	char remote_address[INET6_ADDRSTRLEN], local_address[INET6_ADDRSTRLEN];
};

/* Prints the command for `who`, and waits. */
_must_check_ int join_invite_machine(const char *target, const char *address, uint16_t port,
			     struct join_connection *ret, char errmsg[SETUP_ERRMSG_SIZE]);
_must_check_ int join_call_machine(struct varlink_client *client, const char *method, json_t *parameters,
			   json_t **ret);
/* Says in `why` what a call to `name` came to. Returns r. */
int join_format_call_error(const struct varlink_client *client, const char *name, int r, char errmsg[SETUP_ERRMSG_SIZE]);
void join_reject_machine(struct varlink_client *client, const char *errmsg);
/* Has a visitor say what machine it is, and checks what is asked of any that comes to `self`.
 * `about`: the parameters of Describe, taken over. */
_must_check_ int join_fetch_machine_info(const struct join_connection *joiner, json_t *parameters,
			       const struct machine *self, struct machine *ret,
			       char errmsg[SETUP_ERRMSG_SIZE]);

/* ---- install.c ---- */

/* A name that another machine may give to a file here: key, configuration, and passwords. */
bool install_is_allowed_file(const char *name);
/* Files below /etc/holdfast, by name: all of them, or none. What was there is kept beside them. */
_must_check_ int install_files(const json_t *files, char errmsg[SETUP_ERRMSG_SIZE]);
void install_undo_files(const json_t *files);
/* Lets heartbeats through a firewall that has a service for them. */
void install_firewall_service(const struct setup_options *options);
/* Starts holdfastd, now and at each boot. -errno: and why. */
_must_check_ int install_start_service(char errmsg[SETUP_ERRMSG_SIZE]);

/* ---- host.c, guest.c, replace.c: the commands; the exit code ---- */

#define SETUP_INTERFACE "io.holdfast.Join."
int setup_main(const struct setup_options *options);
int join_main(const struct setup_options *options);
int node_replace_main(const struct setup_options *options);
int node_add_main(const struct setup_options *options);

#endif
