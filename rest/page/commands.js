// SPDX-License-Identifier: GPL-3.0-or-later
// The details and the available commands for groups, resources, monitors, nodes and the cluster. A
// command has these properties:
//   path, body      the REST API request
//   command         the equivalent command line
//   title, label    the texts of the dialog and the button
//   scenario        the query for `holdfast simulate` that predicts its effects
//   note            an explanation that is shown before confirmation
//   consent         the text of a checkbox that the user must select
//   isDone(status)  tests for completion; without it, a command is complete once it is accepted
//   failure(status) returns why the command has failed, or a false value
import {h, span} from './dom.js';
import {typeLabel} from './parts.js';
import {canPredict, currentPrediction, stateOf, statusLabel} from './view.js';

const named = (list, name) => list?.find(one => one.name === name);
const path = (kind, name, verb) => `${kind}/${encodeURIComponent(name)}/${verb}`;
const fact = (name, value) => value != null && value !== '' && value !== 'none' && [h('dt', {key: name}, name), h('dd', {key: `${name}:`}, value)];
const upFor = (status, nodes) => nodes.filter(n => named(status.nodes, n)?.status === 'Online');
const takesGroups = node => !node.standby && !node.maintenance;

// Starts or ends maintenance mode. `kind` is the object's part of the path, and `list` its part of the status.
function maintenanceCommand(kind, list, {name, maintenance}, note) {
	const label = maintenance ? 'End maintenance' : 'Start maintenance';
	return {title: `${label}: ${name}`, label, path: path(kind, name, maintenance ? 'resume' : 'suspend'),
		command: `holdfast maintenance ${maintenance ? 'off' : 'on'} ${list === 'groups' ? '--group' : '--node'} ${name}`, note: maintenance ? '' : note,
		isDone: s => named(s[list], name)?.maintenance === !maintenance};
}

// ---- groups ----

const groupCommands = (group, status) => [...group.managed === false ? [] : placementCommands(group, status),
	maintenanceCommand('groups', 'groups', group, 'This group and its colocated groups will not be restarted, moved or failed over, even if their node fails.')];

// A failure from before the command counts only once the group has begun to move.
function watchStart({name, failed_on: before}, node) {
	let hasBegun = !before?.includes(node);
	return status => {
		const group = named(status.groups, name), hasFailed = group?.failed_on?.includes(node);
		hasBegun ||= !hasFailed || group.status.endsWith('Pending');
		return hasBegun && hasFailed && `Failed, because the group did not start on ${node}. Its events have the cause.`;
	};
}

function placementCommands({name, current, nodes}, status) {
	const command = (verb, node, title, label, isDone) => ({title, label, path: path('groups', name, verb), body: node ? {target: node} : {},
		command: `holdfast group ${verb} ${name} ${node}`.trim(),
		scenario: {[verb]: node ? `${name}@${node}` : name}, isDone: s => isDone(named(s.groups, name)),
		failure: node && watchStart(named(status.groups, name), node)});
	const isOn = node => group => group?.status === 'Online' && group.current === node;
	const targets = upFor(status, nodes).filter(n => n !== current && takesGroups(named(status.nodes, n)));
	if (!current)
		return targets.map(n => command('start', n, `Start ${name} on ${n}`, `Start on ${n}`, isOn(n)));
	return [...targets.map(n => command('move', n, `Move ${name} to ${n}`, `Move to ${n}`, isOn(n))),
		{title: `Restart ${name}`, label: 'Restart', path: path('groups', name, 'restart'), command: `holdfast group restart ${name}`, note: 'The group stops and starts again, on the same node if possible. Its clients are interrupted.'},
		command('stop', '', `Stop ${name}`, 'Stop', group => group?.status === 'Offline')];
}

const groupFacts = g => [fact('Status', statusLabel(g.status)), fact('Node', g.current), fact('Cannot start', g.blocked?.text), fact('Preferred nodes', g.nodes.join(', ')),
	fact('Failover', g.failover), fact('Failback', g.failback), fact('Failed on', g.failed_on.join(', ')), fact('Comment', g.comment)];

// ---- resources ----

function resourceCommands({name, group, status: word}, status) {
	const {current, nodes} = named(status.groups, group) ?? {nodes: []};
	const is = wanted => s => named(s.resources, name)?.status === wanted;
	if (word === 'Online')
		return [{title: `Stop ${name}`, label: 'Stop', path: path('resources', name, 'stop'), command: `holdfast resource stop ${name}`, note: 'Resources that depend on this one are also stopped. The rest of the group keeps running.', isDone: is('Offline')}];
	return upFor(status, current ? [current] : nodes).map(n => ({title: `Start ${name} on ${n}`, label: `Start on ${n}`, path: path('resources', name, 'start'),
		command: `holdfast resource start ${name} --node ${n}`, body: {target: n}, note: 'The resources that this one depends on are also started.', isDone: is('Online')}));
}

const resourceFacts = r => [fact('Status', statusLabel(r.status)), fact('Type', typeLabel(r.type)), fact('Provides', r.provides), fact('Node', r.current), fact('Group', r.group), fact('Comment', r.comment)];

// ---- monitors ----

// Returns the monitor's status on a node, or null if the monitor does not run there.
export function monitorOn(monitor, node) {
	if (monitor.configured_nodes ? !monitor.configured_nodes.includes(node.name) : !node.can_host)
		return null;
	return monitor.nodes.find(s => s.node === node.name)?.status ?? monitor.default_status;
}

// A monitor is idle on a node where the resource that it checks is not running.
export function monitorLabel(word, node) {
	if (word !== 'Offline')
		return statusLabel(word);
	return node.status === 'Offline' ? 'Node offline' : 'Idle';
}

function monitorCommands(monitor, status) {
	const {name} = monitor;
	return status.nodes.filter(n => n.status === 'Online' && monitorOn(monitor, n)).map(n => {
		const paused = monitorOn(monitor, n) === 'Suspend', [verb, label] = paused ? ['resume', 'Resume'] : ['suspend', 'Pause'];
		return {title: `${label} ${name} on ${n.name}`, label: `${label} on ${n.name}`, path: path('monitors', name, verb), body: {target: n.name},
			command: `holdfast monitor ${verb} ${name} --node ${n.name}`,
			note: paused ? '' : 'The monitor will not detect failures on this node until you resume it.',
			isDone: s => (monitorOn(named(s.monitors, name), n) === 'Suspend') !== paused};
	});
}

const monitorFacts = (m, status) => [fact('Type', typeLabel(m.type)), fact('URL', m.url), fact('Recovery target', m.recovery),
	status.nodes.map(n => fact(n.name, monitorLabel(monitorOn(m, n), n))), fact('Comment', m.comment)];

// ---- nodes ----

const runsElsewhere = (group, node) => group?.status === 'Online' && group.current !== node;

function nodeCommands({name, state, status: word, can_host, keyless, standby, maintenance}, status) {
	if (keyless)
		return [];
	const command = (verb, label, more) => ({title: `${label}: ${name}`, label, path: path('servers', name, verb),
		command: `holdfast ${verb.includes('/') ? verb.replace('/', ' ') : `node ${verb}`} ${name}`, ...more});
	const is = wanted => s => named(s.nodes, name)?.status === wanted;
	const up = ['Online', 'Caution', 'Online Pending'].includes(word), leave = {scenario: {leave: name}, isDone: is('Offline')};
	const commands = up ? [command('stop', 'Stop', leave), command('reboot', 'Reboot', leave), command('shutdown', 'Shut down', leave)]
		: [command('start', 'Start', {isDone: is('Online')})];
	if (can_host)
		commands.unshift(standby ? command('unstandby', 'End standby', {note: 'Groups with automatic failback may move back to this node.', isDone: s => !named(s.nodes, name)?.standby})
			: command('standby', 'Standby', {note: 'The groups of this node move to other nodes. The node keeps its vote, and runs no groups until you end the standby.',
				isDone: s => named(s.nodes, name)?.standby && status.groups.every(g => g.current !== name || runsElsewhere(named(s.groups, g.name), name))}),
		maintenanceCommand('servers', 'nodes', {name, maintenance}, 'The groups on this node keep running, but will not be restarted or moved. They still fail over if the node fails.'));
	if (status.fencing?.some(f => f.node === name))
		commands.push(command('fence/test', 'Test fencing', {note: 'Checks that the fence devices of this node respond. The node keeps running.'}),
			command('fence/off', 'Power off', {note: 'The fence devices power the node off immediately, without a clean shutdown. Its groups then start on other nodes.', scenario: up && {down: name}}));
	if (!up && state !== 'left')
		commands.push(command('fence/confirm', 'Confirm power off', {note: 'The groups of this node will start on other nodes. If the node is still running, they will run on two nodes at once, which can destroy data.',
			consent: `I have verified that ${name} is powered off.`}));
	return commands;
}

function nodeFacts(n, status) {
	const fencing = status.fencing?.find(f => f.node === n.name);
	const seen = currentPrediction(), texts = seen.node === n.name ? seen.groups?.map(g => g.text).filter(Boolean) : null;
	return [fact('Status', stateOf(n, status).word), fact('Standby', n.standby ? 'on' : ''), fact('Maintenance mode', n.maintenance ? 'on' : ''),
		fact('Votes', n.votes), fact('Addresses', n.addresses?.join(', ')),
		fact('Failed monitors', n.monitors_in_error.join(', ')), fact('Fence devices', fencing?.check_text ?? statusLabel(fencing?.check)),
		fact('Fencing verification', fencing?.verification),
		canPredict(n, status) && fact('If it fails', !texts ? '\u2026' : texts.length ? h('ul', null, texts.map(t => h('li', {key: t}, t))) : 'all groups keep running')];
}

// ---- the cluster ----

const clusterCommands = (_, status) => status.mode === 'maintenance'
	? [{title: 'End maintenance mode', label: 'End maintenance mode', path: 'cluster/resume', command: 'holdfast maintenance off', isDone: s => s.mode !== 'maintenance'}]
	: [{title: 'Start maintenance mode', label: 'Start maintenance mode', path: 'cluster/suspend', command: 'holdfast maintenance on', isDone: s => s.mode === 'maintenance',
		note: 'In maintenance mode, groups are not started, stopped or failed over automatically. Monitors keep running.'}];

const clusterFacts = s => [fact('Status', s.verdict.level), fact('Maintenance mode', s.mode === 'maintenance' ? 'on' : 'off'), fact('Votes', `${s.votes_view} of ${s.votes_total}`), fact('Version', s.version),
	fact('Failure detection time', span(s.timeout_in_force_us / 1000))];

export const kinds = {
	group: {find: (s, name) => named(s.groups, name), facts: groupFacts, commands: groupCommands},
	resource: {find: (s, name) => named(s.resources, name), facts: resourceFacts, commands: resourceCommands},
	monitor: {find: (s, name) => named(s.monitors, name), facts: monitorFacts, commands: monitorCommands},
	node: {find: (s, name) => named(s.nodes, name), facts: nodeFacts, commands: nodeCommands},
	cluster: {find: s => ({...s, name: s.cluster}), facts: clusterFacts, commands: clusterCommands}};
