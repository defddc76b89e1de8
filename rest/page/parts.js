// SPDX-License-Identifier: GPL-3.0-or-later
// The list sections of the web UI: groups and resources, monitors, volumes, databases,
// sites, tiebreakers and fencing.
import {openDialog} from './dialog.js';
import {h, sentence, size, span} from './dom.js';
import {monitorLabel, monitorOn} from './commands.js';
import {dot, statusClass, statusLabel} from './view.js';

// ---- groups ----

const TYPES = {fip: 'floating IP', exec: 'service', systemd: 'systemd unit', disk: 'file system', ocf: 'OCF agent', postgres: 'PostgreSQL'};
export const typeLabel = type => TYPES[type] ?? type;

function resource(r, g) {
	const provides = r.type !== 'exec' && r.provides; // the name says more than a start script's path
	return h('li', {key: r.name}, h('button', {class: 'plain', onclick: () => openDialog('resource', r.name)}, dot(r.status), provides || r.name), ' ',
		h('small', null, typeLabel(r.type), provides && ` ${r.name}`, r.status !== g.status && `, ${statusLabel(r.status).toLowerCase()}`,
			r.standby?.length > 0 && `, standby on ${r.standby.join(', ')}`));
}

function group(g, status) {
	const since = g.status === 'Online' && g.uptime_us > 0 && `for ${span(g.uptime_us / 1000 + Date.now() - status.heard)}`;
	return h('li', {key: g.name},
		h('h3', null, h('button', {onclick: () => openDialog('group', g.name)}, dot(g.status), g.name)),
		h('p', null, statusLabel(g.status), g.current && [' on ', h('b', null, g.current)], g.managed === false && ' (in maintenance)',
			since && h('span', {class: 'faint'}, ` ${since}`)),
		h('ul', null, status.resources.filter(r => r.group === g.name).map(r => resource(r, g))),
		g.blocked && h('p', {class: 'bad'}, sentence(g.blocked.text)));
}

export function groups({status}) {
	return h('section', {'aria-label': 'Groups'}, h('h2', null, 'Groups'),
		status.groups.length > 0 ? h('ul', {class: 'groups'}, status.groups.map(g => group(g, status)))
			: h('p', null, 'No groups are configured. ', h('a', {href: '#protect'}, 'Protect a service')));
}

// ---- monitors ----

const cell = (word, node) => h('td', {key: node.name, 'data-label': node.name}, word && [dot(word), monitorLabel(word, node)]);

export function monitors({status}) {
	const {nodes} = status;
	return status.monitors.length > 0 && h('section', {'aria-label': 'Monitors'}, h('h2', null, 'Monitors'),
		h('div', {class: 'wide'}, h('table', {class: 'monitors'},
			h('tr', null, h('th', {scope: 'col'}, 'Monitor'), nodes.map(n => h('th', {key: n.name, scope: 'col'}, n.name)), h('th', {scope: 'col'}, 'Recovery target')),
			status.monitors.map(m => h('tr', {key: m.name}, h('th', {scope: 'row'}, h('button', {class: 'plain', onclick: () => openDialog('monitor', m.name)}, m.name), ' ', h('small', null, typeLabel(m.type))),
				nodes.map(n => cell(monitorOn(m, n), n)),
				h('td', {'data-label': 'Recovery target'}, m.recovery ?? ''))))));
}

// ---- volumes ----

const REPLICATION = {'in-sync': 'in sync', split: 'split brain', 'taken-over': 'taken over'};
const replicationLabel = state => REPLICATION[state] ?? state;

function replica(c) {
	const part = c.percent != null && c.state === 'syncing';
	return h('li', {key: c.node}, dot(c.state === 'in-sync' ? 'Normal' : /syncing|stale/.test(c.state) ? 'Caution' : 'Error'), c.node, ' ',
		h('small', null, replicationLabel(c.state), part && ` ${c.percent} %`, part && c.left_us && `, ${span(c.left_us / 1000)} left`),
		part && h('progress', {max: 100, value: c.percent, 'aria-label': `Synchronization of ${c.node}`}));
}

function sitePair(p) {
	return h('p', null, p.source ? 'Replicated to ' : 'Replica of ', `${p.remote_name} at ${p.site}: ${replicationLabel(p.state)}`,
		p.lag_us > 0 && `, ${span(p.lag_us / 1000)} behind`, p.message && [': ', p.message]);
}

export function volumes({status}) {
	return status.volumes?.length > 0 && h('section', {'aria-label': 'Volumes'}, h('h2', null, 'Volumes'),
		h('ul', {class: 'cards'}, status.volumes.map(v => h('li', {key: v.name, class: `card ${statusClass(v.status)}`},
			h('h3', null, dot(v.status), v.name, ' ', h('small', null, size(v.bytes))),
			h('p', null, statusLabel(v.status), v.current && ` on ${v.current}`), v.message && h('p', {class: 'bad'}, v.message),
			h('ul', null, v.replicas.map(replica)), v.pair && sitePair(v.pair)))));
}

export function databases({status}) {
	return status.databases?.length > 0 && h('section', {'aria-label': 'Databases'}, h('h2', null, 'Databases'),
		h('ul', {class: 'cards'}, status.databases.map(d => h('li', {key: d.name, class: `card ${statusClass(d.status)}`},
			h('h3', null, dot(d.status), d.name, ' ', h('small', null, 'PostgreSQL')),
			h('p', null, statusLabel(d.status), d.current && `, primary on ${d.current}`, d.lag_bytes != null && `, lag ${size(d.lag_bytes)}`),
			d.message && h('p', {class: 'bad'}, d.message), h('ul', null, d.replicas.map(replica))))));
}

// ---- sites, quorum disk, arbiters and fencing ----

const row = (key, word, text, how) => h('li', {key}, dot(how ?? word), h('b', null, key), ' ', h('span', null, statusLabel(word)), text && h('small', null, ` ${text}`));
const SITE = {connected: 'Normal', waiting: 'Unknown', disconnected: 'Error', misconfigured: 'Error'};
const ROLE = {active: 'good', passive: 'off', switching: 'warn', unknown: 'bad'};

// With an active and a passive site, the roles are listed before the connection states.
function siteRows(sites, roles) {
	const two = roles?.sites.length > 1 ? roles.sites : [];
	return [...two.map(s => row(`Site ${s.name}`, s.status, [s.self && 'this site', s.self && roles.message].filter(Boolean).join(': '), ROLE[s.status])),
		...sites.map(s => row(`${two.length ? 'Connection to site' : 'Site'} ${s.name}`, s.state, s.message, SITE[s.state]))];
}

export function siteTable({status, sites, roles}) {
	const disk = status.quorum_disk;
	const rows = [...siteRows(sites, roles),
		disk && row(`Quorum disk ${disk.device}`, disk.status, disk.problem ?? (disk.voted_for.length ? `votes for ${disk.voted_for.join(', ')}` : '')),
		...(status.arbiters ?? []).map(a => row(`Arbiter ${a.address}`, a.status)),
		...(status.fencing ?? []).map(f => row(`Fencing of ${f.node}`, f.check, f.state !== 'idle' ? f.state : f.check_text ?? f.verification))];
	return rows.some(Boolean) && h('section', {'aria-label': 'Fencing, tie-breakers and sites'}, h('h2', null, 'Fencing, tie-breakers and sites'), h('ul', {class: 'rows'}, rows));
}
