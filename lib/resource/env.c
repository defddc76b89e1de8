/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Builds vectors of strings: environments ("NAME=value") and argument lists. */
#include "lib/resource/env.h"

#include "lib/util/cleanup.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>

/*
 * Values of the CLUSTERPRO script variables for each cause of an operation. `failover` selects
 * FAILOVER instead of START for CLP_EVENT, and `factor` is CLP_FACTOR. For causes that are not
 * listed, CLP_FACTOR depends on the group's target state.
 */
static const struct {
	bool failover;
	const char *factor;
} causes[CAUSE_COUNT_] = {
	[CAUSE_FAILOVER] = {true, "GROUPFAILOVER"}, [CAUSE_FAILURE] = {true, "GROUPFAILOVER"},
	[CAUSE_CONFLICT] = {true, "GROUPFAILOVER"}, [CAUSE_MONITOR] = {true, "GROUPFAILOVER"},
	[CAUSE_FAILBACK] = {true, "GROUPMOVE"},	    [CAUSE_LEAVE] = {true, "SERVERSHUTDOWN"},
	[CAUSE_RESTART] = {false, "GROUPRESTART"},  [CAUSE_GATE] = {true, "GROUPFAILOVER"},
	[CAUSE_COLOCATION] = {true, "GROUPMOVE"},   [CAUSE_LINK] = {true, "GROUPFAILOVER"},
};

const char *exec_env_clp_event(uint8_t cause)
{
	return cause < CAUSE_COUNT_ && causes[cause].failover ? "FAILOVER" : "START";
}

const char *exec_env_clp_factor(const struct exec_context *context)
{
	const char *factor = context->cause < CAUSE_COUNT_ ? causes[context->cause].factor : NULL;

	if (context->urgent)
		return "GROUPFAILOVER";
	if (context->cause == CAUSE_RESTART)
		return factor;
	if (context->restart)
		return "RESOURCERESTART";
	if (context->leaving)
		return "SERVERSHUTDOWN";
	return factor ? factor : context->wanted_online ? "GROUPMOVE" : "GROUPSTOP";
}

struct env_builder env_builder_init(char **base)
{
	struct env_builder b = {.env = base ? base : calloc(1, sizeof(char *))};

	while (b.env && b.env[b.n])
		b.n++;
	b.failed = !b.env;
	return b;
}

void env_add(struct env_builder *b, const char *format, ...)
{
	char **more = b->failed ? NULL : realloc(b->env, (b->n + 2) * sizeof *more);
	va_list ap;

	b->failed = !more;
	if (!more)
		return;
	b->env = more;
	more[b->n + 1] = NULL;
	va_start(ap, format);
	if (vasprintf(&more[b->n], format, ap) < 0) {
		more[b->n] = NULL; /* vasprintf() leaves the pointer undefined on failure */
		b->failed = true;
	}
	va_end(ap);
	b->n++;
}

char **env_builder_finish(struct env_builder *b)
{
	return b->failed ? exec_env_free(b->env) : b->env;
}

static void add_common_variables(struct env_builder *b, const struct exec_context *context)
{
	struct utsname os = {.sysname = "Linux"};

	(void)uname(&os); /* cannot fail with a valid pointer */
	env_add(b, "PATH=%s", EXEC_PATH);
	env_add(b, "USER=%s", context->user ? context->user : "root");
	env_add(b, "LOGNAME=%s", context->user ? context->user : "root");
	env_add(b, "CLP_GROUPNAME=%s", context->group);
	env_add(b, "CLP_RESNAME=%s", context->resource);
	env_add(b, "CLP_DISK=SUCCESS");
	env_add(b, "CLP_PRIORITY=%u", context->priority);
	env_add(b, "CLP_SERVER=%s", context->priority == 1 ? "HOME" : "OTHER");
	env_add(b, "CLP_PATH=/usr");
	env_add(b, "CLP_OSNAME=%s", os.sysname);
	env_add(b, "CLP_OSVER=%s", os.release);
	env_add(b, "CLP_VERSION_FULL=%s", HOLDFAST_VERSION);
	env_add(b, "CLP_VERSION_MAJOR=%.*s", (int)strcspn(HOLDFAST_VERSION, "."), HOLDFAST_VERSION);
}

char **exec_env_new(const struct exec_context *context)
{
	struct env_builder b = env_builder_init(NULL);

	add_common_variables(&b, context);
	env_add(&b, "CLP_EVENT=%s", exec_env_clp_event(context->cause));
	if (context->stop) {
		env_add(&b, "CLP_FACTOR=%s", exec_env_clp_factor(context));
		env_add(&b, "CLP_LASTACTION=NONE");
	}
	return env_builder_finish(&b);
}

char **exec_env_free(char **env)
{
	for (size_t i = 0; env && env[i]; i++)
		free(env[i]);
	free(env);
	return NULL;
}
