/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the parser of fence agent metadata. Table indices must stay in bounds, and the result must
 * be usable for checking a device.
 */
#include "fence/run/metadata.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void count_problem(const char *problem, void *userdata)
{
	unsigned int *n = userdata;

	if (!*problem || strlen(problem) >= FENCE_METADATA_ERRMSG_SIZE)
		abort();
	++*n;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static char agent[] = "fence_x", ip[] = "ip=10.0.0.1", port[] = "ipport=x", any[] = "a=b";
	static char password[] = "password=/etc/x", *parameters[] = {ip, port, any, NULL};
	static char *secrets[] = {password, NULL};
	static struct fence_metadata meta;
	const struct fence_device_config device = {
		.name = "d", .agent = agent, .parameters = parameters, .secrets = secrets};
	char errmsg[FENCE_METADATA_ERRMSG_SIZE] = "";
	unsigned int n = 0;

	if (fence_metadata_parse((const char *)data, size, &meta, errmsg) < 0) {
		if (!errmsg[0] || !memchr(errmsg, '\0', sizeof errmsg))
			abort();
		return 0;
	}
	for (uint16_t i = 0; i < meta.n_params; i++)
		if (meta.params[i].first_option + meta.params[i].n_options > meta.n_options)
			abort();
	for (unsigned int plugs = 0; plugs <= 2; plugs++)
		fence_metadata_check_device(&meta, &device, plugs, count_problem, &n);
	return 0;
}
