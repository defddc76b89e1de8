/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fuzzes the parsers of multipath-tools output and of logical volume paths. */
#include "disk/scsi/multipath_conf.h"
#include "include/lvm.h"
#include "lib/util/cleanup.h"

#include <assert.h>
#include <stdint.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_free_ char *text = strndup((const char *)data, size);
	char group[LVM_NAME_SIZE], name[LVM_NAME_SIZE];
	struct multipath_settings settings;
	unsigned int checks;

	if (!text)
		return 0;
	if (!multipath_conf_parse(text, "36001", &settings))
		assert(settings.key == MULTIPATH_KEY_NONE);
	assert(settings.polling_interval_s > 0);
	assert(settings.key != MULTIPATH_KEY_FILE || strstr(text, "file"));
	if (multipath_queueing_parse(text, "dm-1", &checks) != MULTIPATH_QUEUE_LIMITED)
		assert(checks == 0);
	lvm_split_path(text, group, name);
	assert(strlen(group) + strlen(name) <= strlen(text));
	return 0;
}
