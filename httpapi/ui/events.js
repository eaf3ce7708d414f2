// The history of the catalog, in sentences.
import { h } from './dom.js';
import { called, unique } from './fleet.js';
import { clock, icon, names, to } from './parts.js';

/** @typedef {import('./history.js').Change} Change */

/** @type {Record<string, {icon: string, ofInstance: string, ofHost?: string}>} */
const kinds = {
  registered: { icon: 'start', ofInstance: 'registered', ofHost: 'joined' },
  changed: { icon: 'start', ofInstance: 'changed' },
  deregistered: { icon: 'none', ofInstance: 'removed', ofHost: 'left the catalog' },
  drained: { icon: 'drained', ofInstance: 'drained' },
  returned: { icon: 'ok', ofInstance: 'back' },
  passing: { icon: 'ok', ofInstance: 'healthy', ofHost: 'is healthy again' },
  failover: { icon: 'degraded', ofInstance: 'fails over' },
  failback: { icon: 'ok', ofInstance: 'is back' },
  warning: { icon: 'warn', ofInstance: 'in warning' },
  critical: { icon: 'out', ofInstance: 'out', ofHost: 'left DNS with its instances' },
};

/** @param {Change} change */
const iconOf = ({ what, status }) => status === 'drained' ? status : kinds[what]?.icon || 'none';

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
    const { service, what, by, exit, cause } = change;
    const name = JSON.stringify([service, what, iconOf(change), by, exit && cause]);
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
    } else if (!change.person && !change.exit && ['passing', 'warning'].includes(change.what)) {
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
  const kind = kinds[newest.what] || { ofInstance: newest.what };
  const hosts = unique(group.map(called));
  let subject = hosts.length === 1 ? to.host(newest) : names(hosts);
  let text = kind.ofHost || kind.ofInstance;
  if (newest.service) {
    const instances = unique(group.map((change) => change.name).reverse());
    subject = to.service(newest.service);
    text = `${names(instances.filter((name) => name !== newest.service))} ${kind.ofInstance}`;
  }
  if (group.length > 1) { // the entry stands at the time of its newest change
    const since = `since ${clock(oldest.at, { seconds: true })}`;
    const one = unique(group.map((change) => `${called(change)} ${change.name}`)).length === 1;
    text += one ? ` ${group.length} times ${since}` : ` (${group.length} changes ${since})`;
  }
  if (newest.cause) { // that of a removed host is "with 3 instances"
    text += newest.service || newest.what !== 'deregistered' ? `: ${newest.cause}` : ` ${newest.cause}`;
  }
  const origin = [newest.service && names(hosts, 2), newest.by && `by ${newest.by}`];
  return h('li', { key: oldest.key },
    h('time', {}, clock(newest.at, { seconds: true })),
    icon(iconOf(newest)),
    h('span', {}, h('b', {}, subject), ` ${text}`),
    h('small', {}, origin.filter(Boolean).join(', ')));
}
