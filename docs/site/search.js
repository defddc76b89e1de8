// SPDX-License-Identifier: GPL-3.0-or-later
// The search page. It loads its data with script elements, which also work for file: URLs.
'use strict';

function addElement(parent, tag, properties) {
	return parent.appendChild(Object.assign(document.createElement(tag), properties));
}

// Each spelling on the right is indexed and searched as the word on the left.
const SYNONYMS = Object.entries({
	failover: /\bfail(s|ed|ing)? over\b/g,
	switchover: /\bswitch(es|ed|ing)? over\b/g,
	backup: /\bback(s|ed|ing)? up\b/g,
	rollback: /\broll(s|ed|ing)? back\b/g,
	shutdown: /\b(shut(s|ting)? down|turn off the cluster)\b/g,
	vip: /\b(floating|virtual) ips?( address(es)?)?\b/g,
	node: /\b(server|machine|host)s?\b/g,
	service: /\b(app|application)s?\b/g,
	configuration: /\bconfig\b/g,
	postgresql: /\bpostgres\b/g,
	remove: /\bdelet(e|es|ed|ing)\b/g,
	upgrade: /\bupdat(e|es|ed|ing)\b/g,
	enlarge: /\b(grow|bigger|larger|increase|extend)\b/g,
	not: /\b(\w+n['’]t|cannot)\b/g,
	dead: /\b(died|dies)\b/g,
});

function normalize(text) {
	return SYNONYMS.reduce((result, [word, others]) => result.replace(others, word),
		text.toLowerCase());
}

function buildIndex() {
	lunr.tokenizer.separator = /\W+/;
	lunr.Pipeline.registerFunction(dropFillers, 'dropFillers');
	return lunr(function () {
		this.pipeline.remove(lunr.stopWordFilter);
		this.pipeline.before(lunr.stemmer, dropFillers);
		this.b(0.3); // A long list of terms must not lower the rank of its section.
		for (const [name, boost] of Object.entries({title: 4, terms: 4, page: 1, text: 1}))
			this.field(name, {boost, extractor: section => normalize(section[name])});
		// Guides rank above the manual pages.
		sections.forEach((section, id) =>
			this.add({...section, id}, {boost: /^(man\/|benchmarks)/.test(section.location) ? 1 : 3}));
	});
}

// Like lunr's list of stop words, but some of those tell questions apart.
function dropFillers(token) {
	return /^(who|why|where|not|only|off|all|other)$/.test(token) ? token : lunr.stopWordFilter(token);
}

function showResults(index, text, list) {
	const matches = index.query(query => query.term(lunr.tokenizer(normalize(text))));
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
