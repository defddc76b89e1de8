// SPDX-License-Identifier: GPL-3.0-or-later
// The dialog for one object, and the stages of a command: predicted effects, confirmation, the
// cluster's reply, and completion.
import {h, sentence, span} from './dom.js';
import {focusMoved, redraw} from './main.js';
import * as net from './net.js';
import {kinds} from './orders.js';
import {dot, predictFailure, stateOf} from './view.js';

const SHOWN_MS = 6000;      // how long a completed command is shown
// An unfinished command is shown for this long. By then the health status explains the problem.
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
	// The close event arrives later. Until then a redraw would reopen the dialog.
	onClosed({target: box});
}

// ---- commands ----

async function requestConfirmation(order) {
	pendingCommand = {...order, error: '', busy: false};
	redraw();
	if (!order.causes)
		return;
	const mine = pendingCommand, question = new URLSearchParams(order.causes);
	mine.foreseen = await net.get(`simulate?${question}`).then(a => a.groups.map(g => g.text).filter(Boolean), error => [error.message]);
	redraw();
}

async function sendCommand(order) {
	const began = Date.now();
	Object.assign(order, {busy: true, error: ''});
	redraw();
	try {
		await net.post(order.path, order.body);
		sentCommands.push({...order, began, ended: order.ends ? 0 : Date.now()});
		close();
	} catch (error) {
		order.error = error instanceof net.Refused ? error.message : 'No answer. The command may have taken effect.';
	}
	order.busy = false;
	redraw();
}

const isShown = o => Date.now() < (o.ended ? o.ended + SHOWN_MS : o.began + FOLLOWED_MS);

// Shows the progress of commands. The status may show completion before the command's reply
// arrives.
export function commandProgress({status}) {
	for (const order of sentCommands)
		if (!order.ended && status && order.ends(status))
			order.ended = Date.now();
	return h('div', {class: 'given', role: 'status', 'aria-atomic': 'false', key: 'given'}, sentCommands.filter(isShown).map(o => h('p', {key: o.began, 'aria-atomic': 'true'},
		h('b', null, o.title), ' ', o.ended ? `done in ${span(o.ended - o.began)}` : 'under way \u2026')));
}

// ---- rendering ----

function predictedEffects({causes: question, foreseen}) {
	if (!question)
		return null;
	const lines = !foreseen ? ['\u2026'] : foreseen.length ? foreseen : ['No group is affected.'];
	return h('div', {class: 'causes', role: 'status', 'aria-busy': String(!foreseen)}, lines.map(line => h('p', {key: line}, line)));
}

function confirmationForm(order) {
	const submit = event => {
		event.preventDefault();
		sendCommand(order);
	};
	return h('form', {key: order.title, method: 'dialog', onsubmit: submit},
		h('h2', null, order.title),
		order.says && h('p', null, order.says),
		predictedEffects(order),
		order.sure && h('label', {class: 'sure'}, h('input', {type: 'checkbox', required: true}), ' ', order.sure),
		order.error && h('p', {class: 'refusal', role: 'alert'}, sentence(order.error)),
		h('div', {class: 'buttons'}, h('button', {type: 'button', onclick: () => show(open)}, 'Back'),
			h('button', {class: 'main', disabled: order.busy}, order.busy ? 'Waiting \u2026' : order.label)));
}

export function dialog({status, lost}) {
	const kind = open && kinds[open.kind], what = kind?.find(status, open.name);
	if (!what)
		return null;
	const can = net.login.may_operate && !lost ? kind.orders(what, status) : [];
	const mark = open.kind === 'node' ? dot(stateOf(what).look) : what.status && dot(what.status);
	return h('dialog', {key: 'dialog', 'aria-label': `${open.kind} ${what.name}`, onclose: onClosed, onclick: event => event.target.tagName === 'DIALOG' && close()},
		h('div', null, pendingCommand ? confirmationForm(pendingCommand) : [h('h2', null, mark, what.name), h('dl', null, kind.facts(what, status)),
			h('div', {class: 'buttons'}, can.map(o => h('button', {key: o.title, onclick: () => requestConfirmation(o)}, o.label)),
				h('button', {class: 'quiet', onclick: close}, 'Close'))]));
}
