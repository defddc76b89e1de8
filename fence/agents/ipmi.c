/* SPDX-License-Identifier: GPL-3.0-or-later */
/* fence_holdfast_ipmi controls the power of a server through its BMC, using libfreeipmi. */
#include "fence/agents/ipmi.h"

#include "fence/agents/deadline.h"
#include "lib/util/hex.h"

#include <freeipmi/freeipmi.h>

#include <netdb.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

struct ipmi {
	struct fence_ipmi_settings settings;
	int cipher;		  /* the cipher suite that has worked in this run; -1: none yet */
	unsigned int workarounds; /* those that were found necessary in this run */
};

#define STACK_WIPED    (64U * 1024)
#define RESEND_MAX_US  USEC_PER_SEC
#define QUERY_ATTEMPTS 3
#define QUERY_WAIT_US  (500 * USEC_PER_MSEC)

static int ipmi_init_settings(const struct fence_args *args, void *device,
			      struct fence_error *error)
{
	struct ipmi *ipmi = device;

	ipmi->cipher = -1;
	return fence_ipmi_parse_settings(args, &ipmi->settings, error);
}

/* Returns whether a libfreeipmi error is one that retrying cannot fix. */
static bool is_permanent_error(int number)
{
	switch (number) {
	case IPMI_ERR_PERMISSION:
	case IPMI_ERR_USERNAME_INVALID:
	case IPMI_ERR_PASSWORD_INVALID:
	case IPMI_ERR_K_G_INVALID:
	case IPMI_ERR_PRIVILEGE_LEVEL_INSUFFICIENT:
	case IPMI_ERR_PRIVILEGE_LEVEL_CANNOT_BE_OBTAINED:
	case IPMI_ERR_AUTHENTICATION_TYPE_UNAVAILABLE:
	case IPMI_ERR_CIPHER_SUITE_ID_UNAVAILABLE:
	case IPMI_ERR_IPMI_2_0_UNAVAILABLE:
	case IPMI_ERR_DEVICE_NOT_SUPPORTED:
	case IPMI_ERR_DEVICE_NOT_FOUND:
	case IPMI_ERR_HOSTNAME_INVALID:
	case IPMI_ERR_PARAMETERS:
		return true;
	default:
		return false;
	}
}

static int fail_session_open(const struct ipmi *ipmi, ipmi_ctx_t ctx, int cipher,
			     struct fence_error *error)
{
	int number = ipmi_ctx_errnum(ctx);
	char suite[32] = "";

	if (ipmi->settings.interface == FENCE_IPMI_LAN_2_0)
		(void)snprintf(suite, sizeof suite, ", cipher suite %d", cipher);
	return fence_set_error(
		error, is_permanent_error(number), "no session with BMC %.100s%s: %.150s%s",
		ipmi->settings.host, suite, ipmi_ctx_errormsg(ctx),
		number == IPMI_ERR_IPMI_ERROR ? " (it may not support the cipher suite)" : "");
}

/* Tries to open a session with the BMC. Returns 0 on success, or libfreeipmi's error number. */
static int try_open_session(const struct ipmi *ipmi, ipmi_ctx_t ctx, int cipher, unsigned int ms)
{
	const struct fence_ipmi_settings *s = &ipmi->settings;
	unsigned int resend = ms / 4 < RESEND_MAX_US / USEC_PER_MSEC
				      ? ms / 4
				      : (unsigned int)(RESEND_MAX_US / USEC_PER_MSEC);
	int r = -1;

	switch (s->interface) {
	case FENCE_IPMI_LAN_2_0:
		r = ipmi_ctx_open_outofband_2_0(
			ctx, s->host, s->username, s->password, s->kg_bytes ? s->kg : NULL,
			s->kg_bytes, s->privilege, (uint8_t)cipher, ms, resend,
			s->workarounds | ipmi->workarounds, IPMI_FLAGS_DEFAULT);
		break;
	case FENCE_IPMI_LAN_1_5:
		r = ipmi_ctx_open_outofband(ctx, s->host, s->username, s->password,
					    s->authentication, s->privilege, ms, resend,
					    s->workarounds, IPMI_FLAGS_DEFAULT);
		break;
	case FENCE_IPMI_IN_BAND:
		r = ipmi_ctx_open_inband(ctx, IPMI_DEVICE_OPENIPMI, 0, 0, 0, s->host,
					 s->workarounds, IPMI_FLAGS_NONBLOCKING);
		break;
	}
	return r < 0 ? ipmi_ctx_errnum(ctx) : 0;
}

/*
 * Overwrites the unused stack below the caller's frame, where libfreeipmi has left copies of the
 * password.
 */
static __attribute__((noinline)) void wipe_stack(void)
{
	char dead[STACK_WIPED];

	explicit_bzero(dead, sizeof dead);
}

static void close_session(ipmi_ctx_t *ctx)
{
	if (!*ctx)
		return;
	ipmi_ctx_close(*ctx);
	ipmi_ctx_destroy(*ctx);
	*ctx = NULL;
	wipe_stack();
}

/* Returns a UDP socket that is connected to `host`, which is HOST:PORT, or -1. */
static int connect_to_bmc(const char *host)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_DGRAM};
	const char *port = strrchr(host, ':');
	int brackets = host[0] == '[', fd;
	char name[FENCE_IPMI_HOST_SIZE];
	struct addrinfo *found;

	(void)snprintf(name, sizeof name, "%.*s", (int)(port - host) - 2 * brackets,
		       host + brackets);
	if (getaddrinfo(name, port + 1, &hints, &found) != 0)
		return -1;
	fd = socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd >= 0 && connect(fd, found->ai_addr, found->ai_addrlen) < 0) {
		close(fd);
		fd = -1;
	}
	freeaddrinfo(found);
	return fd;
}

/* Returns the number of bytes on one page of the BMC's cipher suites, or -1. */
static int read_suites_page(int fd, uint8_t page, ha_time until,
			    uint8_t ret[FENCE_IPMI_SUITES_PAGE_SIZE])
{
	uint8_t query[FENCE_IPMI_SUITES_QUERY_SIZE], reply[64];

	fence_ipmi_build_suites_query(page, query);
	for (int i = 0; i < QUERY_ATTEMPTS; i++) {
		int ms = (int)(fence_remaining_us(until, QUERY_WAIT_US) / USEC_PER_MSEC), r;
		ssize_t n;

		if (send(fd, query, sizeof query, 0) < 0 ||
		    poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, ms) != 1)
			continue;
		n = recv(fd, reply, sizeof reply, MSG_DONTWAIT);
		r = n < 0 ? -1 : fence_ipmi_parse_suites_reply(reply, (size_t)n, page, ret);
		if (r >= 0)
			return r;
	}
	return -1;
}

/* Returns whether the BMC lists its cipher suites, and `suite` is not among them. */
static bool is_suite_unlisted(const struct ipmi *ipmi, int suite, ha_time until)
{
	uint8_t records[FENCE_IPMI_SUITES_PAGES * FENCE_IPMI_SUITES_PAGE_SIZE];
	_cleanup_close_ int fd = connect_to_bmc(ipmi->settings.host);
	int r = FENCE_IPMI_SUITES_PAGE_SIZE;
	size_t n = 0;

	for (uint8_t page = 0; page < FENCE_IPMI_SUITES_PAGES && r == FENCE_IPMI_SUITES_PAGE_SIZE;
	     page++) {
		r = fd < 0 ? -1 : read_suites_page(fd, page, until, records + n);
		if (r < 0)
			return false;
		n += (size_t)r;
	}
	return n > 0 && !fence_ipmi_records_list_suite(records, n, (uint8_t)suite);
}

/*
 * Returns whether an error may be due to a cipher suite that the BMC does not know. BMCs report an
 * unsupported suite with many different errors, and some do not reply at all. Some continue with
 * another suite, so that the credentials appear to be wrong. The BMC is asked in that case, because
 * a second login with a wrong password would lock the account sooner.
 */
static bool may_be_cipher_suite_error(const struct ipmi *ipmi, int number, int suite, ha_time until)
{
	switch (number) {
	case IPMI_ERR_USERNAME_INVALID:
	case IPMI_ERR_PASSWORD_INVALID:
	case IPMI_ERR_K_G_INVALID:
		return is_suite_unlisted(ipmi, suite, until);
	case IPMI_ERR_HOSTNAME_INVALID:
	case IPMI_ERR_PARAMETERS:
	case IPMI_ERR_SYSTEM_ERROR:
	case IPMI_ERR_OUT_OF_MEMORY:
		return false;
	default:
		return true;
	}
}

/*
 * libfreeipmi asks for the highest privilege level, and gives up before the login if the BMC does
 * not name that level. Returns whether to ask again for the level that is needed.
 */
static bool enable_privilege_workaround(struct ipmi *ipmi, int number)
{
	const unsigned int flag = IPMI_WORKAROUND_FLAGS_OUTOFBAND_2_0_OPEN_SESSION_PRIVILEGE;

	if (number != IPMI_ERR_PRIVILEGE_LEVEL_CANNOT_BE_OBTAINED ||
	    ipmi->settings.interface != FENCE_IPMI_LAN_2_0 ||
	    (ipmi->settings.workarounds | ipmi->workarounds) & flag)
		return false;
	ipmi->workarounds |= flag;
	return true;
}

/*
 * The fallback suite may be the unsupported one, while the first failed only because the BMC was
 * busy. Both errors are therefore reported, and they are permanent only if both are.
 */
static int fail_with_both_suites(const struct fence_error *first, int number,
				 struct fence_error *error)
{
	return fence_set_error(error, first->final && error->final, "%.250s; cipher suite %d: %s",
			       first->text, FENCE_IPMI_AUTO_2, ipmi_ctx_strerror(number));
}

/*
 * Opens a new session with the BMC. Unless a cipher suite is configured, it tries suite 17, and
 * then suite 3 if the BMC rejects or ignores 17. The suite that worked is remembered for later
 * sessions.
 */
static int open_session(struct ipmi *ipmi, ha_time until, ipmi_ctx_t *ret,
			struct fence_error *error)
{
	int suites[2] = {FENCE_IPMI_AUTO_1, FENCE_IPMI_AUTO_2};
	struct fence_error first = {0};
	size_t n = 2;

	if (ipmi->settings.interface != FENCE_IPMI_LAN_2_0 || ipmi->settings.cipher >= 0 ||
	    ipmi->cipher >= 0) {
		suites[0] = ipmi->settings.cipher >= 0 ? ipmi->settings.cipher : ipmi->cipher;
		n = 1;
	}
	for (size_t i = 0;;) {
		ipmi_ctx_t ctx = ipmi_ctx_create();
		int number, r;

		if (!ctx)
			return fence_set_error(error, true, "out of memory");
		number = try_open_session(
			ipmi, ctx, suites[i],
			(unsigned int)(fence_remaining_us(until,
							  ipmi->settings.login_us / (n - i)) /
				       USEC_PER_MSEC));
		if (number == 0) {
			ipmi->cipher = suites[i];
			*ret = ctx;
			return 0;
		}
		r = fail_session_open(ipmi, ctx, suites[i], error);
		close_session(&ctx);
		if (enable_privilege_workaround(ipmi, number))
			continue;
		if (n == 1 || !may_be_cipher_suite_error(ipmi, number, suites[i], until))
			return r;
		if (++i == n)
			return fail_with_both_suites(&first, number, error);
		first = *error;
	}
}

static int fail_command(const struct ipmi *ipmi, ipmi_ctx_t ctx, fiid_obj_t reply, const char *what,
			struct fence_error *error)
{
	int number = ipmi_ctx_errnum(ctx);
	uint64_t code = 0;

	if (number == IPMI_ERR_BAD_COMPLETION_CODE && fiid_obj_get(reply, "comp_code", &code) == 1)
		return fence_set_error(error, false,
				       "BMC %.100s refused to %s: completion code %02Xh%s",
				       ipmi->settings.host, what, (unsigned int)code,
				       code == 0xd5 ? " (not supported in the present state)" : "");
	return fence_set_error(error, is_permanent_error(number), "BMC %.100s did not %s: %.150s",
			       ipmi->settings.host, what, ipmi_ctx_errormsg(ctx));
}

static int ipmi_read_power_state(void *device, ha_time until, enum fence_power *ret_power,
				 struct fence_error *error)
{
	struct ipmi *ipmi = device;
	_cleanup_(close_session) ipmi_ctx_t ctx = NULL;
	fiid_obj_t reply;
	uint64_t on = 0;
	int r = open_session(ipmi, until, &ctx, error);

	if (r < 0)
		return r;
	reply = fiid_obj_create(tmpl_cmd_get_chassis_status_rs);
	if (!reply)
		return fence_set_error(error, true, "out of memory");
	if (ipmi_cmd_get_chassis_status(ctx, reply) < 0)
		r = fail_command(ipmi, ctx, reply, "report its power state", error);
	else if (fiid_obj_get(reply, "current_power_state.power_is_on", &on) != 1)
		r = fence_set_error(error, false, "BMC %.100s: the response has no power state",
				    ipmi->settings.host);
	else
		*ret_power = on ? FENCE_POWER_ON : FENCE_POWER_OFF;
	fiid_obj_destroy(reply);
	return r;
}

/* The specification lets an operator switch the power, but some BMCs want an administrator. */
static bool raise_privilege(struct ipmi *ipmi, ipmi_ctx_t ctx)
{
	struct fence_ipmi_settings *s = &ipmi->settings;

	if (!s->may_raise_privilege ||
	    ipmi_ctx_errnum(ctx) != IPMI_ERR_PRIVILEGE_LEVEL_INSUFFICIENT)
		return false;
	s->privilege = IPMI_PRIVILEGE_LEVEL_ADMIN;
	s->may_raise_privilege = false;
	return true;
}

static int ipmi_send_chassis_control(void *device, enum fence_power_command command, ha_time until,
				     struct fence_error *error)
{
	static const struct {
		uint8_t control;
		const char *what;
	} commands[] = {
		[FENCE_CMD_OFF] = {IPMI_CHASSIS_CONTROL_POWER_DOWN, "power off"},
		[FENCE_CMD_ON] = {IPMI_CHASSIS_CONTROL_POWER_UP, "power on"},
		[FENCE_CMD_RESET] = {IPMI_CHASSIS_CONTROL_HARD_RESET, "reset"},
		[FENCE_CMD_CYCLE] = {IPMI_CHASSIS_CONTROL_POWER_CYCLE, "power cycle"},
		[FENCE_CMD_DIAG] = {IPMI_CHASSIS_CONTROL_PULSE_DIAGNOSTIC_INTERRUPT,
				    "pulse the diagnostic interrupt"},
		[FENCE_CMD_SOFT] = {IPMI_CHASSIS_CONTROL_INITIATE_SOFT_SHUTDOWN,
				    "shut down gracefully"},
	};
	struct ipmi *ipmi = device;
	_cleanup_(close_session) ipmi_ctx_t ctx = NULL;
	fiid_obj_t reply;
	int r = open_session(ipmi, until, &ctx, error);

	if (r < 0)
		return r;
	reply = fiid_obj_create(tmpl_cmd_chassis_control_rs);
	if (!reply)
		return fence_set_error(error, true, "out of memory");
	if (ipmi_cmd_chassis_control(ctx, commands[command].control, reply) < 0)
		r = fail_command(ipmi, ctx, reply, commands[command].what, error);
	fiid_obj_destroy(reply);
	if (r >= 0 || !raise_privilege(ipmi, ctx))
		return r;
	close_session(&ctx);
	return ipmi_send_chassis_control(device, command, until, error);
}

/*
 * Returns whether the reply shows that the BMC does not support Get System GUID. The command is
 * optional, and BMCs refuse it with various codes. A BMC that is busy, is starting or does not
 * respond counts as an error instead.
 */
static bool is_guid_unsupported(fiid_obj_t reply)
{
	uint64_t code = 0;

	return fiid_obj_get(reply, "comp_code", &code) == 1 &&
	       code != IPMI_COMP_CODE_COMMAND_SUCCESS && code != IPMI_COMP_CODE_NODE_BUSY &&
	       code != IPMI_COMP_CODE_COMMAND_TIMEOUT &&
	       code != IPMI_COMP_CODE_BMC_INITIALIZATION_IN_PROGRESS &&
	       code != IPMI_COMP_CODE_DEVICE_IN_FIRMWARE_UPDATE_MODE;
}

/* Prints the GUID in wire order, because vendors disagree about the order of its bytes. */
static int ipmi_print_system_guid(void *device, ha_time until, FILE *out, struct fence_error *error)
{
	struct ipmi *ipmi = device;
	_cleanup_(close_session) ipmi_ctx_t ctx = NULL;
	uint8_t guid[IPMI_SYSTEM_GUID_LENGTH];
	char text[2 * sizeof guid + 1];
	fiid_obj_t reply;
	int r = open_session(ipmi, until, &ctx, error);

	if (r < 0)
		return r;
	reply = fiid_obj_create(tmpl_cmd_get_system_guid_rs);
	if (!reply)
		return fence_set_error(error, true, "out of memory");
	if (ipmi_cmd_get_system_guid(ctx, reply) < 0) {
		if (!is_guid_unsupported(reply))
			r = fail_command(ipmi, ctx, reply, "report its system GUID", error);
	} else if (fiid_obj_get_data(reply, "guid", guid, sizeof guid) == (int)sizeof guid) {
		hex_encode(guid, sizeof guid, text);
		(void)fprintf(out, "uuid=%s\n", text);
	}
	fiid_obj_destroy(reply);
	return r;
}

static int ipmi_read_sensors(void *device, ha_time until, struct fence_faults *faults,
			     struct fence_error *error)
{
	struct ipmi *ipmi = device;
	_cleanup_(close_session) ipmi_ctx_t ctx = NULL;
	int r = open_session(ipmi, until, &ctx, error);
	const char *failure;

	if (r < 0)
		return r;
	failure = fence_ipmi_read_sensors(ctx, ipmi->settings.sdr_cache, faults);
	return failure ? fence_set_error(error, false, "BMC %.100s did not report its sensors: %s",
					 ipmi->settings.host, failure)
		       : 0;
}

const struct fence_driver fence_ipmi_driver = {
	.name = "fence_holdfast_ipmi",
	.short_text = "Fence agent for IPMI, using libfreeipmi",
	.long_text =
		"Switches the power of a server through its BMC (IPMI 1.5 and 2.0, LAN or in "
		"band). The off action succeeds only after the BMC has reported power off twice; "
		"it fails if the BMC does not respond. The reset and diag actions do not confirm "
		"that the node was off.",
	.params = fence_ipmi_params,
	.n_params = FENCE_IPMI_PARAMS,
	.actions = FENCE_ACTION_BIT(FENCE_ACTION_STATUS) | FENCE_ACTION_BIT(FENCE_ACTION_LIST) |
		   FENCE_ACTION_BIT(FENCE_ACTION_OFF) | FENCE_ACTION_BIT(FENCE_ACTION_ON) |
		   FENCE_ACTION_BIT(FENCE_ACTION_REBOOT) | FENCE_ACTION_BIT(FENCE_ACTION_RESET) |
		   FENCE_ACTION_BIT(FENCE_ACTION_CYCLE) | FENCE_ACTION_BIT(FENCE_ACTION_DIAG) |
		   FENCE_ACTION_BIT(FENCE_ACTION_SOFT) | FENCE_ACTION_BIT(FENCE_ACTION_IDENTIFY) |
		   FENCE_ACTION_BIT(FENCE_ACTION_SENSORS),
	.device_size = sizeof(struct ipmi),
	.check = ipmi_init_settings,
	.read = ipmi_read_power_state,
	.send_command = ipmi_send_chassis_control,
	.identify = ipmi_print_system_guid,
	.sensors = ipmi_read_sensors,
};
