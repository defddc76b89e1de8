/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reads the sensors that a BMC's repository of sensor data records (SDR) describes. */
#include "fence/agents/ipmi.h"

#include "fence/agents/sensors.h"

#include <freeipmi/freeipmi.h>

#include <sys/mman.h>

struct sensor_scan {
	ipmi_ctx_t session;
	ipmi_sensor_read_ctx_t reader;
	struct fence_faults *faults;
};

/* A sensor that is absent or disabled is skipped. Only a BMC that falls silent ends the scan. */
static int judge_record(ipmi_sdr_ctx_t sdr, uint8_t kind, const void *record, unsigned int n,
			void *userdata)
{
	struct sensor_scan *scan = userdata;
	char name[IPMI_SDR_MAX_ID_STRING_LENGTH + 1] = "";
	struct ipmi_sensor sensor = {.name = name};
	_cleanup_free_ double *reading = NULL;
	uint8_t raw;

	if ((kind != IPMI_SDR_FORMAT_FULL_SENSOR_RECORD &&
	     kind != IPMI_SDR_FORMAT_COMPACT_SENSOR_RECORD) ||
	    ipmi_sdr_parse_sensor_type(sdr, record, n, &sensor.type) < 0 ||
	    !sensors_is_ipmi_type_judged(sensor.type) ||
	    ipmi_sdr_parse_event_reading_type_code(sdr, record, n, &sensor.reading_type) < 0 ||
	    ipmi_sdr_parse_id_string(sdr, record, n, name, sizeof name - 1) < 0)
		return 0;
	if (ipmi_sensor_read(scan->reader, record, n, 0, &raw, &reading, &sensor.states) < 0)
		return ipmi_ctx_errnum(scan->session) == IPMI_ERR_SESSION_TIMEOUT ||
				       ipmi_ctx_errnum(scan->session) == IPMI_ERR_DRIVER_TIMEOUT
			       ? -1
			       : 0;
	sensor.reading = reading;
	sensors_judge_ipmi(&sensor, scan->faults);
	return 0;
}

/* The library compares the file with the BMC's repository, and rejects an outdated one. */
static int open_records(ipmi_sdr_ctx_t sdr, ipmi_ctx_t session, const char *cache)
{
	const int flags = IPMI_SDR_CACHE_CREATE_FLAGS_OVERWRITE;

	if (ipmi_sdr_cache_open(sdr, session, cache) >= 0)
		return 0;
	if (ipmi_sdr_cache_create(sdr, session, cache, flags, NULL, NULL) < 0)
		return -1;
	return ipmi_sdr_cache_open(sdr, NULL, cache);
}

static bool has_no_records(ipmi_ctx_t session)
{
	fiid_obj_t reply = fiid_obj_create(tmpl_cmd_get_sdr_repository_info_rs);
	uint64_t count = 1;
	bool none = false;

	if (reply && ipmi_cmd_get_sdr_repository_info(session, reply) >= 0)
		none = fiid_obj_get(reply, "record_count", &count) == 1 && count == 0;
	else
		none = ipmi_ctx_errnum(session) == IPMI_ERR_COMMAND_INVALID_OR_UNSUPPORTED;
	fiid_obj_destroy(reply);
	return none;
}

const char *fence_ipmi_read_sensors(struct ipmi_ctx *session, const char *cache,
				    struct fence_faults *faults)
{
	_cleanup_close_ int memory = cache ? -1 : memfd_create("sdr", MFD_CLOEXEC);
	struct sensor_scan scan = {session, ipmi_sensor_read_ctx_create(session), faults};
	ipmi_sdr_ctx_t sdr = ipmi_sdr_ctx_create();
	const char *failure = NULL;
	char path[32];

	(void)snprintf(path, sizeof path, "/proc/self/fd/%d", memory);
	if (!sdr || !scan.reader)
		failure = "out of memory";
	else if (has_no_records(session))
		failure = NULL;
	else if (open_records(sdr, session, cache ?: path) < 0)
		failure = ipmi_sdr_ctx_errormsg(sdr);
	else if (ipmi_sdr_cache_iterate(sdr, judge_record, &scan) < 0)
		failure = ipmi_ctx_errormsg(session);
	ipmi_sensor_read_ctx_destroy(scan.reader);
	ipmi_sdr_ctx_destroy(sdr);
	return failure;
}
