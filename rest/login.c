/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Checks one login with PAM. */
#include "rest/login.h"

#include "lib/util/log.h"
#include "lib/util/utf8.h"

#include <grp.h>
#include <pwd.h>
#include <security/pam_appl.h>
#include <string.h>

static const uint32_t outcomes[] = {
	0, LOGIN_PASSWORD_OK | LOGIN_MAY_READ,
	LOGIN_PASSWORD_OK | LOGIN_MAY_READ | LOGIN_MAY_OPERATE, LOGIN_NO_USER,
	LOGIN_PASSWORD_OK | LOGIN_MAY_READ | LOGIN_MAY_OPERATE | LOGIN_MAY_CONFIGURE};
#define OUTCOMES (sizeof outcomes / sizeof *outcomes)

/*
 * Builds an exit status with the outcome's index in the low four bits and its complement in the
 * high four bits.
 */
static int outcome_to_exit_status(unsigned int outcome)
{
	return (int)(outcome | (~outcome & 15U) << 4);
}

int login_to_exit_status(uint32_t bits)
{
	for (unsigned int i = 0; i < OUTCOMES; i++)
		if (bits == outcomes[i])
			return outcome_to_exit_status(i);
	return 0;
}

uint32_t login_from_exit_status(int status)
{
	for (unsigned int i = 0; i < OUTCOMES; i++)
		if (status == outcome_to_exit_status(i))
			return outcomes[i];
	return LOGIN_UNKNOWN;
}

/* ---- PAM conversation ---- */

static void free_pam_responses(struct pam_response *responses, int n)
{
	for (int i = 0; i < n; i++) {
		if (responses[i].resp)
			explicit_bzero(responses[i].resp, strlen(responses[i].resp));
		free(responses[i].resp);
	}
	free(responses);
}

/*
 * The PAM conversation function. It answers prompts for hidden input with the password, and ignores
 * informational messages. Any other prompt fails, because there is no user to answer it.
 */
static int on_pam_conversation(int n, const struct pam_message **messages,
			       struct pam_response **ret, void *user)
{
	const char *password = user;
	struct pam_response *responses;

	if (n <= 0 || n > PAM_MAX_NUM_MSG)
		return PAM_CONV_ERR;
	responses = calloc((size_t)n, sizeof *responses);
	if (!responses)
		return PAM_BUF_ERR;
	for (int i = 0; i < n; i++) {
		int style = messages[i]->msg_style;

		if (style == PAM_TEXT_INFO || style == PAM_ERROR_MSG)
			continue;
		responses[i].resp = style == PAM_PROMPT_ECHO_OFF ? strdup(password) : NULL;
		if (!responses[i].resp) {
			free_pam_responses(responses, n);
			return PAM_CONV_ERR;
		}
	}
	*ret = responses;
	return PAM_SUCCESS;
}

/*
 * Disables PAM's delay after a failed login, which would keep this process occupied. The HTTP
 * process throttles failed logins instead.
 */
static void skip_pam_fail_delay(int, unsigned int, void *)
{
}

static int start_pam_session(const char *service, const struct login_request *q,
			     const struct pam_conv *conv, pam_handle_t **ret)
{
	void (*delay)(int, unsigned int, void *) = skip_pam_fail_delay;
	const void *handler;
	int code = pam_start(service, q->user, conv, ret);

	/* PAM takes this function pointer as a data pointer. */
	memcpy(&handler, &delay, sizeof handler);
	if (code == PAM_SUCCESS)
		code = pam_set_item(*ret, PAM_RHOST, q->source);
	if (code == PAM_SUCCESS)
		code = pam_set_item(*ret, PAM_FAIL_DELAY, handler);
	return code;
}

/* ---- Interpreting the result ---- */

/*
 * Returns whether a PAM error code means that the login was denied. Any other error means that PAM
 * could not decide.
 */
static bool is_pam_denial(int code)
{
	static const int refusals[] = {
		PAM_AUTH_ERR,	      PAM_USER_UNKNOWN,	     PAM_MAXTRIES,
		PAM_PERM_DENIED,      PAM_CRED_INSUFFICIENT, PAM_ACCT_EXPIRED,
		PAM_NEW_AUTHTOK_REQD, PAM_AUTHTOK_EXPIRED,   PAM_CRED_EXPIRED,
	};

	for (size_t i = 0; i < sizeof refusals / sizeof *refusals; i++)
		if (code == refusals[i])
			return true;
	return false;
}

static bool is_in_any_group(char *const *names, const gid_t *gids, int n)
{
	for (; names && *names; names++) {
		const struct group *group = getgrnam(*names);

		for (int i = 0; group && i < n; i++)
			if (gids[i] == group->gr_gid)
				return true;
	}
	return false;
}

/*
 * Returns the account of the user that PAM has authenticated, or NULL. A PAM module may have mapped
 * the typed name to another user.
 */
static const struct passwd *find_pam_account(pam_handle_t *pam)
{
	const void *user = NULL;

	return pam_get_item(pam, PAM_USER, &user) == PAM_SUCCESS && user ? getpwnam(user) : NULL;
}

static uint32_t get_user_permissions(const struct rest_config *config, const struct passwd *account)
{
	gid_t gids[1024];
	int n = sizeof gids / sizeof *gids;

	if (!account)
		return 0;
	if (getgrouplist(account->pw_name, account->pw_gid, gids, &n) < 0)
		/* The user has more groups than the buffer holds; use the groups that fit. */
		n = sizeof gids / sizeof *gids;
	if (is_in_any_group(config->configure_groups, gids, n))
		return rest_config_is_read_only(config)
			       ? LOGIN_MAY_READ
			       : LOGIN_MAY_READ | LOGIN_MAY_OPERATE | LOGIN_MAY_CONFIGURE;
	if (is_in_any_group(config->operate_groups, gids, n))
		return LOGIN_MAY_READ | LOGIN_MAY_OPERATE;
	return is_in_any_group(config->read_groups, gids, n) ? LOGIN_MAY_READ : 0;
}

static uint32_t authenticate_user(const struct rest_config *config, pam_handle_t *pam,
				  int *ret_code)
{
	const int flags = PAM_SILENT | PAM_DISALLOW_NULL_AUTHTOK;
	uint32_t rights;

	*ret_code = pam_authenticate(pam, flags);
	if (*ret_code != PAM_SUCCESS && !is_pam_denial(*ret_code))
		return LOGIN_UNKNOWN;
	/*
	 * If the account does not exist, the client learns nothing about any password, so the
	 * attempt does not count as a password guess.
	 */
	if (!find_pam_account(pam))
		return LOGIN_NO_USER;
	if (*ret_code != PAM_SUCCESS)
		return 0;
	*ret_code = pam_acct_mgmt(pam, flags);
	if (*ret_code != PAM_SUCCESS)
		return is_pam_denial(*ret_code) ? 0 : LOGIN_UNKNOWN;
	rights = get_user_permissions(config, find_pam_account(pam));
	/* A refusal must not reveal that the password was right. */
	return rights ? LOGIN_PASSWORD_OK | rights : 0;
}

static uint32_t run_pam_check(const struct rest_config *config, struct login_request *q)
{
	const struct pam_conv conv = {.conv = on_pam_conversation, .appdata_ptr = q->password};
	uint32_t bits = LOGIN_UNKNOWN;
	pam_handle_t *pam = NULL;
	int code;

	code = start_pam_session(config->pam_service, q, &conv, &pam);
	if (code == PAM_SUCCESS)
		bits = authenticate_user(config, pam, &code);
	if (bits == LOGIN_UNKNOWN)
		log_warning("PAM (service \"%s\") cannot check the login of \"%s\": %s",
			    config->pam_service, q->user, pam_strerror(pam, code));
	if (pam)
		(void)pam_end(pam, code);
	return bits;
}

/*
 * The password of an account that may not log in is not checked at all, so that a client can
 * neither test it nor have PAM lock the account. An unknown name may be one that PAM maps.
 */
static bool is_excluded_account(const struct rest_config *config, const struct login_request *q)
{
	const struct passwd *account = getpwnam(q->user);

	if (!account || get_user_permissions(config, account))
		return false;
	log_notice("user %s from %s may not log in, because it is in none of the read_groups, "
		   "operate_groups and configure_groups. To admit it: usermod -aG %s %s",
		   q->user, q->source, config->read_groups ? *config->read_groups : "GROUP",
		   q->user);
	return true;
}

uint32_t login_check_password(const struct rest_config *config, struct login_request *q)
{
	/*
	 * Reject an empty password even if PAM would allow it, because such logins are meant for
	 * the console only. Also reject an unprintable user name, which cannot be an account and
	 * which PAM modules would write to their logs.
	 */
	uint32_t bits =
		*q->password && utf8_is_printable(q->user) && !is_excluded_account(config, q)
			? run_pam_check(config, q)
			: 0;

	explicit_bzero(q->password, sizeof q->password);
	return bits;
}
