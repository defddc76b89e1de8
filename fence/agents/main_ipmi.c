/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The entry point of fence_holdfast_ipmi. */
#include "fence/agents/agent_main.h"

int main(int argc, char **argv)
{
	return fence_agent_main(&fence_ipmi_driver, argc, argv);
}
