// The containers without a name: one group for each reason, with its remedy.
import { ask } from './actions.js';
import { call, read } from './api.js';
import { h } from './dom.js';
import { called, fleet, unique, where } from './fleet.js';
import { copyable, count, head, names, section, to, withCommands, withKnownCommands } from './parts.js';
import { problemList, screenOf } from './problemlist.js';
import { problems } from './problems.js';
import { cell, table } from './table.js';
import { unlabelledSection } from './unlabelled.js';

// Each request for the containers goes on to every host, so a larger fleet is asked less often.
const hostsPerSecond = 10;

// waiting has the containers that are not registered, the others that need somebody, how many are kept out on purpose, and hosts whose
// containers nobody knows.
export function waiting() {
  const out = { list: [], unlabelled: [], troubled: [], byHost: new Map(), onPurpose: 0, silent: [], blind: [], error: null, partial: false, pending: false };
  const spacing = fleet.hosts.length / hostsPerSecond;
  for (const dc of fleet.datacenters) {
    const answer = read('/v1/catalog/explain', { dc, registered: 'false' }, Math.max(15, spacing), spacing);
    out.error ||= answer.error;
    out.pending ||= !answer.value;
    out.partial ||= answer.partial;
    for (const host of answer.value || []) {
      if (host.Error) out.silent.push(called({ host: host.Node, dc }));
      if (host.Warning) out.blind.push({ host: host.Node, dc, text: host.Warning });
      for (const c of host.Containers) add(out, c, { host: host.Node, dc });
    }
  }
  out.sure = !out.pending && !out.error && !out.partial && !out.silent.length && !out.blind.length;
  return out;
}

function add(out, c, at) {
  if (c.OnPurpose && c.Reason === 'explicit-no-name') { // an older agent sends no Naming
    out.unlabelled.push({ name: c.Name, ...at, image: c.Image, detail: c.Detail || '', naming: c.Naming || { Labels: [c.Try] } });
    return;
  }
  if (c.OnPurpose) {
    if (c.Reason !== 'not-running') out.onPurpose++; // it may have crashed
    return;
  }
  const unnamed = (c.Ports || []).filter((p) => p.Reason && !p.OnPurpose), why = c.Reason ? c : unnamed[0];
  if (!why) return;
  const ports = unnamed.map((p) => p.Port.replace('/tcp', ''));
  const entry = { name: c.Name, ...at, reason: why.Reason || '', title: why.Title || why.Reason, ports, detail: why.Detail || '', remedy: why.Remedy || '', try: why.Try || '', hints: c.Hints || [] };
  if (c.Ports?.some((p) => !p.Reason)) {
    out.troubled.push(entry);
    return;
  }
  out.list.push(entry);
  out.byHost.set(where(at), (out.byHost.get(where(at)) || 0) + 1);
}

const most = 20; // containers of one reason

// One reason can have several titles, as when a misspelt label is what is behind it.
const advice = (u) => `${u.title}\n${u.remedy}`;

// reasons shows containers by why they are not registered, the most frequent reason first. What is true for several is said once.
export function reasons(list) {
  const groups = (all, by) => [...Map.groupBy(all, by).values()].sort((a, b) => b.length - a.length);
  return groups(list, advice).map((group) => h('div', { class: 'reason', key: advice(group[0]) },
    h('div', {}, h('h2', {}, group[0].title), groups(group, (u) => u.detail + u.hints).map((same) => h('p', { key: same[0].detail + same[0].hints },
      same.slice(0, most).map((u, n) => [n > 0 && h('br'), h('b', {}, u.name), ' on ', to.host(u), u.ports.length > 0 && `, port ${names(u.ports)}`]), same.length > most && [h('br'), `and ${same.length - most} more`],
      [same[0].detail, ...same[0].hints].filter(Boolean).map((line) => [h('br'), withKnownCommands(line)])))),
    h('div', {}, withCommands(group[0].remedy), unique(group.map((u) => u.try)).filter(Boolean).slice(0, most).map((line) => h('p', {}, copyable(line))))));
}

export function containers() {
  const { list, unlabelled, troubled, blind, onPurpose, silent, error, partial, sure } = waiting(), registered = fleet.instances.filter((i) => i.by === 'label');
  const said = [`${count(registered.length, 'instance comes', 'instances come')} from containers.`, onPurpose && `${count(onPurpose, 'other container is', 'other containers are')} kept out on purpose, by SERVICE_IGNORE or a setting.`,
    silent.length && `${names(silent)} did not answer.`, error && `Not known: ${error.message}.`, partial && 'Your token may not see those of every host: it lacks agent:read.'].filter(Boolean).join(' ');
  const explained = (p) => [...list, ...troubled].some((u) => u.dc === p.Datacenter && u.host === p.Node && u.name === p.Container);
  const missing = list.length + unlabelled.length;
  const complete = sure && !onPurpose && !troubled.length && registered.length > 0;
  const otherwise = complete ? 'Every running container is registered' : 'Containers';
  return { title: 'Containers', body: [
    head(missing ? `${count(missing, 'container')} not registered` : otherwise, said),
    problemList(problems().filter((p) => screenOf(p) === 'containers' && !explained(p))),
    blind.map((b) => h('div', { class: 'reason', key: where(b) }, h('h2', {}, called(b)), h('div', {}, b.text))),
    reasons([...list, ...troubled]),
    unlabelledSection(unlabelled),
    registered.length > 0 && section('Registered', table(['Container', 'Host', '-Service', '-Address', '-Image', '>'], registered, (i) => h('tr', { key: i.key }, cell('', i.container), cell('', to.host(i)),
      cell('-', to.service(i.service)), cell('-', copyable(i.address)), cell('-', h('small', {}, i.image)), cell('>', h('button', { class: 'act', onclick: () => explain(i) }, 'Explain'))))),
  ] };
}

/**
 * @param {string} title
 * @param {string[][]} rows each a term and its value
 */
function definitions(title, rows) {
  const items = rows.map(([term, value]) => [h('dt', {}, term), h('dd', {}, value)]);
  return rows.length > 0 && [h('h3', {}, title), h('dl', { class: 'remedy' }, items)];
}

// explain says who gets which address of an instance, and which label, variable or setting decided what.
async function explain(i) {
  const { value } = await call('GET', '/v1/agent/explain', { query: { container: i.container, node: i.host, dc: i.dc } }).catch((e) => ({ value: [{ Detail: e.message }] }));
  const port = value.flatMap((c) => c.Ports || []).find((p) => p.ServiceID === i.id), hints = value.flatMap((c) => c.Hints || []), rows = port ? Object.entries(port.From || {}) : [];
  ask(`${i.container} on ${i.host}`, port ? `Port ${port.Port} is registered as ${port.Service}, at ${port.Address}.` : value[0]?.Detail || 'The container is gone.',
    [hints.map((line) => h('p', {}, withKnownCommands(line))),
      port && definitions('Who gets which address from DNS',
        port.Ways?.map((way) => way.split(': ')) || [['all clients', port.Address]]),
      definitions('Where its settings come from', rows),
      definitions('Its variables', [
        ['exported as metadata', value[0]?.Exported?.join(', ')],
        ['passed over', value[0]?.PassedOver?.join(', ')],
      ].filter(([, list]) => list))]);
}
