/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Threads that write state files. They share nothing with the event loop but two queues. */
#include "witness/writer.h"

#include <errno.h>
#include <pthread.h>
#include <sys/eventfd.h>

#define THREADS 4

struct write_queue {
	struct witness_write *head, *tail;
};

struct witness_writer {
	pthread_mutex_t lock; /* protects both queues, and is never held during a write */
	pthread_cond_t has_work;
	struct write_queue waiting, finished;
	int event_fd;
};

static void enqueue_write(struct write_queue *queue, struct witness_write *job)
{
	job->next = NULL;
	if (queue->tail)
		queue->tail->next = job;
	else
		queue->head = job;
	queue->tail = job;
}

static struct witness_write *dequeue_write(struct write_queue *queue)
{
	struct witness_write *job = queue->head;

	if (job)
		queue->head = job->next;
	if (!queue->head)
		queue->tail = NULL;
	return job;
}

static void *run_writer_thread(void *userdata)
{
	struct witness_writer *writer = userdata;

	for (;;) {
		struct witness_write *job;

		pthread_mutex_lock(&writer->lock);
		while (!writer->waiting.head)
			pthread_cond_wait(&writer->has_work, &writer->lock);
		job = dequeue_write(&writer->waiting);
		pthread_mutex_unlock(&writer->lock);

		job->result = witness_file_write(job->id, job->kind, job->data, job->n);

		pthread_mutex_lock(&writer->lock);
		enqueue_write(&writer->finished, job);
		pthread_mutex_unlock(&writer->lock);
		(void)eventfd_write(writer->event_fd, 1);
	}
	return NULL;
}

int witness_writer_new(struct witness_writer **ret)
{
	struct witness_writer *writer;
	_cleanup_close_ int fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);

	if (fd < 0)
		return -errno;
	writer = malloc(sizeof *writer);
	if (!writer)
		return -ENOMEM;
	*writer = (struct witness_writer){.lock = PTHREAD_MUTEX_INITIALIZER,
					  .has_work = PTHREAD_COND_INITIALIZER,
					  .event_fd = TAKE_FD(fd)};
	*ret = writer; /* A thread that has started uses it even after an error. */
	for (unsigned int i = 0; i < THREADS; i++) {
		pthread_t thread;
		int r = pthread_create(&thread, NULL, run_writer_thread, writer);

		if (r != 0)
			return -r;
		(void)pthread_detach(thread);
	}
	return 0;
}

int witness_writer_get_fd(const struct witness_writer *writer)
{
	return writer->event_fd;
}

void witness_writer_submit(struct witness_writer *writer, struct witness_write *job)
{
	pthread_mutex_lock(&writer->lock);
	enqueue_write(&writer->waiting, job);
	pthread_mutex_unlock(&writer->lock);
	pthread_cond_signal(&writer->has_work);
}

struct witness_write *witness_writer_take_finished(struct witness_writer *writer)
{
	struct witness_write *job;
	eventfd_t count;

	(void)eventfd_read(writer->event_fd, &count);
	pthread_mutex_lock(&writer->lock);
	job = dequeue_write(&writer->finished);
	pthread_mutex_unlock(&writer->lock);
	return job;
}
