/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reports the arguments of every execve() on this machine to execs.c. */
#include <linux/bpf.h>
#include <bpf/bpf_helpers.h>

#define ARGS_MAX 40
#define ARG_SIZE 512 /* bytes per argument */

char _license[] SEC("license") = "GPL";

struct {
	__uint(type, BPF_MAP_TYPE_RINGBUF);
	__uint(max_entries, 1 << 24);
} words SEC(".maps");

/* The layout is given by events/syscalls/sys_enter_execve/format in tracefs. */
struct attr_call {
	__u64 common;
	long number;
	const char *file;
	const char *const *argv;
};

SEC("tracepoint/syscalls/sys_enter_execve")
int note(struct attr_call *call)
{
	for (int i = 0; i < ARGS_MAX; i++) {
		char *word = bpf_ringbuf_reserve(&words, ARG_SIZE, 0);
		const char *at;

		if (!word)
			break;
		if (bpf_probe_read_user(&at, sizeof at, call->argv + i) < 0 || !at) {
			bpf_ringbuf_discard(word, 0);
			break;
		}
		if (bpf_probe_read_user_str(word, ARG_SIZE, at) < 0)
			bpf_ringbuf_discard(word, 0); /* the argument was not paged in */
		else
			bpf_ringbuf_submit(word, 0);
	}
	return 0;
}
