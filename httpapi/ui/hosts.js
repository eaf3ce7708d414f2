// All hosts, and one host with what runs on it.
import { call, path, read } from './api.js';
import { ask } from './actions.js';
import { reasons, waiting } from './containers.js';
import { h } from './dom.js';
import { fleet, where } from './fleet.js';
import { ago, bar, clock, copyable, count, head, icon, link, placeOf, section, steady, to } from './parts.js';
import { problemList, screenOf } from './problemlist.js';
import { operand } from './shell.js';
import { problems } from './problems.js';
import { button } from './rights.js';
import { instanceTable } from './instances.js';
import { cell, table } from './table.js';
import { unlabelledSection } from './unlabelled.js';
import { distances, leaders } from './cluster.js';

const role = (x) => !x.server ? x.agent ? 'client' : 'without an agent' : leaders().has(where(x)) ? 'server, leads' : 'server';
const roundTrip = (x) => { const ms = x.dc === fleet.datacenters[0] ? distances().get(x.name) : undefined; return x.alive && ms !== undefined ? ms.toFixed(1) + ' ms' : ''; };

/**
 * Returns a function that gives a host's version, with the commit where gossip knows it.
 * @returns {(host: {dc: string, name: string, version: string}) => string}
 */
function builds() {
  const members = read('/v1/agent/members', {}, 30).value || [];
  const commits = new Map(members.map((m) => [m.Name, m.Tags.build?.split(':')[1]]));
  return (host) => {
    const commit = host.dc === fleet.datacenters[0] && commits.get(host.name);
    return commit ? `${host.version} (${commit})` : host.version;
  };
}

export function hosts() {
  const build = builds();
  const rows = steady('hosts', [...fleet.hosts].sort((a, b) => a.alive - b.alive), where);
  const row = (x) => h('tr', { key: where(x) }, cell('', h('span', { class: 'state' }, icon(x.alive ? 'ok' : 'out'), h('span', {}, link(placeOf(x), x.name), h('small', {}, ' ' + x.dc)))),
    cell('-', x.alive ? 'alive' : h('span', { class: 'state out' }, `silent since ${x.since ? clock(x.since) : 'some time'}`)), cell('', [h('small', { class: 'number' }, x.instances.length), bar(x.instances)]),
    cell('-', copyable(x.address)), cell('-', role(x)), cell('-', build(x)), cell('>-', roundTrip(x)));
  return { title: 'Hosts', body: [head('Hosts', `${fleet.hosts.filter((x) => x.alive).length} of ${fleet.hosts.length} answer.`),
    problemList(problems().filter((p) => screenOf(p) === 'hosts'), { brief: true }),
    h('div', { 'data-steady': 'hosts', key: 'hosts' }, table(['Host', '-State', 'Instances', '-Address', '-Role', '-berth', '>-Round trip'], rows, row))] };
}

export function host(name) {
  const x = fleet.hosts.find((x) => where(x) === name);
  if (!x) return null;
  const on = steady('instances', x.instances.toSorted((a, b) => (a.status === 'ok') - (b.status === 'ok')), (i) => i.key), mine = waiting().list.filter((u) => where(u) === name), blind = waiting().blind.find((b) => where(b) === name);
  const unlabelled = waiting().unlabelled.filter((u) => where(u) === name);
  const left = mine.length + unlabelled.length;
  const wrong = problems().filter((p) => p.Datacenter === x.dc && p.Node === x.name && screenOf(p) !== 'containers');
  const facts = [['Address', copyable(x.address)], ['Datacenter', x.dc], ['Role', role(x)], ['berth', builds()(x)], ['Round trip', roundTrip(x)]].filter(([, v]) => v);
  return { title: x.name, body: [
    h('p', { class: 'crumb' }, link('hosts', 'Hosts')),
    head(x.name, x.alive ? `${x.agent ? 'Alive. ' : ''}${count(on.length, 'instance')}${blind ? '; new containers get no name' : left ? `; ${count(left, 'container')} not registered` : ''}.`
      : `Does not answer since ${clock(x.since)}, ${ago(x.since)}. What follows is what it said last.`),
    problemList(wrong),
    h('dl', { class: 'facts' }, facts.map(([k, v]) => h('div', {}, h('dt', {}, k), h('dd', {}, v)))),
    !x.alive && section('What to do', h('p', {}, 'Start it, or its agent: it comes back by itself. Only if you know that it is gone for good, on a server: ', copyable('berth remove ' + operand(x.name)), ' ',
      button('Forget it...', 'operator write', () => forget(x), 'go'))),
    blind && !wrong.some((p) => p.Kind === 'docker-unreachable') && section('Containers are not known', h('p', {}, blind.text)),
    mine.length > 0 && section('Not registered', reasons(mine)),
    unlabelledSection(unlabelled),
    h('section', { 'data-steady': 'instances' }, h('div', { class: 'title' }, h('h2', {}, 'Instances')), instanceTable(on, 'host')),
  ] };
}

const forget = (x) => ask(`Forget ${x.name}`, `The host and its ${count(x.instances.length, 'instance')} leave the catalog. If it starts again, it comes back.`, null, 'Forget',
  () => call('PUT', path('/v1/agent/force-leave/', x.name), { query: { dc: x.dc, prune: '' } }));
