/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_PROC_H
#define HF_INCLUDE_PROC_H

/*
 * The one way to run a program: in a process group of its own, without the agent's privileges of
 * scheduling, descriptors, signals or locked memory, for a limited time, and with one answer. The
 * agent never waits for it and has jobs; processes that may wait watch it themselves. And the one
 * way to go on in another process, as those do that work for the agent.
 */

#include "util/cleanup.h"
#include "util/time.h"

#include <limits.h>
#include <systemd/sd-event.h>

/* From SIGTERM to SIGKILL when a program is ended, and from SIGKILL until it is given up: then it
 * hangs in the kernel. */
#define PROC_TERM_GRACE_US 500000ULL
#define PROC_KILL_GRACE_US 2000000ULL
/* From SIGTERM to SIGKILL for services that a program was to stop. */
#define PROC_REMAINING_GRACE_US 5000000ULL

/* In place of the path in argv[0]: the program that this process runs, even if its file has been
 * replaced since. */
#define PROC_SELF "holdfastd"

struct proc_program {
	const char *name;  /* of a job: names its lines in the journal */
	char *const *argv; /* argv[0] is an absolute path, or PROC_SELF */
	/* What the new process does in place of a program; returns its exit status. It is a copy of
	 * this process (for a job: as it was at proc_jobs_new()), and free of all that a program is
	 * free of. NULL: a program. Resident programs ignore it. */
	int (*entry)(int argc, char **argv);
	char *const *env; /* NULL: a PATH, and nothing else */
	/* More variables, as "NAME=file": the new process takes the first line of a file that only
	 * root can read (util/secret.h). NULL: none. */
	char *const *secrets;
	const char *user; /* NULL: stays root */
	/* Descriptors to be its standard input and output, which stay ours; 0: nothing to read, and
	 * the journal. One that is watched has an output by proc_watch_start(). */
	int input, output;
	/* Of a job: the cgroup of all that belongs together, such as "db", or "db/look" for a part
	 * of it. What the program starts is in there, in whatever session, and when the program is
	 * ended everything in there is. NULL: it has only its process group. */
	const char *cgroup;
	/* Nothing in the cgroup is to outlive the program: after exit status 0 the rest is told to
	 * end, and then ended. Only then it is answered. */
	bool kill_remaining;
	/* Descendants of the program count as members of `cgroup` even if they move to another one,
	 * as su(1) does under systemd-logind. It costs one process for as long as they run. */
	bool tracked;
	/* Of a job: a line on standard error that begins so has the reason of a failure. NULL: none
	 * does, and standard error is the journal at once. */
	const char *reason_prefix;
	bool reason_on_success;	   /* a success may have a line with `mark`, too */
	uint64_t timeout_us; /* then it is ended; 0: it may run for ever */
	/* The program is killed when we die: what the next agent does about the same thing must not
	 * meet it. What it has started by then is not. */
	bool dies_with_parent;
	/* Of a job: the program goes on also when we end in good order; nobody ends it then. */
	bool survives_shutdown;
	bool shares_process_group; /* of a watched one: it gets the signals that we get, with us */
};

enum proc_outcome {
	PROC_NOT_RUN,	/* `text` says why */
	PROC_EXITED,	/* `code` is its exit status */
	PROC_SIGNALLED, /* `code` is the signal that ended it */
	PROC_STUCK,	/* it was killed, and did not end */
};

#define PROC_TEXT_SIZE 96

/* The answer. */
struct proc_result {
	enum proc_outcome outcome;
	int code;
	bool aborted;  /* ended by us: its time was over, or proc_job_end() */
	bool left_processes; /* processes of its cgroup went on after it; if it is `whole`, they were ended */
	uint64_t elapsed_us;
	bool has_reason;		   /* `text` is the reason that it gave itself */
	char text[PROC_TEXT_SIZE]; /* how it ended, for people; "" after exit status 0 */
};

/* The program did what it should. */
static inline bool proc_succeeded(const struct proc_result *end)
{
	return end->outcome == PROC_EXITED && end->code == 0 && !end->aborted;
}

/* ---- for the agent, which never waits ---- */

/* What runs for this process, by orders to a small one that forks (proc/helper.h). */
struct proc_jobs;

/* Starts the process that forks: call it early. `priority`: of the event sources. The cgroups are
 * found again by the run directory; NULL: there are none. */
_must_check_ int proc_jobs_new(sd_event *event, int64_t priority, const char *run_directory,
			       struct proc_jobs **ret);

/*
 * A program of ours that is started once and stays in memory. Its jobs are copies of it, in which
 * argv[0] says what to do: they begin also when the disk with the programs is gone, and an upgrade
 * does not change them. What they print goes where our messages go.
 */
struct proc_fork_server {
	char *argv[4]; /* the first one as for program_find(); the strings must stay */
	/* For tests: no program, but a copy of this process that has this for proc_serve(). */
	int (*job_main)(int argc, char **argv);
};
/* As proc_jobs_new(), without cgroups. If the program is missing, each job answers with that. */
_must_check_ int proc_jobs_new_fork_server(sd_event *event, int64_t priority,
					const struct proc_fork_server *fork_server,
					struct proc_jobs **ret);
/* In that program: each job is `work`, which returns its exit status. Ends with the agent. */
_Noreturn void proc_run_fork_server(int (*job_main)(int argc, char **argv));

/* Kills what still runs and does not outlive us; nothing is answered any more. */
struct proc_jobs *proc_jobs_free(struct proc_jobs *jobs);
/* Programs that have not ended, the stuck ones included. */
size_t proc_jobs_count_running(const struct proc_jobs *jobs);

/* `job` is the number that proc_job_run() returned. */
typedef void proc_done_fn(uint32_t job, const struct proc_result *end, void *userdata);
/*
 * Starts a program. Returns the number of the job, above 0; `done` follows exactly once, and never
 * within this call. -errno: it was not started and no answer follows. That it cannot be executed
 * comes as answer, for only the new process looks at the file: a disk that hangs must not stop the
 * agent. All is copied.
 */
_must_check_ int proc_job_start(struct proc_jobs *jobs, const struct proc_program *program,
			      proc_done_fn *done, void *userdata);
/* Ends the whole process group of a job, or its cgroup. The job still answers, within two of the
 * graces above. */
void proc_job_abort(struct proc_jobs *jobs, uint32_t number);
/* -errno: there are no cgroups (v2) here, and processes that leave their session are not found. */
int proc_jobs_check_cgroups(const struct proc_jobs *jobs);
/* Answers as proc_job_run() when a cgroup is empty; with PROC_NOT_RUN: nobody knows; with `left`:
 * not all have ended, some are in another cgroup now. */
_must_check_ int proc_job_watch_cgroup(struct proc_jobs *jobs, const char *cgroup, proc_done_fn *done,
				void *userdata);

/* The cgroup (v2) in which a process is, as a folder. -errno. */
_must_check_ int proc_open_cgroup(pid_t process);

/* In what a program printed: the rest of the last line that begins with `mark`; "": none does. */
void proc_find_failure_reason(const char *text, size_t n, const char *prefix,
		      char ret[static PROC_TEXT_SIZE]);

/* ---- for processes that may wait ---- */

/* What a program prints. */
struct proc_output {
	bool inherit_stderr; /* errors go where ours go */
	bool discard_stderr;  /* errors go nowhere */
	char *data;	   /* the newest `size` bytes */
	size_t size, n;
	uint64_t total;
	uint64_t max_total; /* one that prints more is ended; 0: it may */
	/* Takes the output; NULL: it is kept in `data`. */
	void (*on_data)(const char *data, size_t n, void *userdata);
	void *userdata;
};

void proc_output_append(struct proc_output *output, const char *data, size_t n);

struct proc_watch {
	pid_t pid;	   /* also its group; 0: it has ended, see `end` */
	int pidfd, output; /* readable when there is something to serve; -1: none */
	ha_time deadline;	   /* it is to be served then at the latest */
	struct proc_result result;
	/* private */
	int failure_fd;
	ha_time started;
	uint64_t timeout_us;
	bool output_exceeded;
	struct proc_output *capture;
};

/* Starts a program; a failure is an end like others. `output` NULL: it goes where our errors go. */
void proc_watch_start(struct proc_watch *watch, const struct proc_program *program,
		      struct proc_output *output);
/* Takes what the program has printed, and kills it if it is time. Never waits. */
void proc_watch_process_events(struct proc_watch *watch);
/* Kills the program, and whatever is in its process group. */
void proc_watch_kill(struct proc_watch *watch);
/* Serves the program until it has ended. */
void proc_watch_wait(struct proc_watch *watch);
/* Starts a program, and waits for its end. */
struct proc_result proc_run_and_wait(const struct proc_program *program, struct proc_output *output);
/* Runs a program of the system, which is found by PATH, and waits for it. Of `program` only `argv`,
 * `input`, `limit_us`, `here` and with it `name` count. Its exit status; -ENOENT: it is not
 * installed; -ETIME: it was ended, since it took too long; -EIO: something else has ended it.
 * `output`: as above. */
_must_check_ int proc_run_command(const struct proc_program *spec, struct proc_output *output);
/* Whether PATH has a program of this name; `ret` says where. */
bool proc_find_in_path(const char *name, char ret[static PATH_MAX]);

/* Whoever keeps a disk from being given up. */
struct proc_users {
	dev_t device;
	enum {
		PROC_USERS_OF_FILES,  /* on its file system */
		PROC_USERS_OF_MOUNTS, /* who has it mounted in a namespace of its own: containers */
		PROC_USERS_OF_DEVICE, /* who reads or writes it without a file system */
	} kind;
	bool urgent;		    /* killed at once; else only after some seconds */
	unsigned int round, empty_scans; /* looks that found nobody */
	int n;			    /* how many there were at once, at most */
#define PROC_USERS_SIZE 48
	char names[PROC_USERS_SIZE]; /* of the first ones */
};

/* One round: signals them, and waits for a moment. False: nobody is found, and it stays in use. */
bool proc_evict_device_users(struct proc_users *users);

/*
 * The cgroup of a systemd unit. `path` is relative to the root of the hierarchy, as in
 * "/system.slice/nginx.service". These functions include the cgroups below it, and treat a cgroup
 * that does not exist, or that contains the caller, as empty.
 */
#define PROC_NAME_SIZE 40
/* Whether a process is in the cgroup; `ret_process` then names one, as in "nginx (PID 812)". */
bool proc_cgroup_is_populated(const char *path, char ret_process[static PROC_NAME_SIZE]);
/* Whether a process is in the cgroup that does not descend from a `tracked` program. */
bool proc_cgroup_has_untracked(const char *path);
/* Sends SIGTERM, and SIGKILL after `grace_us`. Waits for up to PROC_KILL_GRACE_US after that. */
void proc_cgroup_terminate(const char *path, uint64_t grace_us);

/* Kills all that descend from a process, in whatever groups; it too, unless it is this one. */
void proc_kill_tree(pid_t pid);

/* ---- processes of ours ---- */

struct proc_child {
	const char *name; /* as ps(1) shows it, at most 15 characters; NULL: as this one */
	/* What the child does. `fd` is its end of a SOCK_SEQPACKET pair. It must not return. */
	void (*run)(int fd, void *userdata);
	void *userdata;
	int keep_fds[5];	   /* descriptors that stay open, besides the standard ones; 0: none */
	bool reset_attributes;	   /* begins with proc_reset() */
	bool ignore_signals;	   /* what a terminal or service manager sends is for us alone */
	bool dies_with_parent; /* killed; else it sees the end of its socket. Has its own session */
};

/* Returns the process number of the child. *ret_fd: our end, non-blocking. */
_must_check_ pid_t proc_fork_helper(const struct proc_child *child, int *ret_fd);
/* As proc_child.deaf, for this process. */
void proc_set_signals_ignored(bool ignore);
/* In a process that is no part of the agent's service: signals, scheduling, umask and the rights of
 * the OOM killer are those of any program, as are the limits on real-time priority and locked
 * memory. */
void proc_reset_attributes(void);

#endif
