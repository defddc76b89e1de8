// SPDX-License-Identifier: GPL-3.0-or-later
// The dialog for one object, and the stages of a command: predicted effects, confirmation, the
// cluster's reply, and completion.
import {h, sentence, span} from './dom.js';
import {focusMoved, redraw} from './main.js';
import * as net from './net.js';
import {kinds} from './commands.js';
import {dot, predictFailure, stateOf} from './view.js';

const SHOWN_MS = 6000;      // how long a completed command is shown
// How long an unfinished command is shown. After that, the health status shows any problem.
const FOLLOWED_MS = 120000;

let open = null;  // {kind, name} of the object whose dialog is open
let pendingCommand = null; // the command that awaits confirmation
const sentCommands = [];

function show(what) {
	open = what;
	pendingCommand = null;
	redraw();
}

export const openDialog = (kind, name) => show({kind, name});

function onClosed({target}) {
	const focused = document.activeElement;
	if (!open)
		return;
	if (focused === document.body || target.contains(focused)) // the previously focused element has moved
		focusMoved(`${open.kind} ${open.name}`);
	predictFailure('');
	show(null);
}

function close() {
	const box = document.querySelector('dialog');
	box?.close(); // restores the focus
	// Do not wait for the close event, because a redraw before it would reopen the dialog.
	onClosed({target: box});
}

// ---- commands ----

async function requestConfirmation(command) {
	pendingCommand = {...command, error: '', busy: false};
	redraw();
	if (!command.scenario)
		return;
	const mine = pendingCommand, query = new URLSearchParams(command.scenario);
	mine.effects = await net.get(`simulate?${query}`).then(a => a.groups.map(g => g.text).filter(Boolean), error => [error.message]);
	redraw();
}

// Asks for the confirmation of one of the object's commands.
export function offerCommand(kind, name, command) {
	openDialog(kind, name);
	requestConfirmation(command);
}

async function sendCommand(command) {
	const began = Date.now();
	Object.assign(command, {busy: true, error: ''});
	redraw();
	try {
		await net.post(command.path, command.body);
		sentCommands.push({...command, began, ended: command.isDone ? 0 : Date.now()});
		if (pendingCommand === command)
			close();
	} catch (error) {
		command.error = error instanceof net.Refused ? error.message : 'The API server did not respond. The command may still have taken effect.';
		if (pendingCommand !== command) // the dialog was closed during a slow command, such as a restart
			sentCommands.push({...command, began, ended: Date.now()});
	}
	command.busy = false;
	redraw();
}

const isShown = o => Date.now() < (o.ended ? o.ended + (o.error ? FOLLOWED_MS : SHOWN_MS) : o.began + FOLLOWED_MS);

// Shows the progress of commands. The status may show completion before the command's reply
// arrives.
export function commandProgress({status}) {
	for (const command of status ? sentCommands.filter(o => !o.ended) : []) {
		const isDone = command.isDone(status);
		command.error = !isDone && command.failure && command.failure(status);
		if (isDone || command.error)
			command.ended = Date.now();
	}
	return h('div', {class: 'progress', role: 'status', 'aria-atomic': 'false', key: 'progress'}, sentCommands.filter(isShown).map(o => h('p', {key: o.began, 'aria-atomic': 'true'},
		h('b', null, o.title), ': ', o.error ? o.error : o.ended ? `completed in ${span(o.ended - o.began)}` : 'in progress \u2026')));
}

// ---- rendering ----

export const equivalent = (command, label = 'The same on the command line:') => command && h('p', {class: 'equivalent'}, h('small', null, label), ' ', h('code', null, command));

function predictedEffects({scenario: query, effects}) {
	if (!query)
		return null;
	const lines = !effects ? ['\u2026'] : effects.length ? effects : ['No group is affected.'];
	return h('div', {class: 'scenario', role: 'status', 'aria-busy': String(!effects)}, lines.map(line => h('p', {key: line}, line)));
}

function confirmationForm(command) {
	const submit = event => {
		event.preventDefault();
		sendCommand(command);
	};
	return h('form', {key: command.title, method: 'dialog', onsubmit: submit},
		h('h2', null, command.title),
		command.note && h('p', null, command.note),
		predictedEffects(command),
		equivalent(command.command),
		command.consent && h('label', {class: 'consent'}, h('input', {type: 'checkbox', required: true}), ' ', command.consent),
		command.error && h('p', {class: 'refusal', role: 'alert'}, sentence(command.error)),
		h('div', {class: 'buttons'}, h('button', {type: 'button', onclick: () => show(open)}, 'Back'),
			h('button', {class: 'main', disabled: command.busy}, command.busy ? 'Waiting \u2026' : command.label)));
}

export function dialog({status, lost}) {
	const kind = open && kinds[open.kind], what = kind?.find(status, open.name);
	if (!what)
		return null;
	const can = net.login.may_operate && !lost ? kind.commands(what, status) : [];
	const mark = open.kind === 'node' ? dot(stateOf(what, status).look) : what.status && dot(what.status);
	return h('dialog', {key: 'dialog', 'aria-label': `${open.kind} ${what.name}`, onclose: onClosed, onclick: event => event.target.tagName === 'DIALOG' && close()},
		h('div', null, pendingCommand ? confirmationForm(pendingCommand) : [h('h2', null, mark, what.name), h('dl', null, kind.facts(what, status)),
			h('div', {class: 'buttons'}, can.map(o => h('button', {key: o.title, onclick: () => requestConfirmation(o)}, o.label)),
				h('button', {class: 'quiet', onclick: close}, 'Close'))]));
}
