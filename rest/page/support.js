// SPDX-License-Identifier: GPL-3.0-or-later
// The views that show the active configuration and offer the support report.
import {h} from './dom.js';
import {redraw} from './main.js';
import * as net from './net.js';

const REVOKE_MS = 60000;

let config = {};

export function configuration({status, node, lost}) {
	const version = `${node} ${status.config_hash} ${status.config_generation}`;
	if (config.version !== version && !lost) {
		const request = config = {version};
		net.get('config').then(({text}) => ({text}), error => ({error: error.message}))
			.then(result => Object.assign(request, result)).finally(redraw);
	}
	const retry = () => {
		config = {};
		redraw();
	};
	return h('section', {key: 'config', class: 'support'}, h('h2', null, 'Configuration'),
		h('p', null, `This is the active configuration of ${node}, including default values. Values that may contain secrets are hidden. `,
			'To change it, run ', h('code', null, 'holdfast config edit'), ' on any node.'),
		config.error ? h('p', {class: 'refusal', role: 'alert'}, `The configuration could not be loaded: ${config.error} `, h('button', {onclick: retry}, 'Try again'))
			: h('pre', {tabindex: 0, role: 'region', 'aria-label': 'Active configuration'}, config.text ?? 'Loading \u2026'));
}

export function saveFile(blob, name) {
	const link = document.createElement('a');
	link.href = URL.createObjectURL(blob);
	link.download = name;
	link.click();
	setTimeout(() => URL.revokeObjectURL(link.href), REVOKE_MS);
}

let download = {};

async function downloadReport(cluster) {
	if (download.busy)
		return;
	download = {busy: true, text: 'Collecting information from the nodes. This can take a minute \u2026'};
	redraw();
	try {
		const name = `holdfast-report-${cluster}-${new Date().toISOString().slice(0, 10)}.tar.gz`;
		saveFile(await net.getFile('report'), name);
		download = {text: `Downloaded ${name}. Its README.txt lists any nodes that could not be reached.`};
	} catch (error) {
		download = {failed: true, text: `The report could not be created: ${error.message}`};
	}
	redraw();
}

export function report({status}) {
	return h('section', {key: 'report', class: 'support'}, h('h2', null, 'Support report'),
		h('p', null, 'The report contains the configuration, status, events, journal, software versions and network state of every reachable node. ',
			'Secrets are removed, but host names, addresses and logs remain. Review the report before you share it.'),
		h('p', null, 'To include the kernel log and the firewall rules, run ', h('code', null, 'holdfast report'), ' as root instead.'),
		h('p', null, net.login.may_operate ? h('button', {class: 'main', 'aria-disabled': String(Boolean(download.busy)), onclick: () => downloadReport(status.cluster)}, 'Download report')
			: 'Your account has read-only access. Only operators can download a report.'),
		h('p', {role: 'status', class: download.failed && 'refusal'}, download.text));
}
