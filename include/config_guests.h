/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_CONFIG_GUESTS_H
#define HF_INCLUDE_CONFIG_GUESTS_H

/*
 * Guests are the virtual machines and containers that an engine runs for an exec or ocf resource,
 * outside the resource's cgroup (rules G34a and G34b). A key identifies them as their engine does:
 *
 *   libvirt/NAME, podman/NAME, docker/NAME, lxc/NAME, machine/NAME   one guest
 *   project/NAME             the containers of a Compose project
 *   compose/DIRECTORY/FILE   the containers of a Compose file; FILE is empty for the default files
 */

#include "include/config_key.h"

#include <limits.h>

#define GUEST_KEY_SIZE 320
#define GUESTS_MAX     32
#define GUESTS_NONE    "none" /* the value of `guests` for a resource without guests */

/* A program that controls guests. Both strings are static, or belong to the configuration. */
struct guest_client {
	const char *command; /* NULL: no client was found */
	const char *engine;  /* the first part of a key; NULL if Holdfast cannot find such guests */
};

/* What the configuration says about the guests of a resource. The pointers belong to it. */
struct resource_guests {
	/* At most one of these three fields is set. */
	char *const *declared;		/* the value of `guests` */
	char agent_key[GUEST_KEY_SIZE]; /* the guest that the parameters of a known agent name */
	const char *domain_file;	/* the XML file of a VirtualDomain agent */

	/* The remaining fields are set only if those are not, and the stop is to be verified. */
	struct guest_client client; /* a client that the stop command or a parameter mentions */
	const char *likely_name;    /* the only operand of a stop command that is the client */
	char script[PATH_MAX];	    /* the script that stops the resource, or "" */
};

/* Fills `ret` without I/O. It is empty for a clone, and for types other than exec and ocf. */
void config_get_guests(const struct resource_config *resource, struct resource_guests *ret);

/*
 * Returns a client whose name is a word of `text`, outside lines that begin with "#". A client with
 * an engine takes precedence. The text is not interpreted, so a result proves nothing.
 */
struct guest_client guest_find_client(const char *text);
/* Does the same for a text file, and may block. Finds nothing if the file cannot be read. */
struct guest_client guest_find_client_in_script(const char *path);

/* For `config check`: warns about each resource whose guests are not verified. May block. */
void config_check_undeclared_guests(const struct config *config, struct config_report *report);
/* Adds the warning that the guests which `command` controls for the resource are not verified. */
void config_warn_unverifiable_guest(struct config_report *report,
				    const struct resource_config *resource, const char *command);

/* The type of the key `guests`, whose field is a char **. */
extern const struct config_type config_type_guests;

#endif
