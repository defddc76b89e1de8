/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The hooks of interfaces, one each way: at tcx where the kernel has it, else at tc. */
#include "hb/kernel.h"
#include "util/why.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

static bool is_there(const struct kernel_hook *hook)
{
	char name[IF_NAMESIZE];

	return if_indextoname((unsigned int)hook->index, name) != NULL;
}

struct kernel_hook kernel_hook_of(const struct kernel_link *link, bool egress)
{
	struct kernel_hook hook = {
		.index = link->index, .link_layer = link->link_layer, .egress = egress};

	memcpy(hook.name, link->name, sizeof hook.name);
	return hook;
}

int kernel_hooks_both(const struct kernel_link *link, kernel_hook_f *f, void *arg,
		      char error[HB_ERROR_SIZE])
{
	for (int i = 0; i < 2; i++) {
		struct kernel_hook hook = kernel_hook_of(link, i > 0);
		int r = f(&hook, arg, error);

		if (r < 0)
			return is_there(&hook) ? r : 0;
	}
	return 1;
}

int kernel_hooks_each(kernel_hook_f *f, void *arg, char error[HB_ERROR_SIZE])
{
	char detail[HB_ERROR_SIZE];
	struct kernel_links links;
	int n = 0, failure = kernel_links_read(&links);

	if (failure < 0)
		return kernel_error(error, failure, "cannot list the interfaces");
	for (unsigned int i = 0; i < links.n; i++) {
		int r = kernel_hooks_both(&links.link[i], f, arg, detail);

		n += r > 0 ? 1 : 0;
		if (r >= 0 || failure < 0)
			continue;
		failure = r;
		memcpy(error, detail, HB_ERROR_SIZE);
	}
	kernel_links_done(&links);
	return failure < 0 ? failure : n;
}

/* `known`: one of ours, which need not be looked at; 0: none. */
static int look(const struct kernel_hook *hook, __u32 known, struct kernel_seat *ret)
{
	int r = kernel_tcx_look(hook, known, ret);

	return r == -EINVAL ? kernel_tc_look(hook, ret) : r;
}

int kernel_hook_query(const struct kernel_hook *hook)
{
	struct kernel_seat seat;
	int r = look(hook, 0, &seat);

	return r < 0 ? r : (int)seat.id;
}

static int fail(const struct kernel_hook *hook, int r, const char *what, char error[HB_ERROR_SIZE])
{
	const char *way = hook->egress ? "out" : "in";
	const char *others = r == -EBUSY ? "another program keeps putting its packet filter first"
			     : r == -ENOTUNIQ
				     ? "only incoming packets are filtered, due to an ingress qdisc"
				     : NULL;
	char sentence[160];

	if (others)
		return say_why(error, HB_ERROR_SIZE, r, "%s: %s", hook->name, others);
	(void)snprintf(sentence, sizeof sentence, "%s: %s on the way %s", hook->name, what, way);
	return kernel_error(error, r, sentence);
}

static int remove_seat(const struct kernel_hook *hook, const struct kernel_seat *seat, bool spare)
{
	if (seat->tcx)
		return kernel_tcx_detach(hook, spare ? seat->spare : seat->id);
	return kernel_tc_detach(hook, spare ? seat->spare_handle : seat->handle);
}

static int put(const struct kernel_hook *hook, const struct kernel_seat *seat,
	       const struct kernel_programs *programs)
{
	if (!seat->before)
		return seat->tcx ? kernel_tcx_attach(hook, seat, programs->fd)
				 : kernel_tc_attach(hook, seat, programs->fd);
	return seat->tcx ? kernel_tcx_raise(hook, seat, programs->fd, programs->twin_fd)
			 : kernel_tc_raise(hook, seat, programs->fd);
}

int kernel_hook_attach(const struct kernel_hook *hook, const struct kernel_programs *programs,
		       char error[HB_ERROR_SIZE])
{
	struct kernel_seat seat;
	int r = look(hook, programs->id, &seat);

	kernel_error_begin(); /* what the query said is no failure */
	if (r < 0)
		return fail(hook, r,
			    r == -EEXIST ? "another program has the place of our packet filter"
					 : "cannot read the packet filters",
			    error);
	if (seat.spare) /* of an agent that was killed while it changed places */
		r = remove_seat(hook, &seat, true);
	if (r >= 0 && seat.id == programs->id && seat.id && !seat.before)
		return KERNEL_HOOK_KEPT;
	if (r >= 0 && seat.id && seat.before && !programs->may_raise)
		r = -EBUSY;
	if (r >= 0)
		r = put(hook, &seat, programs);
	if (r < 0)
		return fail(hook, r, "cannot attach our program", error);
	return seat.id && seat.before ? KERNEL_HOOK_RAISED : KERNEL_HOOK_PUT;
}

int kernel_hook_detach(const struct kernel_hook *hook, void *, char error[HB_ERROR_SIZE])
{
	struct kernel_seat seat;
	int r = look(hook, 0, &seat);

	kernel_error_begin();
	if (r == -EEXIST) /* both handles are of others */
		return 0;
	if (r >= 0 && seat.spare)
		r = remove_seat(hook, &seat, true);
	if (r >= 0 && seat.id)
		r = remove_seat(hook, &seat, false);
	return r < 0 ? fail(hook, r, "cannot detach our program", error) : 0;
}
