// SPDX-License-Identifier: GPL-3.0-or-later
// The entry point of the web UI: login and rendering. The UI is redrawn whenever `state` changes.
import {availability} from './availability.js';
import {dialog, commandProgress} from './dialog.js';
import {draw, h} from './dom.js';
import {events} from './events.js';
import * as net from './net.js';
import {jobView, planDialog} from './operations.js';
import {databases, groups, monitors, siteTable, volumes} from './parts.js';
import {failovers, invalidateFailovers, timeline} from './failovers.js';
import {protectForm, serviceList, servicePage} from './services.js';
import {configuration, report} from './support.js';
import {drawLinks, map, pageHeader, healthSummary} from './view.js';

export const EVENTS_MAX = 2000;

export const state = {status: null, sites: [], roles: null, events: [], node: '',
	history: null, // set once the older events of this node have been requested
	visits: 0, // counts the changes of the view, so that a view can load its data again
	heard: 0, // when the API server last confirmed the displayed status
	lost: '', why: '', // while no node responds: the node that was displayed, and the error
	before: ''}; // the node that was lost most recently

const page = document.getElementById('page');
const entry = document.getElementById('entry'), form = document.getElementById('login');

// ---- rendering ----

// Returns the positions of the elements that can move between containers, to animate their moves.
function positions() {
	return new Map([...page.querySelectorAll('[data-moves]')].map(e => [e.dataset.moves, {home: e.parentNode, at: e.getBoundingClientRect()}]));
}

function animate(before) {
	if (matchMedia('(prefers-reduced-motion: reduce)').matches || document.hidden)
		return;
	for (const e of page.querySelectorAll('[data-moves]')) {
		const from = before.get(e.dataset.moves), to = e.getBoundingClientRect();
		if (from && from.home !== e.parentNode)
			e.animate([{transform: `translate(${from.at.left - to.left}px, ${from.at.top - to.top}px)`, zIndex: 2}, {transform: 'none', zIndex: 2}],
				{duration: 650, easing: 'cubic-bezier(.3, 1.3, .6, 1)'});
	}
}

// Lets the keyboard focus follow an element that has moved.
export const focusMoved = what => page.querySelector(`[data-moves="${CSS.escape(what)}"]`)?.focus({preventScroll: true});

// The selector of the element that gets the focus as soon as it exists. Keyboard and screen reader
// users need this when the focused element has been removed.
let pendingFocus = '';

function applyPendingFocus() {
	const there = pendingFocus && page.querySelector(pendingFocus);
	if (!there)
		return;
	pendingFocus = '';
	there.focus({preventScroll: true});
}

function overview() {
	return [groups, map, databases, volumes, monitors, siteTable, events, failovers].map(section => section(state));
}

function currentView() {
	const views = {'#failover': timeline, '#event': timeline, '#services': serviceList, '#service': servicePage, '#protect': protectForm, '#job': jobView,
		'#availability': availability, '#configuration': configuration, '#report': report};
	return views[location.hash.split('/')[0]] ?? overview;
}

function paint() {
	const {status} = state, before = positions(), focused = document.activeElement.dataset.moves;
	const view = currentView();
	document.title = status ? `${state.lost ? 'disconnected' : status.verdict.level} \u00b7 ${status.cluster}` : 'Holdfast';
	page.className = state.lost || Date.now() - state.heard > net.SILENT_MS ? 'old' : '';
	draw(page, pageHeader(state), h('main', {tabindex: -1}, status ? [healthSummary(state, view !== overview), view(state, location.hash)]
		: !state.lost && h('p', {class: 'faint'}, 'Loading the cluster status \u2026')), commandProgress(state), dialog(state), planDialog());
	applyPendingFocus();
	page.querySelector('dialog:not([open])')?.showModal();
	if (focused && document.activeElement === document.body)
		focusMoved(focused);
	const box = page.querySelector('dialog');
	if (box && !box.querySelector(':focus')) // the focused element was removed
		box.querySelector('button').focus();
	animate(before);
	drawLinks(status);
}

let due = false;

export function redraw() {
	if (due || !net.login)
		return;
	due = true;
	setTimeout(() => {
		due = false;
		if (!net.login)
			return;
		try {
			paint();
		} catch (error) {
			draw(page, h('p', {role: 'alert'}, `The cluster status cannot be displayed: ${error.message}`));
			throw error;
		}
	});
}

// ---- status updates ----

// Skips known events, because the server sends them again after a reconnect.
export function addEvents(list) {
	const known = new Set(state.events.map(e => e.number));
	state.events = [...state.events, ...list.filter(e => !known.has(e.number))].sort((a, b) => a.number - b.number).slice(-EVENTS_MAX);
}

function onUpdate(news) {
	state.heard = Date.now();
	if (state.lost || state.node !== net.currentNode())
		Object.assign(state, {events: [], history: null}); // each node numbers its events independently
	state.lost = '';
	state.node = net.currentNode();
	if (news.status) {
		news.status.heard = Date.now();
		Object.assign(state, {status: news.status, sites: news.sites ?? [], roles: news.roles, source: news.node});
	}
	if (news.events) {
		addEvents(news.events);
		invalidateFailovers();
	}
	redraw();
}

function onNodeLost(node, why) {
	if (!state.lost)
		Object.assign(state, {lost: node, before: node, why});
	redraw();
}

// ---- login ----

const REASON = 'holdfast-reason';

// Loads the page again, so that the next user of the tab finds no dialog, entry or stream of this one.
function restart(why) {
	net.forgetLogin();
	sessionStorage.setItem(REASON, why);
	draw(page);
	form.reset();
	history.replaceState(null, '', location.pathname);
	location.reload();
}

function showLogin(why) {
	entry.hidden = false;
	form.querySelector('#login-why').textContent = why;
	form.elements[why ? 'password' : 'user'].focus();
}

async function followStatus() {
	entry.hidden = true;
	net.restrictConnections();
	redraw();
	try {
		await net.follow(onUpdate, onNodeLost);
	} catch (error) {
		const why = error.status === 401 ? 'Your session has ended. Log in again.' : error.message;
		net.logOut(); // the token would be valid again if the account is unlocked
		restart(why);
	}
}

form.onsubmit = async event => {
	event.preventDefault();
	const button = form.querySelector('button');
	button.disabled = true;
	button.textContent = 'Logging in \u2026'; // a login can be slow after a wrong password
	try {
		await net.logIn(form.elements.user.value, form.elements.password.value);
		form.elements.password.value = '';
		pendingFocus = 'h1';
		followStatus();
	} catch (error) {
		showLogin(error instanceof net.Refused ? error.message : 'The API server is not responding.');
	}
	button.disabled = false;
	button.textContent = 'Log in';
};

export async function logOut() {
	const confirmed = net.logOut();
	draw(page, h('main', null, h('p', {class: 'faint', role: 'status'}, 'Logging out \u2026')));
	restart(await confirmed ? '' : 'This tab has forgotten your session, but no node has confirmed the logout. The session ends within 12 hours, or when you change your password.');
}

addEventListener('hashchange', () => {
	pendingFocus = 'main';
	state.visits++;
	redraw();
	scrollTo(0, 0);
});
document.addEventListener('visibilitychange', redraw);
addEventListener('resize', () => drawLinks(state.status));
setInterval(redraw, 30000); // refreshes relative times such as "5 min ago"
if (net.login)
	followStatus();
else
	showLogin(sessionStorage.getItem(REASON) ?? '');
sessionStorage.removeItem(REASON);
