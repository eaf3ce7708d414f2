// The first screen: what is broken, the whole fleet in one picture, and the last hour.
import { keep } from './address.js';
import { waiting } from './containers.js';
import { h } from './dom.js';
import { event, events } from './events.js';
import { fleet, resting } from './fleet.js';
import { harbour, light } from './harbour.js';
import { history } from './history.js';
import { filterBox, matcher, usualWords } from './match.js';
import { answerOf, count, head, icon, link, names, nothing, section, state } from './parts.js';
import { problemList } from './problemlist.js';
import { gaps, problems } from './problems.js';
import { failureTolerance } from './tolerance.js';

/** @typedef {import('./history.js').Change} Change */

/**
 * Says how the cluster is doing. `status` and `short` are missing while that is not clear.
 * @returns {{headline: string, status?: 'down' | 'degraded' | 'ok', short?: string}}
 */
export function verdict() {
  const list = problems();
  const broken = list.filter((problem) => problem.Severity === 'critical').length;
  if (broken) {
    const headline = broken === 1 ? 'One thing is broken' : `${broken} things are broken`;
    return { headline, status: 'down', short: `${broken} broken` };
  }
  const warnings = list.length;
  if (warnings) {
    const headline = warnings === 1 ? 'One thing needs attention' : `${warnings} things need attention`;
    return { headline, status: 'degraded', short: count(warnings, 'warning') };
  }
  const { pending, partial } = gaps();
  if (pending.length) {
    return { headline: 'Looking for problems' };
  }
  if (partial) {
    return { headline: 'No problem in what your token may read' };
  }
  // The catalog can be ahead of the list, and a check that only warns need not be in it.
  const fails = fleet.hosts.some((host) => !host.alive) ||
    fleet.instances.some((i) => i.status !== 'ok' && !resting.includes(i.status));
  if (fails) {
    return { headline: 'Not every check passes' };
  }
  return { headline: 'Everything is healthy', status: 'ok', short: 'Healthy' };
}

function subtitle() {
  const { pending, partial } = gaps();
  const healthy = fleet.instances.filter((i) => i.status === 'ok').length;
  const instances = count(fleet.instances.length, 'instance');
  const sites = fleet.datacenters.length;
  const hosts = count(fleet.hosts.length, 'host') + (sites > 1 ? ` in ${sites} datacenters` : '');
  const verb = healthy === 1 || fleet.instances.length === 1 ? 'is' : 'are';
  const share = `${healthy.toLocaleString('en')} of ${instances} on ${hosts}`;
  return [
    fleet.instances.length > 0 && `${share} ${verb} healthy.`,
    pending.length > 0 && `Waiting for ${names(pending)}.`,
    partial && 'You see only what your token may read.',
  ].filter(Boolean).join(' ');
}

/** @param {string} filter */
function harbourSection(filter) {
  /** @param {string} text */
  const search = (text) => keep('', { q: text });
  const address = `services?view=instances&q=${encodeURIComponent(filter)}`;
  const chosen = filter.trim() ? { test: matcher(filter), name: filter, address } : null;
  const picture = fleet.instances.length
    ? harbour({ chosen, waiting: waiting().byHost, showAll: () => filter && search('') })
    : nothing('No instance is registered yet. Start a container with a published port and the ' +
      'label SERVICE_NAME, and it appears here. ', link('containers', 'See all containers', 'go'));
  // The key keeps the field and the picture while problems come and go above them.
  return h('section', { key: 'harbour' },
    h('div', { class: 'title' },
      h('h2', {}, 'Instances by host'),
      filterBox(filter, usualWords().slice(0, 4), search, 'Light up instances')),
    picture);
}

/** @param {PointerEvent} pointer */
function lightService(pointer) {
  const target = /** @type {Element} */ (pointer.target);
  const name = target.closest('[data-light]')?.getAttribute('data-light');
  /** @param {import('./fleet.js').Instance} instance */
  const test = (instance) => instance.service === name;
  light(name ? test : null);
}

/** @param {Change[]} changes */
function lastChanges(changes) {
  if (!changes.length) {
    return nothing('Nothing changed.');
  }
  const handlers = { onpointerover: lightService, onpointerleave: () => light(null) };
  return h('ol', { class: 'events', ...handlers }, events(changes, 8).map(event));
}

/**
 * @param {string} _name
 * @param {URLSearchParams} query
 */
export function overview(_name, query) {
  const list = problems();
  const { headline, status = '' } = verdict();
  return {
    title: 'Overview',
    body: [
      head(list.length ? state(status, headline) : headline, subtitle(), failureTolerance()),
      problemList(list, { brief: true }),
      status === 'ok' && h('p', { class: 'well', key: 'well' }, icon('ok'), 'No open problem.'),
      harbourSection(query.get('q') || ''),
      section(
        ['Last hour', link('activity', 'All activity', 'go')],
        answerOf(history({ since: '1h', limit: 50 }), lastChanges),
      ),
    ],
  };
}
