// The changes of the catalog, as the servers of all datacenters keep them.
import { read } from './api.js';
import { fleet } from './fleet.js';
import { brief } from './parts.js';

/**
 * @typedef {object} Change
 * @property {string} key
 * @property {number} at
 * @property {string} what its kind, or for a change of health the new status
 * @property {string} status of the instance afterwards
 * @property {string} service empty for a change of a host
 * @property {string} host
 * @property {string} dc
 * @property {string} id
 * @property {string} name of the container, or else the instance's ID
 * @property {string} cause
 * @property {boolean} exit the cause says how a container ended
 * @property {string} by who or what asked for the change, with its preposition
 * @property {string} token the AccessorID of the token that asked, if any
 */

/** @type {Record<string, string>} */
const states = { passing: 'ok', warning: 'warn', critical: 'out', '': 'none' };
/** @type {Record<string, string>} */
const sources = { api: 'through the API', file: 'by a configuration file' };

/** @type {[RegExp, string][]} what the history has about a container, and plain words for it */
const containerWords = [
  [/^(Docker: )?stopping, not healthy$/, 'container stopped while unhealthy'],
  [/^(Docker: )?stopping$/, 'container stopped'],
  [/^(Docker: )?(?=((re)?starting|paused|exited|was killed|could not be started)\b)/, 'container '],
  [/^Docker: unhealthy/, 'HEALTHCHECK failed'],
  [/^Docker: /, ''],
];
const otherWords = new Map([
  ['Agent not live or unreachable', 'its agent does not answer'],
  ['its time is over', 'the time was up'],
]);

/** @param {Record<string, string>} entry */
function causeOf({ Text, Container }) {
  const rule = Container && containerWords.find(([pattern]) => pattern.test(Text));
  return brief(rule ? Text.replace(rule[0], rule[1]) : otherWords.get(Text) ?? Text);
}

/**
 * @param {Record<string, string>} entry of /v1/catalog/changes
 * @param {string} dc
 * @returns {Change}
 */
function change(entry, dc) {
  const what = entry.Kind === 'health' ? entry.Status : entry.Kind;
  // A check that has not run yet has no text.
  const inTransition = what === 'critical' && entry.Container
    && /^$|(^|: )(starting|stopping|exited$)\b/.test(entry.Text);
  const exit = /\bexit(ed with)? code \d/.test(entry.Text);
  const needsCause = exit || (what !== 'passing' && what !== 'registered');
  const asker = entry.ByName?.replace(/^Commands of (?=root on )/, '');
  return {
    key: `${entry.Number} ${dc}`,
    at: Date.parse(entry.Time),
    what,
    status: what === 'drained' || inTransition ? 'drained' : states[entry.Status],
    service: entry.Service,
    host: entry.Node,
    dc,
    id: entry.ServiceID,
    name: entry.ContainerName || entry.Container || entry.ServiceID,
    cause: needsCause ? causeOf(entry) : '',
    exit,
    by: asker ? `by ${asker}` : sources[entry.By ? 'api' : entry.Cause] || '',
    token: entry.By || '',
  };
}

/**
 * Returns an answer like that of `read`, with the changes of all datacenters, the newest first.
 * @param {{since?: string, about?: string, limit: number}} query
 * @returns {{value: Change[] | undefined, error: Error | undefined}}
 */
export function history(query) {
  const answers = fleet.datacenters.map((dc) => {
    const answer = read('/v1/catalog/changes', { stale: '', dc, ...query }, 15);
    /** @type {Record<string, string>[] | undefined} */
    const entries = answer.value;
    return { changes: entries?.map((entry) => change(entry, dc)), error: answer.error };
  });
  const all = answers.flatMap((answer) => answer.changes || []).sort((a, b) => b.at - a.at);
  return {
    value: all.length || answers.every((answer) => answer.changes) ? all : undefined,
    error: answers.find((answer) => answer.error)?.error,
  };
}
