/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_IPC_OBSERVER_H
#define HF_INCLUDE_IPC_OBSERVER_H

/*
 * The conversation between holdfastd and `holdfast-tool observe` (G16d). The observer's standard
 * input and output are a SOCK_SEQPACKET socket, and each message is a JSON object.
 *
 * The daemon sends a request at the start, and after each change of the configuration:
 *
 *   services         [{"resource", "unit", "exempt": [DIRECTORY]}]
 *   mount_points     [DIRECTORY], of all groups
 *   state_directory  read only from the first request, like "ebpf"
 *   ebpf             false if the configuration forbids eBPF
 *
 * The observer sends a report after each request and after each round:
 *
 *   data        [{"resource", "directory"}], all that hold data which would stay behind
 *   mentions    likewise, the new directories that look like caches or logs
 *   limitation  why writes may not be seen, or ""
 *
 * Before it exits for an error, it sends {"failure": TEXT}.
 */

#include "lib/util/time.h"

#define OBSERVER_ROUND_US	 (5 * USEC_PER_SEC)
#define OBSERVER_MESSAGE_SIZE	 (192 * 1024)
#define OBSERVER_DIRECTORIES_MAX 32 /* in each list of a report */

#endif
