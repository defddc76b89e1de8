/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_CONFINE_H
#define HF_LIB_RESOURCE_CONFINE_H

/*
 * Applies and verifies isolate_on_quorum_loss (docs/design/kernel.md, K18). The functions run in a
 * job's process, not in holdfastd. The resource layer calls them through struct resource_context,
 * so that only the daemon needs libbpf.
 */

/*
 * Attaches the lease filter that is pinned at `filter` to the cgroup of this process. Returns NULL,
 * or the step that has failed, with errno set. If `filter` has the prefix "-", a failure is
 * ignored, so that it cannot prevent a stop.
 */
const char *confine_this_process(const char *filter);

/*
 * Checks that a running resource is isolated. The arguments are FILTER ("" if the daemon has
 * none), UNIT ("" for a resource that runs programs), SHARES ("ro" to apply K24, or ""), and then
 * those of footprint_main(), with one of these actions:
 *
 *   after    after a start; also does what that action of footprint_main() does
 *   recheck  later
 *
 * The exit status is an enum isolation_result. The reason is printed as by footprint_main().
 */
int confine_check_main(int argc, char **argv);

/*
 * Lets the connections continue that a resource has closed while it was parked (K25). The arguments
 * are FILTER, UNIT, RUN_DIRECTORY, RESOURCE, the generation of the lease, and the time in
 * microseconds since which this instance runs. A failure is printed as by footprint_main().
 */
int confine_resume_main(int argc, char **argv);

#define CONFINE_ATTACH	"attach"
#define CONFINE_INSPECT "inspect" /* attaches the filter, and then looks for ways around it */
#define CONFINE_DETACH	"detach"

/*
 * Changes the filter of a clone's running instance (L40). The arguments are one of the actions
 * above, FILTER, the run directory and the resource's name. Returns 0, or prints a reason as
 * footprint_main() does and returns 1.
 */
int confine_instance_main(int argc, char **argv);

#endif
