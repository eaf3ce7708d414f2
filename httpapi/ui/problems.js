// What is wrong, in sentences: one entry for each cause. A silent host explains all that was on it.
import { read } from './api.js';
import { h } from './dom.js';
import { called, fleet, unique, where, words } from './fleet.js';
import { brief, count, names, placeOf } from './parts.js';
import { waiting } from './containers.js';
import { leaderless } from './rights.js';

// spare says how many servers of a datacenter may fail.
export function spare(dc) {
  const all = fleet.hosts.filter((x) => x.dc === dc && x.server), up = all.filter((x) => x.alive).length;
  return { all, up, left: Math.max(0, up - Math.floor(all.length / 2) - 1), stuck: up * 2 <= all.length };
}

export const answers = (i) => i.status === 'ok' || i.status === 'warn'; // with this instance, in DNS
// dark are the datacenters of some instances in which none of `up` is: each datacenter answers with its own.
export const dark = (list, up) => unique(list.map((i) => i.dc)).filter((dc) => !up.some((i) => i.dc === dc));
export const own = (list) => list.filter((i) => i.status !== 'lost'); // without those that a silent host explains
const first = (list) => Math.min(...list.map((i) => i.since || Date.now()));
const entry = (rank, status, address, since, light, text, cause) => ({ rank, status, address, since, light, text: [h('span', {}, text), cause && h('code', {}, cause)] });
export const says = (check) => check ? `${check.Name}: ${brief(check.Output || check.Notes || 'no output')}` : '';

function ofService(s) {
  const out = s.instances.filter((i) => i.status === 'out'), warned = s.instances.filter((i) => i.status === 'warn');
  const up = s.instances.filter(answers), down = dark(out, up);
  const light = (i) => i.service === s.name, address = 'services/' + encodeURIComponent(s.name), name = h('b', {}, s.name);
  const on = (list) => `${list.length} of ${count(s.instances.length, 'instance')} ${list[0].status === 'out' ? 'out' : 'in warning'}, on ${names(unique(list.map(called)))}`;
  return [
    down.length > 0 && entry(0, 'out', address, first(out), light, [name, ` is down${up.length ? ` in ${names(down)}` : ''}: no healthy instance, its name does not resolve${up.length ? ' there' : ''}`], says(out[0].checks[0])),
    out.length > 0 && !down.length && entry(2, 'out', address, first(out), light, [name, `: ${on(out)}`], says(out[0].checks[0])),
    warned.length && entry(4, 'warn', address, first(warned), light, [name, `: ${on(warned)}`], says(warned[0].checks[0])),
  ];
}

function ofHost(x) {
  const only = [...fleet.services.values()].filter((s) => s.instances.every((i) => where(i) === where(x))).map((s) => s.name);
  const lost = !x.instances.length ? 'nothing ran there' : `${count(x.instances.length, 'instance')} lost, ${only.length ? `${names(only)} ran only there` : 'their services have others'}`;
  return entry(1, 'out', placeOf(x), x.since, (i) => where(i) === where(x), [h('b', {}, called(x)), ` does not answer: ${lost}`]);
}

function ofDatacenter(dc) {
  const { all, up, left, stuck } = spare(dc), since = first(all.filter((x) => !x.alive));
  const gone = fleet.silent.get(dc);
  if (gone) return entry(1, 'out', 'cluster', gone, null, [h('b', {}, dc), ' does not answer: you see what it said last']);
  if (dc === fleet.datacenters[0] && leaderless()) return entry(0, 'out', 'cluster', null, null, [h('b', {}, dc), ' cannot be changed, names are still answered: its servers have no leader']);
  if (left || up === all.length) return null;
  return entry(stuck ? 0 : 3, stuck ? 'out' : 'warn', 'cluster', since, null,
    [h('b', {}, dc), `${stuck ? ' cannot be changed, names are still answered' : ' may lose no more servers'}: ${up} of ${all.length} are up`]);
}

/**
 * What `berth health` reports in a datacenter, each text with its remedy.
 * @param {string} dc
 * @returns {string[]}
 */
export function reported(dc) {
  const local = dc === fleet.datacenters[0];
  if (fleet.silent.has(dc) || spare(dc).stuck || local && leaderless()) return []; // ofDatacenter says so
  return read('/v1/status/health', local ? {} : { dc }, 5).value?.Problems || [];
}

/** @param {string} dc */
function ofReports(dc) {
  return reported(dc).map((text, n) => {
    const [headline, ...cause] = text.split(': ');
    const address = `cluster?problem=${encodeURIComponent(dc)}-${n}`; // also the entry's key
    return entry(0, 'out', address, null, null, [h('b', {}, dc), `: ${headline}`], cause.join(': '));
  });
}

function ofContainers() {
  const { list, blind } = waiting();
  return [...blind.map((b) => entry(3, 'warn', placeOf(b), null, (i) => where(i) === where(b), [h('b', {}, called(b)), ' does not know its containers: new ones get no name'], b.text)), list.length && entry(5, 'none', 'containers', null, null, [h('b', {}, count(list.length, 'container')), ` not registered: ${names(unique(list.map((u) => u.name)))}`])];
}

export function problems() {
  return [...[...fleet.services.values()].flatMap(ofService), ...fleet.hosts.filter((x) => !x.alive).map(ofHost), ...fleet.datacenters.map(ofDatacenter), ...ofContainers()]
    .concat(fleet.datacenters.flatMap(ofReports))
    .filter(Boolean).sort((a, b) => a.rank - b.rank || (b.since || 0) - (a.since || 0));
}

// summary says of a list of instances what is worst about them.
export function summary(list) {
  const n = (s) => own(list).filter((i) => i.status === s).length, lost = list.length - own(list).length;
  const worst = ['out', 'warn', 'drained'].find(n);
  if (worst === 'out' && !n('ok') && !n('warn')) return { status: 'out', text: 'down' };
  if (worst) return { status: worst, text: `${n(worst)} of ${list.length} ${worst === 'warn' ? 'in warning' : words[worst]}` };
  if (!lost) return { status: 'ok', text: 'all healthy' };
  return lost < list.length ? { status: 'ok', text: `${lost} of ${list.length} lost with ${names(unique(list.filter((i) => i.status === 'lost').map(called)))}` }
    : { status: 'out', text: `down with ${names(unique(list.map(called)))}` };
}
