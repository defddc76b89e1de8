/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Lists the files and programs that a configuration refers to. Keys are selected
 * by their value type, so that new keys are covered automatically.
 */
#include "include/config_refs.h"
#include "lib/config/internal.h"

#include <string.h>

struct visitor {
	config_ref_fn *visit;
	void *userdata;
};

static void visit_value(const struct visitor *v, enum config_ref kind, const char *value)
{
	if (value)
		v->visit(kind, value, v->userdata);
}

static void visit_suffix(const struct visitor *v, enum config_ref kind, const char *text,
			 char separator)
{
	const char *at = text ? strchr(text, separator) : NULL;

	visit_value(v, kind, at ? at + 1 : NULL);
}

static void visit_key(const struct visitor *v, const struct config_type *type, void *field)
{
	char ***list = field;

	if (type == &config_type_command && *list)
		visit_value(v, CONFIG_REF_PROGRAM, **list);
	else if (type == &config_type_secrets || type == &config_type_fence_secrets)
		for (char **entry = *list; entry && *entry; entry++)
			visit_suffix(v, CONFIG_REF_SECRET_FILE, *entry, '=');
}

/*
 * Visits the references of a fence device, including files named in agent parameters such as
 * "ca_file" and "password_script".
 */
static void visit_fence_device(const struct visitor *v, const struct fence_device_config *device)
{
	visit_value(v, CONFIG_REF_PROGRAM, device->agent);
	for (char **entry = device->parameters; entry && *entry; entry++) {
		if (strstr(*entry, "script=/"))
			visit_suffix(v, CONFIG_REF_PROGRAM, *entry, '=');
		else if (strstr(*entry, "file=/"))
			visit_suffix(v, CONFIG_REF_SECRET_FILE, *entry, '=');
	}
}

static void visit_section(const struct visitor *v, const struct config *config,
			  enum config_section section)
{
	void *object;

	for (size_t i = 0; (object = config_get_object(config, section, i)); i++)
		for (const struct config_key *key = NULL;
		     (key = config_key_next(section, object, key));)
			if (key->type)
				visit_key(v, key->type, config_get_field(key, object));
}

void config_visit_refs(const struct config *config, config_ref_fn *visit, void *userdata)
{
	const struct visitor v = {visit, userdata};

	visit_value(&v, CONFIG_REF_SECRET_FILE, config->key_file);
	visit_value(&v, CONFIG_REF_SECRET_FILE, config->site.etcd_key);
	visit_value(&v, CONFIG_REF_SECRET_FILE, config->site.etcd_password_file);
	visit_value(&v, CONFIG_REF_PUBLIC_FILE, config->site.etcd_ca);
	visit_value(&v, CONFIG_REF_PUBLIC_FILE, config->site.etcd_certificate);
	visit_value(&v, CONFIG_REF_PROGRAM, config->power_command);
	for (uint8_t i = 0; i < config->fencing.n_devices; i++)
		visit_fence_device(&v, &config->fencing.devices[i]);
	visit_section(&v, config, CONFIG_DEVICE);
	visit_section(&v, config, CONFIG_GROUP);
	visit_section(&v, config, CONFIG_RESOURCE);
	visit_section(&v, config, CONFIG_MONITOR);
}
