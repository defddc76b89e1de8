// SPDX-License-Identifier: GPL-3.0-or-later
// The search page. It loads its data with script elements, which also work for file: URLs.
'use strict';

function addElement(parent, tag, properties) {
	return parent.appendChild(Object.assign(document.createElement(tag), properties));
}

function buildIndex() {
	lunr.tokenizer.separator = /\W+/;
	return lunr(function () {
		this.field('title', {boost: 5});
		this.field('page');
		this.field('text');
		// Guides rank above the manual pages.
		sections.forEach((section, id) =>
			this.add({...section, id}, {boost: /^(man\/|benchmarks)/.test(section.location) ? 1 : 3}));
	});
}

function showResults(index, text, list) {
	const matches = index.query(query => query.term(lunr.tokenizer(text)));
	const terms = match => Object.keys(match.matchData.metadata);
	const rank = match => match.score * terms(match).length;

	list.textContent = matches.length ? '' : 'No results found.';
	for (const match of matches.sort((a, b) => rank(b) - rank(a)).slice(0, 30)) {
		const {location, page, title, text} = sections[match.ref];
		const position = text.toLowerCase().indexOf(terms(match)[0]);
		const start = position > 100 ? text.indexOf(' ', position - 100) : 0;
		const article = addElement(list, 'article');

		addElement(addElement(article, 'h3'), 'a',
			{href: location, textContent: page === title ? page : `${page} › ${title}`});
		addElement(article, 'p',
			{textContent: `${start ? '…' : ''}${text.slice(start, start + 240).replace(/^# /, '')} …`});
	}
}

window.addEventListener('load', async () => {
	const input = document.getElementById('mkdocs-search-query');
	const list = document.getElementById('mkdocs-search-results');

	if (!list)
		return;
	input.value = new URLSearchParams(location.search).get('q') || '';
	for (const src of ['search/lunr.js', 'search/sections.js'])
		await new Promise(onload => addElement(document.head, 'script', {src, onload}));
	const index = buildIndex();

	input.oninput = () => showResults(index, input.value, list);
	input.oninput();
});
