// How to call a service: the URL that works, and what to paste into other programs.
// The agent writes the snippets and the advice, which is also that of `berth explain`. Advice has no
// colour: what needs an action is in the list of problems.
import { keep } from './address.js';
import { path, read } from './api.js';
import { h } from './dom.js';
import { fleet } from './fleet.js';
import { answerOf, copyable, copyButton, nothing, section, withKnownCommands } from './parts.js';
import { operand } from './shell.js';
import { copyableURL } from './url.js';

/**
 * Clients that get the same DNS responses: serviceurl.Client in Go.
 * @typedef {object} Client
 * @property {string} Who
 * @property {string[]} A
 * @property {number} [MoreA]
 * @property {string[]} SRV
 * @property {number} [MoreSRV]
 * @property {string} [URL]
 * @property {string} [Why]
 * @property {string} [Gateway] the URL at the gateway, or a sentence on how to get one
 * @property {string[]} [Warnings]
 * @property {string[]} [Choice]
 */

/** @typedef {{Program: string, Text?: string, Note: string}} Snippet serviceurl.Snippet in Go */
/** @typedef {{URL: string, Via: string, Caveat?: string}} Link serviceurl.Link in Go */
/**
 * @typedef {object} Report serviceurl.Report in Go
 * @property {Client[]} [Clients]
 * @property {Link[]} [URLs]
 * @property {string} [ByAddress]
 * @property {string} [Shared] says that the instances are of different Compose projects
 * @property {string[]} [Notes]
 * @property {Snippet[]} [Snippets]
 */

/** @param {string | undefined} text */
const paragraph = (text) => text && h('p', {}, withKnownCommands(text));

/**
 * Returns what a client calls: a URL, or else a sentence.
 * @param {Client} client
 * @returns {{url?: string, text?: string}}
 */
function way({ URL, Gateway, Why }) {
  if (URL) {
    return { url: URL };
  }
  return { text: Gateway ? `The instances share no fixed port. ${Gateway}` : Why };
}

/**
 * Returns the sentences that qualify a client's way. Without a URL, its warnings are about URLs
 * that the page does not offer, so only the details have them.
 * @param {Client} client
 */
const remarksOf = ({ URL, Warnings = [], Choice = [] }) => [...URL ? Warnings : [], ...Choice];

/**
 * Shows the way of the host's own programs, and of the other clients only what differs.
 * @param {Client[]} clients the host's own programs come last
 * @param {Link[]} links the best first
 */
function ways(clients, links) {
  const host = clients[clients.length - 1];
  const usual = way(host);
  const viaProxy = links.some(({ Via }) => Via === 'proxy' || Via === 'gateway');
  const others = viaProxy ? [] : clients.slice(0, -1); // a proxy serves them all
  const said = [usual.url, usual.text, ...remarksOf(host)];
  const working = links.filter(({ Caveat }) => !Caveat);
  return [
    working.map(({ URL }, n) => h('p', { class: n ? 'other' : 'url' }, n ? 'Also at ' : '',
      copyableURL(URL))),
    !working.length && links.map(({ URL, Caveat }) => [
      h('p', { class: 'url' }, copyable(URL, '')),
      paragraph(Caveat),
    ]),
    !links.length && paragraph(usual.text || usual.url),
    remarksOf(host).map(paragraph),
    others.map((client) => {
      const { url, text } = way(client);
      const address = url && url !== usual.url && copyable(url, '');
      const rest = [text, ...remarksOf(client)].filter((line) => line && !said.includes(line)).join(' ');
      return (address || rest) && h('p', { class: 'other' }, `From ${client.Who}: `, address, ' ', rest);
    }),
  ];
}

/** @param {string | undefined} url */
function forAPhone(url) {
  return url && h('p', { class: 'other' }, "Without berth's DNS, as on a phone: ", copyableURL(url));
}

/**
 * @param {string} type
 * @param {string[]} list
 * @param {number} [more]
 */
function records(type, list, more) {
  const rest = more ? ` and ${more} more` : '';
  return list.length > 0 && h('div', {}, `${type}: ${list.join(', ')}${rest}`);
}

/**
 * @param {string} service
 * @param {string} dc
 * @param {Report} report
 */
function details(service, dc, { Clients = [], Notes = [] }) {
  return [
    Notes.map((text) => h('p', { class: 'answer' }, text)),
    Clients.map((client) => h('div', { class: 'answer view' },
      h('h3', {}, `From ${client.Who}`),
      [client.Why, ...client.Warnings || []].map(paragraph),
      records('A', client.A, client.MoreA),
      records('SRV', client.SRV, client.MoreSRV))),
    h('p', { class: 'answer' },
      h('small', {}, `"This host" is ${fleet.agent}, which serves the page. `),
      dc === fleet.datacenters[0] && [
        h('small', {}, 'To try the connections there, run '),
        h('code', {}, `berth explain ${operand(service)}`),
      ]),
  ];
}

/** @param {Snippet} snippet */
function toPaste({ Program, Text, Note }) {
  const place = Text && Program !== 'Compose'
    && ` The addresses work on ${fleet.agent}, or in its Docker network if that is a container.`;
  return [
    Text && h('div', { class: 'snippet' }, h('pre', {}, Text), copyButton(Text)),
    h('p', { class: 'snippet-note' }, Note, place),
  ];
}

/**
 * @param {string} service
 * @param {string} dc where its instances or its failover are
 * @param {string | null} tab the one that the user has chosen
 */
export function howToCall(service, dc, tab) {
  const answer = read(path('/v1/agent/reach/', service), { dc, snippets: '' }, 10);
  return section('How to call it', answerOf(answer, (/** @type {Report} */ report) => {
    const { Clients = [], Snippets = [] } = report;
    if (!Clients.length) {
      return nothing(report.Notes?.join(' ') || 'There is nothing to call.');
    }
    const tabs = [...Snippets.map((snippet) => snippet.Program), 'Details'];
    const chosen = tabs.find((name) => name === tab)
      || Snippets.find(({ Text }) => Text)?.Program || 'Details';
    const snippet = Snippets.find(({ Program }) => Program === chosen);
    return [
      h('div', { class: 'reach' },
        ways(Clients, report.URLs || []), forAPhone(report.ByAddress), paragraph(report.Shared)),
      h('div', { class: 'tabs', role: 'tablist' }, tabs.map((name) => h('button', {
        role: 'tab',
        'aria-selected': String(name === chosen),
        onclick: () => keep(`services/${encodeURIComponent(service)}`, { use: name }),
      }, name))),
      snippet ? toPaste(snippet) : details(service, dc, report),
    ];
  }));
}
