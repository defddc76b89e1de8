/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_NODE_BPF_ATTACHER_H
#define HF_AGENT_DAEMON_NODE_BPF_ATTACHER_H

/*
 * holdfast-attach, a child process of holdfastd that keeps the eBPF programs attached to the
 * network interfaces (K12, K13). Every query and every attachment takes the kernel's rtnl lock,
 * which other processes may hold for seconds while they create or delete interfaces. holdfastd
 * therefore only reads the child's reports.
 */

#include "agent/daemon/context.h"
#include "include/hb_bpf.h"

#define ATTACHER_LINKS_MAX 1024

struct attacher;

/*
 * Starts the child process. Call this after hb_bpf_attach_all(), whose result serves as the first
 * report. `programs` must outlive the attacher. Returns NULL if out of memory. If the child cannot
 * be started, attacher_request_check() tries again.
 */
struct attacher *attacher_new(struct daemon_context *ctx, struct hb_bpf *programs);
/*
 * Terminates the child, waits for it and frees `attacher`, which may be NULL. The BPF programs stay
 * attached. Returns NULL.
 */
struct attacher *attacher_free(struct attacher *attacher);

/*
 * Asks the child to check the `n` interfaces in `links` in addition to the usual interfaces.
 * Restarts the child if it has died or hangs. Call this once per second. The call does not block.
 */
void attacher_request_check(struct attacher *attacher, const int *links, unsigned int n);
/*
 * Returns whether the child has processed this interface; attacher_get_problem() has the result.
 * Waits up to 50 ms if the last report does not list the interface, for example because it is new.
 */
bool attacher_wait_for_interface(struct attacher *attacher, int link);

/*
 * Like hb_bpf_count_attached() and hb_bpf_get_attach_problem(), but answered from the child's last
 * report. attacher_get_problem() returns NULL if `nth` is out of range. Its result is valid until
 * the next report.
 */
unsigned int attacher_interface_count(const struct attacher *attacher);
const struct hb_bpf_problem *attacher_get_problem(const struct attacher *attacher,
						  unsigned int nth);

#endif
