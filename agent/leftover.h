/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_LEFTOVER_H
#define HF_AGENT_LEFTOVER_H

#include "agent/agent.h"

/*
 * A cold start: takes down the floating IPs of a former agent, notes which of its programs may run,
 * and then begins the kernel path, which has hidden the addresses meanwhile (rule K12). -errno.
 */
_must_check_ int orphans_clean_at_cold_start(struct agent *agent);
/* Takes down the floating IPs that this agent does not look after. */
void orphans_remove_unowned_fips(struct agent *agent);

/* `holdfastd --kernel-detach`: takes the kernel support off all interfaces. The exit code. */
int bpf_detach_main(int argc, char **argv);

#endif
