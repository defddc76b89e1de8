/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_AGENTS_LIBVIRT_H
#define HF_FENCE_AGENTS_LIBVIRT_H

/*
 * The parts of fence_holdfast_libvirt that do no I/O: the parser of virsh's output, and the
 * decision whether a guest is off (docs/design/fencing.md, X28).
 */

#include "fence/agents/agent_main.h"

#define LIBVIRT_HOSTS_MAX 32
#define LIBVIRT_UUID_SIZE 37

/*
 * The virsh commands that describe a guest; both arguments are its name or UUID. virsh reports a
 * lost connection like an unknown guest, so only the final list proves that a guest is absent.
 */
#define LIBVIRT_QUERY \
	"dominfo --domain '%s'; domstate --reason --domain '%s'; list --all --uuid --name"

/* What one host knows about the guest. */
enum libvirt_state {
	LIBVIRT_ABSENT,
	LIBVIRT_MIGRATED, /* shut off, because it has moved to another host */
	LIBVIRT_SHUT_OFF,
	LIBVIRT_SAVED,	/* shut off, but its memory is in a file */
	LIBVIRT_ACTIVE, /* it has a process: running, paused, suspended or migrating */
};

struct libvirt_host {
	const char *uri;
	enum libvirt_state state;
	char uuid[LIBVIRT_UUID_SIZE]; /* of the guest; "" if it is absent */
	bool destroyed;		      /* this process has destroyed the guest on this host */
};

/*
 * Sets the state and the UUID in `host` from the output of a successful LIBVIRT_QUERY for `guest`.
 * Fails if the output is incomplete or describes another guest.
 */
_must_check_ int libvirt_parse_query(const char *output, const char *guest,
				     struct libvirt_host *host, struct fence_error *error);
/*
 * Combines the states on all `n` hosts. Fails if the guest is saved, if no host accounts for it, or
 * if the hosts have different guests of that name.
 */
_must_check_ int libvirt_combine_states(const struct libvirt_host *hosts, size_t n,
					const char *guest, enum fence_power *ret_power,
					struct fence_error *error);
/* Returns the host on which to start a guest that is off, or NULL if several or none have it. */
const struct libvirt_host *libvirt_choose_start_host(const struct libvirt_host *hosts, size_t n);

#endif
