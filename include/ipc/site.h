/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_IPC_SITE_H
#define HF_IPC_SITE_H

/*
 * A site is another cluster that is paired with this one. This header covers the pairing keys, the
 * choice of the source site for a replicated volume, and `holdfast-site`, the proxy that connects
 * sites. See the Y rules in docs/design/volumes.md.
 */

#include "include/ipc/proxy.h"
#include "include/hb.h"

#define SITES_MAX	   4 /* Maximum number of remote sites. */
#define SITE_PROGRAM	   "holdfast-site"
#define SITE_PORT	   7412
#define SITE_SECRET_BYTES  32
#define SITE_UUID_SIZE	   37
#define SITE_ENDPOINT_SIZE 56 /* Size of an address with a port, as text. */
#define SITE_ADDRESSES_MAX LINKS_MAX
#define SITE_KEY_VALID_S   (24 * 3600)

/* ---- Keys and secrets; these functions do no I/O (Y1, Y2) ---- */

/* Formats random bytes as a version 4 UUID. */
void site_format_uuid(const uint8_t random[16], char ret[SITE_UUID_SIZE]);
/* Returns true if the text is a lower-case UUID. */
bool site_is_valid_uuid(const char *text);

/*
 * Parses "192.0.2.10", "2001:db8::1", "192.0.2.10:7500" or "[2001:db8::1]:7500". Returns 0 or
 * -EINVAL.
 */
_must_check_ int site_parse_endpoint(const char *text, struct sockaddr_storage *ret);
/* Formats an address and a port as text. The port is left out if it is SITE_PORT. */
void site_format_endpoint(const char *address, uint16_t port, char ret[SITE_ENDPOINT_SIZE]);

/* A pairing key, which is generated at one site and entered at the other. */
struct site_key {
	uint32_t id;		      /* ID that the issuing site has assigned to the other site. */
	char uuid[SITE_UUID_SIZE];    /* UUID of the site pair. */
	char cluster[SITE_UUID_SIZE]; /* UUID of the issuing cluster. */
	char name[NAME_SIZE];	      /* Name of the issuing cluster. */
	/* Address of the issuing cluster, with a port only if that is not the default. */
	char address[SITE_ENDPOINT_SIZE];
	char password[17];
	char username[27]; /* Derived from all other fields, so it also serves as a checksum. */
};
/*
 * Derives password and username from the seed. Only the seed needs to be stored, and it cannot be
 * recovered from the key.
 */
void site_key_derive_credentials(struct site_key *key, const uint8_t seed[SITE_SECRET_BYTES]);
/* Computes the username from the other fields of the key. */
void site_key_derive_username(const struct site_key *key, char ret[sizeof key->username]);
/* Returns the key as text, which the caller frees, or NULL if out of memory. */
char *site_key_format(const struct site_key *key);
/*
 * Parses a pairing key. Returns -EINVAL for a damaged key and -EBADMSG for an intact key of another
 * kind.
 */
_must_check_ int site_key_parse(const char *text, struct site_key *ret);

/*
 * The key that pairs two volumes. Its UUID acts as a secret: another site must present the UUID
 * before it gets any information about the pair.
 */
struct pair_key {
	char address[SITE_ENDPOINT_SIZE];
	uint32_t volume;
	char name[NAME_SIZE]; /* Name of the volume. */
	char uuid[SITE_UUID_SIZE];
};
char *pair_key_format(const struct pair_key *key);
_must_check_ int pair_key_parse(const char *text, struct pair_key *ret);

/* Derives the bootstrap secret, which both sites share once the pairing key has been entered. */
void site_derive_bootstrap_secret(const struct site_key *key, uint8_t ret[SITE_SECRET_BYTES]);
/*
 * After pairing, a permanent secret replaces the bootstrap secret. The permanent secret depends on
 * `tag`, a public random number that also forms its first bytes. A third party that uses the same
 * pairing key therefore gets a different secret.
 */
#define SITE_TAG_BYTES 8
void site_derive_secret(const uint8_t seed[SITE_SECRET_BYTES], const uint8_t tag[SITE_TAG_BYTES],
			uint8_t ret[SITE_SECRET_BYTES]);

/* In the configuration, a secret is stored encrypted with the cluster key. */
#define SITE_ENCRYPTED_SIZE 138
void site_encrypt_secret(const struct hb_keys *keys, const uint8_t random[16],
			 const uint8_t secret[SITE_SECRET_BYTES], char ret[SITE_ENCRYPTED_SIZE]);
/*
 * Decrypts a site's secret. Returns 0 on success, or 1 if the secret was encrypted with a key that
 * is being retired and must be re-encrypted. Returns -EINVAL if the secret is damaged or the key is
 * unknown.
 */
_must_check_ int site_decrypt_secret(const struct hb_keys *keys, const char *text,
				     uint8_t ret[SITE_SECRET_BYTES]);

/*
 * ---- Choice of the source site for a replicated volume; these functions do no I/O (Y5 to Y7) ----
 */

/*
 * The term number increases whenever a site becomes the replication source. If the sites disagree,
 * the higher term wins.
 */
struct pair_term {
	uint64_t number;
	bool source; /* The site that reports this term is the source. */
	/* An administrator allowed the other site's data to be discarded for this term. */
	bool overrides;
};

/* The stored and observed state of the local site. No decision is made until all of it is known. */
struct pair_local_state {
	struct pair_term term;
	bool leaving; /* Persistent: the source role is being handed to the other site. */
	/* The volume is not in use here, and all local writes have reached the other site. */
	bool stopped;
	/* The volume may have been written since both replicas were last identical. */
	bool diverged;
};

/* The state last reported by the other site; it may be out of date. */
struct pair_remote_state {
	struct pair_term term;
	bool eligible;	   /* The other site is able to become the source. */
	bool wants_source; /* The site was told to become the source by a graceful switchover. */
	bool diverged;
	/* An administrator has told the other site to discard its data after a split brain. */
	bool resigns;
};

/* The next state change to store. Each step is written atomically to the cluster's disks. */
enum pair_step {
	PAIR_IDLE, /* Nothing to do. */
	/* Adopt the remote term, which makes this site the source; the other site has stopped. */
	PAIR_PROMOTE,
	/* Adopt the remote term: the other site took over, and we have not written since. */
	PAIR_YIELD,
	PAIR_LEAVE,	   /* Set `leaving`; local users of the volume must stop. */
	PAIR_CANCEL_LEAVE, /* Clear `leaving`, because a handover is not possible now. */
	PAIR_HAND_OVER,	   /* Make the other site the source in a new term, and clear `leaving`. */
	/* Start a new term that makes this site the source and ends a split brain. */
	PAIR_RESOLVE_SPLIT,
	PAIR_SPLIT, /* Both replicas were written; wait for an administrator to choose one. */
	PAIR_STEP_COUNT_
};
enum pair_step pair_next_step(const struct pair_local_state *local,
			      const struct pair_remote_state *remote);
/* Applies the step to `local`. */
void pair_apply_step(struct pair_local_state *local, const struct pair_remote_state *remote,
		     enum pair_step step);
/*
 * Forces this site to become the replication source, at an administrator's request and without the
 * other site's consent (Y7). With `overrides`, the other site's data may be discarded to resolve a
 * split brain. `remote` is the other site's last known state, or NULL.
 */
void pair_force_source(struct pair_local_state *local, const struct pair_remote_state *remote,
		       bool overrides);
/* Returns true if the source's data may overwrite the target's. */
bool pair_may_resync(const struct pair_local_state *local, const struct pair_remote_state *remote);
/*
 * Returns true if this site may use the volume. `peer_checked` means that the other site has been
 * heard from since this cluster started, or that the wait for it has timed out.
 */
static inline bool pair_may_serve(const struct pair_local_state *own, bool peer_checked)
{
	return own->term.source && !own->leaving && peer_checked;
}

/* ---- The site proxy ---- */

/*
 * Proxy processes poll the daemon for messages to send to the other site. They identify themselves
 * with this name when they call the Varlink method DropPrivileges.
 */
#define SITE_SYNC_ORIGIN "talk"

enum site_state {
	SITE_OFFERED, /* Our pairing key has not been used yet; `secret` is its seed. */
	SITE_USING,   /* We are using the other site's key and have no permanent secret yet. */
	SITE_PAIRED
};

struct site_link {
	uint32_t id; /* The daemon's ID for the site. */
	char uuid[SITE_UUID_SIZE];
	uint8_t state;	/* enum site_state */
	bool made_here; /* The pairing key was issued by this site. */
	uint8_t n_addresses;
	/* The site's addresses, including their ports. */
	struct sockaddr_storage address[SITE_ADDRESSES_MAX];
	uint8_t secret[SITE_SECRET_BYTES];
	/*
	 * The bootstrap secret, which is derived from the pairing key and used until pairing is
	 * complete.
	 */
	uint8_t bootstrap_secret[SITE_SECRET_BYTES];
};

#define SITE_VOLUMES_MAX 64

/* A volume pair whose data this node sends or receives (Y3). */
struct site_volume {
	uint32_t id;		   /* The daemon's ID for the local volume; 0 marks a free entry. */
	char uuid[SITE_UUID_SIZE]; /* UUID of the pair. */
	uint8_t site;		   /* Index into site_settings.site. */
	uint32_t loopback; /* Loopback address shared by DRBD and the proxy, in host byte order. */
	uint16_t port;	   /* Port on which DRBD listens. */
	uint16_t proxy_port; /* Port on which the proxy listens for DRBD. */
};

/*
 * The site proxy's settings. Like struct proxy_settings, they are sent as one message at startup
 * and after each change.
 */
struct site_settings {
	uint32_t size;
	uint32_t
		buffer_mib; /* Limit on unsent data; the connection is closed when it is reached. */
	char cluster[NAME_SIZE];
	struct sockaddr_storage address; /* Address to listen on. */
	char agent_socket[PROXY_PATH_SIZE];
	uint8_t n;
	struct site_link site[SITES_MAX + 1];
	/* Entries never move, so a change to one volume does not disconnect the others. */
	struct site_volume volume[SITE_VOLUMES_MAX];
};

/*
 * Statistics of a volume pair, summed over its connections. The proxy sends them twice a second and
 * whenever a connection ends.
 */
struct site_transfer_stats {
	uint32_t id; /* Volume ID. */
	/*
	 * The connection was closed because the buffer was full. The other fields describe the
	 * state at that time.
	 */
	bool full;
	uint64_t written; /* Bytes received from the local DRBD. */
	uint64_t queued;  /* The part of `written` that has not been sent yet. */
	/* At least this many bytes written at the other site have not arrived yet. */
	uint64_t behind;
	/* All remote writes up to this wall-clock time have arrived (Y8); 0 if unknown. */
	uint64_t complete_us;
};

/* Runs the site proxy until the other end of `settings_fd` is closed, and returns the exit code. */
int site_proxy_run(int settings_fd);

#endif
