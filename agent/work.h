/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_WORK_H
#define HF_AGENT_WORK_H

/* The resident program (include/proc.h) that checks monitors and works on files for the agent. */
#define WORKER_PROGRAM "holdfast-work"

/* Its first argument: a checksum of the headers with the messages between the two, made by the
 * Makefile. They differ if the agent has started in the middle of an upgrade. */
extern char work_form[];

#endif
