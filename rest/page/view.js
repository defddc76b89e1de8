// SPDX-License-Identifier: GPL-3.0-or-later
// The top of the web UI: the health status, and the nodes with their groups and heartbeat links.
import {openDialog} from './dialog.js';
import {clock, draw, h, sentence} from './dom.js';
import {logOut, redraw} from './main.js';
import * as net from './net.js';
import {remedyButton} from './operations.js';

// ---- health status ----

// Shows the health level and its summary like `holdfast status`, without repeating the level if the
// summary begins with it. `briefly` omits the details outside the overview.
export function healthSummary(state, briefly) {
	const {status} = state, {level, text, reasons, problems} = status.verdict;
	// several problems can have the same remedy
	const remedies = briefly ? [] : [...new Map(problems.map(p => remedyButton(p, state)).filter(Boolean).map(b => [b.props.key, b])).values()];
	const rest = text.toLowerCase().startsWith(level) ? text.slice(level.length).replace(/^[:, ]+/, '') : text;
	return h('section', {class: `verdict ${level.replace(' ', '-')}`},
		h('h1', {tabindex: -1}, h('span', {role: 'status'}, h('b', null, level), ' ', rest)),
		!briefly && reasons.filter(r => r !== text).length > 0 &&
			h('ul', null, reasons.filter(r => r !== text).map(r => h('li', {key: r}, sentence(r)))),
		remedies.length > 0 && h('div', {class: 'buttons'}, remedies),
		!briefly && status.warnings?.length > 0 && h('details', {class: 'warnings'},
			h('summary', null, `Warnings (${status.warnings.length})`),
			h('ul', null, status.warnings.map(w => h('li', {key: w}, sentence(w))))));
}

// Shows which node supplies the status. If the status is stale, shows a warning with its time.
function source(state) {
	const time = state.heard ? clock(state.heard) : '';
	if (state.lost)
		return h('p', {key: 'lost', class: 'source lost', role: 'alert'}, h('b', null, `Lost the connection to ${state.lost}: ${state.why}.`),
			state.status && ` The status below is from ${time}.`, ' Reconnecting. You can also open another node: ', net.login.pages?.filter(p => p.node !== state.lost).map(p =>
				h('a', {key: p.node, href: p.url + '/' + location.hash}, p.node)));
	const other = state.status && state.source && state.source !== state.status.self;
	return h('p', {class: 'source'}, h('span', {class: 'live', 'aria-hidden': 'true'}), `Live from ${state.node}`,
		other && ` (not a cluster member; showing the status from ${state.status.self})`,
		state.status?.quorate === false && ' (local view)',
		net.isElsewhere() && [`, because ${state.before} did not respond. `, h('a', {href: `${net.pageOf(state.node)}/${location.hash}`}, `Open ${state.node}`)]);
}

const VIEWS = [['#', 'Overview'], ['#services', 'Services'], ['#availability', 'Availability'], ['#configuration', 'Configuration'], ['#report', 'Report']];

export function pageHeader(state) {
	const {status} = state;
	return h('header', null,
		h('a', {class: 'name', href: '#'}, h('img', {src: '/page/icon.svg', alt: '', width: 28, height: 28}), h('span', null, status?.cluster ?? 'Holdfast')),
		state.roles?.sites.length > 1 && h('b', {class: `role ${state.roles.status}`}, state.roles.status === 'unknown' ? 'active site unknown' : `${state.roles.status} site`),
		source(state),
		h('nav', {key: 'nav'}, VIEWS.map(([href, text]) => h('a', {key: href, href, 'aria-current': href === (location.hash || '#') && 'page'}, text)),
			status && h('button', {class: 'plain', onclick: () => openDialog('cluster', '')}, 'Cluster')),
		h('button', {key: 'logout', onclick: logOut, title: net.login.user}, 'Log out'));
}

// ---- nodes ----

const WELL = ['Online', 'Normal'];
export const statusClass = word => WELL.includes(word) ? 'good' : /Pending|Caution|Suspend/.test(word) ? 'warn'
	: /Offline|Unknown|Unused/.test(word) && word !== 'Offline Failure' ? 'off' : 'bad';

// Display texts for those CLUSTERPRO status names in the API that the UI words differently.
const LABELS = {'Online Pending': 'Starting', 'Offline Pending': 'Stopping', 'Online Failure': 'Failed to start', 'Offline Failure': 'Failed to stop',
	Normal: 'OK', Caution: 'Warning', Suspend: 'Paused', Unused: 'Not configured'};
export const statusLabel = word => LABELS[word] ?? word;

export const dot = word => h('span', {class: `dot ${['good', 'warn', 'bad', 'off'].includes(word) ? word : statusClass(word)}`, 'aria-hidden': 'true'});

// Labels and styles of node states. They distinguish a failed node from one that was stopped.
const STATES = {unreachable: ['Unreachable', 'bad'], unknown: ['Not seen yet', 'bad'], 'cut-off': ['Disconnected', 'bad'], isolated: ['Cannot join', 'bad'],
	mismatch: ['Configuration differs', 'bad'], quarantined: ['Quarantined', 'warn'], stalled: ['Not responding', 'warn'], reachable: ['Joining', 'warn'],
	left: ['Stopped', 'off']};

export function stateOf({state, status, self}, {verdict}) {
	if (self && verdict.level === 'no quorum')
		return {word: 'No quorum', look: 'warn'};
	const [word, how] = STATES[state] ?? [statusLabel(status), statusClass(status)];
	return {word, look: how};
}

let prediction = {node: '', groups: []}; // the predicted effects of a failure of this node

export const currentPrediction = () => prediction;

export const canPredict = (node, {quorate}) => quorate && node.status !== 'Offline';

let pointing;

// Delays the prediction, so that a pointer that only passes over a node sends no request.
function predictOnHover(node) {
	clearTimeout(pointing);
	if (!document.querySelector('dialog'))
		pointing = setTimeout(() => predictFailure(node), node ? 200 : 0);
}

export function predictFailure(node) {
	clearTimeout(pointing);
	if (prediction.node === node)
		return;
	prediction = {node, groups: null};
	redraw();
	if (node)
		net.get(`simulate?down=${encodeURIComponent(node)}`).then(answer => answer.groups, error => [{text: error.message}])
			.then(groups => {
				if (prediction.node === node)
					prediction.groups = groups;
				redraw();
			});
}

function pill(group) {
	const {name, status} = group;
	return h('button', {key: name, class: `pill ${statusClass(status)}`, 'data-moves': `group ${name}`, onclick: () => openDialog('group', name),
		title: `Group ${name}: ${statusLabel(status)}`}, dot(status), name, !WELL.includes(status) && h('small', null, ` ${statusLabel(status)}`));
}

const ghosts = node => (prediction.groups ?? []).filter(g => g.after === node && g.before !== node)
	.map(g => h('span', {key: `ghost ${g.name}`, class: 'pill ghost', 'aria-hidden': 'true'}, g.name));

function card(node, cluster) {
	const {groups} = cluster, predictable = canPredict(node, cluster);
	const {name} = node, bad = node.monitors_in_error ?? [], state = stateOf(node, cluster);
	const previewed = prediction.node === name, open = () => {
		if (predictable)
			predictFailure(name);
		openDialog('node', name);
	};
	return h('li', {key: name, class: `node ${state.look}${previewed ? ' previewed' : ''}`,
		onmouseenter: () => predictable && predictOnHover(name), onmouseleave: () => predictOnHover('')},
	h('h3', null, h('button', {onclick: open, onfocus: () => predictable && predictOnHover(name), onblur: () => predictOnHover('')}, dot(state.look), name), ' ', h('small', null, state.word, !node.can_host && ', witness',
		node.standby && ', standby', node.maintenance && ', in maintenance')),
	h('small', null, node.addresses?.join(', ')),
	h('div', {class: 'pills'}, groups.filter(g => g.current === name).map(pill), !previewed && ghosts(name)),
	bad.length > 0 && h('p', {class: 'bad'}, `Failed monitors: ${bad.join(', ')}`),
	h('p', {class: 'plugs'}));
}

function predictionText() {
	const {node, groups} = prediction, texts = (groups ?? []).map(g => g.text).filter(Boolean);
	if (!groups)
		return `If ${node} fails: \u2026`;
	return texts.length ? [h('b', null, `If ${node} fails: `), texts.join('; '), '.'] : `If ${node} fails, all groups keep running.`;
}

export function map({status}) {
	const nowhere = status.groups.filter(g => !status.nodes.some(n => n.name === g.current));
	return h('section', {class: 'map', 'aria-label': 'Nodes'}, h('h2', null, 'Nodes'),
		h('ul', {class: 'nodes'}, status.nodes.map(n => card(n, status))),
		h('div', {id: 'cables', key: 'cables'}),
		nowhere.length > 0 && h('div', {class: 'nowhere'}, h('span', null, status.quorate ? 'Not running: ' : 'Location unknown: '), h('div', {class: 'pills'}, nowhere.map(pill))),
		h('p', {class: 'faint future'}, !prediction.node && status.quorate && 'Select a node to see what would happen if it failed.',
			// screen readers announce the prediction when it arrives
			h('span', {key: 'told', 'aria-live': 'polite', 'aria-busy': String(!prediction.groups)}, prediction.node && predictionText())));
}

// ---- heartbeat links ----

const AWAY = ['unknown', 'unreachable', 'left', 'cut-off'];
const hears = (a, b, link) => a.paths?.[b.name]?.includes(link) ?? false;
const together = (a, b, link) => hears(a, b, link) && hears(b, a, link);

/*
 * Returns the state of each node on each link: 'good'; 'cut' if the node reaches no peer on it;
 * 'part' if it reaches only some peers, in a pattern that one disconnected cable cannot explain;
 * 'off' if the node is absent.
 */
export function cables(status) {
	const count = Math.max(0, ...status.nodes.flatMap(n => [n.links?.length ?? 0, ...Object.values(n.paths ?? {}).flat().map(k => k + 1)]));
	const there = status.nodes.filter(n => !AWAY.includes(n.state));
	return Array.from({length: count}, (_, link) => {
		const cut = there.filter(n => there.length > 1 && !there.some(m => m !== n && together(n, m, link)));
		const whole = there.filter(n => !cut.includes(n));
		return status.nodes.map(n => !there.includes(n) ? 'off' : cut.includes(n) ? 'cut'
			: whole.every(m => m === n || together(n, m, link)) ? 'good' : 'part');
	});
}

const WORDS = {good: 'connected', cut: 'down', part: 'not connected to every node', off: 'node unreachable'};

function drop(x, y, how, text) {
	const middle = y / 2;
	return h('g', {class: `cable ${how}`}, h('title', null, text),
		how === 'cut' ? [h('path', {d: `M${x} 0V${middle - 7}M${x} ${middle + 7}V${y}`}),
			h('path', {class: 'cross', d: `M${x - 5} ${middle - 5}l10 10m0 -10l-10 10`})]
			: h('path', {d: `M${x} 0V${y}`}),
		h('circle', {cx: x, cy: y, r: 3}));
}

// Draws the links below the node cards if the cards fit in one row. Otherwise each card with a link
// problem describes it in text.
export function drawLinks(status) {
	const place = document.getElementById('cables');
	const cards = [...document.querySelectorAll('.node')];
	if (!place || !status)
		return;
	const links = cables(status), left = place.getBoundingClientRect().left;
	const row = cards.every(c => c.offsetTop === cards[0].offsetTop) && cards.length > 1;
	const centre = cards.map(c => (b => b.left - left + b.width / 2)(c.getBoundingClientRect()));
	const y = link => 26 + 20 * link, x = (node, link) => Math.round(centre[node] + 16 * (link - (links.length - 1) / 2));
	cards.forEach((card, n) => draw(card.querySelector('.plugs'), links.map((of, link) =>
		h('span', {key: link, class: `${row || ['good', 'off'].includes(of[n]) ? 'unseen' : ''} plug ${of[n]}`}, `link ${link + 1} ${WORDS[of[n]]}`))));
	draw(place, row && links.length > 0 && h('svg', {height: y(links.length - 1) + 10, width: '100%', 'aria-hidden': 'true'}, links.map((of, link) => {
		const here = of.map((how, n) => how === 'off' ? null : x(n, link)).filter(v => v != null);
		return h('g', {key: link}, h('path', {class: 'bus', d: `M${Math.min(...here)} ${y(link)}H${Math.max(...here)}`}),
			h('text', {x: 2, y: y(link) + 4}, `link ${link + 1}`),
			of.map((how, n) => drop(x(n, link), y(link), how, `${status.nodes[n].name}, link ${link + 1}: ${WORDS[how]}`)));
	})));
}
