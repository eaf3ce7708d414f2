// The servers, and the ways between datacenters.
import { read } from './api.js';
import { h } from './dom.js';
import { fleet, where } from './fleet.js';
import { answerOf, clock, copyable, head, section, state, to } from './parts.js';
import { problemList, screenOf } from './problemlist.js';
import { problems } from './problems.js';
import { cell, table } from './table.js';
import { failureTolerance, raftServers } from './tolerance.js';

// leaders has the servers that lead, as `where` writes them.
export const leaders = () => new Set(fleet.datacenters.flatMap((dc) => raftServers(dc).filter((s) => s.Leader).map((s) => `${dc}/${s.Node}`)));

// distances has the estimated round trips from this agent to the hosts of its datacenter, in milliseconds.
export function distances() {
  const all = read('/v1/coordinate/nodes', { stale: '' }, 60).value || [], from = all.find((c) => c.Node === fleet.agent);
  return new Map(from ? all.map((c) => [c.Node, c === from ? 0 : roundTrip(from.Coord, c.Coord)]) : []);
}

function roundTrip(a, b) {
  const apart = Math.hypot(...a.Vec.map((x, n) => x - b.Vec[n])) + a.Height + b.Height, adjusted = apart + a.Adjustment + b.Adjustment;
  return (adjusted > 0 ? adjusted : apart) * 1000;
}

function between() {
  const [here, ...others] = fleet.datacenters;
  if (!others.length) return 'There is one datacenter.';
  return answerOf(read('/v1/coordinate/datacenters', {}, 60), (all) => {
    const ways = (dc) => all.filter((x) => x.Datacenter === dc).flatMap((x) => x.Coordinates || []);
    return others.map((dc) => {
      const times = ways(here).flatMap((a) => ways(dc).map((b) => roundTrip(a.Coord, b.Coord))), gone = fleet.silent.get(dc);
      return h('p', { key: dc }, `${here} to ${dc}: ${gone ? `no answer since ${clock(gone)}` : times.length ? `${Math.min(...times).toFixed(1)} ms` : 'answers'}.`);
    });
  });
}

export function cluster() {
  const rows = fleet.datacenters.flatMap((dc) => fleet.hosts.filter((x) => x.dc === dc && x.server).map((x) => ({ x, server: raftServers(dc).find((s) => s.Node === x.name) })));
  return { title: 'Cluster', body: [
    head('Cluster', 'The servers hold the catalog. Changes need a majority of them; DNS keeps answering without one.', failureTolerance()),
    problemList(problems().filter((p) => screenOf(p) === 'cluster')),
    table(['Server', 'Datacenter', 'State', '-Role', '-Address', '-Last log entry'], rows, ({ x, server }) => h('tr', { key: where(x) }, cell('', to.host(x)), cell('', x.dc),
      cell('', x.alive ? state('ok', 'alive') : state('out', `silent since ${clock(x.since)}`)), cell('-', !x.alive || !server ? '' : server.Leader ? 'leads' : server.Voter ? 'follows' : 'follows, does not vote'),
      cell('-', copyable(server?.Address || x.address)), cell('-', server?.LastIndex?.toLocaleString('en') || ''))),
    section('Between datacenters', between()),
  ] };
}
