// SPDX-License-Identifier: GPL-3.0-or-later
// Usage: node search.mjs SITE TERM...
// Searches the manual in Chromium, and prints the links that each term finds as JSON.
import {createRequire} from 'node:module';

const {chromium} = createRequire('/usr/local/lib/holdfast-test/')('playwright-core');
const [site, ...terms] = process.argv.slice(2);
const browser = await chromium.launch({executablePath: '/usr/bin/chromium', args: ['--no-sandbox', '--disable-gpu', '--disable-dev-shm-usage']});
const page = await browser.newPage({offline: true});
const results = {};

page.setDefaultTimeout(300000);
page.on('pageerror', error => { throw error; });
await page.goto(`file://${site}/index.html`);
await page.fill('input[name=q]', 'quorum');
await page.keyboard.press('Enter');
await page.waitForSelector('article');
for (const term of terms) {
	await page.fill('#mkdocs-search-query', term);
	results[term] = await page.$$eval('article a', links => links.map(a => a.getAttribute('href')));
}
console.log(JSON.stringify(results));
await browser.close();
