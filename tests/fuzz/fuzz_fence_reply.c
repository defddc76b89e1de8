/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the parsers of virsh's output, of the Proxmox API and of a BMC's list of cipher suites. A
 * guest may count as off only if the reply says so, and no error may have more than one line.
 */
#include "fence/agents/ipmi.h"
#include "fence/agents/libvirt.h"
#include "fence/agents/proxmox.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void check_error(int r, const struct fence_error *error)
{
	assert(r >= 0 || (error->text[0] && !strchr(error->text, '\n')));
}

static void fuzz_virsh_output(const char *text)
{
	struct libvirt_host host = {.uri = "test:///default"};
	enum fence_power power = FENCE_POWER_UNKNOWN;
	struct fence_error error;
	int r = libvirt_parse_query(text, "n1", &host, &error);

	if (r >= 0)
		r = libvirt_combine_states(&host, 1, "n1", &power, &error);
	check_error(r, &error);
	assert(strspn(host.uuid, "0123456789abcdef-") == strlen(host.uuid));
	if (power == FENCE_POWER_OFF)
		assert(strstr(text, "shut off (") && strstr(text, "Managed save:") &&
		       libvirt_choose_start_host(&host, 1) == &host);
}

static void fuzz_proxmox_reply(const json_t *json)
{
	enum fence_power power = FENCE_POWER_UNKNOWN;
	char node[PROXMOX_NODE_SIZE] = "", uuid[PROXMOX_UUID_SIZE];
	struct fence_error error;

	(void)proxmox_is_quorate(json);
	check_error(proxmox_find_guest(json, 101, node, &error), &error);
	assert(!strpbrk(node, "/.?#% "));
	check_error(proxmox_parse_power(json, json, 101, &power, &error), &error);
	if (power == FENCE_POWER_OFF)
		assert(!json_object_get(json, "vmstate") &&
		       strcmp(json_string_value(json_object_get(json, "status")), "stopped") == 0);
	check_error(proxmox_parse_task(json, 101, &error), &error);
	assert(!proxmox_parse_uuid(json, uuid) || strlen(uuid) == sizeof uuid - 1);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	uint8_t page[FENCE_IPMI_SUITES_PAGE_SIZE];
	char *text = calloc(1, n + 1);
	json_t *json;

	assert(text);
	if (n > 0)
		memcpy(text, data, n);
	fuzz_virsh_output(text);
	json = json_loadb(text, n, 0, NULL);
	fuzz_proxmox_reply(json);
	json_decref(json);
	free(text);
	assert(fence_ipmi_parse_suites_reply(data, n, 0, page) <= FENCE_IPMI_SUITES_PAGE_SIZE);
	(void)fence_ipmi_records_list_suite(data, n, 17);
	return 0;
}
