// The history of the catalog, in sentences.
import { h } from './dom.js';
import { called, unique } from './fleet.js';
import { clock, icon, names, to } from './parts.js';

/** @typedef {import('./history.js').Change} Change */

/** @type {Record<string, {icon: string, ofInstance: string, ofHost?: string}>} */
const kinds = {
  registered: { icon: 'start', ofInstance: 'was registered', ofHost: 'joined' },
  changed: { icon: 'start', ofInstance: 'changed' },
  deregistered: { icon: 'none', ofInstance: 'was removed' },
  drained: { icon: 'drained', ofInstance: 'was drained' },
  returned: { icon: 'ok', ofInstance: 'was put back' },
  passing: { icon: 'ok', ofInstance: 'became healthy' },
  failover: { icon: 'degraded', ofInstance: 'failed over' },
  failback: { icon: 'ok', ofInstance: 'came back' },
  warning: { icon: 'warn', ofInstance: 'got a warning' },
  critical: { icon: 'out', ofInstance: 'became unhealthy', ofHost: 'left DNS with its instances' },
};

/** @param {Change} change */
function iconOf({ what, status }) {
  if (status === 'drained' || what === 'returned') { // what is put back need not be healthy
    return status || 'none';
  }
  return kinds[what]?.icon || 'none';
}

/** @param {Change} change */
function verbOf({ what, status, service }) {
  if (what === 'critical' && status === 'drained') { // a container that starts or stops has no fault
    return 'left DNS';
  }
  const kind = kinds[what] || { ofInstance: what };
  return service ? kind.ofInstance : kind.ofHost || kind.ofInstance;
}

const soon = 5 * 60e3;

/**
 * Groups changes: what happens to a service again and again, with less than `soon` between, is one
 * entry. An entry shows one cause, so different exits stay apart.
 * @param {Change[]} list the newest first
 * @param {number} [most]
 * @returns {Change[][]}
 */
export function events(list, most = Infinity) {
  /** @type {Change[][]} */
  const groups = [];
  /** @type {Map<string, Change[]>} */
  const open = new Map();
  for (const change of withoutRecoveries(list)) {
    const { service, what, by, token, exit, cause } = change;
    const name = JSON.stringify([service, what, iconOf(change), by, token, exit && cause]);
    const group = open.get(name);
    const mayJoin = change.service || change.what === 'registered';
    if (group && mayJoin && group[group.length - 1].at - change.at < soon) {
      group.push(change);
      continue;
    }
    if (groups.length === most) {
      break;
    }
    const next = [change];
    open.set(name, next);
    groups.push(next);
  }
  return groups;
}

/**
 * Leaves out an instance's recoveries between two failures, except for exits and what people did.
 * Registrations stay, so that each redeploy is counted.
 * @param {Change[]} list the newest first
 */
function withoutRecoveries(list) {
  const hidden = new Set();
  /** @type {Map<string, {at: number, before: Change[]}>} the failure seen last, by instance */
  const failures = new Map();
  for (const change of list) {
    const instance = `${change.dc} ${change.host} ${change.id}`;
    const failure = failures.get(instance);
    if (change.what === 'critical') {
      if (failure && failure.at - change.at < soon) {
        failure.before.forEach((between) => hidden.add(between));
      }
      failures.set(instance, { at: change.at, before: [] });
    } else if (!change.token && !change.exit && ['passing', 'warning'].includes(change.what)) {
      failure?.before.push(change);
    }
  }
  return list.filter((change) => !hidden.has(change));
}

/**
 * Shows one group of `events`.
 * @param {Change[]} group
 */
export function event(group) {
  const [newest] = group;
  const oldest = group[group.length - 1];
  const hosts = unique(group.map(called));
  let subject = hosts.length === 1 ? to.host(newest) : names(hosts);
  let text = verbOf(newest);
  if (newest.service) {
    const instances = unique(group.map((change) => change.name).reverse())
      .filter((name) => name !== newest.service);
    subject = to.service(newest.service);
    text = `${names(instances)} ${instances.length > 1 ? text.replace(/^was /, 'were ') : text}`;
  }
  const affected = unique(group.map((change) => `${called(change)} ${change.name}`)).length;
  if (group.length > affected) { // the entry stands at the time of its newest change
    const times = `${group.length} times${affected > 1 ? ' in all' : ''}`;
    text += ` ${times} since ${clock(oldest.at, { seconds: true })}`;
  }
  if (newest.cause) { // that of a removed host is "with 3 instances"
    text += newest.service || newest.what !== 'deregistered' ? `: ${newest.cause}` : ` ${newest.cause}`;
  }
  const origin = [newest.service && names(hosts, 2), newest.by];
  const title = newest.token ? `Token ${newest.token}` : null;
  return h('li', { key: oldest.key },
    h('time', {}, clock(newest.at, { seconds: true })),
    icon(iconOf(newest)),
    h('span', {}, h('b', {}, subject), ` ${text}`),
    h('small', { title }, origin.filter(Boolean).join(', ')));
}
