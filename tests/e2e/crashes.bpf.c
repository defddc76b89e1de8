/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Records the crash signals of all descendants of a test process, for crashes.py. */
#include <linux/bpf.h>
#include <linux/signal.h>
#include <bpf/bpf_helpers.h>

#define RELOCATED __attribute__((preserve_access_index))

char _license[] SEC("license") = "GPL";

/* libbpf finds the offsets of these fields in the kernel's BTF. */
struct qstr {
	const unsigned char *name;
} RELOCATED;

struct dentry {
	struct qstr d_name;
} RELOCATED;

struct path {
	struct dentry *dentry;
} RELOCATED;

struct file {
	struct path f_path;
} RELOCATED;

struct mm_struct {
	struct file *exe_file;
} RELOCATED;

struct task_struct {
	int tgid;
	char comm[16];
	struct task_struct *group_leader;
	struct mm_struct *mm;
} RELOCATED;

struct crash {
	int pid, signal;
	char name[16], program[64];
};

/* The value is nonzero if the crash of the process is expected, or has been recorded. */
struct {
	__uint(type, BPF_MAP_TYPE_TASK_STORAGE);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__type(key, int);
	__type(value, int);
} watched SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_QUEUE);
	__uint(max_entries, 4096);
	__type(value, struct crash);
} crashes SEC(".maps");

SEC("tp_btf/sched_process_fork")
int watch_child(void **args)
{
	struct task_struct *parent = args[0];

	if (bpf_task_storage_get(&watched, parent->group_leader, 0, 0))
		bpf_task_storage_get(&watched, args[1], 0, BPF_LOCAL_STORAGE_GET_F_CREATE);
	return 0;
}

/* The exit status could hide the crash, because a handler may run or SIGKILL may arrive first. */
SEC("tp_btf/signal_generate")
int record_crash(void **args)
{
	struct task_struct *thread = args[2], *process = thread->group_leader;
	struct crash crash = {.pid = process->tgid, .signal = (int)(long)args[0]};
	const __u64 fatal = 1ULL << SIGILL | 1ULL << SIGTRAP | 1ULL << SIGABRT | 1ULL << SIGBUS |
			    1ULL << SIGFPE | 1ULL << SIGSEGV | 1ULL << SIGSYS;
	int *is_known;

	if (crash.signal >= 64 || !(fatal >> crash.signal & 1))
		return 0;
	is_known = bpf_task_storage_get(&watched, process, 0, 0);
	if (!is_known || *is_known)
		return 0;
	*is_known = 1;
	bpf_probe_read_kernel_str(crash.name, sizeof crash.name, process->comm);
	bpf_probe_read_kernel_str(crash.program, sizeof crash.program,
				  thread->mm->exe_file->f_path.dentry->d_name.name);
	bpf_map_push_elem(&crashes, &crash, 0);
	return 0;
}
