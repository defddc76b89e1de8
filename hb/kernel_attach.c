/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Which interfaces carry the programs. To ask one of them costs some system calls, and there may be
 * hundreds: only those that are new or were touched are asked each time, and the others in turn.
 */
#include "hb/kernel.h"
#include "util/clock.h"
#include "util/why.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define LOOK_AT 4 /* interfaces that were there before, at each look */
/* Another program may want the first place, too: nobody wins that, so it is given up. */
#define RAISES_MAX 5
#define RAISES_US  (10 * 60 * USEC_PER_SEC)

struct serve {
	struct hb_kernel *kernel;
	bool may_raise;
	unsigned int put, raised;
};

int kernel_attach_hook(struct hb_kernel *kernel, const struct kernel_hook *hook, bool may_raise,
		       char error[HB_ERROR_SIZE])
{
	enum kernel_program l2 = hook->egress ? PROGRAM_EGRESS : PROGRAM_INGRESS;
	enum kernel_program l3 = hook->egress ? PROGRAM_EGRESS_L3 : PROGRAM_INGRESS_L3;
	enum kernel_program p = hook->link_layer ? l2 : l3, twin = hook->link_layer ? l3 : l2;

	return kernel_hook_attach(hook,
				  &(struct kernel_programs){.id = kernel->program[p].id,
							    .fd = kernel->program_fd[p],
							    .twin_fd = kernel->program_fd[twin],
							    .may_raise = may_raise},
				  error);
}

static int serve_hook(const struct kernel_hook *hook, void *arg, char error[HB_ERROR_SIZE])
{
	struct serve *serve = arg;
	int r = kernel_attach_hook(serve->kernel, hook, serve->may_raise, error);

	serve->put += r == KERNEL_HOOK_PUT;
	serve->raised += r == KERNEL_HOOK_RAISED;
	return r;
}

static void note_raised(struct kernel_interface *i, ha_time now)
{
	if (ha_time_since(now, i->raises_since) >= RAISES_US) {
		i->raises_since = now;
		i->raises = 0;
	}
	i->raises++;
	i->raised = true;
}

/* Returns whether programs were put there. */
static bool serve(struct hb_kernel *kernel, const struct kernel_link *link,
		  struct kernel_interface *i)
{
	ha_time now = clock_boot();
	struct serve s = {.kernel = kernel,
			  .may_raise = i->raises < RAISES_MAX ||
				       ha_time_since(now, i->raises_since) >= RAISES_US};
	char error[HB_ERROR_SIZE] = "";
	int r = kernel_hooks_both(link, link->passage ? kernel_hook_detach : serve_hook, &s, error);

	if (s.raised)
		note_raised(i, now);
	i->failure = r < 0 ? r : 0;
	(void)snprintf(i->problem, sizeof i->problem, "%.*s", HB_PROBLEM_SIZE - 1,
		       r < 0 ? error : "");
	return s.put > 0;
}

/* ---- walks ---- */

/* What the last walk noted of `link`; `place`: where to look first. NULL: it is new. */
static const struct kernel_interface *find(const struct kernel_interfaces *was, unsigned int place,
					   const struct kernel_link *link)
{
	for (unsigned int k = 0; k < was->n; k++) {
		const struct kernel_interface *i = &was->at[(place + k) % was->n];

		if (i->index == link->index)
			return strcmp(i->name, link->name) == 0 ? i : NULL;
	}
	return NULL;
}

static bool is_touched(const struct hb_kernel *kernel, int index)
{
	for (unsigned int i = 0; i < kernel->n_touched; i++)
		if (kernel->touched[i] == index)
			return true;
	return kernel->touched_more;
}

static bool is_due(const struct hb_kernel *kernel, unsigned int place, int index)
{
	return (place >= kernel->turn && place - kernel->turn < LOOK_AT) ||
	       is_touched(kernel, index);
}

void hb_kernel_defer(struct hb_kernel *kernel, const struct hb_kernel_deferral *deferral)
{
	kernel->deferral = *deferral;
}

/* A container runtime may still move a new veth away, or add an ingress qdisc to it, which our
 * clsact qdisc would prevent (K13a). */
static bool is_too_young(const struct hb_kernel *kernel, const struct kernel_link *link,
			 const struct kernel_interface *i)
{
	for (unsigned int k = 0; k < kernel->deferral.n_except; k++)
		if (kernel->deferral.except[k] == link->index)
			return false;
	return link->container_port && !link->passage &&
	       ha_time_since(clock_boot(), i->seen_at) < kernel->deferral.us;
}

/* Returns how many had to be served anew; -errno: nothing was looked at. */
static int walk(struct hb_kernel *kernel, bool all, char error[HB_ERROR_SIZE])
{
	struct kernel_interfaces now = {};
	struct kernel_links links;
	int r = kernel_links_read(&links), put = 0;

	if (r >= 0 && !(now.at = calloc(links.n + 1U, sizeof *now.at)))
		r = -ENOMEM;
	if (r < 0)
		return kernel_error(error, r, "cannot list the interfaces");
	for (unsigned int k = 0; k < links.n; k++) {
		const struct kernel_link *link = &links.link[k];
		const struct kernel_interface *was = find(&kernel->interfaces, k, link);
		struct kernel_interface *i = &now.at[now.n++];
		bool fresh = !was || was->deferred;

		*i = was ? *was : (struct kernel_interface){.seen_at = clock_boot()};
		i->index = link->index;
		memcpy(i->name, link->name, sizeof i->name);
		i->deferred = !all && fresh && is_too_young(kernel, link, i);
		if (!i->deferred &&
		    (all || fresh || i->passage != link->passage || is_due(kernel, k, link->index)))
			put += serve(kernel, link, i);
		i->passage = link->passage;
	}
	kernel_links_done(&links);
	free(kernel->interfaces.at);
	kernel->interfaces = now;
	kernel->n_touched = 0;
	kernel->touched_more = false;
	return put;
}

static int first_failure(const struct hb_kernel *kernel, char error[HB_ERROR_SIZE])
{
	for (unsigned int k = 0; k < kernel->interfaces.n; k++) {
		const struct kernel_interface *i = &kernel->interfaces.at[k];

		if (i->failure >= 0)
			continue;
		return say_why(error, HB_ERROR_SIZE, i->failure, "%s", i->problem);
	}
	return 0;
}

int hb_kernel_attach(struct hb_kernel *kernel, char error[HB_ERROR_SIZE])
{
	int r;

	kernel_error_begin();
	r = walk(kernel, true, error);
	if (r >= 0)
		r = first_failure(kernel, error);
	return r < 0 ? r : (int)hb_kernel_interfaces(kernel);
}

int hb_kernel_look(struct hb_kernel *kernel, char error[HB_ERROR_SIZE])
{
	int r;

	kernel_error_begin();
	(void)hb_kernel_changed(kernel);
	r = walk(kernel, false, error);
	kernel->turn += LOOK_AT;
	if (kernel->turn >= kernel->interfaces.n)
		kernel->turn = 0;
	return r;
}

void hb_kernel_attach_fds(const struct hb_kernel *kernel, int ret[HB_KERNEL_ATTACH_FDS])
{
	_Static_assert(PROGRAM_COUNT_ + 1 == HB_KERNEL_ATTACH_FDS, "the programs and netlink");
	memcpy(ret, kernel->program_fd, sizeof kernel->program_fd);
	ret[PROGRAM_COUNT_] = kernel->news_fd;
}

/* ---- what the walks found ---- */

static bool carries_programs(const struct kernel_interface *i)
{
	return !i->passage && !i->deferred && i->failure >= 0;
}

unsigned int hb_kernel_list(const struct hb_kernel *kernel, int *ret, unsigned int max)
{
	unsigned int n = 0;

	for (unsigned int k = 0; k < kernel->interfaces.n && n < max; k++)
		if (carries_programs(&kernel->interfaces.at[k]))
			ret[n++] = kernel->interfaces.at[k].index;
	return n;
}

unsigned int hb_kernel_interfaces(const struct hb_kernel *kernel)
{
	unsigned int n = 0;

	for (unsigned int k = 0; k < kernel->interfaces.n; k++)
		n += carries_programs(&kernel->interfaces.at[k]);
	return n;
}

int hb_kernel_problem(const struct hb_kernel *kernel, unsigned int nth,
		      struct hb_kernel_problem *ret)
{
	for (unsigned int k = 0; k < kernel->interfaces.n; k++) {
		const struct kernel_interface *i = &kernel->interfaces.at[k];

		if (i->failure >= 0 || nth-- > 0)
			continue;
		*ret = (struct hb_kernel_problem){.index = i->index, .error = i->failure};
		memcpy(ret->interface, i->name, sizeof ret->interface);
		memcpy(ret->text, i->problem, sizeof ret->text);
		return 1;
	}
	return 0;
}

int hb_kernel_news(struct hb_kernel *kernel, struct hb_kernel_problem *ret)
{
	for (unsigned int k = 0; k < kernel->interfaces.n; k++) {
		struct kernel_interface *i = &kernel->interfaces.at[k];

		if (!i->raised && i->failure == i->told)
			continue;
		*ret = (struct hb_kernel_problem){.index = i->index, .raised = i->raised};
		memcpy(ret->interface, i->name, sizeof ret->interface);
		if (!i->raised) {
			i->told = ret->error = i->failure;
			memcpy(ret->text, i->problem, sizeof ret->text);
		}
		i->raised = false;
		return 1;
	}
	return 0;
}
