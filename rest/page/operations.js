// SPDX-License-Identifier: GPL-3.0-or-later
// The stages of an operation: the cluster's plan, confirmation, and the progress of its job. The
// cluster makes every plan and every decision (docs/design/delegation.md).
import {kinds} from './commands.js';
import {equivalent, offerCommand} from './dialog.js';
import {h, sentence, span, when} from './dom.js';
import {redraw} from './main.js';
import * as net from './net.js';

const POLL_MS = 500;
const STORE = 'holdfast-job';
const NO_REPLY = 'The API server did not respond.';

// ---- queries ----

const queries = new Map();

// Returns {data, error} for a GET request, and repeats the request when `version` changes. The
// previous data stay until new ones arrive.
export function query(path, version) {
	const entry = queries.get(path) ?? queries.set(path, {}).get(path);
	if (entry.version !== version && !entry.busy) {
		Object.assign(entry, {version, busy: true});
		net.get(path).then(data => ({data, error: ''}), error => ({error: error instanceof net.Refused ? error.message : NO_REPLY}))
			.then(result => Object.assign(entry, result, {busy: false})).finally(redraw);
	}
	return entry;
}

export const servicePath = (name, verb) => `services/${encodeURIComponent(name)}/${verb}`;
export const serviceLink = name => `#service/${encodeURIComponent(name)}`;

export const transcript = (label, lines) => lines?.length > 0 &&
	h('pre', {class: 'transcript', tabindex: 0, role: 'region', 'aria-label': label}, lines.join('\n'));

// ---- the plan ----

let pending = null;

/*
 * Shows the plan of an operation, and starts it after confirmation. `operation` has:
 *   path, body        the REST API request
 *   title, label      the texts of the dialog and the button
 *   note              an explanation, for an operation whose plan has no text
 *   isChange          the operation is refused if the configuration changes after its plan
 *   onRefusal(reply)  returns true if the caller shows this refusal itself
 *   onStart()         is called once the job has started
 */
export function propose(operation) {
	pending = {...operation};
	send(pending, {dry_run: true}, plan => ({plan}));
}

async function send(operation, more, onReply) {
	Object.assign(operation, {busy: true, refusal: null});
	redraw();
	try {
		Object.assign(operation, onReply(await net.post(operation.path, {...operation.body, ...more})));
	} catch (error) {
		const reply = error.reply ?? {};
		const silence = more.dry_run ? NO_REPLY : `${NO_REPLY} The job may still have started.`;
		operation.refusal = {...reply, message: reply.error?.message ?? (error instanceof net.Refused ? error.message : silence)};
		if (operation.onRefusal?.(reply) && pending === operation)
			close();
	}
	operation.busy = false;
	redraw();
}

function start(operation) {
	send(operation, operation.isChange ? {base: operation.plan.base} : {}, ({job}) => {
		operation.onStart?.();
		close();
		location.hash = `#job/${job}`;
	});
}

function close() {
	pending = null;
	document.querySelector('dialog.plan')?.close(); // restores the focus
	redraw();
}

export function planDialog() {
	if (!pending)
		return null;
	const operation = pending, {plan, refusal, busy} = operation;
	const submit = event => {
		event.preventDefault();
		start(operation);
	};
	return h('dialog', {key: 'plan', class: 'plan', 'aria-label': operation.title, onclose: () => pending === operation && close()},
		h('div', null, h('form', {method: 'dialog', onsubmit: submit}, h('h2', null, operation.title),
			operation.note && h('p', null, operation.note),
			h('div', {role: 'status', 'aria-busy': String(busy)}, !plan && busy && h('p', {class: 'faint'}, 'Asking the nodes \u2026'),
				// the last line of a refusal repeats its message
				transcript('Plan', (refusal?.output ?? plan?.output)?.filter(line => line !== `holdfast: ${refusal?.message}`))),
			refusal && h('p', {class: 'refusal', role: 'alert'}, sentence(refusal.message)),
			equivalent(refusal?.command ?? plan?.command, refusal?.error?.name === 'NeedsRoot' ? 'Root can run this on any node:' : undefined),
			h('div', {class: 'buttons'}, h('button', {key: 'cancel', type: 'button', onclick: close}, 'Cancel'),
				plan && !refusal && h('button', {key: 'confirm', class: 'main', disabled: busy}, operation.label)))));
}

// ---- jobs ----

const JOB_TITLES = {'service add': 'Protect', 'service remove': 'Remove', 'service sync': 'Copy the files of', 'service restart': 'Restart',
	set: 'Change the settings of', 'group start': 'Start', drill: 'Test the failover of', 'volume resize': 'Grow'};
const JOB_STATES = {running: 'In progress', succeeded: 'Completed', failed: 'Failed'};

const jobTitle = job => `${JOB_TITLES[job.kind]} ${job.object}`;

export function recentJobs(state) {
	const jobs = query('jobs', state.status.heard).data?.jobs.filter(job => job.kind in JOB_TITLES).slice(0, 5);
	return jobs?.length > 0 && h('section', {key: 'jobs', class: 'failovers', 'aria-label': 'Recent jobs'}, h('h2', null, 'Recent jobs'),
		h('ol', null, jobs.map(job => h('li', {key: job.number}, h('time', null, when(job.started_wall_us / 1000)), ' ',
			h('a', {href: `#job/${job.number}`}, jobTitle(job)), ' ', h('small', null, `${JOB_STATES[job.state]}, by ${job.requester}`)))));
}

// Only the node of a job has its output, so the tab keeps the last one for the loss of that node.
function rememberOutput({number, operation}) {
	if (operation)
		sessionStorage.setItem(STORE, JSON.stringify({number, operation}));
	const kept = JSON.parse(sessionStorage.getItem(STORE) ?? 'null');
	return kept?.number === number ? kept.operation : null;
}

let pollTimer;

export function jobView(state, hash) {
	const path = `jobs/${encodeURIComponent(hash.slice('#job/'.length))}`;
	const hasEnded = queries.get(path)?.data?.job.ended_wall_us;
	const {data, error} = query(path, hasEnded ? 'ended' : Math.floor(Date.now() / POLL_MS));
	clearTimeout(pollTimer);
	if (!hasEnded)
		pollTimer = setTimeout(redraw, POLL_MS);
	if (!data)
		return h('p', {key: 'none'}, error || '\u2026');
	const {job} = data, operation = rememberOutput(job), outage = operation?.details?.outage_us;
	const isAboutService = job.object !== 'cluster' && !['service add', 'service remove', 'group start', 'volume resize'].includes(job.kind);
	return h('section', {key: hash, class: 'job support', 'aria-label': 'Job'}, h('h2', null, jobTitle(job)),
		h('p', {role: 'status'}, h('b', {class: job.state === 'failed' && 'bad'}, JOB_STATES[job.state]),
			job.ended_wall_us && ` after ${span((job.ended_wall_us - job.started_wall_us) / 1000)}`,
			outage > 0 && `. The measured outage was ${span(outage / 1000)}`, `. Started by ${job.requester} on ${job.node}.`),
		job.state === 'running' && h('progress', {'aria-label': 'Progress'}),
		job.state === 'failed' && h('p', {class: 'refusal'}, sentence(operation?.error?.message ?? job.message)),
		transcript('Output', operation?.output),
		!job.operation && h('p', {class: 'faint'}, `The ${operation ? 'latest ' : ''}output is not available, because ${job.node} is unreachable or has rebooted.`),
		equivalent(operation?.command),
		h('p', null, isAboutService ? h('a', {href: serviceLink(job.object)}, `Open ${job.object}`) : h('a', {href: '#services'}, 'Open the services')));
}

// ---- remedies ----

const KINDS = {group: 'group', resource: 'resource', node: 'node', '--group': 'group', '--node': 'node'};

// Returns a button for the problem's command, or null.
export function remedyButton(problem, {status, lost}) {
	const {command} = problem;
	if (!command || !net.login.may_operate || lost)
		return null;
	const [, noun, action, ...words] = command.split(' '), verb = `${noun} ${action}`;
	const button = (label, onclick) => h('button', {key: command, onclick}, label);
	if (verb === 'service check' || verb === 'volume resize')
		return !location.hash.startsWith('#service/') && problem.object_type === 'group' && button(`Open ${problem.object}`, () => {
			location.hash = serviceLink(problem.object);
		});
	if (verb === 'group start')
		return button(`Start ${words[0]}`, () => propose({title: `Start ${words[0]}`, label: 'Start', path: servicePath(words[0], 'start'), note: 'This also clears the recorded failures of the group.'}));
	const [kind, name] = verb === 'maintenance off' ? [KINDS[words[0]] ?? 'cluster', words[1] ?? ''] : [KINDS[noun], words[0]];
	const object = kinds[kind].find(status, name);
	const offered = object && kinds[kind].commands(object, status).find(c => `${c.command} `.startsWith(`${command} `));
	return offered && button(offered.title, () => offerCommand(kind, name, offered));
}
