/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Turns a cell of the protection matrix into a configuration file and a schedule. */
#include "tests/sim/matrix/matrix.h"

#include <string.h>

#define FOR_EVER_US	      (100000 * USEC_PER_SEC)
#define PAUSE_US	      (20 * USEC_PER_SEC)
#define LEAST_FENCE_TIMEOUT_S 30

static bool has_fencing(const struct cluster *c)
{
	return c->power_off_s != NO_FENCING;
}

const char *cluster_describe(const struct cluster *c)
{
	static const char *const ties[] = {"witness", "quorum disk", "arbiter", "manual mode"};
	static const char *const services[] = {"address", "isolated service",
					       "unprotected service"};
	static const char *const links[] = {"", ", second link",
					    ", second link without the witness"};
	static char text[160];
	char fencing[32] = "";

	if (has_fencing(c))
		(void)snprintf(fencing, sizeof fencing, ", fencing in %d s", c->power_off_s);
	(void)snprintf(text, sizeof text, "%s, %s, %s%s%s%s", ties[c->tie_breaker],
		       c->is_virtual ? "virtual" : "physical", services[c->service],
		       links[c->links], c->watchdog ? ", watchdog" : "", fencing);
	return text;
}

/* ---- the configuration ---- */

static void print_cluster_section(const struct cluster *c, FILE *out)
{
	bool is_pair = c->tie_breaker == TIE_ARBITER || c->tie_breaker == TIE_MANUAL;

	(void)fputs("cluster = { name = \"matrix\";", out);
	if (has_fencing(c) && (is_pair || c->is_virtual))
		(void)fputs(" takeover = \"fence\";", out);
	else if (c->tie_breaker == TIE_MANUAL)
		(void)fputs(" manual_mode = true;", out);
	if (c->tie_breaker == TIE_ARBITER)
		(void)fputs(" arbiter = \"10.0.0.254\";", out);
	(void)fputs(c->watchdog ? " watchdog = true; };\n" : " };\n", out);
	if (c->tie_breaker == TIE_DISK)
		(void)fputs("quorum_disk = { device = \"/dev/q\"; id = \"0123456789abcdef\"; };\n",
			    out);
}

/* The limits are those for a power-off that has been measured. */
static void print_fencing(const struct cluster *c, FILE *out)
{
	int limit_s = c->power_off_s * 3 / 2;

	limit_s = limit_s > LEAST_FENCE_TIMEOUT_S ? limit_s : LEAST_FENCE_TIMEOUT_S;
	(void)fprintf(out, "fencing = { priority_delay = \"%ds\"; devices = (", limit_s);
	for (int n = 1; n <= 2; n++)
		(void)fprintf(out,
			      "%s{ name = \"bmc%d\"; agent = \"/opt/bmc\"; timeout = \"%ds\"; "
			      "parameters = { ip = \"10.9.0.%d\"; }; }",
			      n > 1 ? ", " : "", n, limit_s, n);
	(void)fputs("); };\n", out);
}

static void print_node(const struct cluster *c, int node, FILE *out)
{
	int n = node + 1;

	(void)fprintf(out, "%s{ name = \"n%d\"; links = [ \"10.0.0.%d\"", node ? ", " : "", n, n);
	if (c->links == TWO_LINKS || (c->links == TWO_LINKS_BUT_WITNESS && node != WITNESS))
		(void)fprintf(out, ", \"10.1.0.%d\"", n);
	else if (c->links == TWO_LINKS_BUT_WITNESS)
		(void)fputs(", \"\"", out);
	(void)fputs(" ];", out);
	if (node == WITNESS)
		(void)fprintf(out, " witness = true; witness_key = \"%064d\";", 1);
	else
		(void)fprintf(out, " machine = \"%s\";", c->is_virtual ? "virtual" : "physical");
	if (node != WITNESS && has_fencing(c))
		(void)fprintf(out, " fence = ( { devices = \"bmc%d\"; } );", n);
	(void)fputs(" }", out);
}

static void print_group(const struct cluster *c, FILE *out)
{
	bool is_at_risk = c->service == UNPROTECTED_SERVICE && !c->watchdog && !has_fencing(c);

	(void)fprintf(
		out,
		"groups = ( { name = \"main\";%s resources = ( { type = \"fip\"; name = \"ip\"; "
		"address = \"10.0.0.100/24\"; }",
		is_at_risk ? " accept_split_brain_risk = true;" : "");
	if (c->service != ONLY_ADDRESS)
		(void)fprintf(out,
			      ", { type = \"systemd\"; name = \"app\"; unit = \"app.service\"; "
			      "depends = \"ip\"; isolate_on_quorum_loss = %s; }",
			      c->service == ISOLATED_SERVICE ? "true" : "false");
	(void)fputs(" ); } );\n", out);
}

struct config *cluster_load_config(const struct cluster *c)
{
	static struct config_report report;
	_cleanup_free_ char *text = NULL;
	struct config *config;
	size_t size;
	FILE *out;

	if (c->links == TWO_LINKS_BUT_WITNESS && c->tie_breaker != TIE_WITNESS)
		return NULL;
	out = open_memstream(&text, &size);
	if (!out)
		abort();
	print_cluster_section(c, out);
	if (has_fencing(c))
		print_fencing(c, out);
	(void)fputs("nodes = (", out);
	for (int n = OWNER; n <= (c->tie_breaker == TIE_WITNESS ? WITNESS : STANDBY); n++)
		print_node(c, n, out);
	(void)fputs(");\n", out);
	print_group(c, out);
	if (fclose(out) != 0)
		abort();
	if (config_load_text("matrix.conf", text, &config, &report) >= 0)
		return config;
	/* An arbiter cannot protect a service (A1). Any other error would hide cells unnoticed. */
	if (c->tie_breaker != TIE_ARBITER || c->service == ONLY_ADDRESS || has_fencing(c)) {
		(void)fprintf(stderr, "%s%s\n", text, report.problem[0].text);
		abort();
	}
	return NULL;
}

/* ---- the schedule ---- */

static void add_fault(struct schedule *s, struct fault f)
{
	f.at_us = FAULT_AT_US;
	f.duration_us = f.duration_us ?: FOR_EVER_US;
	s->faults[s->n_faults++] = f;
}

/* On the clients' network, a cut also stops the address probes of two nodes with an arbiter. */
static void cut_both_ways(struct schedule *s, uint8_t a, uint8_t b, uint8_t link)
{
	add_fault(s, (struct fault){.type = FAULT_CUT, .node = a, .peer = b, .link = link});
	add_fault(s, (struct fault){.type = FAULT_CUT, .node = b, .peer = a, .link = link});
	if (link != CLIENT_LINK || !s->arbiter)
		return;
	add_fault(s, (struct fault){.type = FAULT_FRAMES, .node = a, .peer = b});
	add_fault(s, (struct fault){.type = FAULT_FRAMES, .node = b, .peer = a});
}

static void kill_port(struct schedule *s, uint8_t node, uint8_t link)
{
	for (uint8_t n = 0; n < s->config.n_nodes; n++)
		if (n != node)
			cut_both_ways(s, node, n, link);
	if (link == CLIENT_LINK && node != WITNESS)
		add_fault(s, (struct fault){.type = FAULT_ARBITER, .node = node});
}

static void add_node_fault(struct schedule *s, const struct single_fault *f, enum fault_type type)
{
	add_fault(s, (struct fault){.type = (uint8_t)type,
				    .node = f->node,
				    .duration_us = type == FAULT_PAUSE ? PAUSE_US : 0});
}

static void add_single_fault(struct schedule *s, const struct single_fault *f)
{
	switch (f->kind) {
	case POWER_CUT_WITH_BMC:
		s->level[f->node][0].device[0].kind = DEVICE_SHARES_POWER;
		[[fallthrough]];
	case POWER_CUT:
		add_node_fault(s, f, FAULT_CRASH_NODE);
		break;
	case SHUTDOWN:
		add_node_fault(s, f, FAULT_LEAVE);
		break;
	case DAEMON_CRASH:
		add_node_fault(s, f, FAULT_CRASH_DAEMON);
		break;
	case DAEMON_HANG:
		add_node_fault(s, f, FAULT_FREEZE);
		break;
	case MACHINE_PAUSE:
		add_node_fault(s, f, FAULT_PAUSE);
		break;
	case DEAD_PORT:
		kill_port(s, f->node, f->link);
		break;
	case DEAD_NETWORK:
		kill_port(s, OWNER, f->link);
		kill_port(s, STANDBY, f->link);
		break;
	case CUT_BETWEEN_HOSTS:
		cut_both_ways(s, OWNER, STANDBY, f->link);
		break;
	case DEAD_BMC_PORT:
		add_fault(s, (struct fault){.type = FAULT_FENCE_DEVICE,
					    .node = f->node,
					    .peer = !f->node});
		break;
	case DEAD_GATEWAY:
		add_fault(s, (struct fault){.type = FAULT_ARBITER, .node = OWNER});
		add_fault(s, (struct fault){.type = FAULT_ARBITER, .node = STANDBY});
		break;
	case DEAD_DISK_PATH:
	case DEAD_DISK:
	default:
		add_fault(s, (struct fault){.type = FAULT_QDISK_CUT,
					    .mask = f->kind == DEAD_DISK
							    ? node_bit(OWNER) | node_bit(STANDBY)
							    : node_bit(f->node)});
		break;
	}
}

/* A simulated device needs between half and one and a half of its time. */
static void add_fence_devices(const struct cluster *c, struct schedule *s)
{
	s->fencing = true;
	s->fence_check_us = 5 * USEC_PER_SEC;
	for (int n = OWNER; n <= STANDBY; n++) {
		s->config.nodes[n].unverified_levels = 0;
		s->level[n][0] = (struct sim_level){
			.n_devices = 1,
			.device[0] = {.action_us = (uint32_t)c->power_off_s * 2000000 / 3 + 1000,
				      .readback_us = 100 * USEC_PER_MSEC}};
	}
}

static bool can_have_fault(const struct cluster *c, const struct single_fault *f)
{
	if (f->node == WITNESS && c->tie_breaker != TIE_WITNESS)
		return false;
	if (f->link == SECOND_LINK &&
	    (c->links == ONE_LINK || (f->node == WITNESS && c->links != TWO_LINKS)))
		return false;
	return (f->kind != MACHINE_PAUSE || c->is_virtual) &&
	       (f->kind != DEAD_BMC_PORT || has_fencing(c)) &&
	       (f->kind != DEAD_GATEWAY || c->tie_breaker == TIE_ARBITER) &&
	       (f->kind < DEAD_DISK_PATH || c->tie_breaker == TIE_DISK);
}

bool cluster_build_schedule(const struct cluster *c, const struct config *config,
			    const struct single_fault *fault, struct schedule *s)
{
	if (!can_have_fault(c, fault))
		return false;
	memset(s, 0, sizeof *s);
	config_to_core(config, OWNER, &s->config);
	s->seed = 1;
	s->theme = THEME_CALM;
	s->unattended = s->probes = s->exchange_macs = true;
	s->bpf_nodes = node_bit(OWNER) | node_bit(STANDBY);
	s->witnesses = c->tie_breaker == TIE_WITNESS ? node_bit(WITNESS) : 0;
	s->far = c->links == TWO_LINKS_BUT_WITNESS ? node_bit(WITNESS) : 0;
	s->shared_links = c->links == ONE_LINK ? 0 : 1 << CLIENT_LINK;
	s->arbiter = s->config.arbiter;
	s->isolated = c->service == ISOLATED_SERVICE;
	s->watchdog = s->config.groups[0].needs_watchdog;
	s->max_lease_us = s->config.lease_us;
	s->delay_us = s->near_delay_us = 100;
	s->delay_jitter_us = 50;
	s->disk_us = s->qdisk_io_us = 500;
	s->start_us = s->stop_us = 20 * USEC_PER_MSEC;
	s->inbox_size = 100;
	s->faults_end_us = FOR_EVER_US;
	if (has_fencing(c))
		add_fence_devices(c, s);
	add_single_fault(s, fault);
	return true;
}
