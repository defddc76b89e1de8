// SPDX-License-Identifier: GPL-3.0-or-later
// The availability of each service in one month, as in `holdfast availability`.
import {equivalent} from './dialog.js';
import {day, h, span, when} from './dom.js';
import {redraw} from './main.js';
import * as net from './net.js';
import {query, serviceLink} from './operations.js';
import {saveFile} from './support.js';

const MONTHS = 13;
const REFRESH_MS = 5000;

// Returns the start and the end of the month that lies `age` months back, in the browser's zone.
function month(age) {
	const now = new Date();
	return [0, 1].map(end => new Date(now.getFullYear(), now.getMonth() - age + end, 1).getTime());
}

const monthName = ms => day(ms).slice(0, 7);
const timelineLink = ({number}) => number != null && `#event/${number}`;

// Rounding down keeps a short interruption from reading as 100 %.
const share = t => t.recorded_us > 0 ? `${(Math.floor(1e5 * (1 - (t.planned_us + t.unplanned_us) / t.recorded_us)) / 1e3).toFixed(3)} %` : 'no records';

// The list below the chart has the same links, for keyboards and screen readers.
function chart(interruptions, blindSpots, report, [from, to]) {
	const x = us => 100 * Math.min(1, Math.max(0, (us / 1000 - from) / (to - from)));
	const band = (kind, start, end, title) => h('rect', {key: `${kind} ${start}`, class: kind, x: `${x(start)}%`, width: `${Math.max(0, x(end) - x(start))}%`, y: 8, height: 14}, h('title', null, title));
	const days = [1, 8, 15, 22, 29].map(n => new Date(from).setDate(n)).filter(ms => ms < to);
	return h('svg', {class: 'month', width: '100%', height: 46, 'aria-hidden': 'true'},
		band('unknown', from * 1000, to * 1000, 'no records'), band('up', report.recorded_from, report.until_wall_us, 'no known interruption'),
		blindSpots.map(s => band('unknown', s.started_wall_us, s.started_wall_us + s.length_us, s.text)),
		interruptions.map(i => band(i.planned ? 'planned' : 'unplanned', i.started_wall_us, i.started_wall_us + i.length_us, i.title)),
		days.map(ms => h('text', {key: `day ${ms}`, x: `${x(ms * 1000)}%`, y: 42}, new Date(ms).getDate())),
		[...interruptions].sort((a, b) => b.planned - a.planned).map(i => h('circle', {key: `mark ${i.started_wall_us}`, class: i.planned ? 'planned' : 'unplanned', cx: `${x(i.started_wall_us)}%`, cy: 15, r: 7, onclick: () => {
			location.hash = timelineLink(i) || location.hash;
		}}, h('title', null, `${when(i.started_wall_us / 1000)} ${i.title}`))));
}

function serviceRow(group, totals, report, period) {
	const interruptions = report.interruptions.filter(i => i.group === group.name), blindSpots = report.blind_spots.filter(s => (s.group ?? group.name) === group.name);
	const notes = [totals.unnoticed_us > 0 && `It may have been down for up to ${span(totals.unnoticed_us / 1000)} more, before its failures were noticed.`,
		totals.unobserved_us > 0 && `It was not observed for ${span(totals.unobserved_us / 1000)}.`,
		group.services.length > 1 && `The chart includes the other services of group ${group.name}.`].filter(Boolean);
	return h('li', {key: `${group.name} ${totals.name}`, class: 'card'},
		h('h3', null, h('a', {href: serviceLink(totals.name)}, totals.name), ' ', share(totals)),
		h('small', null, `Unplanned ${span(totals.unplanned_us / 1000)}, planned ${span(totals.planned_us / 1000)}, in ${span(totals.recorded_us / 1000)} of records. ${notes.join(' ')}`),
		chart(interruptions, blindSpots, {...report, recorded_from: Math.max(report.records_since_wall_us, report.until_wall_us - totals.recorded_us)}, period),
		interruptions.length > 0 && h('details', {class: 'failovers'}, h('summary', null, `Interruptions (${interruptions.length})`),
			h('ol', null, [...interruptions].reverse().map(i => h('li', {key: i.started_wall_us}, h('time', null, when(i.started_wall_us / 1000)), ' ',
				timelineLink(i) ? h('a', {href: timelineLink(i)}, i.title) : i.title)))));
}

let age = 0, exportError = '';

export function availability(state) {
	const period = month(age), [from, to] = period, path = `availability?since=${from / 1000}&until=${to / 1000}`;
	const {data, error} = query(path, `${state.node} ${state.visits} ${age || Math.floor(state.heard / REFRESH_MS)}`);
	const chooseMonth = ({target}) => {
		age = Number(target.value);
		redraw();
	};
	const exportButton = kind => h('button', {key: kind, onclick: () => net.getFile(`${path}&csv=${kind}`).then(blob => {
		saveFile(blob, `${state.status.cluster}-${kind}-${monthName(from)}.csv`);
		exportError = '';
	}, failure => {
		exportError = failure.message;
	}).finally(redraw)}, `Export the ${kind}`);
	return h('section', {key: 'availability', class: 'availability', 'aria-label': 'Availability'}, h('h2', null, 'Availability'),
		h('div', {class: 'inline'}, h('label', null, 'Month', h('select', {oninput: chooseMonth},
			Array.from({length: MONTHS}, (_, n) => h('option', {key: n, value: n, selected: n === age}, monthName(month(n)[0]))))), ['totals', 'interruptions'].map(exportButton)),
		(error || exportError) && h('p', {class: 'refusal', role: 'alert'}, error || exportError),
		data && [h('p', {class: 'faint'}, `As recorded by ${data.node}. A filled dot is an unplanned interruption, and a hollow dot a planned one. Select a dot to see its timeline. Grey periods are not known, `,
			'and neither are faults between the clients and the cluster.', data.absent_nodes.length > 0 && ` The events of ${data.absent_nodes.join(', ')} may still change the figures.`),
		h('ul', null, data.groups.flatMap(g => (g.services.length > 0 ? g.services : [g]).map(totals => serviceRow(g, totals, data, period))))],
		equivalent(`holdfast availability --list --since ${day(from)}${age ? ` --until ${day(to)}` : ''}`));
}
