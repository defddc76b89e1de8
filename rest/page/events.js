// SPDX-License-Identifier: GPL-3.0-or-later
// The event log, with filters for text, reporting node and severity.
import {h, when} from './dom.js';
import {addEvents, EVENTS_MAX, redraw} from './main.js';
import * as net from './net.js';

const FIRST_ROWS = 10, MORE_ROWS = 50;
const SAME_FACT_US = 2e6;
const SEVERITIES = {info: 'All events', notice: 'Important events', warning: 'Warnings and errors', error: 'Errors'};
const rank = severity => (i => i < 0 ? Infinity : i)(Object.keys(SEVERITIES).indexOf(severity));

const filter = {text: '', node: '', severity: 'notice'};
let limit = FIRST_ROWS, wantsHistory = false;

// The stream begins with only the latest events, so older ones are fetched when they are needed.
async function loadHistory(state) {
	const history = state.history = {error: ''};
	try {
		const reply = await net.get(`events?limit=${EVENTS_MAX}`);
		if (state.history === history) // otherwise the UI has switched to another node
			addEvents(reply.events);
	} catch (error) {
		history.error = `Older events could not be loaded: ${error.message}`;
	}
	redraw();
}

function matches(event) {
	// Like `holdfast events`, hide intermediate steps and duplicates unless they are searched for.
	if (event.minor && filter.severity !== 'info' && !filter.node && !filter.text)
		return false;
	const text = [event.message, event.name, event.group, event.origin].join(' ').toLowerCase();
	return rank(event.severity) >= rank(filter.severity) && (!filter.node || event.origin === filter.node) &&
		filter.text.toLowerCase().split(/\s+/).every(word => text.includes(word));
}

// Combines a message that several nodes reported at the same time into one row, newest first.
function combine(list) {
	const rows = [], byMessage = new Map();
	for (const event of list.sort((a, b) => a.local_wall_us - b.local_wall_us)) {
		const row = byMessage.get(event.message);
		if (row && !row.nodes.includes(event.origin) && event.local_wall_us - row.local_wall_us < SAME_FACT_US) {
			row.nodes.push(event.origin);
			continue;
		}
		rows.push({...event, nodes: [event.origin]});
		byMessage.set(event.message, rows.at(-1));
	}
	return rows.reverse();
}

function showRows(count) {
	limit = count;
	wantsHistory = true;
	redraw();
}

function setFilter({target}) {
	filter[target.name] = target.value;
	showRows(FIRST_ROWS);
}

const select = (name, label, choices) => h('label', null, label, h('select', {name, onchange: setFilter},
	choices.map(([value, text]) => h('option', {key: value, value, selected: value === filter[name]}, text))));

function filters({nodes}) {
	return h('div', {key: 'filters', class: 'filters', role: 'search', 'aria-label': 'Event filters'},
		h('label', null, 'Search', h('input', {name: 'text', type: 'search', value: filter.text, oninput: setFilter})),
		select('node', 'Reported by', [['', 'All nodes'], ...nodes.map(n => [n.name, n.name])]),
		select('severity', 'Severity', Object.entries(SEVERITIES)));
}

function eventRow({number, severity, local_wall_us: us, nodes, group, message}) {
	return h('li', {key: number, class: severity}, h('time', null, when(us / 1000)), ' ',
		h('span', {class: 'origin'}, nodes.sort().join(', ')), ' ',
		h('span', {class: 'message'}, rank(severity) >= rank('warning') && h('b', null, `${severity}: `),
			group ? h('a', {href: `#event/${number}`}, message) : message));
}

export function events(state) {
	if (wantsHistory && !state.history && !state.lost)
		loadHistory(state);
	const rows = combine(state.events.filter(matches));
	return h('section', {key: 'events', class: 'events', 'aria-label': 'Events'}, h('h2', null, 'Events'), filters(state.status),
		h('ol', null, rows.slice(0, limit).map(eventRow)),
		h('p', {class: 'faint', role: 'status'}, state.history?.error || rows.length === 0 && 'No events match the filters.'),
		(rows.length > limit || !wantsHistory) && h('button', {class: 'quiet', onclick: () => showRows(limit + MORE_ROWS)}, 'Show older events'));
}
