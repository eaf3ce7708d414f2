// How this host and its containers can call a service.
// The agent writes the advice, which is also that of `berth explain`.
import { path, read } from './api.js';
import { h } from './dom.js';
import { fleet } from './fleet.js';
import { answerOf, copyable, section, state } from './parts.js';
import { operand } from './shell.js';

/**
 * Clients that get the same DNS responses: reach.Client in Go.
 * @typedef {object} Client
 * @property {string} Who
 * @property {string[]} A
 * @property {number} [MoreA]
 * @property {string[]} SRV
 * @property {number} [MoreSRV]
 * @property {string} [URL]
 * @property {string} [Why]
 * @property {string[]} [Warnings]
 * @property {string[]} [Choice]
 */

/**
 * @param {string} type
 * @param {string[]} list
 * @param {number} [more]
 */
function records(type, list, more) {
  const rest = more ? ` and ${more} more` : '';
  return list.length > 0 && h('div', {}, `${type}: ${list.join(', ')}${rest}`);
}

/** @param {Client} client */
function advice(client) {
  return h('div', { class: 'answer reach' },
    h('h3', {}, `From ${client.Who}`),
    h('p', {}, client.URL ? copyable(client.URL, '') : state('degraded', `No URL. ${client.Why}`)),
    (client.Warnings || []).map((text) => h('p', {}, state('warn', text))),
    records('A', client.A, client.MoreA),
    records('SRV', client.SRV, client.MoreSRV),
    (client.Choice || []).map((text) => h('p', {}, text)));
}

/**
 * @param {string} service
 * @param {string} dc where its instances or its failover are
 */
export function reachOf(service, dc) {
  return read(path('/v1/agent/reach/', service), { dc, snippets: '' }, 10);
}

/**
 * @param {string} service
 * @param {string} dc
 */
export function howToCall(service, dc) {
  return section('How to call it', answerOf(reachOf(service, dc),
    (/** @type {{Clients?: Client[], Notes?: string[]}} */ report) => [
      (report.Notes || []).map((text) => h('p', { class: 'answer' }, text)),
      (report.Clients || []).map(advice),
      h('p', { class: 'answer' },
        h('small', {}, `"This host" is ${fleet.agent}, which serves the page. `),
        dc === fleet.datacenters[0] && [
          h('small', {}, 'To try the connections there, run '),
          h('code', {}, `berth explain ${operand(service)}`),
        ]),
    ]));
}
