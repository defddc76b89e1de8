/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_AGENTS_PROXMOX_H
#define HF_FENCE_AGENTS_PROXMOX_H

/*
 * The parts of fence_holdfast_proxmox that do no I/O: the interpretation of replies of the Proxmox
 * VE API (docs/design/fencing.md, X28). Each JSON argument is the member "data" of a reply, and may
 * be NULL or have any type.
 */

#include "fence/agents/agent_main.h"

#include <jansson.h>

#define PROXMOX_NODE_SIZE 64
#define PROXMOX_UUID_SIZE 37

/* Returns whether GET /cluster/status describes a quorate cluster, or a host that is in none. */
bool proxmox_is_quorate(const json_t *status);
/* Finds the host of a guest in GET /cluster/resources. `ret` is safe for use in a URL. */
_must_check_ int proxmox_find_guest(const json_t *resources, uint64_t vmid,
				    char ret[PROXMOX_NODE_SIZE], struct fence_error *error);
/*
 * Derives the power state from the guest's `config`, and from its `status/current` that was read
 * afterwards. Fails for a guest that is stopped but may resume, here or on another host.
 */
_must_check_ int proxmox_parse_power(const json_t *config, const json_t *status, uint64_t vmid,
				     enum fence_power *ret_power, struct fence_error *error);
/* Extracts the UUID that the guest has in its DMI data. Returns false if none is configured. */
bool proxmox_parse_uuid(const json_t *config, char ret[PROXMOX_UUID_SIZE]);
/* Returns 1 if a task has succeeded, 0 if it is still running, or an error with its message. */
_must_check_ int proxmox_parse_task(const json_t *task, uint64_t vmid, struct fence_error *error);

#endif
