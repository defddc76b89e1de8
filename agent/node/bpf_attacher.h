/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_NODE_BPF_ATTACHER_H
#define HF_AGENT_NODE_BPF_ATTACHER_H

/*
 * holdfast-attach, a child of holdfastd that keeps the eBPF programs on the interfaces (K12, K13).
 * Every query and every attachment takes the kernel's rtnl lock, which others may hold for seconds
 * while they create or delete interfaces. holdfastd therefore only reads the child's reports.
 */

#include "agent/daemon/context.h"
#include "include/hb_bpf.h"

#define ATTACHER_LINKS_MAX 1024

struct attacher;

/*
 * After hb_bpf_attach_all(), whose result is the first report. `programs` must outlive the
 * attacher. NULL: out of memory. If the child cannot be started, attacher_request_check() tries
 * again.
 */
struct attacher *attacher_new(struct daemon_context *ctx, struct hb_bpf *programs);
/* Ends the child and waits for it. The programs stay attached. Accepts and returns NULL. */
struct attacher *attacher_free(struct attacher *attacher);

/* To be called once a second. Has the child check these `n` interfaces and some others, and
 * replaces a child that has died or hangs. Does not block. */
void attacher_request_check(struct attacher *attacher, const int *links, unsigned int n);
/*
 * Returns whether the child has processed this interface; attacher_get_problem() has the result.
 * Waits up to 50 ms if the last report does not list the interface, for example because it is new.
 */
bool attacher_wait_for_interface(struct attacher *attacher, int link);

/* As hb_bpf_count_attached() and hb_bpf_get_attach_problem(), from the last report. The result of
 * attacher_get_problem() is NULL after the last problem, and valid until the next report. */
unsigned int attacher_interface_count(const struct attacher *attacher);
const struct hb_bpf_problem *attacher_get_problem(const struct attacher *attacher,
						  unsigned int nth);

#endif
