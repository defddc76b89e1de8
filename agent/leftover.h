/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_LEFTOVER_H
#define HF_AGENT_LEFTOVER_H

#include "agent/agent.h"

/*
 * A cold start: takes down the floating IPs of a former agent, notes which of its programs may run,
 * and then begins the kernel path, which has hidden the addresses meanwhile (rule K12). -errno.
 */
_must_check_ int leftover_find(struct agent *agent);
/* Takes down the floating IPs that this agent does not look after. */
void leftover_clean(struct agent *agent);

/* `holdfastd --kernel-detach`: takes the kernel support off all interfaces. The exit code. */
int kernel_detach_main(int argc, char **argv);

#endif
