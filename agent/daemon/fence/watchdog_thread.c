/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/daemon/fence/watchdog_thread.h"

#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/eventfd.h>

#define STACK_BYTES (256U * 1024) /* All of it may be locked in memory. */

/* There is no lock, so the main thread cannot be made to wait. */
struct watchdog_thread {
	pthread_t id;
	sem_t started;
	int wake_fd;
	bool is_realtime;
	/* The watchdog may be fed until this time; HA_TIME_NEVER while all groups are offline. */
	_Atomic uint64_t allowed_until_us;

	/* These belong to the thread from the posting of `started` until `ended` is set. */
	enum watchdog_command command; /* WATCHDOG_COMMAND_NONE ends the thread. */
	struct watchdog_policy policy;
	enum watchdog_change change;
	atomic_bool ended;
};

static void load_input(struct watchdog_input *input, void *userdata)
{
	struct watchdog_thread *thread = userdata;

	input->lease_until.us = thread->allowed_until_us;
	input->all_offline = input->lease_until.us == HA_TIME_NEVER.us;
}

static enum watchdog_change run_command(struct watchdog_thread *thread)
{
	struct watchdog_input input = {.progress = true, .refresh = load_input, .userdata = thread};
	enum watchdog_change change = WATCHDOG_UNCHANGED;

	if (thread->command == WATCHDOG_COMMAND_RESET) {
		watchdog_policy_force_reset(&thread->policy);
	} else if (thread->command == WATCHDOG_COMMAND_PANIC) {
		(void)watchdog_policy_force_panic(&thread->policy);
	} else {
		/* The lease may have ended since the main thread decided. */
		load_input(&input, thread);
		change = watchdog_policy_decide(&thread->policy, &input);
		if (change == WATCHDOG_DUE)
			change = watchdog_policy_operate(&thread->policy, &input);
	}
	return change;
}

static void *run_thread(void *userdata)
{
	struct watchdog_thread *thread = userdata;

	for (;;) {
		if (sem_wait(&thread->started) < 0)
			continue;
		if (thread->command == WATCHDOG_COMMAND_NONE)
			return NULL;
		thread->change = run_command(thread);
		thread->ended = true;
		(void)eventfd_write(thread->wake_fd, 1);
	}
}

static int create_thread(struct watchdog_thread *thread)
{
	pthread_attr_t attributes;
	sigset_t all;
	int error = pthread_attr_init(&attributes);

	if (error)
		return -error;
	(void)sigfillset(&all);
	(void)pthread_attr_setstacksize(&attributes, STACK_BYTES);
	error = pthread_attr_setsigmask_np(&attributes, &all);
	if (!error)
		error = pthread_create(&thread->id, &attributes, run_thread, thread);
	(void)pthread_attr_destroy(&attributes);
	return -error;
}

int watchdog_thread_new(struct watchdog_thread **ret)
{
	_cleanup_free_ struct watchdog_thread *thread = calloc(1, sizeof *thread);
	_cleanup_close_ int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	int r;

	if (!thread || fd < 0 || sem_init(&thread->started, 0, 0) < 0)
		return -ENOMEM;
	r = create_thread(thread);
	if (r < 0)
		return r;
	thread->wake_fd = TAKE_FD(fd);
	*ret = TAKE_PTR(thread);
	return 0;
}

struct watchdog_thread *watchdog_thread_free(struct watchdog_thread *thread)
{
	if (!thread)
		return NULL;
	thread->command = WATCHDOG_COMMAND_NONE;
	(void)sem_post(&thread->started);
	(void)pthread_join(thread->id, NULL);
	(void)sem_destroy(&thread->started);
	(void)close(thread->wake_fd);
	free(thread);
	return NULL;
}

int watchdog_thread_get_fd(const struct watchdog_thread *thread)
{
	return thread->wake_fd;
}

void watchdog_thread_set_input(struct watchdog_thread *thread, const struct watchdog_input *input)
{
	thread->allowed_until_us = input->all_offline ? HA_TIME_NEVER.us : input->lease_until.us;
}

void watchdog_thread_start(struct watchdog_thread *thread, enum watchdog_command command,
			   const struct watchdog_policy *policy)
{
	struct sched_param caller;

	/* The daemon gets its real-time priority after the thread has been created. */
	if (!thread->is_realtime && sched_getparam(0, &caller) == 0 && caller.sched_priority > 0)
		thread->is_realtime = pthread_setschedparam(thread->id, SCHED_RR, &caller) == 0;
	thread->command = command;
	thread->policy = *policy;
	(void)sem_post(&thread->started);
}

bool watchdog_thread_collect(struct watchdog_thread *thread, struct watchdog_policy *ret_policy,
			     enum watchdog_change *ret_change)
{
	eventfd_t count;

	if (eventfd_read(thread->wake_fd, &count) < 0 || !atomic_exchange(&thread->ended, false))
		return false;
	*ret_policy = thread->policy;
	*ret_change = thread->change;
	return true;
}
