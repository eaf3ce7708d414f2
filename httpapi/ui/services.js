// All services and instances, and one service with its checks, names and changes.
import { drain, remove } from './actions.js';
import { keep } from './address.js';
import { read } from './api.js';
import { h } from './dom.js';
import { event, events } from './events.js';
import { compare, fleet, tagsOf, unique } from './fleet.js';
import { own, summary } from './health.js';
import { history } from './history.js';
import { instanceTable } from './instances.js';
import { whoLooksItUp } from './lookups.js';
import { filterBox, select, usualWords } from './match.js';
import { ago, answerOf, bar, clock, copyable, count, head, link, names as enumerate, nothing, section, since, state, steady, to } from './parts.js';
import { problemList, servicesOf } from './problemlist.js';
import { problems } from './problems.js';
import { howToCall } from './reach.js';
import { button } from './rights.js';
import { cell, table } from './table.js';
import { bestURLs, urlLink } from './url.js';

const worst = { out: 4, warn: 3, drained: 2, starting: 2, stopping: 2, lost: 1, ok: 0 };
const rank = (list) => summary(list).status === 'down' ? 5 : Math.max(...list.map((i) => worst[i.status]));
const worstFirst = (list) => steady('instances', list.toSorted((a, b) => worst[b.status] - worst[a.status]), (i) => i.key);
const first = (list) => { const times = list.filter((i) => i.status !== 'ok' && i.since).map((i) => i.since); return times.length ? Math.min(...times) : null; };

export function services(_, query) {
  const view = query.get('view') || '', q = query.get('q') || '', found = select(q), match = new Map();
  for (const i of found) match.set(i.service, [...(match.get(i.service) || []), i]);
  const rows = steady('services', [...match].map(([name, list]) => ({ name, list, rank: rank(list) })).sort((a, b) => b.rank - a.rank || compare(a.name, b.name)), (r) => r.name);
  const tab = (v, text) => h('a', { href: `#/services?${new URLSearchParams({ view: v, q })}`, 'aria-current': v === view ? 'true' : null }, text);
  const body = !rows.length ? nothing(fleet.instances.length ? 'No instance matches. ' : 'No instance is registered yet.', q && h('button', { class: 'go', onclick: () => keep('services', { view }) }, 'Show all'))
    : view === 'instances' ? instanceTable(worstFirst(found)) : serviceTable(rows);
  const withoutRow = problems().filter((p) => servicesOf(p).some((name) => !fleet.services.has(name)));
  return { title: 'Services', body: [head('Services', ''), problemList(withoutRow, { brief: true }), filterBox(q, usualWords(), (text) => keep('services', { view, q: text })),
    h('section', { 'data-steady': 'services' }, h('div', { class: 'tabs' }, tab('', `Services ${match.size.toLocaleString('en')}`), tab('instances', `Instances ${found.length.toLocaleString('en')}`)), body)] };
}

/** @param {{name: string, list: import('./fleet.js').Instance[]}[]} rows */
function serviceTable(rows) {
  const urls = bestURLs();
  const columns = ['Service', 'Instances', 'URL', '-Version', '-Tags', '>-Since'];
  return table(columns, rows, (row) => serviceRow(row, urls.get(row.name) || {}), 'services');
}

function serviceRow({ name, list }, { URL = '', ByAddress = '' }) {
  const { status, text } = summary(list), versions = unique(list.map((i) => i.version)).filter(Boolean);
  return h('tr', { key: name }, cell('', to.service(name)), cell('', h('div', { class: 'health' }, bar(list), status === 'ok' ? h('small', {}, text) : state(status, text))),
    cell('URL', [urlLink(URL), ByAddress && h('small', {}, URL && ' or ', urlLink(ByAddress))]),
    cell('-', versions.slice(0, 3).map((v, n) => [n ? ', ' : '', to.find('version:' + v, v)])), cell('-', unique(list.flatMap((i) => i.tags)).slice(0, 4).map(to.tag)),
    cell('>-', since(first(own(list)))));
}

/** @param {string} name */
function failedOver(name) {
  return problems().some((p) => p.Kind === 'failed-over' && p.Datacenter === fleet.datacenters[0]
    && p.Service.toLowerCase() === name.toLowerCase());
}

function dnsNames(s) {
  if (s.instances[0].proxied) return [s.name];
  const asked = unique([...failedOver(s.name) ? [fleet.datacenters[0]] : [], ...s.instances.map((i) => i.dc)]).slice(0, 4)
    .map((dc) => `${s.name}.service.${dc === fleet.datacenters[0] ? '' : dc + '.'}${fleet.domain}`);
  const tag = s.instances[0].tags.find((t) => !t.includes('='));
  if (tag) asked.push(`${tag}.${asked[0]}`);
  return asked;
}

function names(s) {
  return dnsNames(s).map((name) => h('div', { class: 'answer', key: name }, copyable(name), answerOf(read('/v1/agent/resolve', { name }, 10), (a) => {
    if (!a.Answers.length) return h('div', {}, a.Status === 'NXDOMAIN' ? 'does not exist: no healthy instance' : 'has no address');
    return h('div', {}, unique(a.Answers.map((r) => r.Data)).map((ip) => h('code', {}, ip)));
  })));
}

/** @param {string} name */
function whatChanged(name) {
  return section('What changed', answerOf(history({ about: name, limit: 50 }), (all) => all.length
    ? h('ol', { class: 'events' }, events(all, 20).map(event))
    : nothing('Nothing, as far back as the servers know.')));
}

export function service(name, query) {
  const s = fleet.services.get(name);
  const crumb = h('p', { class: 'crumb' }, link('services', 'Services'));
  const wrong = problemList(problems()
    .filter((p) => [p.Service, ...p.Services || [], ...servicesOf(p)].includes(name)));
  if (!s) { // a service whose last container has crashed is not in the catalog
    return wrong && { title: name, body: [crumb, head(name, 'No instance is registered.'), wrong,
      failedOver(name) && howToCall(name, fleet.datacenters[0], query.get('use')), whoLooksItUp(name), whatChanged(name)] };
  }
  const list = worstFirst(s.instances), t = first(list), { status, text } = summary(list);
  const place = fleet.datacenters.length > 1 ? ` in ${enumerate(unique(s.instances.map((i) => i.dc)))}` : '';
  const said = status === 'ok' && text === 'all healthy' ? `${count(list.length, 'instance')}${place}, all healthy`
    : `${text === 'down' ? 'Down: no healthy instance' : text}${t ? ` since ${clock(t)} (${ago(t)})` : ''}`;
  const local = failedOver(name) || list.some((i) => i.dc === fleet.datacenters[0]);
  const dc = local ? fleet.datacenters[0] : (s.instances.find((i) => i.status === 'ok') || s.instances[0]).dc;
  return { title: name, body: [
    crumb,
    head(name, [said, '. ', tagsOf(s).map(to.tag)], h('div', { class: 'buttons' }, link('?q=service:' + encodeURIComponent(name), 'Show in overview', 'button'),
      button('Drain...', `service write ${name}`, () => drain(name, list)), button('Remove...', `service write ${name}`, () => remove(name, list)))),
    wrong,
    h('div', { class: 'split', key: 'split' }, h('div', { 'data-steady': 'instances' }, howToCall(name, dc, query.get('use')),
      section('Instances', instanceTable(list, 'service')), whoLooksItUp(name), whatChanged(name)),
    h('div', {}, section('DNS names', names(s)))),
  ] };
}
