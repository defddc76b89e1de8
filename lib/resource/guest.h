/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_GUEST_H
#define HF_LIB_RESOURCE_GUEST_H

/*
 * Finds the virtual machines and containers that run on this node (rule G34a).
 * include/config_guests.h describes their keys. All functions may block.
 */

#include "include/config_guests.h"
#include "include/proc.h"

struct guest {
	char key[GUEST_KEY_SIZE]; /* of this single guest */
	char cgroup[512];	  /* a cgroup that holds only this guest, or "-" */
};

/*
 * Appends the running guests that `key` identifies to the array *list with *n entries, which the
 * caller frees. Only root's engines count. Docker is asked for the names of its containers if any
 * of them runs, and may be silent for 2 s. Returns 0, or -errno if the list may be incomplete.
 */
_must_check_ int guest_find_running(const char *key, struct guest **list, size_t *n);

/*
 * Returns the key of the libvirt domain that an XML file defines, which the caller frees. Returns
 * NULL if the file cannot be read or has no name.
 */
char *guest_read_domain_key(const char *path);

#endif
