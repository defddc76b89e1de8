// SPDX-License-Identifier: GPL-3.0-or-later
// The details and the available commands for groups, resources, monitors, nodes and the cluster. A
// command has these properties:
//   path, body     the REST API request
//   title, label   the texts of the dialog and the button
//   causes         the query for `holdfast simulate` that predicts its effects
//   says           an additional note that is shown before confirmation
//   sure           the text of a checkbox that the user must tick
//   ends(status)   tests for completion; without it, a command is complete once it is accepted
import {h, span} from './dom.js';
import {currentPrediction, stateOf} from './view.js';

const named = (list, name) => list?.find(one => one.name === name);
const path = (kind, name, verb) => `${kind}/${encodeURIComponent(name)}/${verb}`;
const fact = (name, value) => value != null && value !== '' && value !== 'none' && [h('dt', {key: name}, name), h('dd', {key: `${name}:`}, value)];
const upFor = (status, nodes) => nodes.filter(n => named(status.servers, n)?.status === 'Online');

// ---- groups ----

function groupCommands({name, current, servers}, status) {
	const order = (verb, node, title, label, ends) => ({title, label, path: path('groups', name, verb), body: node ? {target: node} : {},
		causes: {[verb]: node ? `${name}@${node}` : name}, ends: s => ends(named(s.groups, name))});
	const isOn = node => group => group?.status === 'Online' && group.current === node;
	const nodes = upFor(status, servers).filter(n => n !== current);
	if (!current)
		return nodes.map(n => order('start', n, `Start ${name} on ${n}`, `Start on ${n}`, isOn(n)));
	return [...nodes.map(n => order('move', n, `Move ${name} to ${n}`, `Move to ${n}`, isOn(n))),
		order('stop', '', `Stop ${name}`, 'Stop', group => group?.status === 'Offline')];
}

const groupFacts = g => [fact('Status', g.status), fact('Node', g.current), fact('Not started', g.blocked?.text), fact('Startup order', g.servers.join(', ')),
	fact('Failover', g.failover), fact('Failback', g.failback), fact('Failed on', g.failed_on.join(', ')), fact('Comment', g.comment)];

// ---- resources ----

function resourceCommands({name, group, status: word}, status) {
	const {current, servers} = named(status.groups, group) ?? {servers: []};
	const is = wanted => s => named(s.resources, name)?.status === wanted;
	if (word === 'Online')
		return [{title: `Stop ${name}`, label: 'Stop', path: path('resources', name, 'stop'), says: 'Resources that depend on it stop, too. Its group stays.', ends: is('Offline')}];
	return upFor(status, current ? [current] : servers).map(n => ({title: `Start ${name} on ${n}`, label: `Start on ${n}`, path: path('resources', name, 'start'),
		body: {target: n}, says: 'The resources that it depends on start, too.', ends: is('Online')}));
}

const resourceFacts = r => [fact('Status', r.status), fact('Type', r.type), fact('Group', r.group), fact('Comment', r.comment)];

// ---- monitors ----

// Returns the monitor's status on a node, or null if the monitor does not run there.
export function monitorOn(monitor, node) {
	if (monitor.nodes ? !monitor.nodes.includes(node.name) : !node.hosts)
		return null;
	return monitor.servers.find(s => s.server === node.name)?.status ?? monitor.elsewhere;
}

function monitorCommands(monitor, status) {
	const {name} = monitor;
	return status.servers.filter(n => n.status === 'Online' && monitorOn(monitor, n)).map(n => {
		const paused = monitorOn(monitor, n) === 'Suspend', [verb, label] = paused ? ['resume', 'Resume'] : ['suspend', 'Pause'];
		return {title: `${label} ${name} on ${n.name}`, label: `${label} on ${n.name}`, path: path('monitors', name, verb), body: {target: n.name},
			says: paused ? '' : 'It finds no failures there until it is resumed.',
			ends: s => (monitorOn(named(s.monitors, name), n) === 'Suspend') !== paused};
	});
}

const monitorFacts = (m, status) => [fact('Type', m.type), fact('Recovers', m.recovery),
	status.servers.map(n => fact(n.name, monitorOn(m, n))), fact('Comment', m.comment)];

// ---- nodes ----

function nodeCommands({name, state, status: word}, status) {
	const order = (verb, label, more) => ({title: `${label}: ${name}`, label, path: path('servers', name, verb), ...more});
	const is = wanted => s => named(s.servers, name)?.status === wanted;
	const up = ['Online', 'Caution', 'Online Pending'].includes(word), leave = {causes: {leave: name}, ends: is('Offline')};
	const orders = up ? [order('stop', 'Stop', leave), order('reboot', 'Reboot', leave), order('shutdown', 'Shut down', leave)]
		: [order('start', 'Start', {ends: is('Online')})];
	if (status.fencing?.some(f => f.server === name))
		orders.push(order('fence/test', 'Test fencing', {says: 'Its devices are asked whether they could power it off. Nothing is switched.'}),
			order('fence/off', 'Power off', {says: 'At once, with its fencing devices. When one has confirmed it, its groups start on other nodes.', causes: up && {down: name}}));
	if (!up && state !== 'left')
		orders.push(order('fence/confirm', 'Confirm power off', {says: 'Its groups start on other nodes. If it ran, they would run twice, and destroy data.',
			sure: `I have checked, at the machine, that ${name} has no power.`}));
	return orders;
}

function nodeFacts(n, status) {
	const fencing = status.fencing?.find(f => f.server === n.name);
	const seen = currentPrediction(), texts = seen.node === n.name ? seen.groups?.map(g => g.text).filter(Boolean) : null;
	return [fact('Status', stateOf(n).word), fact('Votes', n.votes), fact('Addresses', n.links.map(l => l.peer_address).join(', ')),
		fact('Monitors in error', n.monitors_in_error.join(', ')), fact('Fencing devices', fencing?.check_text ?? fencing?.check),
		fact('Fencing verification', fencing?.verification),
		n.status !== 'Offline' && fact('If it fails', !texts ? '\u2026' : texts.length ? h('ul', null, texts.map(t => h('li', {key: t}, t))) : 'all groups keep running')];
}

// ---- the cluster ----

const clusterCommands = (_, status) => status.mode === 'suspended'
	? [{title: 'End maintenance mode', label: 'End maintenance mode', path: 'cluster/resume', ends: s => s.mode !== 'suspended'}]
	: [{title: 'Maintenance mode', label: 'Maintenance mode', path: 'cluster/suspend', ends: s => s.mode === 'suspended',
		says: 'No group starts, stops or fails over by itself until you end it. Monitors still check.'}];

const clusterFacts = s => [fact('Status', s.status), fact('Mode', s.mode), fact('Votes', `${s.votes_view} of ${s.votes_total}`), fact('Version', s.version),
	fact('Failure detection', span(s.timeout_in_force_us / 1000))];

export const kinds = {
	group: {find: (s, name) => named(s.groups, name), facts: groupFacts, orders: groupCommands},
	resource: {find: (s, name) => named(s.resources, name), facts: resourceFacts, orders: resourceCommands},
	monitor: {find: (s, name) => named(s.monitors, name), facts: monitorFacts, orders: monitorCommands},
	node: {find: (s, name) => named(s.servers, name), facts: nodeFacts, orders: nodeCommands},
	cluster: {find: s => ({...s, name: s.cluster}), facts: clusterFacts, orders: clusterCommands}};
