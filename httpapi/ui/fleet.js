// The fleet as the agent sees it now: all hosts and instances.
import { call, setLocalDatacenter } from './api.js';

/**
 * @typedef {{Name: string, Output?: string, Notes?: string, status: string, since: number | null}} Check
 * @typedef {Record<'key' | 'id' | 'service' | 'host' | 'dc' | 'address' | 'version' | 'container' | 'by' | 'status' | 'omitted', string>
 *   & {agent: boolean, backup: boolean, unproven: string, started: number | null, since: number | null, checks: Check[]}} Instance
 * @typedef {{name: string, dc: string, server: boolean, alive: boolean, instances: Instance[]}} Host
 */

export const fleet = {
  hosts: /** @type {Host[]} */ ([]),
  instances: /** @type {Instance[]} */ ([]),
  services: new Map(),
  datacenters: /** @type {string[]} */ ([]), // the agent's own datacenter first
  agent: '', loaded: false,
  domain: 'consul', // of the agent's DNS; the default stays if the token lacks agent:read
  lost: 0, // since when the agent does not answer; 0: it does
  refused: null, // the error when the agent refuses this page's token
  partial: false, // there is more than this page's token may read
  silent: new Map(), // datacenter -> since when it does not answer
  twins: new Set(), // names that hosts of several datacenters have
};

const nodes = new Map(); // datacenter -> host -> what the catalog has for it
let changed = () => {};
const retries = new EventTarget(); // its event ends the pauses before the next try

export const words = { ok: 'healthy', warn: 'warning', out: 'out', drained: 'drained', starting: 'starting', stopping: 'stopping', lost: 'lost with its host', none: 'not registered' };
const states = { passing: 'ok', warning: 'warn', critical: 'out', maintenance: 'drained' };
// The agent's word for an instance that is not healthy. One before 0.6.0 gives only the checks' status.
const given = { starting: 'starting', stopping: 'stopping', failing: 'out', 'host-failed': 'lost' };
const unrouted = ['unproven', 'not-owner', 'fewer-paths'];
const time = (text) => text ? Date.parse(text) : null;

// start follows all datacenters and calls onChange after each change.
export async function start(onChange) {
  changed = onChange;
  document.addEventListener('visibilitychange', tryNow);
  while (!fleet.datacenters.length) fleet.datacenters = await attempt(async () => (await call('GET', '/v1/catalog/datacenters')).value) || [];
  setLocalDatacenter(fleet.datacenters[0]);
  call('GET', '/v1/agent/self').then(({ value }) => {
    fleet.agent = value.Config.NodeName;
    fleet.domain = value.DebugConfig.DNSDomain?.replace(/\.$/, '') || fleet.domain;
    changed();
  }, () => {});
  fleet.datacenters.forEach(follow);
}

export function tryNow() { retries.dispatchEvent(new Event('now')); }

/**
 * Waits for a time, or until tryNow is called.
 * @param {number} milliseconds
 * @returns {Promise<void>}
 */
export function pause(milliseconds) {
  return new Promise((resolve) => {
    const end = () => {
      clearTimeout(timer);
      retries.removeEventListener('now', end);
      resolve();
    };
    const timer = setTimeout(end, milliseconds);
    retries.addEventListener('now', end);
  });
}

// attempt returns null when f failed, after a pause that grows with each failure in a row.
const failures = new Map(); // datacenter -> how many
async function attempt(f, dc = fleet.datacenters[0]) {
  try {
    const answer = await f();
    failures.delete(dc);
    if (dc === fleet.datacenters[0]) {
      if (fleet.lost) tryNow(); // others who wait for the agent need not wait longer
      fleet.lost = 0;
      fleet.refused = null;
    }
    if (fleet.silent.delete(dc)) changed();
    return answer;
  } catch (e) {
    if (e.aborted) return null;
    if (dc !== fleet.datacenters[0]) fleet.silent.set(dc, fleet.silent.get(dc) || Date.now());
    else if (e.status === 403) fleet.refused = e;
    else fleet.lost ||= Date.now();
    changed();
    const before = failures.get(dc) || 0;
    failures.set(dc, before + 1);
    await pause(Math.min(15, 2 ** before) * 1000);
    return null;
  }
}

// Browsers allow six connections to one agent, for all tabs together: only the agent's own datacenter has a waiting request, the others
// are asked each half second or less often.

async function follow(dc, number) {
  let index, rules;
  for (;;) {
    if (document.hidden) await new Promise((done) => document.addEventListener('visibilitychange', done, { once: true }));
    const stop = new AbortController();
    const hidden = () => stop.abort();
    document.addEventListener('visibilitychange', hidden, { once: true });
    const query = { stale: '', dc, index, wait: number || failures.has(dc) ? '1ms' : '10s' };
    const answer = await attempt(() => call('GET', '/v1/catalog/instances', { query, stop }), dc);
    document.removeEventListener('visibilitychange', hidden);
    if (!answer) continue;
    const { Whole, Nodes, Rules } = answer.value;
    if (!Whole && (Rules !== rules || Nodes.some((n) => sharesHostName(n, dc)))) {
      index = undefined;
      continue;
    }
    index = answer.index;
    rules = Rules;
    fleet.partial ||= answer.partial;
    if (answer.value.Whole) nodes.set(dc, new Map());
    for (const n of answer.value.Nodes) nodes.get(dc).set(n.Node, host(n, dc));
    if (answer.value.Whole || answer.value.Nodes.length) rebuild();
    if (number) await new Promise((done) => setTimeout(done, 500 * number));
  }
}

/**
 * Reports whether a host has or had a proxied name that another host has too. Its change may then
 * change the verdicts there, which only a whole response has.
 * @param {{Node: string, Instances: {Service: string}[]}} n
 * @param {string} dc
 */
function sharesHostName(n, dc) {
  const before = nodes.get(dc).get(n.Node)?.instances ?? [];
  const names = new Set([...n.Instances.map((i) => i.Service), ...before.map((i) => i.service)]);
  return fleet.instances.some((i) => i.proxied && i.dc === dc && i.host !== n.Node && names.has(i.service));
}

function host(n, dc) {
  const x = {
    name: n.Node, host: n.Node, dc, address: n.Address, version: n.Version || '', server: Boolean(n.Server), agent: n.Status !== '', alive: n.Status !== 'critical',
    since: time(n.Since),
  };
  x.instances = n.Instances.map((i) => instance(i, x)).sort((a, b) => compare(a.service, b.service) || compare(a.id, b.id));
  return x;
}

// Tags that configure a proxy are not shown, but a filter still finds them.
const proxyLabel = /^(traefik\.|caddy(_\d+)?[.=])/i;

function instance(i, x) {
  const worst = i.Checks?.[0];
  return {
    key: `${x.dc}/${x.name}/${i.ID}`, id: i.ID, service: i.Service, host: x.name, dc: x.dc, agent: x.agent, address: i.Address,
    tags: i.Tags.filter((tag) => !proxyLabel.test(tag)), allTags: i.Tags,
    backup: Boolean(i.Backup), proxied: Boolean(i.Proxied), unproven: i.Unproven ?? '',
    omitted: i.State === 'healthy' && unrouted.includes(i.Verdict) ? i.Reason : '',
    version: i.Version || '', image: i.Image || '', container: i.ContainerName || (i.Container ? containerName(i) : ''), by: { docker: 'label', config: 'file' }[i.Source] || 'API',
    started: time(i.Started), status: x.alive ? given[i.State] || states[i.Status] : 'lost', since: time(i.Since), until: time(worst?.Until),
    checks: (i.Checks || []).map((c) => ({ ...c, status: states[c.Status], since: time(c.Since) })),
  };
}

// resting has the states in which an instance is out of DNS without a fault.
export const resting = ['drained', 'starting', 'stopping'];

// containerName is for an older server, which sends no name: the middle of an ID such as db-1:shop_web_3:8080.
const containerName = (i) => i.ID.split(':').length === 3 ? i.ID.split(':')[1] : i.Container;

export const compare = (a, b) => a < b ? -1 : a > b ? 1 : 0;
const byName = (a, b) => a.name.localeCompare(b.name, 'en', { numeric: true });

function rebuild() {
  fleet.hosts = fleet.datacenters.flatMap((dc) => [...(nodes.get(dc)?.values() || [])].sort(byName));
  const namesakes = [...Map.groupBy(fleet.hosts, (x) => x.name)];
  fleet.twins = new Set(namesakes.filter(([, hosts]) => hosts.length > 1).map(([name]) => name));
  fleet.instances = fleet.hosts.flatMap((x) => x.instances);
  fleet.services = new Map();
  for (const i of fleet.instances) {
    let s = fleet.services.get(i.service);
    if (!s) fleet.services.set(i.service, s = { name: i.service, instances: [] });
    s.instances.push(i);
  }
  fleet.loaded = true;
  changed();
}

// where is the datacenter and the name of a host, as instances, containers and changes have them: two datacenters may use the same name.
export const where = (x) => `${x.dc}/${x.host}`;
// called is what a host is called in a sentence.
export const called = (x) => fleet.twins.has(x.host) ? `${x.host} in ${x.dc}` : x.host;
export const unique = (list) => [...new Set(list)];
export const tagsOf = (s) => unique(s.instances.flatMap((i) => i.tags));
