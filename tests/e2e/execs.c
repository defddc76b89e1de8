/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Usage: execs OBJECT, where OBJECT is the compiled execs.bpf.c.
 *
 * Prints "ready", and then the arguments of every program that is executed on this machine, one per
 * line, until it is killed.
 */
#include <bpf/libbpf.h>
#include <stdio.h>

static int print_argument(void *, void *arg, size_t)
{
	return puts(arg) < 0 ? -1 : 0;
}

int main(int argc, char **argv)
{
	struct bpf_object *object = argc > 1 ? bpf_object__open_file(argv[1], NULL) : NULL;
	struct ring_buffer *ring;

	if (!object || bpf_object__load(object) ||
	    !bpf_program__attach(bpf_object__find_program_by_name(object, "note")))
		return 1;
	ring = ring_buffer__new(bpf_object__find_map_fd_by_name(object, "words"), print_argument,
				NULL, NULL);
	puts("ready");
	while (ring && fflush(stdout) == 0 && ring_buffer__poll(ring, -1) >= 0)
		;
	return 1;
}
