/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_PROC_H
#define HF_INCLUDE_PROC_H

/*
 * Running programs and forking helper processes. A program runs in its own process group, with a
 * timeout, and produces exactly one result. It does not inherit the daemon's scheduling priority,
 * descriptors, signal settings or locked memory. The daemon, which must never block, runs programs
 * as asynchronous jobs; other processes use the proc_watch functions.
 */

#include "lib/util/cleanup.h"
#include "lib/util/redact.h"
#include "lib/util/time.h"

#include <limits.h>
#include <systemd/sd-event.h>

/*
 * The delay from SIGTERM to SIGKILL, and from SIGKILL until the process is considered stuck in the
 * kernel.
 */
#define PROC_TERM_GRACE_US 500000ULL
#define PROC_KILL_GRACE_US 2000000ULL
/* The delay from SIGTERM to SIGKILL for processes that a stop program has left running. */
#define PROC_REMAINING_GRACE_US 5000000ULL

/*
 * Use this as argv[0] to run the executable of the current process, even if its file has since been
 * replaced.
 */
#define PROC_SELF "holdfastd"

struct proc_program {
	const char *name;  /* Jobs only: identifies the program's lines in the journal. */
	char *const *argv; /* argv[0] is an absolute path, or PROC_SELF */
	/*
	 * If set, the new process calls this function instead of executing a program, and exits
	 * with its return value. Process attributes are reset as for a program. A job sees the
	 * caller's memory as it was at the time of proc_jobs_new(). Fork servers ignore this field.
	 */
	int (*entry)(int argc, char **argv);
	char *const *env; /* If NULL, the environment contains only PATH. */
	/*
	 * Additional variables in the form "NAME=file", or NULL. The new process reads each value
	 * from the first line of a file that only root can read (lib/util/secret.h).
	 */
	char *const *secrets;
	/* The prefix of the variables that hold an agent's parameters, or NULL. */
	const char *parameter_prefix;
	/* Jobs and health checks: the reason is another party's text, to be filtered (BK10). */
	bool redact_reason;
	/*
	 * Watched programs only: if set, receives the possible secrets among the program's
	 * arguments, its parameters and `secrets`.
	 */
	struct redactor *redactor;
	const char *user; /* The user to run as; NULL for root. */
	/*
	 * If set, the new process calls this function with `confine_argument`, as root and in its
	 * cgroup. The function returns NULL, or the step that has failed with errno set, in which
	 * case the program is not run. Not available with a fork server.
	 */
	const char *(*confine)(const char *argument);
	const char *confine_argument;
	/*
	 * Descriptors for standard input and output; the caller keeps ownership. An `input` of 0
	 * means /dev/null, and an `output` of 0 means the journal. proc_watch_start() takes the
	 * destination of the output as an argument instead.
	 */
	int input, output;
	/*
	 * Jobs only: the cgroup to run in, such as "db", or "db/look" for a child cgroup. The
	 * cgroup contains all processes that the program starts, in any session, and aborting the
	 * job terminates them all. If NULL, only the process group is used.
	 */
	const char *cgroup;
	/*
	 * After exit status 0, terminate and then kill the processes that remain in the cgroup. The
	 * result is delivered only after this cleanup.
	 */
	bool kill_remaining;
	/*
	 * Keep track of the program's descendants even if they leave `cgroup`, as su(1) does under
	 * systemd-logind. This costs one extra process until all descendants have exited.
	 */
	bool tracked;
	/*
	 * Jobs only: a line on standard error with this prefix gives the reason for a failure. If
	 * NULL, standard error goes directly to the journal.
	 */
	const char *reason_prefix;
	bool reason_on_success; /* Look for `reason_prefix` after a successful exit as well. */
	uint64_t timeout_us;	/* The program is terminated after this time; 0 for no limit. */
	/*
	 * Kill the program when this process dies, so that it cannot interfere with the next
	 * daemon's operations on the same resource. Processes that the program has already started
	 * are not killed.
	 */
	bool dies_with_parent;
	/* Jobs only: leave the program running when we shut down gracefully. */
	bool survives_shutdown;
	/* Watched programs only: stay in our process group and receive the same signals. */
	bool shares_process_group;
};

enum proc_outcome {
	PROC_NOT_RUN,	/* The program could not be started; `text` has the reason. */
	PROC_EXITED,	/* The program exited, and `code` is its exit status. */
	PROC_SIGNALLED, /* The program was killed by the signal in `code`. */
	PROC_STUCK,	/* The program was sent SIGKILL but did not exit. */
};

#define PROC_TEXT_SIZE 96

/* The result of running a program. */
struct proc_result {
	enum proc_outcome outcome;
	int code;
	bool aborted; /* The program was terminated on timeout or by proc_job_abort(). */
	/*
	 * The program left processes in its cgroup. With `kill_remaining`, they were then
	 * terminated.
	 */
	bool left_processes;
	uint64_t elapsed_us;
	bool has_reason;	   /* `text` is the reason that the program itself printed. */
	char text[PROC_TEXT_SIZE]; /* Human-readable outcome; "" after exit status 0. */
};

static inline bool proc_succeeded(const struct proc_result *end)
{
	return end->outcome == PROC_EXITED && end->code == 0 && !end->aborted;
}

/* ---- asynchronous jobs, for the daemon ---- */

/* The set of running jobs. A small helper process forks them on request (lib/proc/helper.h). */
struct proc_jobs;

/*
 * Starts the helper process; call this early. `priority` applies to the event sources.
 * `run_directory` identifies the cgroups across restarts; NULL disables cgroups. Returns 0 or
 * -errno.
 */
_must_check_ int proc_jobs_new(sd_event *event, int64_t priority, const char *run_directory,
			       struct proc_jobs **ret);

/*
 * A fork server is a Holdfast program that is started once and then forks a process for each job;
 * argv[0] selects the task. Because it stays in memory, jobs can start even after the system disk
 * has failed or the package was upgraded. The jobs' output goes to the daemon's log.
 */
struct proc_fork_server {
	/* argv[0] is a name for program_find_executable(). The strings must remain valid. */
	char *argv[4];
	/*
	 * For tests: instead of executing a program, fork this process and pass this function to
	 * proc_run_fork_server().
	 */
	int (*job_main)(int argc, char **argv);
};
/*
 * Like proc_jobs_new(), but uses a fork server and no cgroups. If the executable is missing, each
 * job fails with that error.
 */
_must_check_ int proc_jobs_new_fork_server(sd_event *event, int64_t priority,
					   const struct proc_fork_server *fork_server,
					   struct proc_jobs **ret);
/*
 * Main loop of a fork server. Each job calls the given function and exits with its return value.
 * The server exits when the daemon does.
 */
_Noreturn void proc_run_fork_server(int (*job_main)(int argc, char **argv));

/*
 * Kills all running jobs except those with `survives_shutdown`. No further callbacks are made.
 * Returns NULL.
 */
struct proc_jobs *proc_jobs_free(struct proc_jobs *jobs);
/* Returns the number of programs that have not exited, including stuck ones. */
size_t proc_jobs_count_running(const struct proc_jobs *jobs);

/* Callback that receives the result of a job. `job` is the ID that proc_job_start() returned. */
typedef void proc_done_fn(uint32_t job, const struct proc_result *end, void *userdata);
/*
 * Starts a program and returns its job number, which is positive. `done` is called exactly once,
 * and never from within this call. On -errno nothing was started and `done` is not called. A
 * failure to execute the file is reported through `done`, because only the new process accesses the
 * file. A hung disk must not block the daemon. All of `program` is copied.
 */
_must_check_ int proc_job_start(struct proc_jobs *jobs, const struct proc_program *program,
				proc_done_fn *done, void *userdata);
/*
 * Terminates the cgroup of a job, or else its process group. The result is still delivered, within
 * PROC_TERM_GRACE_US plus PROC_KILL_GRACE_US.
 */
void proc_job_abort(struct proc_jobs *jobs, uint32_t number);
/*
 * Returns 0 if cgroups (v2) are available, and -errno if not. Without cgroups, processes that leave
 * their session cannot be tracked.
 */
int proc_jobs_check_cgroups(const struct proc_jobs *jobs);
/*
 * Starts a job that completes when a cgroup is empty. In all other respects, it behaves like
 * proc_job_start(). The outcome PROC_NOT_RUN means that the state is unknown. `left_processes`
 * means that some processes moved to another cgroup instead of exiting.
 */
_must_check_ int proc_job_watch_cgroup(struct proc_jobs *jobs, const char *cgroup,
				       proc_done_fn *done, void *userdata);

/* Opens the cgroup (v2) directory of a process. Returns the descriptor or -errno. */
_must_check_ int proc_open_cgroup(pid_t process);

/*
 * Finds the last line of a program's output that starts with the given prefix, and stores the rest
 * of that line, or "" if there is none.
 */
void proc_find_failure_reason(const char *text, size_t n, const char *prefix,
			      char ret[static PROC_TEXT_SIZE]);
/* The same for the output of another party's program, from which secrets are removed (BK10). */
void proc_find_redacted_reason(const char *text, size_t n, const char *prefix,
			       const struct redactor *redactor, char ret[static PROC_TEXT_SIZE]);

/* ---- synchronous use, for processes that may block ---- */

/* Captures the output of a program. */
struct proc_output {
	bool inherit_stderr; /* The program inherits the caller's standard error. */
	bool discard_stderr; /* The program's standard error is discarded. */
	char *data;	     /* Holds the most recent `size` bytes. */
	size_t size, n;
	uint64_t total;
	/* The program is killed if it prints more than this many bytes; 0 for no limit. */
	uint64_t max_total;
	/* Receives the output. If NULL, the output is stored in `data`. */
	void (*on_data)(const char *data, size_t n, void *userdata);
	void *userdata;
};

void proc_output_append(struct proc_output *output, const char *data, size_t n);

struct proc_watch {
	/*
	 * The program's PID, which is also its process group. 0 once it has exited; see `result`.
	 */
	pid_t pid;
	/*
	 * Call proc_watch_process_events() when one of these descriptors is readable; -1 if unused.
	 */
	int pidfd, output;
	ha_time deadline; /* Call proc_watch_process_events() no later than this. */
	struct proc_result result;
	/* The remaining fields are private to lib/proc/watch.c. */
	int failure_fd;
	ha_time started;
	uint64_t timeout_us;
	bool output_exceeded;
	struct proc_output *capture;
};

/*
 * Starts a program. A failure to start is reported in `result`. If `output` is NULL, the output
 * goes to our standard error.
 */
void proc_watch_start(struct proc_watch *watch, const struct proc_program *program,
		      struct proc_output *output);
/* Reads pending output, and kills the program if its deadline has passed. Never blocks. */
void proc_watch_process_events(struct proc_watch *watch);
/* Kills the program and its process group. */
void proc_watch_kill(struct proc_watch *watch);
/* Calls proc_watch_process_events() until the program has exited. */
void proc_watch_wait(struct proc_watch *watch);
/* Starts a program and waits for its result. */
struct proc_result proc_run_and_wait(const struct proc_program *program,
				     struct proc_output *output);
/*
 * Runs a system command found through PATH and waits for it. Only `argv`, `input`, `timeout_us` and
 * `entry` (with `name`) are used from `program`. Returns the exit status, -ENOENT if the command is
 * not installed, -ETIME on timeout, or -EIO if it ended in another way. `output` is as for
 * proc_watch_start().
 */
_must_check_ int proc_run_command(const struct proc_program *spec, struct proc_output *output);
/* Searches PATH for an executable. Returns true and its path in `ret` if it is found. */
bool proc_find_in_path(const char *name, char ret[static PATH_MAX]);

/* State for evicting the processes that keep a block device busy. */
struct proc_users {
	dev_t device;
	/* The device in the mount table if its files report others, as on btrfs; otherwise 0. */
	dev_t superblock;
	enum {
		PROC_USERS_OF_FILES, /* Processes with files or sockets on its file system. */
		/*
		 * Processes that have the device mounted in another namespace, such as containers.
		 * There are none while the caller's own namespace has it mounted.
		 */
		PROC_USERS_OF_MOUNTS,
		PROC_USERS_OF_DEVICE, /* Processes that have the device itself open. */
	} kind;
	bool urgent;			 /* Send SIGKILL immediately, without a grace period. */
	unsigned int round, empty_scans; /* Rounds so far, and scans that found no process. */
	int n;				 /* The largest number of processes found in one scan. */
	bool includes_init;		 /* The last scan has found PID 1, which gets no signal. */
#define PROC_USERS_SIZE 48
	char names[PROC_USERS_SIZE]; /* Names of the first processes found. */
};

/*
 * Performs one round of evicting the processes that keep the device busy: signals them and waits
 * briefly. Returns false if no process can be found although the device is still busy.
 */
bool proc_evict_device_users(struct proc_users *users);

/*
 * The following functions operate on the cgroup of a systemd unit, including its child cgroups.
 * `path` is relative to the root of the hierarchy, as in "/system.slice/nginx.service". A cgroup
 * that does not exist, or that contains the caller, is treated as empty.
 */
#define PROC_NAME_SIZE 40
/*
 * Returns true if the cgroup contains a process, and names one in `ret_process`, as in "nginx (PID
 * 812)". A cgroup that cannot be read counts as populated.
 */
bool proc_cgroup_is_populated(const char *path, char ret_process[static PROC_NAME_SIZE]);
/* Returns true if the cgroup contains a process that does not descend from a `tracked` program. */
bool proc_cgroup_has_untracked(const char *path);
/*
 * Returns false if all processes in the cgroup `session` are known not to descend from the running
 * systemd unit. Returns true in case of doubt, for example if `unit` is an alias. May block.
 */
bool proc_session_may_descend_from(const char *session, const char *unit);
/*
 * Returns true if a process outside the cgroup with this descriptor descends from a process inside
 * it, and names that process in `ret_process`. If the processes cannot be listed, returns true and
 * an empty name.
 */
bool proc_cgroup_find_escaped(int cgroup, char ret_process[static PROC_NAME_SIZE]);

enum proc_activity {
	PROC_ACTIVITY_UNKNOWN, /* There is no process, or the processes cannot be listed. */
	PROC_ACTIVITY_IDLE,
	PROC_ACTIVITY_WORKING, /* A thread is runnable or in uninterruptible sleep. */
};
/*
 * Returns what the processes in the job cgroup `name` and their descendants are doing at this
 * moment. `run_directory` is as for proc_jobs_new(). The caller, its descendants and reapers are
 * ignored. As an exception, the result is also PROC_ACTIVITY_WORKING if the caller's child `client`
 * (0: none) or a descendant of it is working.
 */
enum proc_activity proc_cgroup_sample_activity(const char *run_directory, const char *name,
					       pid_t client);
/* The same for the cgroup with this directory descriptor. */
enum proc_activity proc_sample_activity(int cgroup, pid_t client);
/*
 * Sends SIGKILL to the same processes, without that exception, until they are gone. Gives up after
 * PROC_KILL_GRACE_US, so they may still exist afterwards.
 */
void proc_cgroup_kill_others(const char *run_directory, const char *name);

/*
 * Sends SIGTERM to the processes in the cgroup, and SIGKILL after `grace_us`. Waits for up to
 * PROC_KILL_GRACE_US after that.
 */
void proc_cgroup_terminate(const char *path, uint64_t grace_us);

/*
 * Kills process `pid` and all its descendants, in any process group. If `pid` is the caller, only
 * the descendants are killed.
 */
void proc_kill_tree(pid_t pid);
/* Kills the descendants of `pid`. That process keeps running, and may start new ones. */
void proc_kill_descendants(pid_t pid);

/* ---- forked helper processes ---- */

struct proc_child {
	const char *name; /* Name for ps(1), at most 15 characters; NULL keeps ours. */
	/*
	 * Main function of the child; it must not return. `fd` is its end of a SOCK_SEQPACKET pair.
	 */
	void (*run)(int fd, void *userdata);
	void *userdata;
	/* Descriptors to keep open besides the standard ones; 0 marks an unused entry. */
	int keep_fds[5];
	bool reset_attributes; /* Call proc_reset_attributes() first. */
	/* Ignore the signals that a terminal or service manager sends to the parent. */
	bool ignore_signals;
	/*
	 * If true, the child runs in a new session and gets SIGKILL when the parent dies. If false,
	 * the child only sees EOF on its socket.
	 */
	bool dies_with_parent;
};

/*
 * Forks a child and returns its PID, or -errno. *ret_fd is our non-blocking end of the socket; the
 * caller closes it.
 */
_must_check_ pid_t proc_fork_helper(const struct proc_child *child, int *ret_fd);
/*
 * Ignores SIGINT, SIGTERM, SIGHUP and SIGPIPE in this process, or restores their default actions.
 */
void proc_set_signals_ignored(bool ignore);
/*
 * Resets the attributes that a child must not inherit from the daemon: signal settings, scheduling,
 * umask, OOM score, and the limits on real-time priority and locked memory.
 */
void proc_reset_attributes(void);

#endif
