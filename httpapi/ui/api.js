// Requests to the agent that sent this page. Addresses are relative to the page: a proxy may show it below a path of its own.
import { credential } from './credential.js';
import { inTurn } from './remote.js';

/** @typedef {Error & {status: number, aborted?: boolean}} CallError */

export const token = { get: () => credential.login?.secret ?? '' };

// path joins the parts of an address, which may hold any character.
export const path = (base, ...parts) => base + parts.map(encodeURIComponent).join('/');

let localDatacenter = '';

/** @param {string} dc the agent's own: reads from the others wait for their turn */
export function setLocalDatacenter(dc) {
  localDatacenter = dc;
}

/**
 * @param {string} method
 * @param {string} address
 * @param {{query?: Record<string, unknown>, body?: string, secret?: string, stop?: AbortController, retry?: boolean}} [options]
 *   With retry, a request that the browser drops is sent once more. A GET has that by default.
 */
export function call(method, address, options = {}) {
  const dc = options.query?.dc;
  const remote = method === 'GET' && dc && dc !== localDatacenter;
  return remote ? inTurn(dc, () => send(method, address, options)) : send(method, address, options);
}

// send sends one request. `partial` says that the answer may lack what this page's token may not read. The error has the agent's words, and its status: 0 when there was no answer.
async function send(method, address, { query = {}, body, secret = token.get(), stop = new AbortController(), retry = method === 'GET' } = {}) {
  const headers = { 'X-Consul-Token': secret, 'X-Berth-UI': '1' };
  if (!secret) delete headers['X-Consul-Token'];
  const wanted = Object.entries(query).filter(([, v]) => v !== undefined);
  const late = setTimeout(() => stop.abort(new Error()), 15e3); // a host without power does not even refuse
  let response, text;
  try {
    response = await fetch('..' + address + (wanted.length ? '?' + new URLSearchParams(wanted) : ''), { method, headers, body, signal: stop.signal });
    clearTimeout(late); // a large body may take longer
    text = await response.text();
  } catch (e) {
    if (retry && e.name === 'TypeError') { // browsers drop requests when an interface comes or goes, as with each container
      await new Promise((done) => setTimeout(done, 200));
      return send(method, address, { query, body, secret, stop, retry: false });
    }
    throw Object.assign(new Error('the agent does not answer'), { status: 0, aborted: e.name === 'AbortError' });
  } finally {
    clearTimeout(late);
  }
  if (!response.ok) throw Object.assign(new Error(text.trim() || `the agent answers ${response.status}`), { status: response.status });
  const filtered = response.headers.get('X-Consul-Results-Filtered-By-Acls') === 'true';
  const partial = filtered || !secret && response.headers.get('X-Consul-Default-Acl-Policy') === 'deny';
  return { value: text ? JSON.parse(text) : null, index: response.headers.get('X-Consul-Index'), partial };
}

// What screens read besides the fleet. A screen asks for an address each time it is drawn; the answer is kept, and asked for again
// when it is older than a number of seconds, for as long as a screen uses it. A change of the catalog shortens that time to `spacing`.
const kept = new Map();
let round = 0;
let redraw = () => {};

export function read(address, query = {}, seconds = 10, spacing = 1) {
  const name = address + JSON.stringify(query);
  let answer = kept.get(name);
  if (!answer) kept.set(name, answer = { address, query, asked: 0, value: undefined, error: null });
  answer.round = round;
  answer.seconds = seconds;
  answer.spacing = spacing;
  loadIfDue(answer);
  return answer;
}

function loadIfDue(answer) {
  const seconds = answer.outdated ? answer.spacing : answer.seconds;
  if (!answer.asking && Date.now() - answer.asked >= seconds * 1000) load(answer);
}

async function load(answer) {
  answer.asking = true;
  answer.outdated = false;
  answer.asked = Date.now();
  try {
    Object.assign(answer, await call('GET', answer.address, { query: answer.query }), { error: null });
  } catch (e) {
    answer.error = e;
  }
  answer.asking = false;
  redraw();
}

// inUse returns the answers that the present screen uses, and forgets those of long ago.
function inUse() {
  for (const [name, answer] of kept) if (answer.round < round - 20) kept.delete(name);
  return [...kept.values()].filter((answer) => answer.round === round);
}

// refresh asks again for what the present screen uses.
export function refresh() {
  for (const answer of inUse()) if (!answer.asking) load(answer);
}

// refreshSoon is refresh for changes of the catalog, of which a large fleet has many each second.
export function refreshSoon() {
  for (const answer of kept.values()) answer.outdated = true; // also those of screens to which the user may return
  inUse().forEach(loadIfDue);
}

export function onAnswer(f) { redraw = f; }
export function nextRound() { round++; }

setInterval(() => {
  if (!document.hidden) inUse().forEach(loadIfDue);
}, 1000);
