/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "fence/agents/agent_main.h"

int main(int argc, char **argv)
{
	return fence_agent_main(&fence_script_driver, argc, argv);
}
