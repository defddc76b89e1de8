// SPDX-License-Identifier: GPL-3.0-or-later
// Drives a real browser for test_rest_web_ui.py.
//
// Each line on stdin is a JSON string of JavaScript. The code can use `browser`, `page`,
// `look(options)`, which opens a new window, and `audit()`, which returns the accessibility
// violations of the page. Each line on stdout is the result: {value} or {error}.
import {readFileSync} from 'node:fs';
import {createRequire} from 'node:module';
import {createInterface} from 'node:readline';

const require = createRequire('/usr/local/lib/holdfast-test/');
const {chromium} = require('playwright-core');
const Run = (async () => {}).constructor;
const browser = await chromium.launch({executablePath: '/usr/bin/chromium', args: ['--no-sandbox', '--disable-gpu', '--disable-dev-shm-usage']});
const complaints = []; // errors of all pages, including blocked scripts
let page;

async function look(options) {
	await page?.context().close();
	const context = await browser.newContext({viewport: {width: 1280, height: 900}, ignoreHTTPSErrors: true, ...options});
	context.setDefaultTimeout(60000);
	page = await context.newPage();
	page.on('pageerror', error => complaints.push(String(error)));
	page.on('dialog', dialog => complaints.push(`dialog: ${dialog.message()}`) && dialog.dismiss());
	return page;
}

// Checks the rules of WCAG 2.2 AA and the best practices that can be automated. Returns null if
// axe-core is missing.
async function audit() {
	let axe;
	try {
		axe = readFileSync(require.resolve('axe-core/axe.min.js'), 'utf8');
	} catch {
		return null;
	}
	// an element that is still fading in would fail the contrast check
	await page.emulateMedia({reducedMotion: 'reduce'});
	await page.evaluate(axe);
	const {violations} = await page.evaluate(() => globalThis.axe.run({runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa', 'best-practice'],
		rules: {'target-size': {enabled: true}}}));
	await page.emulateMedia({reducedMotion: null});
	return violations.map(({id, nodes}) => `${id}: ${nodes.map(n => `${n.target}: ${n.failureSummary}`).join('; ')}`);
}

await look();
console.log('{"value": "ready"}');
for await (const line of createInterface({input: process.stdin})) {
	try {
		const value = await new Run('browser', 'page', 'look', 'audit', 'complaints', JSON.parse(line))(browser, page, look, audit, complaints);
		console.log(JSON.stringify({value: value?.context ? null : value ?? null}));
	} catch (error) {
		const seen = await page.locator('body').innerText().catch(() => '');
		console.log(JSON.stringify({error: `${error.message}\nThe page: ${seen.slice(0, 1500)}\n${complaints.join('\n')}`}));
	}
}
await browser.close();
