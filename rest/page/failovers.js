// SPDX-License-Identifier: GPL-3.0-or-later
// The failover history: a chart of all failovers, and the timeline of one as in `holdfast explain`.
import {clock, day, h, sentence, span, when} from './dom.js';
import {redraw} from './main.js';
import * as net from './net.js';

const NEWEST = 4;

// ---- list of failovers ----

let rows = null, loading = false, stale = true, all = false;

// Invalidates the cached list, because a new event may belong to a new failover.
export const invalidateFailovers = () => {
	stale = true;
};

async function load(node) {
	loading = true;
	stale = false;
	try {
		rows = {node, list: (await net.get('failovers')).failovers};
	} catch {
		stale = true;
	}
	setTimeout(() => {
		loading = false;
		if (stale)
			redraw();
	}, 1500);
	redraw();
}

const MIN = 1e4, MAX = 6e8; // range of the chart's time axis in microseconds: 10 ms to 10 minutes
const height = us => 8 + 84 * (1 - Math.log(Math.min(MAX, Math.max(MIN, us)) / MIN) / Math.log(MAX / MIN));
const link = f => `#failover/${encodeURIComponent(f.origin)}/${f.wall_us}`;
const kind = f => f.took_us == null && !f.start_unknown && !f.interruption?.planned ? 'bad' : f.planned ? 'planned' : 'failover';

function chart(list) {
	const first = Math.min(...list.map(f => f.started_wall_us)), last = Math.max(first + 1, ...list.map(f => f.started_wall_us));
	const x = f => `${16 + 82 * (f.started_wall_us - first) / (last - first)}%`;
	const dates = list.length > 1 ? [[first, '16%', ''], [last, '98%', 'last']] : [[first, '16%', '']];
	return h('svg', {class: 'chart', height: 120, width: '100%', 'aria-hidden': 'true'},
		[[1e5, '100 ms'], [1e6, '1 s'], [1e7, '10 s'], [1e8, '100 s']].map(([us, text]) => h('g', {key: text, class: 'line'},
			h('line', {x1: 0, x2: '100%', y1: height(us), y2: height(us)}), h('text', {x: 0, y: height(us) - 2}, text))),
		dates.map(([us, at, name]) => h('text', {key: `at ${at}`, class: `date ${name}`, x: at, y: 116}, when(us / 1000))),
		list.filter(f => !f.start_unknown).sort((a, b) => b.planned - a.planned).map(f => h('circle', {key: f.number, class: kind(f), cx: x(f), cy: height(f.took_us ?? MAX), r: 5, onclick: () => {
			location.hash = link(f);
		}}, h('title', null, `${when(f.started_wall_us / 1000)} ${f.title}`))));
}

export function failovers(state) {
	if ((stale || rows?.node !== state.node) && !loading && !state.lost)
		load(state.node);
	const list = rows?.list ?? [];
	return h('section', {key: 'failovers', class: 'failovers', 'aria-label': 'Failovers'}, h('h2', null, 'Failovers and moves'),
		list.length === 0 ? h('p', {class: 'faint'}, rows ? 'No group has failed over or moved yet.' : '\u2026') : [
			h('small', null, 'Each dot shows the duration of a failover. Hollow dots are planned moves.'), chart(list),
			h('ol', null, list.slice(0, all ? list.length : NEWEST).map(f => h('li', {key: f.number, class: kind(f)},
				h('time', null, f.start_unknown && 'before ', when(f.started_wall_us / 1000)), ' ', h('a', {href: link(f)}, f.title)))),
			list.length > NEWEST && h('button', {class: 'quiet', 'aria-expanded': String(all), onclick: () => {
				all = !all;
				redraw();
			}}, all ? 'Show fewer' : `Show all ${list.length}`)]);
}

// ---- timeline of one failover ----

let open = {hash: '', incident: null, error: ''};

// Resolves a link to an event number. Links identify a failover by origin and time, because each
// node numbers its events independently.
async function findEventNumber(hash) {
	const [, kind, a, b] = /^#(\w+)\/([^/]*)\/?(.*)$/.exec(hash);
	if (kind === 'event')
		return Number(a);
	const found = (await net.get('failovers')).failovers.find(f => f.origin === decodeURIComponent(a) && String(f.wall_us) === b);
	if (!found)
		throw new Error('This failover is no longer available. Only the latest 100 are listed.');
	return found.number;
}

function loadTimeline(hash) {
	open = {hash, incident: null, error: ''};
	findEventNumber(hash).then(number => net.get(`explain?number=${number}`)).then(incident => Object.assign(open, {incident}), error => Object.assign(open, {error: error.message}))
		.finally(redraw);
}

const at = (ms, end) => `${10 + 88 * ms / end}%`;

// Draws one lane for each node involved, with the outage as a band across all lanes.
function lanes({steps, down_ms, up_ms}) {
	const nodes = [...new Set(steps.map(s => s.origin))].sort();
	const end = Math.max(1, ...steps.map(s => s.at_ms)), down = down_ms ?? 0, bottom = 34 * nodes.length + 8;
	const ticks = [0, .25, .5, .75, 1].map(part => part * end);
	return h('svg', {class: 'lanes', width: '100%', height: bottom + 24, 'aria-hidden': 'true'},
		down_ms != null && h('rect', {class: 'outage', x: at(down, end), width: `${88 * ((up_ms ?? end) - down) / end}%`, y: 0, height: bottom}),
		ticks.map(ms => h('text', {key: ms, class: 'tick', x: at(ms, end), y: bottom + 16}, span(ms))),
		nodes.map((node, i) => h('g', {key: node}, h('text', {x: 0, y: 26 + 34 * i}, node), h('line', {x1: '10%', x2: '98%', y1: 22 + 34 * i, y2: 22 + 34 * i}))),
		steps.map((s, i) => h('circle', {key: `${i}`, class: s.event.severity, cx: at(s.at_ms, end), cy: 22 + 34 * nodes.indexOf(s.origin), r: 5.5},
			h('title', null, `${span(s.at_ms)}, ${s.origin}: ${s.description}`))));
}

function outageSummary({down_ms, up_ms}) {
	if (down_ms == null)
		return null;
	return h('p', {class: 'outage'}, up_ms == null ? 'Out of service' : `Out of service for about ${span(up_ms - down_ms)}`);
}

function steps(incident) {
	// A first step such as the last heartbeat has no event of its own, and borrows a later step's.
	const isInferred = (step, i) => i === 0 && incident.steps.slice(1).some(s => s.event.number === step.event.number);
	return h('details', null, h('summary', null, `All steps (${incident.steps.length})`), h('div', {class: 'wide', tabindex: 0, role: 'region', 'aria-label': 'All steps'}, h('table', {class: 'steps'},
		h('tr', null, ['Elapsed', 'Node', 'Event'].map(t => h('th', {key: t, scope: 'col'}, t))),
		incident.steps.map((s, i) => h('tr', {key: i, class: s.event.severity}, h('td', null, span(s.at_ms)), h('td', null, s.origin),
			h('td', null, isInferred(s, i) ? s.description : s.event.message))))));
}

function startTime(incident) {
	const last = incident.steps.at(-1);
	const ms = last && last.event.local_wall_us / 1000 - last.at_ms;
	return ms ? `${incident.start_unknown ? 'Before ' : ''}${day(ms)} ${clock(ms)}` : '';
}

export function timeline(state, hash) {
	if (open.hash !== hash)
		loadTimeline(hash);
	const {incident, error} = open;
	return [h('p', {key: 'back'}, h('a', {href: '#'}, '\u2190 Overview')), incident ? h('section', {key: hash, class: 'timeline', 'aria-label': 'Failover'},
		h('p', {class: 'faint'}, startTime(incident)), h('h2', null, incident.title), outageSummary(incident), incident.steps.length > 1 && lanes(incident),
		h('ul', null, incident.evidence.map(e => h('li', {key: e}, sentence(e)))),
		incident.waits.length > 0 && [h('h3', null, 'Current state'), h('ul', null, incident.waits.map(w => h('li', {key: w}, sentence(w))))],
		incident.steps.length > 0 && steps(incident)) : h('p', {key: 'none'}, error || '\u2026')];
}
