/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Entry point of holdfast-work, a fork server. holdfastd starts it once, and it forks for each job
 * in the table below.
 */
#include "agent/helpers/worker/worker.h"
#include "include/ipc/monitor.h"
#include "lib/util/log.h"

#include <link.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sysexits.h>

static const struct {
	const char *name;
	int (*run)(int argc, char **argv);
} jobs[] = {{"monitor", monitor_process_main}, {"files", file_jobs_main}};

static int dispatch_job(int argc, char **argv)
{
	for (size_t i = 0; i < sizeof jobs / sizeof *jobs; i++)
		if (strcmp(argv[0], jobs[i].name) == 0)
			return jobs[i].run(argc, argv);
	return EX_USAGE;
}

/*
 * Locks this program's code and data in memory, so that a monitor can still report a failure of the
 * disk on which the program is installed. The shared libraries are locked by the daemon
 * (agent/daemon/node/realtime.c).
 */
static int mlock_executable(struct dl_phdr_info *program, size_t, void *)
{
	for (const ElfW(Phdr) *part = program->dlpi_phdr;
	     part < program->dlpi_phdr + program->dlpi_phnum; part++)
		/* errors are ignored; the daemon itself warns if memory cannot be locked */
		if (part->p_type == PT_LOAD)
			(void)mlock((void *)(program->dlpi_addr + part->p_vaddr), part->p_filesz);
	return 1; /* stop here: the remaining objects are libraries */
}

int main(int argc, char **argv)
{
	log_set_name(WORKER_PROGRAM);
	if (argc == 2 && strcmp(argv[1], MONITOR_TRIAL_ARGUMENT) == 0)
		return monitor_trial_main();
	if (argc < 2 || strcmp(argv[1], work_form) != 0) {
		log_err(WORKER_PROGRAM " does not match the version of the running holdfastd. "
				       "After an upgrade, run: holdfastd --hand-over");
		return EX_USAGE;
	}
	if (argc > 2)
		log_set_level(LOG_LEVEL_DEBUG);
	/*
	 * Set the process name. The program was executed through a file descriptor, so the name
	 * would otherwise be the descriptor's number.
	 */
	(void)prctl(PR_SET_NAME, WORKER_PROGRAM);
	(void)dl_iterate_phdr(mlock_executable, NULL);
	proc_run_fork_server(dispatch_job);
}
