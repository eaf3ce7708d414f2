// The small parts that screens are made of.
import { h } from './dom.js';
import { called, resting, words } from './fleet.js';

export const link = (address, text, look) => h('a', { href: '#/' + address, class: look }, text);
const encode = encodeURIComponent;
export const placeOf = (x) => `hosts/${encode(x.dc)}/${encode(x.host)}`; // the page of a host
export const to = {
  service: (name, text) => h('a', { href: '#/services/' + encode(name), 'data-light': name }, text || name),
  host: (x) => link(placeOf(x), called(x)),
  find: (query, text, look) => link('services?view=instances&q=' + encode(query), text, look),
  tag: (tag) => to.find('tag:' + tag, tag, 'tag'),
};

const svg = 'http://www.w3.org/2000/svg';
export function icon(name, look = '') {
  const picture = document.createElementNS(svg, 'svg'), use = document.createElementNS(svg, 'use');
  use.setAttribute('href', '#' + (name === 'lost' || resting.includes(name) ? 'drained' : name));
  picture.setAttribute('class', `icon ${name} ${look}`);
  picture.setAttribute('aria-hidden', 'true');
  picture.append(use);
  return picture;
}
export const state = (status, text) => h('span', { class: 'state ' + status }, icon(status), text || words[status]);
export const count = (n, one, many = one + 's') => `${n.toLocaleString('en')} ${n === 1 ? one : many}`;
export const names = (list, most = 3) => list.length > most ? `${list.slice(0, most - 1).join(', ')} and ${list.length - most + 1} more`
  : list.join(', ').replace(/, ([^,]*)$/, ' and $1');

// brief leaves out of a check's output what it asked, since that is the same each time.
export const brief = (output) => output.trim().replace(/HTTP GET \S+: (.*?) Output: /s, '$1: ').replace(/\w+ "http\S+": /, '');

// Times are shown as a clock shows them, and how long ago that is.
const minute = 60e3, day = 24 * 60 * minute;
export function clock(t, { seconds = false } = {}) {
  const at = new Date(t);
  const hours = at.toTimeString().slice(0, seconds ? 8 : 5);
  const midnight = new Date().setHours(0, 0, 0, 0);
  if (t >= midnight && t < midnight + day) return hours;
  if (t < midnight && t >= midnight - day) return 'yesterday ' + hours;
  return `${at.getDate()} ${at.toLocaleString('en', { month: 'short' })} ${hours}`;
}
export function ago(t) {
  const m = Math.floor((Date.now() - t) / minute);
  return m < 1 ? '< 1 min' : m < 60 ? `${m} min` : m < 24 * 60 ? `${Math.floor(m / 60)} h${m % 60 ? ` ${m % 60} min` : ''}` : `${Math.floor(m / 24 / 60)} d`;
}
export const since = (t) => t ? h('span', { class: 'since' }, clock(t), h('small', {}, ago(t))) : '';

/**
 * @param {string} text
 * @param {RegExp} pattern its one group is shown as code
 */
function withCode(text, pattern) {
  return text.split(pattern).map((piece, n) => n % 2 ? h('code', {}, piece) : piece);
}

/**
 * A remedy has its commands in backquotes.
 * @param {string} text
 */
export function withCommands(text) {
  return withCode(text, /`([^`]+)`/);
}

/**
 * Advice that quotes what users wrote keeps all other backquotes, such as those of a Traefik rule.
 * @param {string} text
 */
export function withKnownCommands(text) {
  return withCode(text, /`((?:berth|docker) [^`]+)`/);
}

export function copyable(text, shown) {
  return h('span', { class: 'copyable' }, h('code', {}, shown || text), copyButton(text));
}

/** @param {string} text that of the element before the button */
export function copyButton(text) {
  return h('button', { class: 'copy', 'aria-label': 'Copy ' + text, onclick: async (e) => {
    const button = e.currentTarget;
    try {
      await navigator.clipboard.writeText(text);
    } catch { // pages without TLS have no clipboard: the user copies what is selected now
      getSelection().selectAllChildren(button.previousSibling);
      return;
    }
    button.classList.add('done');
    setTimeout(() => button.classList.remove('done'), 1200);
  } }, icon('copy'));
}

// bar has one mark for each instance, or shares when there are too many to count.
export function bar(list) {
  const n = { ok: 0, warn: 0, drained: 0, starting: 0, stopping: 0, lost: 0, out: 0 };
  for (const i of list) n[i.status]++;
  const found = Object.keys(n).filter((s) => n[s]), text = found.map((s) => `${n[s]} ${words[s]}`).join(', ');
  const marks = list.length <= 32 ? found.flatMap((s) => Array.from({ length: n[s] }, () => h('i', { class: s })))
    : found.map((s) => h('i', { class: s, style: { flexGrow: n[s] } }));
  return h('span', { class: list.length <= 32 ? 'bar' : 'bar shares', role: 'img', 'aria-label': text }, marks);
}

export const head = (title, text, ...more) => h('header', { class: 'head' }, h('div', {}, h('h1', {}, title), text && h('p', {}, text)), more);
export const section = (title, ...body) => h('section', {}, h('div', { class: 'title' }, [title].flat().map((t) => typeof t === 'string' ? h('h2', {}, t) : t)), body);
export const nothing = (text, ...more) => h('p', { class: 'well' }, text, ...more);

// answerOf shows what an answer from `read` has: its value, or what failed. Other parts of the screen go on.
export function answerOf(answer, draw) {
  if (answer.value !== undefined) return draw(answer.value);
  return answer.error ? h('p', { class: 'well' }, icon('warn'), answer.error.message) : h('p', { class: 'well slow' }, 'Asking ...');
}

// steady keeps the order of a list while the pointer is on it, so that a row does not move away under a click.
const orders = new Map();
export function steady(name, list, key) {
  const before = document.querySelector(`[data-steady="${name}"]:hover`) && orders.get(name);
  if (before) list = list.toSorted((a, b) => (before.get(key(a)) ?? 1e9) - (before.get(key(b)) ?? 1e9));
  orders.set(name, new Map(list.map((x, n) => [key(x), n])));
  return list;
}
