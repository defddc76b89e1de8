// SPDX-License-Identifier: GPL-3.0-or-later
/*
 * Preloaded into the demo's holdfast-rest, so that the user "demo" can log in without a change to
 * /etc. The PAM configuration comes from the demo's directory, and "demo" is an alias of the
 * system's unprivileged account.
 */
#include <dlfcn.h>
#include <pwd.h>
#include <security/pam_appl.h>
#include <stdlib.h>
#include <string.h>

int pam_start(const char *service, const char *user, const struct pam_conv *conversation,
	      pam_handle_t **handle)
{
	return pam_start_confdir(service, user, conversation, getenv("DEMO_PAM_DIRECTORY"), handle);
}

struct passwd *getpwnam(const char *name)
{
	struct passwd *(*next)(const char *) = dlsym(RTLD_NEXT, "getpwnam");

	return next(strcmp(name, "demo") == 0 ? "nobody" : name);
}
