/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The entry point of fence_holdfast_proxmox. */
#include "fence/agents/agent_main.h"

int main(int argc, char **argv)
{
	return fence_agent_main(&fence_proxmox_driver, argc, argv);
}
