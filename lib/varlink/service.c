/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Implements org.varlink.service, and the errors for unknown interfaces, methods and parameters. */
#include "lib/varlink/internal.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define SERVICE_INTERFACE "org.varlink.service"

/* Contents of the *.varlink files, embedded by the build. */
extern const char agent_varlink[], service_varlink[];

static const char *skip_blank_and_comments(const char *s)
{
	for (;;) {
		s += strspn(s, " \t\r\n");
		if (*s != '#')
			return s;
		s += strcspn(s, "\n");
	}
}

int varlink_service_init(struct varlink_service *service,
			 const struct varlink_server_config *config)
{
	memcpy(service, config, sizeof *config);
	if (!service->interface_description)
		service->interface_description = agent_varlink;
	return sscanf(skip_blank_and_comments(service->interface_description), "interface %127s",
		      service->interface) == 1
		       ? 0
		       : -EINVAL;
}

static void handle_get_info(struct varlink_call *call, const struct varlink_service *service)
{
	varlink_reply(call, json_pack("{s:s, s:s, s:s, s:s, s:[s, s]}", "vendor", "Holdfast",
				      "product", "Holdfast agent", "version", HOLDFAST_VERSION,
				      "url", "man:holdfastd(8)", "interfaces", SERVICE_INTERFACE,
				      service->interface));
}

static void handle_get_description(struct varlink_call *call, const struct varlink_service *service,
				   const json_t *parameters)
{
	const char *interface = json_string_value(json_object_get(parameters, "interface"));
	const char *text;

	if (!interface) {
		varlink_reply_invalid_param(call, "interface");
		return;
	}
	if (strcmp(interface, SERVICE_INTERFACE) == 0) {
		text = service_varlink;
	} else if (strcmp(interface, service->interface) == 0) {
		text = service->interface_description;
	} else {
		varlink_reply_error(call, SERVICE_INTERFACE ".InterfaceNotFound",
				    json_pack("{s:s}", "interface", interface));
		return;
	}
	varlink_reply(call, json_pack("{s:s}", "description", text));
}

void varlink_dispatch_builtin(struct varlink_call *call, const struct varlink_service *service,
			      const char *method, json_t *parameters)
{
	if (strcmp(method, SERVICE_INTERFACE ".GetInfo") == 0)
		handle_get_info(call, service);
	else if (strcmp(method, SERVICE_INTERFACE ".GetInterfaceDescription") == 0)
		handle_get_description(call, service, parameters);
	else
		varlink_reply_unknown_method(call, service, method);
}

/*
 * Returns the text after "method NAME(" at the start of a line, or NULL if there is no such line.
 */
static const char *find_method_signature(const char *description, const char *name)
{
	static const char keyword[] = "method";
	size_t n = strlen(name);

	if (n == 0)
		return NULL;
	for (const char *s = description; (s = skip_blank_and_comments(s)), *s;
	     s += strcspn(s, "\n")) {
		const char *p = s + sizeof(keyword) - 1;

		if (strncmp(s, keyword, sizeof(keyword) - 1) != 0)
			continue;
		p += strspn(p, " \t");
		if (strncmp(p, name, n) != 0)
			continue;
		p += n + strspn(p + n, " \t");
		if (*p == '(')
			return p + 1;
	}
	return NULL;
}

/*
 * Returns whether a method's signature has a top-level parameter called `name`. `s` points just
 * after the opening "(". Parameters have the form "NAME: TYPE", and a type may contain nested
 * parentheses.
 */
static bool signature_has_parameter(const char *s, const char *name)
{
	int depth = 1;
	size_t n = strlen(name);

	for (s = skip_blank_and_comments(s); *s && depth > 0; s = skip_blank_and_comments(s)) {
		size_t length = strcspn(s, " \t\r\n#:,()");

		if (depth == 1 && n > 0 && length == n && memcmp(s, name, n) == 0 &&
		    s[n + strspn(s + n, " \t")] == ':')
			return true;
		depth += *s == '(' ? 1 : *s == ')' ? -1 : 0;
		s += length ? length : 1;
	}
	return false;
}

const char *varlink_find_unknown_parameter(const struct varlink_service *service,
					   const char *method, const json_t *parameters)
{
	/* Casting away const is safe, because the iterator does not modify the object. */
	json_t *all = (json_t *)(uintptr_t)parameters;
	const char *dot = strrchr(method, '.'), *described = NULL;

	if (json_object_size(parameters) > 0 && dot)
		described = find_method_signature(service->interface_description, dot + 1);
	for (void *i = described ? json_object_iter(all) : NULL; i;
	     i = json_object_iter_next(all, i))
		if (!signature_has_parameter(described, json_object_iter_key(i)))
			return json_object_iter_key(i);
	return NULL;
}

void varlink_reply_unknown_method(struct varlink_call *call, const struct varlink_service *service,
				  const char *method)
{
	const char *dot = strrchr(method, '.');
	size_t n = dot ? (size_t)(dot - method) : 0;
	const char *error = SERVICE_INTERFACE ".MethodNotFound";

	if (dot && n == strlen(service->interface) && memcmp(method, service->interface, n) == 0) {
		if (find_method_signature(service->interface_description, dot + 1))
			error = SERVICE_INTERFACE ".MethodNotImplemented";
	} else if (dot &&
		   (n != strlen(SERVICE_INTERFACE) || memcmp(method, SERVICE_INTERFACE, n) != 0)) {
		varlink_reply_error(call, SERVICE_INTERFACE ".InterfaceNotFound",
				    json_pack("{s:s%}", "interface", method, n));
		return;
	}
	varlink_reply_error(call, error, json_pack("{s:s}", "method", method));
}
