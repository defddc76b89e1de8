// SPDX-License-Identifier: GPL-3.0-or-later
// Communication with the API servers. The UI uses one at a time, and tries the next when it fails.

export const SILENT_MS = 3500; // an API server sends a message every one or two seconds
const PAUSE_MS = 700;
const HIDDEN_MS = 10000;
const REFRESH_MS = 3600 * 1000;
const LOGOUT_MS = 12000;
const STORE = 'holdfast';
const API = '/api/v1/';

export class Refused extends Error {
	constructor(status, result, reply) {
		super(result?.detail || result?.message || `HTTP ${status}`);
		this.status = status;
		this.reason = result?.reason;
		this.reply = reply;
	}
}

// {token, user, may_operate, may_configure, pages, from}. The login belongs to this tab and ends with it. It
// contains no password that a script could read.
export let login = JSON.parse(sessionStorage.getItem(STORE) ?? 'null');
let currentUrl = location.origin; // the URL of the API server in use
// Aborts the requests to that server, which would otherwise hang for minutes if its node is down.
let requests = new AbortController();
// The node name that each URL last reported. A floating IP leads to different nodes over time.
const names = new Map();

function storeLogin(reply) {
	login = reply;
	if (reply)
		sessionStorage.setItem(STORE, JSON.stringify(reply));
	else
		sessionStorage.removeItem(STORE);
}

export const forgetLogin = () => storeLogin(null);

// Lets the page connect only to the nodes. The server's header cannot name them, because any client
// can read that header.
export function restrictConnections() {
	const urls = (login.pages ?? []).map(p => p.url.replace(/\[.*\]/, '*')); // CSP has no IPv6 addresses
	document.head.append(Object.assign(document.createElement('meta'),
		{httpEquiv: 'Content-Security-Policy', content: `connect-src 'self' ${urls.join(' ')}`}));
}

function request(url, path, authorization, more) {
	return fetch(url + API + path, {credentials: 'omit', cache: 'no-store', ...more,
		headers: {authorization, ...more?.headers}});
}

async function readReply(reply) {
	const json = await reply.json().catch(() => null);
	if (!reply.ok || !json)
		throw new Refused(reply.status, json?.result, json);
	return json;
}

export async function logIn(user, password) {
	const bytes = new TextEncoder().encode(`${user}:${password}`);
	storeLogin({...await readReply(await request(currentUrl, 'login', `Basic ${btoa(String.fromCharCode(...bytes))}`)), from: currentUrl});
}

const bearer = () => `Bearer ${login?.token}`;

function switchServer(url) {
	requests.abort();
	requests = new AbortController();
	currentUrl = url;
}

export const get = async path => readReply(await request(currentUrl, path, bearer(), {signal: requests.signal}));
export const post = async (path, body) => readReply(await request(currentUrl, path, bearer(),
	{signal: requests.signal, method: 'POST', body: JSON.stringify(body ?? {}), headers: {'content-type': 'application/json'}}));

export async function getFile(path) {
	const reply = await request(currentUrl, path, bearer(), {signal: requests.signal});
	return reply.ok ? reply.blob() : readReply(reply);
}

// The permissions of the user may change during the session.
setInterval(async () => {
	const from = currentUrl, reply = login && await get('login').catch(() => null);
	if (reply && login)
		storeLogin({...reply, from});
}, REFRESH_MS);

// A browser allows six connections per server, which six tabs would exhaust. Hidden tabs therefore
// poll occasionally instead of keeping a stream open.
const waitUntilVisible = () => new Promise(done => {
	if (!document.hidden)
		done();
	setTimeout(done, HIDDEN_MS);
	document.addEventListener('visibilitychange', done, {once: true});
});

// Calls tell(news) for each message from one API server, with {} if nothing has changed. Returns
// when the stream ends or the tab is hidden.
async function listen(url, tell) {
	const control = new AbortController();
	let timer;
	const wait = () => {
		clearTimeout(timer);
		timer = setTimeout(() => control.abort(), SILENT_MS);
	};
	wait();
	try {
		const reply = await request(url, 'status', bearer(), {signal: control.signal, headers: {accept: 'text/event-stream'}});
		if (!reply.ok)
			await readReply(reply);
		const reader = reply.body.pipeThrough(new TextDecoderStream()).getReader();
		for (let text = '', next; !(next = await reader.read()).done;) {
			wait();
			const parts = (text + next.value).split('\n\n');
			text = parts.pop();
			for (const part of parts) {
				const news = part.startsWith('data: ') ? JSON.parse(part.slice(6)) : {};
				if (news.node)
					names.set(url, news.node);
				if (news.failure)
					throw new Refused(0, news.failure);
				if (currentUrl !== url)
					switchServer(url);
				tell(news);
				if (document.hidden && part === ':')
					return;
			}
		}
	} finally {
		clearTimeout(timer);
		control.abort();
	}
}

// Returns the URLs to try. The current one comes first, because its server may only have restarted.
function candidates() {
	return [...new Set([currentUrl, location.origin, ...(login.pages ?? []).map(p => p.url)])];
}

// Ends the session on every node that answers. Returns whether a node has confirmed that, and will
// tell the others.
export function logOut() {
	const authorization = bearer(), urls = candidates();
	forgetLogin();
	return Promise.any(urls.map(async url => readReply(await request(url, 'logout', authorization,
		{method: 'POST', keepalive: true, signal: AbortSignal.timeout(LOGOUT_MS)})))).then(() => true, () => false);
}

// Only a rejection by a node that has accepted the token ends the login. Another node may reject
// the token because it has a different cluster key.
const isLoginRejected = (error, url) => error instanceof Refused && [401, 403].includes(error.status) && (url === login?.from || names.has(url));

// Follows the status until the login becomes invalid, and then throws that error. Calls lost(node,
// why) for each node that fails to deliver a status.
export async function follow(tell, lost) {
	for (let urls = []; login;) {
		if (!urls.length)
			urls = candidates();
		const url = urls.shift();
		try {
			await listen(url, tell);
			urls = []; // the stream ended normally, so reconnect
			await waitUntilVisible();
		} catch (error) {
			if (isLoginRejected(error, url))
				throw error;
			if (url === currentUrl)
				switchServer(url);
			lost(nodeOf(url), error instanceof Refused && error.status === 0 ? error.message : 'its API server is not responding');
			if (!urls.length)
				await new Promise(done => setTimeout(done, PAUSE_MS));
		}
	}
}

export const nodeOf = url => names.get(url) ?? login?.pages?.find(p => p.url === url)?.node ?? new URL(url).hostname;
export const currentNode = () => nodeOf(currentUrl);
export const pageOf = node => login?.pages?.find(p => p.node === node)?.url;
export const isElsewhere = () => currentUrl !== location.origin;
