// SPDX-License-Identifier: GPL-3.0-or-later
// The list sections of the web UI: events, groups and resources, monitors, volumes, databases,
// sites, tiebreakers and fencing.
import {openDialog} from './dialog.js';
import {day, h, size, span, when} from './dom.js';
import {redraw} from './main.js';
import {monitorOn} from './orders.js';
import {dot, statusClass} from './view.js';

const SHOWN = 9;

// ---- events ----

let all = false;

export function events(state) {
	const told = state.events.filter(e => all || e.severity !== 'info');
	return h('section', {class: 'events', 'aria-label': 'Events'}, h('h2', null, 'Events'),
		told.length === 0 && h('p', {class: 'faint'}, 'None yet.'),
		h('ol', null, told.slice(all ? 0 : -SHOWN).reverse().map(e => h('li', {key: e.number, class: e.severity},
			h('time', {title: `${day(e.here_wall_us / 1000)}, told by ${e.origin}`}, when(e.here_wall_us / 1000)), ' ',
			h('span', {class: 'unseen'}, `${e.severity}: `),
			e.group ? h('a', {href: `#event/${e.number}`}, e.message) : e.message))),
		state.events.length > SHOWN && h('button', {class: 'quiet', 'aria-expanded': String(all), onclick: () => {
			all = !all;
			redraw();
		}}, all ? 'Only the newest' : 'All, with each step'));
}

// ---- groups ----

function resource(r) {
	return h('li', {key: r.name}, h('button', {class: 'plain', onclick: () => openDialog('resource', r.name)}, dot(r.status), r.name), ' ', h('small', null, r.type, r.status !== 'Online' && `, ${r.status}`,
		r.comment && `, ${r.comment}`));
}

function group(g, status) {
	const mine = status.resources.filter(r => r.group === g.name);
	const since = g.status === 'Online' && g.uptime_us > 0 && `for ${span(g.uptime_us / 1000 + Date.now() - status.heard)}`;
	return h('li', {key: g.name, class: `card ${statusClass(g.status)}`},
		h('h3', null, h('button', {onclick: () => openDialog('group', g.name)}, dot(g.status), g.name)),
		h('p', null, g.status, g.current && ` on ${g.current}`, since && h('span', {class: 'faint'}, ` ${since}`)),
		g.blocked && h('p', {class: 'bad'}, g.blocked.text),
		h('ul', null, mine.map(resource)));
}

export function groups({status}) {
	return status.groups.length > 0 && h('section', {'aria-label': 'Groups'}, h('h2', null, 'Groups'),
		h('ul', {class: 'cards'}, status.groups.map(g => group(g, status))));
}

// ---- monitors ----

const cell = (word, node) => h('td', {key: node.name}, word && [dot(word), h('span', {class: word === 'Normal' ? 'unseen' : ''}, word)]);

export function monitors({status}) {
	const {servers} = status;
	return status.monitors.length > 0 && h('section', {'aria-label': 'Monitors'}, h('h2', null, 'Monitors'),
		h('div', {class: 'wide'}, h('table', null,
			h('tr', null, h('th', {scope: 'col'}, 'Monitor'), servers.map(n => h('th', {key: n.name, scope: 'col'}, n.name)), h('th', {scope: 'col'}, 'Recovers')),
			status.monitors.map(m => h('tr', {key: m.name}, h('th', {scope: 'row'}, h('button', {class: 'plain', onclick: () => openDialog('monitor', m.name)}, m.name), ' ', h('small', null, m.type)),
				servers.map(n => cell(monitorOn(m, n), n)),
				h('td', null, m.recovery ?? ''))))));
}

// ---- volumes ----

function replica(c) {
	const part = c.percent != null && c.state === 'copying';
	return h('li', {key: c.server}, dot(c.state === 'complete' ? 'Normal' : /copying|old/.test(c.state) ? 'Caution' : 'Error'), c.server, ' ',
		h('small', null, c.state, part && ` ${c.percent} %`, part && c.left_us && `, ${span(c.left_us / 1000)} left`),
		part && h('progress', {max: 100, value: c.percent, 'aria-label': `copied to ${c.server}`}));
}

function sitePair(p) {
	return h('p', null, p.source ? 'copied to ' : 'copy of ', `${p.remote_name} at ${p.site}: ${p.state}`,
		p.behind_us > 0 && `, ${span(p.behind_us / 1000)} behind`, p.message && [': ', p.message]);
}

export function volumes({status}) {
	return status.volumes?.length > 0 && h('section', {'aria-label': 'Volumes'}, h('h2', null, 'Volumes'),
		h('ul', {class: 'cards'}, status.volumes.map(v => h('li', {key: v.name, class: `card ${statusClass(v.status)}`},
			h('h3', null, dot(v.status), v.name, ' ', h('small', null, size(v.bytes))),
			h('p', null, v.status, v.current && ` on ${v.current}`), v.message && h('p', {class: 'bad'}, v.message),
			h('ul', null, v.copies.map(replica)), v.pair && sitePair(v.pair)))));
}

export function databases({status}) {
	return status.databases?.length > 0 && h('section', {'aria-label': 'Databases'}, h('h2', null, 'Databases'),
		h('ul', {class: 'cards'}, status.databases.map(d => h('li', {key: d.name, class: `card ${statusClass(d.status)}`},
			h('h3', null, dot(d.status), d.name, ' ', h('small', null, 'PostgreSQL')),
			h('p', null, d.status, d.current && `, primary on ${d.current}`, d.behind_bytes != null && `, lag ${d.behind_bytes} bytes`),
			d.message && h('p', {class: 'bad'}, d.message), h('ul', null, d.copies.map(replica))))));
}

// ---- sites, quorum disk, arbiters and fencing ----

const row = (key, word, text, how) => h('li', {key}, dot(how ?? word), h('b', null, key), ' ', h('span', null, word), text && h('small', null, ` ${text}`));
const SITE = {connected: 'Normal', waiting: 'Unknown', disconnected: 'Error', misconfigured: 'Error'};
const ROLE = {active: 'good', passive: 'off', switching: 'warn', unknown: 'bad'};

// With an active and a passive site, the roles are listed before the connection states.
function siteRows(sites, roles) {
	const two = roles?.sites.length > 1 ? roles.sites : [];
	return [...two.map(s => row(`site ${s.name}`, s.status, [s.self && 'this site', s.self && roles.message].filter(Boolean).join(': '), ROLE[s.status])),
		...sites.map(s => row(`${two.length ? 'connection to ' : ''}site ${s.name}`, s.state, s.message, SITE[s.state]))];
}

export function siteTable({status, sites, roles}) {
	const disk = status.quorum_disk;
	const rows = [...siteRows(sites, roles),
		disk && row(`quorum disk ${disk.device}`, disk.status, disk.problem ?? (disk.voted_for.length ? `its vote is with ${disk.voted_for.join(', ')}` : '')),
		...(status.arbiters ?? []).map(a => row(`arbiter ${a.address}`, a.status)),
		...(status.fencing ?? []).map(f => row(`fencing of ${f.server}`, f.check === 'Unused' ? 'Unused' : f.check, f.state !== 'idle' ? f.state : f.check_text ?? f.verification))];
	return rows.some(Boolean) && h('section', {'aria-label': 'Sites, disks and fencing'}, h('h2', null, 'Sites, disks and fencing'), h('ul', {class: 'rows'}, rows));
}
