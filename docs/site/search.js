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
	service: /\b(app|application|(web|mail|file|name|dns) ?server)s?\b/g,
	node: /\b(server|machine|host|box|node)(e?s|\d+)?\b/g,
	configuration: /\bconfig\b/g,
	postgresql: /\bpostgres\b/g,
	remove: /\bdelet(e|es|ed|ing)\b/g,
	upgrade: /\bupdat(e|es|ed|ing)\b/g,
	enlarge: /\b(grow|bigger|larger|increase|extend)\b/g,
	not: /\b(\w+n['’]t|cannot)\b/g,
	permanently: /\bfor (good|ever)\b/g,
	setup: /\bset(s|ting)? up\b/g,
	takeover: /\b(takes?|took|taking|taken) over\b/g,
	dead: /\b(died|dies)\b/g,
	enable: /\b(turn|switch)(s|ed|ing)? ((it|them|this|that) )?on\b/g,
	disable: /\b(turn|switch)(s|ed|ing)? ((it|them|this|that) )?off\b/g,
	sms: /\btext messages?\b/g,
	ldap: /\b(active directory|single sign-on)\b/g,
	full: /\b(9\d|100) ?(%|percent)/g,
	together: /\b(side by side|next to each other)\b/g,
});

function normalize(text) {
	return SYNONYMS.reduce((result, [word, others]) => result.replace(others, word),
		text.toLowerCase());
}

// lunr drops these words, but they tell questions apart.
const KEPT_WORDS = /^(who|why|where|not|no|only|off|all|other|same|after|before|both|again|back|down|own|between|too)$/;
// These words and numbers only frame a question.
const FRAMING_WORDS = /^(want|need|possible|please|way|can|could|should|tell|know|sure|actually|really|just|\d|n\d|s)$/;

function toStems(text) {
	return normalize(text).split(/[^\w]+/)
		.filter(word => word && !FRAMING_WORDS.test(word))
		.filter(word => KEPT_WORDS.test(word) || lunr.stopWordFilter(new lunr.Token(word)))
		.map(word => lunr.stemmer(new lunr.Token(word)).toString());
}

function countStems(text) {
	const counts = new Map();

	for (const stem of toStems(text))
		counts.set(stem, (counts.get(stem) ?? 0) + 1);
	return counts;
}

// A phrase is a part of a section's heading, or one of its further search terms.
function buildIndex() {
	const sectionsWith = new Map(), related = new Map();
	const entries = sections.map(section => {
		const phrases = [section.title, ...section.title.split(/[:(,]/), ...section.terms.split(',')]
			.map(toStems).filter(stems => stems.length);
		const entry = {section, phrases, heading: new Set(phrases.flat()),
			page: new Set(toStems(section.page)), text: countStems(section.text)};

		for (const stem of new Set([...entry.heading, ...entry.text.keys()]))
			sectionsWith.set(stem, (sectionsWith.get(stem) ?? 0) + 1);
		return entry;
	});

	for (const [words, meanings] of thesaurus)
		for (const stem of toStems(words))
			related.set(stem, [...related.get(stem) ?? [], ...toStems(meanings)]);
	const rarity = stem => Math.log(1 + sections.length / (1 + (sectionsWith.get(stem) ?? 0)));
	return {entries, related, rarity};
}

// In a long question, these usually stand for any service.
const EXAMPLES = /\b(nginx|apache|tomcat|redis|postfix|samba|mysql|mariadb)\b/g;

const WEIGHT = {related: 0.75, heading: 1, page: 0.25, text: 0.5, phrase: 1.2, example: 0.5, reference: 0.5};

// Returns the stems that can stand for a word of the query, with the value of each. A related word
// is never worth more than the one that was typed.
function expand({related, rarity}, stem) {
	const others = (related.get(stem) ?? []).filter(other => other !== stem);

	return [[stem, rarity(stem)],
		...others.map(other => [other, WEIGHT.related * Math.min(rarity(other), rarity(stem))])];
}

const best = (items, value) => Math.max(0, ...items.map(value));
const sum = (items, value) => items.reduce((total, item) => total + value(item), 0);

// Each word counts once, however many of its relatives a section has. A phrase adds to that as far
// as the query contains all of it, so the words of unrelated phrases do not add up to a good match.
function score(index, {section, phrases, heading, page, text}, words) {
	const presence = stem => WEIGHT.heading * heading.has(stem) + WEIGHT.page * page.has(stem) +
		WEIGHT.text * (1 - 1 / (1 + (text.get(stem) ?? 0) * 300 / (200 + text.size)));
	const phraseScore = phrase => {
		const found = sum(words, stems => best(stems, ([stem, value]) => value * phrase.includes(stem)));

		return found * Math.min(1, found / sum(phrase, index.rarity));
	};
	const total = sum(words, stems => best(stems, ([stem, value]) => value * presence(stem))) +
		WEIGHT.phrase * best(phrases, phraseScore);

	return /^(man\/|benchmarks|glossary|problems)/.test(section.location) ? WEIGHT.reference * total : total;
}

function search(index, text) {
	const stems = [...new Set(toStems(text))];
	const examples = stems.length > 2 ? toStems(text.toLowerCase().match(EXAMPLES)?.join(' ') ?? '') : [];
	const words = stems.map(stem => expand(index, stem).map(([other, value]) =>
		[other, examples.includes(other) ? WEIGHT.example * value : value]));

	return index.entries.map(entry => ({...entry.section, score: score(index, entry, words)}))
		.filter(match => match.score > 0).sort((a, b) => b.score - a.score).slice(0, 30);
}

function showResults(index, query, list) {
	const matches = search(index, query), stems = toStems(query);

	list.textContent = matches.length ? '' : 'No results found.';
	for (const {location, page, title, text} of matches) {
		const position = stems.map(stem => text.toLowerCase().indexOf(stem)).find(at => at >= 0);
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
