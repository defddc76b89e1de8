/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_GUEST_H
#define HF_LIB_RESOURCE_GUEST_H

/*
 * Guests: the virtual machines and containers that an engine runs for a resource, outside the
 * resource's cgroup (rule G34a). All functions may block.
 *
 * A key identifies guests as their engine does:
 *
 *   libvirt/NAME, podman/NAME, docker/NAME, lxc/NAME, machine/NAME   one guest
 *   project/NAME             the containers of a Compose project
 *   compose/DIRECTORY/FILE   the containers of a Compose file; FILE is empty for the default files
 */

#include "include/proc.h"

#define GUEST_KEY_SIZE	 320
#define GUEST_CLAIMS_MAX 32

/* ---- guest.c: the guests that run on this node ---- */

struct guest {
	char key[GUEST_KEY_SIZE]; /* of this single guest */
	char cgroup[512];	  /* a cgroup that holds only this guest, or "-" */
	/* The container is of the Compose file, but its project has a custom name. */
	bool in_other_project;
};

/*
 * Appends the running guests that `key` identifies to the array *list with *n entries, which the
 * caller frees. Only root's engines count, and none of them is asked. Returns 0 or -errno.
 */
_must_check_ int guest_find_running(const char *key, struct guest **list, size_t *n);

/* ---- guest_claims.c: the guests that a resource stops ---- */

/* In ascending order of strength. */
enum guest_evidence {
	GUEST_MENTIONED, /* Some part of the stop program stops the guest. */
	GUEST_STOPPED,	 /* The part that handles the resource's stop does so. */
	GUEST_DECLARED,	 /* The parameters of a known agent name the guest. */
};

struct guest_claims {
	size_t n;
	struct guest_claim {
		char key[GUEST_KEY_SIZE];
		enum guest_evidence evidence;
		unsigned int section; /* private to guest_claims.c */
	} list[GUEST_CLAIMS_MAX];
	/* A program with which the resource stops a guest that has no key, or "". */
	char unverifiable[32];
};

/* These functions add to *claims. `options` are those of a footprint job (footprint.h). */
void guest_claim_declared(char **options, struct guest_claims *claims);
void guest_claim_stopped(char **options, const char *resource, struct guest_claims *claims);
/*
 * Reads the stop commands in the text of a shell script. `arguments` are the script's, and end with
 * NULL. Exported for tests.
 */
void guest_claim_from_script(const char *text, char **arguments, struct guest_claims *claims);
/* Returns whether the program with this file name only asks an engine to run a guest. */
bool guest_is_remote_control(const char *program);

#endif
