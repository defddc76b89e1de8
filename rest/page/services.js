// SPDX-License-Identifier: GPL-3.0-or-later
// The list of services, the page of one service with its settings, and the form that protects one.
import {equivalent, openDialog} from './dialog.js';
import {h, sentence, size, span, when} from './dom.js';
import {SERVICE_FACTS} from './fields.js';
import {redraw} from './main.js';
import * as net from './net.js';
import {propose, query, recentJobs, remedyButton, serviceLink, servicePath, transcript} from './operations.js';
import {dot} from './view.js';

// The history follows the events with a delay, so the services are also read while nothing changes.
const REFRESH_MS = 2000;

const listServices = state => query('services', `${state.status.heard} ${Math.floor(state.heard / REFRESH_MS)}`);
const conditionDot = condition => dot({online: 'good', stopped: 'off', off: 'off', elsewhere: 'off', starting: 'warn', partial: 'warn'}[condition] ?? 'bad');
const list = words => words.join(', ') || 'none';
const mayConfigure = state => net.login.may_configure && !state.lost;
const failure = error => error && h('p', {class: 'refusal', role: 'alert'}, sentence(error));
const onSubmit = handler => event => {
	event.preventDefault();
	handler(event.target.elements);
};

const lastInterruption = last => last ? `${when(last.started_wall_us / 1000)}, ${last.kind}, ${span(last.length_us / 1000)}` : 'none';
const lastDrill = drill => drill ? `${when(drill.wall_us / 1000)}, ${drill.passed ? `passed with an outage of ${span(drill.outage_us / 1000)}` : 'failed'}` : 'never';

// ---- settings ----

const LABELS = {address: 'Addresses', check: 'Health check', interval: 'Check interval', timeout: 'Check timeout', retries: 'Check retries', first_wait: 'Wait before the first check',
	nodes: 'Nodes, in order of preference', failback: 'Return to the preferred node', failback_delay: 'Delay before returning', ban: 'Banned nodes',
	together: 'Keep together with', apart: 'Keep apart from', failover: 'Failover', failover_delay: 'Failover delay', restarts: 'Restarts before a failover',
	failovers: 'Failovers after its own failures', comment: 'Comment', watchdog: 'Watchdog'};
const ORDER = Object.keys(LABELS);
const rank = ({key}) => key in LABELS ? ORDER.indexOf(key) : ORDER.length;

// The unapplied changes to one object: {path, values, seen}. `seen` has the settings on which they
// are based, so that the cluster can tell whether another user has changed anything since.
let draft = {};

function settingField({key, value, help, choices}, canEdit) {
	const shown = draft.values[key] ?? value, id = `key-${key}`;
	const oninput = ({target}) => {
		if (target.value === value)
			delete draft.values[key];
		else
			draft.values[key] = target.value;
		redraw();
	};
	const common = {id, name: key, disabled: !canEdit, oninput, 'aria-describedby': `${id}-help`};
	return h('div', {key, class: key in draft.values && 'changed'}, h('label', {for: id}, LABELS[key] ?? key),
		choices.length > 0 ? h('select', common, [...new Set([value, ...choices])].map(c => h('option', {key: c, value: c, selected: c === shown}, c || 'not set')))
			: h('input', {...common, value: shown, autocomplete: 'off', autocapitalize: 'none', spellcheck: 'false'}),
		h('small', {id: `${id}-help`}, h('code', null, key), ' ', key in draft.values ? `is now ${value || 'not set'}` : help));
}

// An emptied field returns its key to the default.
function previewSettings(name, path) {
	const mine = draft, values = mine.seen.keys.filter(({key}) => key in mine.values).map(({key}) => [key, mine.values[key].trim() || null]);
	propose({title: `Change the settings of ${name}`, label: 'Apply', path: `${path}/set`, isChange: true, body: {values: Object.fromEntries(values), base: mine.seen.base},
		onStart: () => {
			draft = {};
		},
		onRefusal: ({error}) => {
			mine.isOutdated = error?.name === 'Conflict';
		}});
}

function settings(state, name, path) {
	const {data, error} = query(`${path}/settings`, `${state.node} ${state.status.config_hash} ${state.status.config_generation}`);
	if (draft.path !== path)
		draft = {path, values: {}};
	const isEdited = Object.keys(draft.values).length > 0;
	if (!isEdited || draft.isOutdated)
		draft.seen = data;
	const {seen} = draft, canEdit = mayConfigure(state) && seen?.delegated;
	const title = name === 'cluster' ? 'Cluster settings' : 'Settings';
	return h('section', {key: `settings ${path}`, class: 'settings', 'aria-label': title}, h('h2', null, title), failure(error),
		seen && h('form', {onsubmit: onSubmit(() => previewSettings(name, path))},
			h('div', {class: 'fields'}, [...seen.keys].sort((a, b) => rank(a) - rank(b)).map(key => settingField(key, canEdit))),
			draft.isOutdated && h('p', {class: 'scenario', role: 'status'}, 'The configuration has changed meanwhile. Your entries are kept, with the present values below them.'),
			canEdit && h('div', {class: 'buttons'}, h('button', {class: 'main', disabled: !isEdited}, 'Preview the change'))),
		seen && !canEdit && !state.lost && h('p', null, seen.delegated ? 'Your account does not have the configure role.' : 'The configure role is off in this cluster.'),
		equivalent(`holdfast set ${name}`, 'Root can list and change all keys with:'));
}

// ---- the list ----

const COLUMNS = [['Status', s => [conditionDot(s.condition), s.condition]], ['Node', s => s.node], ['Address', s => s.addresses.join(', ')], ['Check', s => s.checks.join(', ')],
	['Protection', s => s.protection], ['Last interruption', s => lastInterruption(s.last_interruption)]];

export function serviceList(state) {
	const {data, error} = listServices(state);
	return [h('section', {key: 'services', 'aria-label': 'Services'}, h('h2', null, 'Services'), failure(error),
		data && (data.services.length === 0 ? h('p', null, 'No service is protected yet.') : h('table', {class: 'monitors'},
			h('tr', null, ['Service', ...COLUMNS.map(([title]) => title)].map(title => h('th', {key: title, scope: 'col'}, title))),
			data.services.map(s => h('tr', {key: s.name}, h('th', {scope: 'row'}, h('a', {href: serviceLink(s.name)}, s.name)),
				COLUMNS.map(([title, cell]) => h('td', {key: title, 'data-label': title}, cell(s))))))),
		net.login.may_operate && h('div', {class: 'buttons'}, h('a', {class: 'button main', href: '#protect'}, 'Protect a service')),
		equivalent('holdfast service list')), recentJobs(state), settings(state, 'cluster', 'cluster')];
}

// ---- one service ----

function actions({name, group, unit}, state) {
	const button = (label, title, verb, more) => h('button', {key: label, onclick: () => propose({title, label, path: servicePath(name, verb), ...more})}, label);
	return net.login.may_operate && !state.lost && h('div', {class: 'buttons'},
		button('Test a failover', `Test the failover of ${name}`, 'drill', {note: 'The service really moves to another node, and stays there. Its clients are interrupted, and Holdfast measures for how long.'}),
		button('Restart', `Restart ${name}`, 'restart', {note: 'The service stops and starts again. Its clients are interrupted.'}),
		h('button', {key: 'group', onclick: () => openDialog('group', group)}, 'Move or stop'),
		unit && mayConfigure(state) && [button('Hand back to systemd', `Hand ${name} back to systemd`, 'remove', {isChange: true, body: {keep_running: true}}),
			button('Remove', `Stop and remove ${name}`, 'remove', {isChange: true})]);
}

function problems({group, monitors, volumes}, state) {
	const names = {group: [group], monitor: monitors, volume: volumes};
	const own = state.status.verdict.problems.filter(p => names[p.object_type]?.includes(p.object));
	return own.length > 0 && h('section', {key: 'problems', 'aria-label': 'Problems and notes'}, h('h2', null, 'Problems and notes'),
		h('ul', {class: 'rows'}, own.map(p => h('li', {key: `${p.code} ${p.object}`}, dot(p.severity === 'info' ? 'off' : 'warn'),
			sentence([p.message, p.remedy].filter(Boolean).join('. ')), ' ', remedyButton(p, state)))));
}

function fillLevel({name, provides, used_percent, size_bytes, full_in_us}) {
	return h('p', {key: name}, `${provides}: ${used_percent} % of ${size(size_bytes)} used`, full_in_us != null && `, full in about ${span(full_in_us / 1000)}`,
		h('progress', {max: 100, value: used_percent, 'aria-label': `Fill level of ${provides}`}));
}

function growForm(volume) {
	const grow = ({size: input}) => propose({title: `Grow volume ${volume}`, label: 'Grow', path: `volumes/${encodeURIComponent(volume)}/resize`, body: {size: input.value.trim()},
		note: 'The volume and its file system grow while the service runs. A volume cannot shrink.'});
	return h('form', {key: volume, class: 'inline', onsubmit: onSubmit(grow)}, h('label', null, `New size of ${volume}`, h('input', {name: 'size', required: true, placeholder: '20G'})), h('button', null, 'Grow'));
}

function storage({group, volumes}, state) {
	const mounts = state.status.resources.filter(r => r.group === group && r.used_percent != null);
	return (mounts.length > 0 || volumes.length > 0) && h('section', {key: 'storage', class: 'support', 'aria-label': 'Storage'}, h('h2', null, 'Storage'),
		mounts.map(fillLevel), net.login.may_operate && volumes.map(growForm));
}

let comparison = {};

function compare(name) {
	const mine = comparison = {name, busy: true};
	net.post(servicePath(name, 'check')).then(reply => ({reply}), error => ({error: error.message})).then(result => Object.assign(mine, result, {busy: false})).finally(redraw);
	redraw();
}

function standbys({name, unit}, state) {
	const {reply, error, busy} = comparison.name === name ? comparison : {};
	const {owner, findings = [], complete} = reply?.details ?? {};
	const copyFrom = (node, body) => h('button', {key: node, onclick: () => propose({title: `Copy the files of ${name} from ${node}`, label: 'Copy', path: servicePath(name, 'sync'), body, onStart: () => {
		comparison = {};
	}})}, `Copy from ${node}`);
	return unit && mayConfigure(state) && h('section', {key: 'standbys', 'aria-label': 'Standbys'}, h('h2', null, 'Standbys'), failure(error),
		h('div', {role: 'status', 'aria-busy': String(Boolean(busy))}, busy ? h('p', {class: 'faint'}, 'Comparing the nodes \u2026')
			: !reply ? h('p', null, 'A standby needs the same files, packages and accounts as the node that runs the service.')
				: findings.length === 0 && complete ? h('p', null, `No standby differs from ${owner}.`)
					: h('ul', {class: 'rows'}, [...reply.output, ...findings.map(f => `${f.node}: ${f.text}${f.newer ? ' (newer there)' : ''}${f.accepted ? ' (accepted)' : ''}`)]
						.map((text, i) => h('li', {key: i}, text)))),
		h('div', {class: 'buttons'}, h('button', {key: 'compare', onclick: () => compare(name)}, 'Compare'),
			findings.some(f => f.path) && [copyFrom(owner, {from: owner}), [...new Set(findings.filter(f => f.newer).map(f => f.node))].map(node => copyFrom(node, {from: node}))]),
		equivalent(reply?.command));
}

const FACT_FORMATS = {last_interruption: lastInterruption, last_drill: lastDrill};
const KIND_FORMATS = {JSON: list, FLAG: flag => flag ? 'yes' : 'no', BYTES: size, MS: span, US: us => span(us / 1000), LEFT: us => span(us / 1000), WALL: us => when(us / 1000)};

function formatFact(field, kind, value) {
	if (field in FACT_FORMATS)
		return FACT_FORMATS[field](value);
	return value == null ? 'none' : (KIND_FORMATS[kind] ?? String)(value);
}

export function servicePage(state, hash) {
	const name = decodeURIComponent(hash.slice('#service/'.length)), {data, error} = listServices(state);
	const service = data?.services.find(s => s.name === name) ?? data?.services.find(s => s.group === name);
	if (!service)
		return h('p', {key: 'none'}, error || (data ? `There is no service ${name}.` : '\u2026'));
	const facts = SERVICE_FACTS.map(([field, kind, label]) => [label, formatFact(field, kind, service[field])]);
	return [h('section', {key: hash, class: 'service card', 'aria-label': 'Service'}, h('h2', null, conditionDot(service.condition), service.name), failure(error),
		h('dl', null, facts.map(([term, text]) => [h('dt', {key: term}, term), h('dd', {key: `${term}:`}, text)])), actions(service, state)),
	problems(service, state), storage(service, state), standbys(service, state), settings(state, service.name, `services/${encodeURIComponent(service.name)}`)];
}

// ---- protecting a service ----

// The entries of the form. `found` has the cluster's report on data that would stay behind.
let wish = {};

const DATA_CHOICES = [
	['local', 'Each node keeps its own data', () => ({local_data: true})],
	['replicate', 'Move the data to a replicated volume', ({detail}) => ({replicate: true, size: detail || undefined}), 'Size, such as 20G (optional)'],
	['empty', 'Create that volume on an empty disk (needs root)', ({detail}) => ({replicate: true, empty_disk: detail}), 'Device, such as /dev/sdb'],
	['shared', 'Move the data to a shared disk (needs root)', ({detail}) => ({disk: detail}), 'Device, such as /dev/mapper/data']];

function showPlan() {
	const mine = wish, name = mine.unit.replace(/\.service$/, ''), choice = DATA_CHOICES.find(([id]) => id === mine.data);
	propose({title: `Protect ${name}`, label: 'Protect', path: servicePath(name, 'add'), isChange: true,
		body: {address: mine.address?.trim() || undefined, ...choice?.[2](mine), from: mine.data !== 'local' && mine.from || undefined, clone: mine.clone, check: mine.unchecked ? 'none' : undefined,
			accept_data_loss: mine.lossy || undefined},
		onRefusal: ({error, output}) => {
			if (error?.name !== 'LocalData')
				return false;
			mine.found = output.filter(line => line !== `holdfast: ${error.message}`);
			return true;
		}});
}

const bind = (field, property = 'value') => ({target}) => {
	wish[field] = target[property];
	redraw();
};

function dataChoices({nodes}) {
	const detail = DATA_CHOICES.find(([id]) => id === wish.data)?.[3];
	return h('fieldset', {key: 'data'}, h('legend', null, 'What should happen to its data?'), h('div', {role: 'status'}, transcript('Data', wish.found)),
		DATA_CHOICES.map(([id, text]) => h('label', {key: id, class: 'consent'}, h('input', {type: 'radio', name: 'data', value: id, required: true, checked: wish.data === id, onchange: bind('data')}), ' ', text)),
		detail && h('div', {class: 'fields'}, h('label', null, detail, h('input', {name: 'detail', value: wish.detail ?? '', required: wish.data !== 'replicate', oninput: bind('detail')})),
			h('label', null, 'Node whose data are copied', h('select', {name: 'from', oninput: bind('from')}, h('option', {value: ''}, 'The node that runs it'),
				nodes.filter(n => n.can_host).map(n => h('option', {key: n.name, value: n.name, selected: n.name === wish.from}, n.name))))),
		detail && h('label', {class: 'consent'}, h('input', {type: 'checkbox', name: 'lossy', checked: Boolean(wish.lossy), onchange: bind('lossy', 'checked')}),
			' Accept the loss of acknowledged writes that the plan names'));
}

function unitOptions(label, units, hosts) {
	return units.length > 0 && h('optgroup', {key: label, label}, units.map(({name, nodes}) =>
		h('option', {key: name, value: name, selected: name === wish.unit}, name, nodes.length < hosts && ` (only on ${nodes.join(', ')})`)));
}

export function protectForm(state) {
	const {status} = state, {data, error} = query('units', `${status.config_hash} ${state.visits}`);
	const managed = new Set(status.resources.map(r => r.provides)), hosts = status.nodes.filter(n => n.can_host).length - (data?.absent_nodes.length ?? 0);
	const units = (data?.units ?? []).filter(u => !managed.has(u.name)).sort((a, b) => a.name.localeCompare(b.name));
	const chooseUnit = ({target}) => {
		wish = {unit: target.value, address: wish.address};
		redraw();
	};
	if (managed.has(wish.unit))
		wish = {};
	return h('section', {key: 'protect', class: 'protect', 'aria-label': 'Protect a service'}, h('h2', null, 'Protect a service'), failure(error),
		data?.absent_nodes.length > 0 && h('p', {class: 'scenario'}, `The units of ${data.absent_nodes.join(', ')} are not known.`),
		h('form', {onsubmit: onSubmit(showPlan)},
			h('div', {class: 'fields'},
				h('label', null, 'Service', h('select', {name: 'unit', required: true, oninput: chooseUnit}, h('option', {key: '', value: ''}, data ? 'Choose a unit' : 'Asking the nodes \u2026'),
					unitOptions('Offered by root', units.filter(u => u.offered), hosts), unitOptions('Only root can protect these', units.filter(u => !u.offered), hosts))),
				h('label', null, 'Floating IP, such as 10.0.0.100/24 (optional)', h('input', {name: 'address', value: wish.address ?? '', autocomplete: 'off', oninput: bind('address')}))),
			[['clone', 'It is stateless, and may run on all nodes at once'], ['unchecked', 'Do not check its health']].map(([field, text]) =>
				h('label', {key: field, class: 'consent'}, h('input', {type: 'checkbox', checked: Boolean(wish[field]), onchange: bind(field, 'checked')}), ' ', text)),
			wish.found && dataChoices(status),
			h('div', {key: 'buttons', class: 'buttons'}, h('button', {class: 'main'}, 'Show the plan'))));
}
