// The frame around the screens: addresses, navigation, keyboard, theme and connection.
import { access, refused, stayChoice } from './access.js';
import { activity } from './activity.js';
import { ask } from './actions.js';
import { parse } from './address.js';
import { nextRound, onAnswer, refreshSoon, token } from './api.js';
import { cluster } from './cluster.js';
import { containers, waiting } from './containers.js';
import { credential } from './credential.js';
import { h, show } from './dom.js';
import { openSearch } from './find.js';
import { fleet, start, tryNow } from './fleet.js';
import { host, hosts } from './hosts.js';
import { keys } from './keys.js';
import { login } from './login.js';
import { overview, verdict } from './overview.js';
import { clock, head, link, names, state, withCommands } from './parts.js';
import { countFor } from './problemlist.js';
import { followProblems } from './problems.js';
import { leaderless, onRights, takeHint } from './rights.js';
import { service, services } from './services.js';

const $ = (id) => document.getElementById(id), main = $('main'), root = document.documentElement;

// A screen is a function of the rest of the address and the query. It returns a title and elements, or null when nothing has that name.
const pages = [
  { path: '', text: 'Overview', screen: overview },
  { path: 'services', text: 'Services', screen: (name, query) => name ? service(name, query) : services(name, query) },
  { path: 'hosts', text: 'Hosts', screen: (name) => name ? host(name) : hosts() },
  { path: 'containers', text: 'Containers', screen: containers },
  { path: 'activity', text: 'Activity', screen: activity },
  { path: 'keys', text: 'Keys', screen: keys },
  { path: 'cluster', text: 'Cluster', screen: cluster },
  { path: 'access', text: 'Access', screen: access },
];
const missing = (name) => ({ title: 'Not there', body: [head('Not there', `Nothing here is called "${name}". It may have been removed.`), link('', 'Overview', 'go')] });

function draw() {
  const { parts, query } = parse(), page = pages.find((p) => p.path === parts[0]), name = parts.slice(1).join('/');
  nextRound();
  connection();
  if (!fleet.loaded && !fleet.refused) return;
  if (fleet.refused) credential.fallBack();
  const closed = fleet.refused || (fleet.partial && !fleet.hosts.length && !(token.get() && parts[0] === 'keys'));
  const view = closed && parts[0] !== 'access' ? refused() : page?.screen(name, query) || missing(name || parts[0]);
  show(main, view.body, login.offerToStay && !closed && stayChoice('offer'));
  show($('hint'), withCommands(takeHint()));
  const { status, short } = verdict();
  show($('verdict'), !closed && status && state(status, short));
  show($('nav'), pages.map((p) => navigation(p, parts[0])), h('button', { class: 'more', onclick: () => openSearch(pages, true) }, 'More', badge('cluster')));
  document.title = view.title + ' · berth';
  announce(main.querySelector('h1')?.textContent);
}

function navigation(page, chosen) {
  return h('a', { href: '#/' + page.path, 'aria-current': page.path === chosen ? 'page' : null }, page.text, badge(page.path));
}

/** @param {string} screen */
function badge(screen) {
  const { n, critical } = countFor(screen);
  return n > 0 && !fleet.refused && h('b', { class: critical ? null : 'calm', title: `${n} with problems`, 'aria-label': `${n} with problems` }, n);
}

// Data comes in bursts, so a new screen is drawn at most each 250 ms. What the user does is drawn at once.
let waits = 0;
const drawSoon = (pause = 250) => { waits ||= setTimeout(() => { waits = 0; draw(); }, pause); };

// announce tells screen readers a new headline, at most each 10 s.
let told = '', next = 0;
function announce(text) {
  if (!text || text === told || Date.now() < next) return;
  told = text;
  next = Date.now() + 10e3;
  $('news').textContent = text;
}

function connection() {
  const lost = fleet.lost, stuck = !lost && leaderless(), gone = [...fleet.silent.keys()];
  $('live').querySelector('span').textContent = lost ? 'Not connected' : fleet.agent ? `Live, ${fleet.agent}` : 'Live';
  $('offline').hidden = !lost && !stuck && !gone.length;
  $('offline').textContent = lost ? `No answer from this agent since ${clock(lost)}. You see what it said last. Trying again.`
    : stuck ? 'Nothing can be changed now: the servers have no leader. Names are still answered.' : `No answer from ${names(gone)}. You see what was said last.`;
}

addEventListener('hashchange', () => {
  if (login.link()) {
    location.reload();
    return;
  }
  login.offerToStay = false;
  $('tip').hidden = true;
  draw();
  scrollTo(0, 0);
  main.focus({ preventScroll: true });
});
addEventListener('kept', draw);
$('live').addEventListener('click', tryNow);
$('find').addEventListener('click', () => openSearch(pages));
for (const box of [$('palette'), $('ask')]) box.addEventListener('click', (e) => { if (e.target === box) box.close(); });

const help = [['/ or Ctrl K', 'find anything'], ['g, then o s h c a k', 'go to a screen by its first letter'], ['Arrows, Enter', 'move among the instances, keep a service lit'], ['Esc', 'close, or show all']];
let pressed = '';
addEventListener('keydown', (e) => {
  if ((e.ctrlKey || e.metaKey) && e.key === 'k') { e.preventDefault(); openSearch(pages); return; }
  if (e.target.matches('input, textarea, select') || e.ctrlKey || e.metaKey || e.altKey || document.querySelector('dialog[open]')) return;
  const page = pressed === 'g' && pages.find((p) => p.text[0].toLowerCase() === e.key);
  if (e.key === '/') { e.preventDefault(); openSearch(pages); } else if (page) location.hash = '#/' + page.path;
  else if (e.key === '?') ask('Keyboard', 'Every screen works without a mouse.', h('dl', { class: 'remedy' }, help.map(([k, t]) => [h('dt', {}, h('kbd', {}, k)), h('dd', {}, t)])));
  pressed = e.key;
});

function theme(name) {
  root.dataset.theme = name;
  draw();
}
$('theme').addEventListener('click', () => {
  const dark = root.dataset.theme ? root.dataset.theme === 'dark' : matchMedia('(prefers-color-scheme: dark)').matches;
  localStorage.setItem('theme', dark ? 'light' : 'dark');
  theme(localStorage.getItem('theme'));
});
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', draw);
if (localStorage.getItem('theme')) theme(localStorage.getItem('theme'));

onAnswer(() => drawSoon(30)); // somebody waits for the first of them
onRights(() => drawSoon(30));
setInterval(() => { if (!document.hidden) drawSoon(); }, 20e3); // "5 min" grows
setTimeout(() => { if (!fleet.loaded && !fleet.refused) show(main, h('p', { class: 'well' }, `Asking ${fleet.agent || location.host}`)); }, 400);
login.redeem().then(() => start(() => {
  followProblems(() => drawSoon());
  waiting(); // the first picture has the containers
  drawSoon();
  refreshSoon();
}));
