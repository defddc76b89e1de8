/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SITE_H
#define HF_SITE_H

/*
 * Other clusters, called sites: the keys that pair two of them, which of them has a pair of volumes
 * in use, and `holdfast-site`, the process that connects them. Rules Y of docs/volumes.md.
 */

#include "include/channel.h"
#include "include/hb.h"

#define SITES_MAX	   4 /* others */
#define SITE_PROGRAM	   "holdfast-site"
#define SITE_PORT	   7412
#define SITE_SECRET_BYTES  32
#define SITE_UUID_SIZE	   37
#define SITE_ENDPOINT_SIZE	   56 /* an address with a port */
#define SITE_ADDRESSES_MAX LINKS_MAX
#define SITE_KEY_VALID_S   (24 * 3600)

/* ---- keys and secrets; pure (rules Y1 and Y2) ---- */

/* A random number of version 4, as text. */
void site_format_uuid(const uint8_t random[16], char ret[SITE_UUID_SIZE]);
/* Whether a text is a UUID, in lower case. */
bool site_is_valid_uuid(const char *text);

/* "192.0.2.10", "2001:db8::1", with a port "192.0.2.10:7500", "[2001:db8::1]:7500". -EINVAL. */
_must_check_ int site_parse_endpoint(const char *text, struct sockaddr_storage *ret);
/* The port is left out if it is SITE_PORT. */
void site_format_endpoint(const char *address, uint16_t port, char ret[SITE_ENDPOINT_SIZE]);

/* What is printed at one site and used at the other one. */
struct site_key {
	uint32_t id;		       /* of the other site, where the key was made */
	char uuid[SITE_UUID_SIZE];     /* of the pair of sites */
	char cluster[SITE_UUID_SIZE];  /* that made it */
	char name[NAME_SIZE];	       /* of that cluster */
	char address[SITE_ENDPOINT_SIZE]; /* where it answers; the port only if it is another one */
	char password[17];
	char username[27]; /* follows from all of the above: so it shows what is damaged */
};
/* Fills password and username. The key does not tell the seed, which is all that has to be kept. */
void site_key_derive_credentials(struct site_key *key, const uint8_t seed[SITE_SECRET_BYTES]);
/* What the username has to be. */
void site_key_derive_username(const struct site_key *key, char ret[sizeof key->username]);
/* Allocated; NULL: no memory. */
char *site_key_format(const struct site_key *key);
/* -EINVAL: damaged; -EBADMSG: a whole key of another kind. */
_must_check_ int site_key_parse(const char *text, struct site_key *ret);

/* The key for a pair of volumes. Its uuid is the secret: other sites are told of the pair only when
 * they have shown that they have it. */
struct pair_key {
	char address[SITE_ENDPOINT_SIZE];
	uint32_t volume;
	char name[NAME_SIZE]; /* of that volume */
	char uuid[SITE_UUID_SIZE];
};
char *pair_key_format(const struct pair_key *key);
_must_check_ int pair_key_parse(const char *text, struct pair_key *ret);

/* What two sites have in common when one has the other's key. */
void site_derive_bootstrap_secret(const struct site_key *key, uint8_t ret[SITE_SECRET_BYTES]);
/* What the two sites have in common after that first secret. It begins with `tag`, a random number
 * that is no secret: whoever else has used the key has got another one. */
#define SITE_TAG_BYTES 8
void site_derive_secret(const uint8_t seed[SITE_SECRET_BYTES], const uint8_t tag[SITE_TAG_BYTES],
		 uint8_t ret[SITE_SECRET_BYTES]);

/* A secret as it stands in the configuration, readable with the cluster key alone. */
#define SITE_ENCRYPTED_SIZE 138
void site_encrypt_secret(const struct hb_keys *keys, const uint8_t random[16],
	       const uint8_t secret[SITE_SECRET_BYTES], char ret[SITE_ENCRYPTED_SIZE]);
/* 0; 1: with a key that is going to be forgotten, so it is to be sealed anew; -EINVAL: damaged, or
 * sealed with another key. */
_must_check_ int site_decrypt_secret(const struct hb_keys *keys, const char *text,
			     uint8_t ret[SITE_SECRET_BYTES]);

/* ---- which site has a pair of volumes in use; pure (rules Y5 to Y7) ---- */

/* Numbers grow each time that somebody is made the source: the newest counts, wherever it is. */
struct pair_term {
	uint64_t number;
	bool source; /* it names the site that says it */
	bool overrides;   /* a person said that the other site's data may be thrown away for it */
};

/* What this site has on its disks, and sees. Nothing is decided before all of it is known. */
struct pair_local_state {
	struct pair_term term;
	bool leaving; /* on disk: it is to be given to the other one */
	bool stopped; /* nothing uses the volume here, and the other one has all of it */
	bool diverged;   /* written, or may be, since both were the same */
};

/* What the other site says. It may have said it some time ago. */
struct pair_remote_state {
	struct pair_term term;
	bool eligible;  /* could have the volume in use */
	bool wants_source; /* was told to take it, in good order */
	bool diverged;
	bool resigns; /* of a split: was told that our data are kept */
};

/* What is to be written next. All of it is one change, on the disks of the cluster or not done. */
enum pair_step {
	PAIR_IDLE,  /* nothing */
	PAIR_PROMOTE,  /* their term: it names us, and they have stopped */
	PAIR_YIELD, /* their term: they have taken over, and we have written nothing since */
	PAIR_LEAVE, /* leaving: what uses it here has to stop */
	PAIR_CANCEL_LEAVE,  /* not leaving any more: it cannot be given now */
	PAIR_HAND_OVER,  /* the next term, which names them; not leaving any more */
	PAIR_RESOLVE_SPLIT,  /* a term of our own, which ends a split */
	PAIR_SPLIT, /* nothing: both were written. A person decides which data are kept */
	PAIR_STEP_COUNT_
};
enum pair_step pair_next_step(const struct pair_local_state *local, const struct pair_remote_state *remote);
/* Writes that step to `own`. */
void pair_apply_step(struct pair_local_state *local, const struct pair_remote_state *remote, enum pair_step step);
/* A person makes this site the source, without the other one (Y7) or, with `over`, to end a split:
 * then the data of the other one are thrown away. `theirs`: what was heard last, or NULL. */
void pair_force_source(struct pair_local_state *local, const struct pair_remote_state *remote, bool overrides);
/* May the data of the source be copied over those of the target? */
bool pair_may_resync(const struct pair_local_state *local, const struct pair_remote_state *remote);
/* May it be used here? `asked`: the other site was heard since this cluster began to run, or was
 * waited for long enough. */
static inline bool pair_may_serve(const struct pair_local_state *own, bool peer_checked)
{
	return own->term.source && !own->leaving && peer_checked;
}

/* ---- the process ---- */

/* The origin (CTL Lower) of those of its processes that ask what is to be said. */
#define SITE_SYNC_ORIGIN "talk"

enum site_state {
	SITE_OFFERED, /* our key is not used yet: `secret` is its seed */
	SITE_USING,   /* we are using theirs, and have no secret yet */
	SITE_PAIRED
};

struct site_link {
	uint32_t id; /* by which the agent knows it */
	char uuid[SITE_UUID_SIZE];
	uint8_t state;	/* enum site_state */
	bool made_here; /* the key was made at this site */
	uint8_t n_addresses;
	struct sockaddr_storage address[SITE_ADDRESSES_MAX]; /* with ports */
	uint8_t secret[SITE_SECRET_BYTES];
	uint8_t bootstrap_secret[SITE_SECRET_BYTES]; /* of a key that is offered or used */
};

/* A pair of volumes whose data this node sends or takes (rule Y3). */
#define SITE_VOLUMES_MAX 64
struct site_volume {
	uint32_t id;		   /* of the volume here, by which the agent knows it; 0: free */
	char uuid[SITE_UUID_SIZE]; /* of the pair */
	uint8_t site;		   /* index */
	uint32_t loopback;	   /* of DRBD and us, in the order of this host */
	uint16_t port;		   /* where DRBD listens */
	uint16_t proxy_port;	   /* where it connects to, and we listen */
};

/* As struct channel_settings: whole, one message, again after each change. */
struct site_settings {
	uint32_t size;
	uint32_t
		buffer_mib; /* of what was written and not sent; if that is more, the link is cut */
	char cluster[NAME_SIZE];
	struct sockaddr_storage address; /* to listen on */
	char agent_socket[PROXY_PATH_SIZE];
	uint8_t n;
	struct site_link site[SITES_MAX + 1];
	/* each keeps its place while it is there: what becomes of others does not cut it */
	struct site_volume volume[SITE_VOLUMES_MAX];
};

/* What the process tells of a pair that is carried, of all its connections together, twice a
 * second; and when one of them ends. */
struct site_transfer_stats {
	uint32_t id; /* of the volume */
	bool full;   /* cut since the buffer was full; the other fields are as they were then */
	uint64_t written;     /* bytes of DRBD here */
	uint64_t queued;     /* of them not sent yet */
	uint64_t behind;      /* bytes written there that are not here, at least */
	uint64_t complete_us; /* here is all that was written there until then (rule Y8); 0: ? */
};

/* As channel_run(). */
int site_proxy_run(int settings_fd);

#endif
