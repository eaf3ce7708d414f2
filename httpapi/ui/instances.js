// The table of instances, with the checks that fail.
import { drain, putBack, until } from './actions.js';
import { h } from './dom.js';
import { where } from './fleet.js';
import { says } from './health.js';
import { history } from './history.js';
import { ago, clock, copyable, link, placeOf, state, to } from './parts.js';
import { button } from './rights.js';
import { cell, heading, table } from './table.js';

/** @typedef {import('./fleet.js').Instance} Instance */

/** By what the screen is about: that needs no column. */
const columns = {
  service: ['Instance', 'Address', 'Host', 'Health', '-Version', '-Running for', '>'],
  host: ['Instance', 'Service', 'Address', 'Health', '-Version', '-Check', '>'],
  '': ['Instance', 'Service', 'Address', 'Host', 'Health', '-Version', '-Running for', '>'],
};

/** @type {Record<string, (i: Instance) => unknown>} */
const cells = {
  Instance: (i) => [
    h('span', { title: i.id }, i.container || i.id),
    i.container && !i.id.split(':').includes(i.container) && h('small', {}, ` ID\u00a0${i.id}`),
    i.by !== 'label' && h('small', {}, ` by\u00a0${i.by}`),
  ],
  Service: (i) => to.service(i.service),
  Address: (i) => copyable(i.address),
  Host: (i) => [link(placeOf(i), i.host), h('small', {}, ` ${i.dc}`)],
  Health: (i) => [state(i.status), i.backup && h('small', {}, ' backup'),
    Boolean(i.unproven) && h('small', { title: i.unproven }, ' not proven'),
    Boolean(i.omitted) && !i.unproven && h('small', { title: i.omitted }, ' not in DNS')],
  Version: (i) => i.version && to.find(`version:${i.version}`, i.version),
  'Running for': (i) => i.started && ago(i.started),
  Check: (i) => h('small', { class: 'cut', title: says(i.checks[0]) }, says(i.checks[0])),
  '': action,
};

/**
 * These columns are left out when no instance has a value for them.
 * @type {Record<string, (i: Instance) => unknown>}
 */
const filled = {
  '-Version': (i) => i.version,
  '-Running for': (i) => i.started,
  '-Check': (i) => i.checks.length,
};

/** @param {Instance} i */
function action(i) {
  const permission = `service write ${i.service}`;
  if (i.status === 'drained') {
    return button('Put back', permission, () => putBack([i]), 'act');
  }
  const reachable = i.agent && i.status !== 'lost';
  return reachable && button('Drain', permission, () => drain(i.service, [i]), 'act');
}

/**
 * @param {Instance[]} list
 * @param {keyof typeof columns} [about]
 */
export function instanceTable(list, about = '') {
  const shown = columns[about].filter((column) => !filled[column] || list.some(filled[column]));
  /** @param {Instance} i */
  function rows(i) {
    const open = about === 'service' && ['warn', 'out', 'drained'].includes(i.status);
    const content = shown.map((column) => cell(column, cells[heading(column)](i) || ''));
    const row = h('tr', { key: i.key, class: open ? 'open' : null }, content);
    if (!open) {
      return row;
    }
    const outputs = h('td', { colspan: shown.length }, i.checks.map((c) => checkOutput(i, c)));
    return [row, h('tr', { key: `${i.key} checks`, class: 'detail' }, outputs)];
  }
  return table(shown, list, rows, 'instances');
}

/**
 * @param {Instance} i
 * @param {Instance['checks'][0]} check
 */
function checkOutput(i, check) {
  const since = check.since ? `since ${clock(check.since)}, ${ago(check.since)}` : '';
  return h('div', { class: `output ${check.status}` },
    h('b', {}, check.status === 'drained' ? `Drained ${until(i)}` : check.Name),
    h('span', {}, strip(i), h('small', {}, since)),
    h('code', {}, (check.Output || check.Notes || '').trim() || 'no output'));
}

/**
 * Shows the last hour of an instance in 30 marks.
 * @param {Instance} i
 */
function strip(i) {
  const changes = history({ since: '1h', limit: 500 }).value || [];
  const past = changes.filter((e) => e.id === i.id && where(e) === where(i) && e.what !== 'changed');
  const before = past.at(-1)?.what === 'registered' ? 'none' : 'ok';
  const now = Date.now();
  const marks = Array.from({ length: 30 }, (_, n) => {
    const time = now - (29 - n) * 2 * 60e3;
    const asNow = time === now || (i.since || 0) <= time;
    return h('i', { class: asNow ? i.status : past.find((e) => e.at <= time)?.status || before });
  });
  const label = i.since ? `fails since ${clock(i.since)}` : 'passed';
  return h('span', { class: 'bar history', role: 'img', 'aria-label': label }, marks);
}
