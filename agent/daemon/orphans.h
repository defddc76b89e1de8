/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_ORPHANS_H
#define HF_AGENT_DAEMON_ORPHANS_H

#include "agent/daemon/agent.h"

/*
 * Cleans up at a cold start: removes the previous daemon's floating IPs and records which of its
 * services may still run. The BPF datapath is started only afterwards, because the previous
 * daemon's BPF programs block the leftover addresses until the cleanup has removed them (K12).
 * Returns 0 or -errno.
 */
_must_check_ int orphans_clean_at_cold_start(struct agent *agent);
/* Removes the floating IPs that this daemon does not manage. */
void orphans_remove_unowned_fips(struct agent *agent);

/*
 * `holdfastd --ebpf-detach`: detaches the BPF programs from all interfaces. Returns the exit
 * code.
 */
int bpf_detach_main(int argc, char **argv);

#endif
