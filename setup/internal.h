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

#define SETUP_FOLDER	  "/etc/holdfast"
#define SETUP_CONFIG	  "holdfast.conf"
#define SETUP_NEXT	  "holdfast.conf.next" /* with one more node */
#define SETUP_SECRET	  ".secret"	       /* ends the name of a file with a password */
#define SETUP_KEY	  "key"
#define SETUP_PORT	  7411 /* TCP, that of the channel: firewalls have to let it pass anyway */
#define SETUP_AGAIN	  7413 /* TCP, where a cluster runs, which has that port */
#define SETUP_HEARTBEATS  7410 /* UDP */
#define SETUP_CODE_US	  (600 * USEC_PER_SEC)
#define SETUP_WHY	  640 /* bytes of a sentence that says what is wrong */
#define SETUP_ANSWER_SIZE 256

/* ---- code.c: what a person types; pure ---- */

/* 60 bits, as "k7qm-x2vd-9ahr". */
#define CODE_SIZE 15
void code_write(uint64_t random, char ret[CODE_SIZE]);
/* The code as it was written, whatever it was typed like: capital letters, no dashes, l for 1.
 * -EINVAL. */
_must_check_ int code_read(const char *text, char ret[CODE_SIZE]);
/* Takes a while, so that nobody can try all codes in the time that one is valid. */
void code_key(const char code[CODE_SIZE], uint8_t ret[CHANNEL_SECRET_BYTES]);

/* ---- ask.c ---- */

struct options {
	char *const *argv; /* "name=value", ended by a NULL */
	bool asks;	   /* a person answers on standard input */
};
/* NULL: not given. */
const char *options_value(const struct options *options, const char *name);

struct plan;
struct question {
	const char *option, *text;
	const char *given; /* without the option; NULL: it is asked for */
	char proposal[SETUP_ANSWER_SIZE];
	/* -EINVAL: it says what is wrong. */
	int (*take)(struct plan *plan, const char *answer, char why[SETUP_WHY]);
};
/* By the option, or a person, or the proposal, until it is taken. -errno: and why. */
_must_check_ int ask(const struct options *options, const struct question *question,
		     struct plan *plan, char why[SETUP_WHY]);
/* A line that is read from the terminal; `hidden`: nobody sees it there. -ENODATA. */
_must_check_ int ask_line(const char *text, bool hidden, char ret[SETUP_ANSWER_SIZE]);

/* ---- machine.c: what a machine is ---- */

#define ADDRESSES_MAX 16
struct own_address {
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
	struct own_address address[ADDRESSES_MAX];
	struct bmc bmc;
	/* Of one that has joined: the ends of its connection, there and on the first machine. */
	char there[INET6_ADDRSTRLEN], here[INET6_ADDRSTRLEN];
	int64_t ahead_us;	 /* and its clock */
	uint8_t link[LINKS_MAX]; /* the address that it has on each link */
};

/* This one; `fresh`: it must be in no cluster. -errno: and why. */
_must_check_ int machine_look(bool fresh, struct machine *ret, char why[SETUP_WHY]);
/* The address of the default gateway, and the interface that leads to it; "": there is none. */
void machine_gateway(char ret[INET6_ADDRSTRLEN], char ret_interface[IF_NAMESIZE]);
bool machine_has(const struct machine *machine, const char *address);
json_t *machine_print(const struct machine *machine);
_must_check_ int machine_parse(const json_t *json, struct machine *ret);

/* ---- bmc.c: the device that switches a machine off ---- */

/* By options or a person. -errno: and why. */
_must_check_ int bmc_ask(const struct options *options, struct bmc *ret, char why[SETUP_WHY]);
/*
 * Sets the protocol, unless it was given: Redfish if the BMC offers it, otherwise IPMI. Fetches the
 * pin of a Redfish BMC, unless it was given. Sends no credentials. -EIO, with `why`.
 */
_must_check_ int bmc_detect(struct bmc *bmc, char why[SETUP_WHY]);
/* Shows a certificate that bmc_detect() has fetched, and asks whether to trust it. -ECANCELED. */
_must_check_ int bmc_trust(const struct options *options, const struct bmc *bmc, const char *node,
			   char why[SETUP_WHY]);
/* Whether this BMC can be used from this machine; finds the workarounds that it needs. */
_must_check_ int bmc_test(struct bmc *bmc, char why[SETUP_WHY]);
typedef int bmc_step_fn(struct bmc *bmc, char why[SETUP_WHY]); /* bmc_detect() or bmc_test() */
bool bmc_is_redfish(const struct bmc *bmc);
const char *bmc_agent(const struct bmc *bmc);
json_t *bmc_print(const struct bmc *bmc);
_must_check_ int bmc_parse(const json_t *json, struct bmc *ret);

/* ---- network.c: floating IPs ---- */

/* One in the same network that nobody has, with its prefix. -ENOENT. */
_must_check_ int vacant_find(const struct own_address *own, char ret[SETUP_ANSWER_SIZE]);
/* "10.0.0.100/24", or without the prefix. -EINVAL: it is no address, or somebody has it. */
_must_check_ int vacant_check(const char *address, char why[SETUP_WHY]);

/* ---- plan.c: the cluster that is made; pure ---- */

struct plan {
	char cluster[NAME_SIZE];
	char address[SETUP_ANSWER_SIZE]; /* the floating IP; "": none */
	char arbiter[INET6_ADDRSTRLEN];	 /* "": none */
	bool arbiter_is_quick;		 /* answers as often as short times need it */
	bool fence;			 /* by BMCs */
	uint8_t n_nodes, n_links;
	char skipped
		[SETUP_ANSWER_SIZE]; /* why a common network is not used as a link; "": all are */
	struct machine node[NODES_MAX]; /* the first one is this machine */
};
/* Networks that all nodes are in, each by an interface of its own. -ENOENT: there is none. */
_must_check_ int plan_links(struct plan *plan);
void plan_drop_link(struct plan *plan, uint8_t link);
const char *plan_link(const struct plan *plan, uint8_t node, uint8_t link);
bool plan_same_network(const struct own_address *a, const struct own_address *b);
/* The detection time of floating IPs with an arbiter that keeps up with it. */
#define PLAN_QUICK "240ms" /* with it a pair is back within 430 ms (rule A9) */
/* The text of holdfast.conf. Allocated; NULL: no memory. */
char *plan_print(const struct plan *plan);

/* ---- network.c: heartbeats, before there are any ---- */

struct trial {
	char here[INET6_ADDRSTRLEN], there[INET6_ADDRSTRLEN];
	bool heard;
};
#define PROBE_US (5 * USEC_PER_SEC)
/* Sends and listens on all links at once; the other side has to do the same. */
void network_probe(struct trial *probe, uint8_t n, uint64_t cookie);

/* ---- tunnel.c: TLS, by a process that has no rights ---- */

/* Returns our end: first comes "ok", or "error WORD SENTENCE", then what the other side says.
 * `tcp`: a connection of somebody who knows the key, perhaps; or -1: it is made to `to`. -errno. */
int tunnel_main(void);
_must_check_ int tunnel_open(int tcp, const struct sockaddr_storage *to,
			     const uint8_t key[CHANNEL_SECRET_BYTES], pid_t *ret_pid);

/* ---- door.c: where other machines come in, and how they are spoken to ---- */

struct visitor {
	struct ctl_client *client;
	char there[INET6_ADDRSTRLEN], here[INET6_ADDRSTRLEN];
};

/* Prints the command for `who`, and waits. */
_must_check_ int door_invite(const char *who, const char *address, uint16_t port,
			     struct visitor *ret, char why[SETUP_WHY]);
_must_check_ int door_call(struct ctl_client *client, const char *method, json_t *parameters,
			   json_t **ret);
/* Says in `why` what a call to `name` came to. Returns r. */
int door_failed(const struct ctl_client *client, const char *name, int r, char why[SETUP_WHY]);
void door_turn_away(struct ctl_client *client, const char *why);
/* Has a visitor say what machine it is, and checks what is asked of any that comes to `self`.
 * `about`: the parameters of Describe, taken over. */
_must_check_ int door_describe(const struct visitor *visitor, json_t *about,
			       const struct machine *self, struct machine *ret,
			       char why[SETUP_WHY]);

/* ---- install.c ---- */

/* A name that another machine may give to a file here: key, configuration, and passwords. */
bool install_takes(const char *name);
/* Files below /etc/holdfast, by name: all of them, or none. What was there is kept beside them. */
_must_check_ int install_files(const json_t *files, char why[SETUP_WHY]);
void install_undo(const json_t *files);
/* Lets heartbeats through a firewall that has a service for them. */
void install_firewall(const struct options *options);
/* Starts holdfastd, now and at each boot. -errno: and why. */
_must_check_ int install_start(char why[SETUP_WHY]);

/* ---- host.c, guest.c, replace.c: the commands; the exit code ---- */

#define SETUP_INTERFACE "io.holdfast.Join."
int setup_main(const struct options *options);
int join_main(const struct options *options);
int replace_main(const struct options *options);
int add_main(const struct options *options);

#endif
