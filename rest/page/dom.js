// SPDX-License-Identifier: GPL-3.0-or-later
// A minimal virtual DOM. h('p', {class: 'x'}, 'text') describes an element, and draw() updates the
// document to match. Unchanged elements keep their focus and position. Strings always become text
// nodes, so data from the cluster cannot inject elements or scripts.

const SVG = new Set(['svg', 'g', 'path', 'line', 'circle', 'rect', 'text', 'title']);

export function h(tag, props, ...kids) {
	return {tag, props: props ?? {}, kids: kids.flat(9).filter(k => k != null && k !== false && k !== '')};
}

function make(tag) {
	const node = SVG.has(tag) ? document.createElementNS('http://www.w3.org/2000/svg', tag) : document.createElement(tag);
	node.drawn = {tag, props: {}};
	return node;
}

function setProp(node, name, value) {
	if (name.startsWith('on'))
		node[name] = value ? event => {
			// Discard the handler's return value, because false would cancel the click.
			value(event);
		} : null;
	else if (name === 'style')
		for (const [k, v] of Object.entries(value ?? {}))
			node.style.setProperty(k, v);
	else if (node.tagName === 'INPUT' && (name === 'value' || name === 'checked')) // the attribute is only the initial state
		node[name] = value ?? '';
	else if (value == null || value === false)
		node.removeAttribute(name);
	else if (name === 'href' && !/^(#|https?:)/.test(value))
		throw new Error(`invalid link: ${value}`);
	else
		node.setAttribute(name, value === true ? '' : value);
}

function setProps(node, props) {
	const old = node.drawn.props;
	for (const name in old)
		if (!(name in props))
			setProp(node, name, null);
	for (const name in props)
		if (name !== 'key' && (props[name] !== old[name] || name === 'style'))
			setProp(node, name, props[name]);
	node.drawn.props = props;
}

const keyOf = node => node?.drawn?.props.key;

// Returns the element to reuse for `kid`: the one with the same key, or else the next element if it
// has the same tag and no key. Otherwise creates a new element.
function match(kid, next, keyed) {
	const key = kid.props.key;
	const found = key != null ? keyed.get(key) : keyOf(next) == null ? next : null;
	return found?.drawn?.tag === kid.tag ? found : make(kid.tag);
}

export function draw(parent, ...kids) {
	const keyed = new Map();
	for (const node of parent.childNodes)
		if (keyOf(node) != null)
			keyed.set(keyOf(node), node);
	let next = parent.firstChild;
	for (const kid of kids.flat(9)) {
		if (kid == null || kid === false || kid === '')
			continue;
		const text = typeof kid !== 'object';
		const node = !text ? match(kid, next, keyed) : next?.nodeType === Node.TEXT_NODE ? next : document.createTextNode('');
		// Remove obsolete elements first. Moving an input in front of them would blur it.
		while (next && next !== node && node.parentNode === parent && node.contains(document.activeElement)) {
			const skipped = next;
			next = next.nextSibling;
			skipped.remove();
		}
		if (node === next)
			next = next.nextSibling;
		else
			parent.insertBefore(node, next);
		if (!text) {
			setProps(node, kid.props);
			draw(node, kid.kids);
		} else if (node.data !== String(kid)) {
			node.data = kid;
		}
	}
	while (next) {
		const gone = next;
		next = next.nextSibling;
		gone.remove();
	}
}

// ---- human-readable formats ----

export function span(ms) {
	if (ms == null)
		return '';
	if (ms < 999.5)
		return `${Math.round(ms)} ms`;
	if (ms < 59950)
		return `${(ms / 1000).toFixed(1).replace('.0', '')} s`;
	const minutes = Math.round(ms / 60000);
	return minutes < 120 ? `${minutes} min` : minutes < 2880 ? `${Math.round(minutes / 60)} h` : `${Math.round(minutes / 1440)} days`;
}

const two = n => String(n).padStart(2, '0');

export const clock = ms => (d => `${two(d.getHours())}:${two(d.getMinutes())}:${two(d.getSeconds())}`)(new Date(ms));
export const day = ms => (d => `${d.getFullYear()}-${two(d.getMonth() + 1)}-${two(d.getDate())}`)(new Date(ms));

// Formats a timestamp, omitting the date if it is today.
export const when = ms => day(ms) === day(Date.now()) ? clock(ms) : `${day(ms)} ${clock(ms)}`;

export function size(bytes) {
	let unit = 0;
	for (; bytes >= 1024 && unit < 5; unit++)
		bytes /= 1024;
	return `${bytes < 10 ? Number(bytes.toFixed(1)) : Math.round(bytes)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'][unit]}`;
}

// Messages from the cluster often end with a suggested command. Marks it as code, for easy copying.
export function sentence(text) {
	return text.split(/((?:holdfast|systemctl) [a-z][^.,:()']*(?:\.[^ .,:()']+)*)/).map((part, i) => i % 2 ? h('code', null, part) : part);
}
