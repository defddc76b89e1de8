/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Calls that holdfast-manager answers (docs/manager.md): it gets the call and the connection of its
 * client. This loop only hears when it has replied, or has ended. */
#include "agent/api/internal.h"
#include "include/manager.h"
#include "util/clock.h"
#include "util/file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#define LOOK_US	  USEC_PER_SEC
#define SILENT_US (5 * USEC_PER_SEC) /* for all that it is asked now */

/* The first %s is "run" or "respond", the second this node. */
#define MISSING                                                                     \
	"events and settings cannot be shown: holdfast-manager does not %s on %s. " \
	"To start it again there: systemctl restart holdfast-manager"

struct asked {
	struct asked *next;
	struct api *api;
	struct ctl_call *call;
	int line; /* with the manager */
	sd_event_source *source;
	bool replying; /* the client may have got a part */
	ha_time at;
};

static void forget(struct asked *asked)
{
	struct asked **at = &asked->api->asked;

	while (*at != asked)
		at = &(*at)->next;
	*at = asked->next;
	sd_event_source_disable_unref(asked->source);
	cleanup_closep(&asked->line);
	free(asked);
}

bool manager_gone(struct api *api, const struct ctl_call *call)
{
	for (struct asked *asked = api->asked; asked; asked = asked->next)
		if (asked->call == call) {
			forget(asked);
			return true;
		}
	return false;
}

static int on_word(sd_event_source *, int fd, uint32_t, void *userdata)
{
	struct asked *asked = userdata;
	struct ctl_call *call = asked->call;
	bool replying = asked->replying;
	char words[2];
	ssize_t n = recv(fd, words, sizeof words, MSG_DONTWAIT);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return 0;
	if (n > 0 && words[n - 1] != *MANAGER_ENDS) {
		asked->replying = true;
		return 0;
	}
	forget(asked);
	if (n > 0 || replying)
		ctl_replied(call, n > 0);
	else
		ctl_refuse(call, "failed", "holdfast-manager could not answer this. Try again");
	return 0;
}

/* -ENOENT, -ECONNREFUSED: there is none; -EAGAIN: too many wait for it. */
static int connect_manager(const struct host *host, int line)
{
	struct sockaddr_un address;
	char path[PATH_MAX];
	int r;

	(void)snprintf(path, sizeof path, "%s/" MANAGER_SOCKET, host->config->run_directory);
	r = ctl_address(path, &address);
	if (r < 0)
		return r;
	return connect(line, (const struct sockaddr *)&address, sizeof address) < 0 ? -errno : 0;
}

static const char *name_here(const struct api *api)
{
	return api->host->config->nodes[api->host->self].name;
}

static bool is_silent(const struct api *api, ha_time now)
{
	ha_time oldest = now;

	for (const struct asked *asked = api->asked; asked; asked = asked->next)
		if (!asked->replying && ha_time_before(asked->at, oldest))
			oldest = asked->at;
	return ha_time_since(now, oldest) > SILENT_US;
}

json_t *manager_missing(struct api *api, ha_time now)
{
	if (ha_time_reached(api->manager_look_at, now)) {
		_cleanup_close_ int line =
			socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
		int r = connect_manager(api->host, line);

		api->no_manager = r == -ENOENT || r == -ECONNREFUSED;
		api->manager_look_at = ha_time_add(now, LOOK_US);
	}
	if (!api->no_manager && !is_silent(api, now))
		return NULL;
	return json_sprintf(MISSING, api->no_manager ? "run" : "respond", name_here(api));
}

void manager_done(struct api *api)
{
	if (api->config_memory > 0)
		(void)close(api->config_memory);
	api->config_memory = 0;
}

/* A file in memory with the configuration's text, made anew when that has changed. */
static int config_memory(struct api *api)
{
	const struct host *host = api->host;

	if (api->config_memory > 0 && api->config_hash == host->config->hash)
		return api->config_memory;
	manager_done(api);
	api->config_hash = host->config->hash;
	api->config_memory = file_in_memory("holdfast-config", host->text, strlen(host->text));
	return api->config_memory;
}

static int hand_over(const struct asked *asked, json_t *parameters)
{
	const int fds[MANAGER_FDS] = {[MANAGER_CLIENT] = ctl_call_socket(asked->call),
				      [MANAGER_EVENTS] = store_events_fd(asked->api->store),
				      [MANAGER_CONFIG] = config_memory(asked->api)};
	union {
		struct cmsghdr head;
		char bytes[CMSG_SPACE(sizeof fds)];
	} control = {.head = {.cmsg_level = SOL_SOCKET,
			      .cmsg_type = SCM_RIGHTS,
			      .cmsg_len = CMSG_LEN(sizeof fds)}};
	json_t *question =
		json_pack("{s:s, s:O, s:s, s:b, s:b}", "method", ctl_call_method(asked->call),
			  "parameters", parameters, "agent", asked->api->host->config->socket_path,
			  "more", ctl_call_wants_more(asked->call), "secrets",
			  ctl_call_access(asked->call) >= CTL_ACCESS_ADMIN);
	_cleanup_free_ char *text = question ? json_dumps(question, JSON_COMPACT) : NULL;
	struct iovec part = {text, text ? strlen(text) + 1 : 0};
	const struct msghdr message = {.msg_iov = &part,
				       .msg_iovlen = 1,
				       .msg_control = control.bytes,
				       .msg_controllen = sizeof control.bytes};
	ssize_t n;

	json_decref(question);
	if (!text || fds[MANAGER_CONFIG] < 0)
		return -ENOMEM;
	memcpy(CMSG_DATA(&control.head), fds, sizeof fds);
	n = sendmsg(asked->line, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
	return n == (ssize_t)part.iov_len ? 0 : n < 0 ? -errno : -EMSGSIZE;
}

static int ask(struct asked *asked, json_t *parameters)
{
	struct api *api = asked->api;
	int r;

	asked->line = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (asked->line < 0)
		return -errno;
	r = connect_manager(api->host, asked->line);
	if (r >= 0)
		r = hand_over(asked, parameters);
	if (r >= 0)
		r = sd_event_add_io(api->host->event, &asked->source, asked->line, EPOLLIN, on_word,
				    asked);
	if (r >= 0)
		r = sd_event_source_set_priority(asked->source, AGENT_PRIORITY_STREAM);
	return r;
}

void ctl_ask_manager(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	struct asked *asked = ctl_call_is_oneway(call) ? NULL : calloc(1, sizeof *asked);
	int r;

	if (!asked) { /* nobody waits for an answer, or there is no memory */
		ctl_reply_checked(call, NULL);
		return;
	}
	*asked = (struct asked){
		.next = api->asked, .api = api, .call = call, .line = -1, .at = clock_boot()};
	api->asked = asked;
	r = ask(asked, parameters);
	if (r >= 0)
		return;
	forget(asked);
	if (r == -ENOENT || r == -ECONNREFUSED)
		ctl_refuse(call, "failed", MISSING, "run", name_here(api));
	else
		ctl_refuse(call, r == -EAGAIN ? "busy" : "failed",
			   "holdfast-manager cannot be asked now: %s", strerror(-r));
}
