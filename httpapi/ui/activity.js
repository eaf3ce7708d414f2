// What changed, newest first, by hour.
import { keep } from './address.js';
import { h } from './dom.js';
import { event, events } from './events.js';
import { history } from './history.js';
import { answerOf, clock, head, nothing } from './parts.js';

const kinds = { all: () => true, health: (e) => ['passing', 'warning', 'critical', 'failover', 'failback'].includes(e.what), deploys: (e) => ['registered', 'changed', 'deregistered'].includes(e.what), 'by people': (e) => e.token || e.what === 'drained' };
const hour = 3600e3;
const pageSize = 150; // entries; the user can ask for the older ones

export function activity(_, query) {
  const chosen = kinds[query.get('kind')] ? query.get('kind') : 'all', q = query.get('q') || '';
  const change = (kind, text) => keep('activity', { kind: kind === 'all' ? '' : kind, q: text });
  const matches = (e) => kinds[chosen](e) && `${e.service} ${e.name} ${e.cause} ${e.host} ${e.by} ${e.token}`.toLowerCase().includes(q.toLowerCase());
  return { title: 'Activity', body: [
    head('Activity', 'What changed, newest first. Servers keep the last 10,000 changes.'),
    h('div', { class: 'filter' }, h('input', { type: 'search', placeholder: 'Service, host or person', 'aria-label': 'Filter', value: q, oninput: (e) => change(chosen, e.target.value) }),
      h('div', { class: 'chips' }, Object.keys(kinds).map((k) => h('button', { class: 'chip', 'aria-pressed': String(k === chosen), onclick: () => change(k, q) }, k)))),
    answerOf(history({ limit: 1000 }), (all) => {
      const found = events(all.filter(matches));
      if (!found.length) return nothing('Nothing matches.', h('button', { class: 'go', onclick: () => change('all', '') }, 'Show all'));
      const shown = query.has('older') ? found : found.slice(0, pageSize);
      const expand = () => keep('activity', { ...Object.fromEntries(query), older: '1' });
      return [
        h('ol', { class: 'events' }, byHour(shown)),
        shown.length < found.length &&
          h('p', { class: 'rest' }, h('button', { class: 'go', onclick: expand }, 'Show older changes')),
      ];
    }),
  ] };
}

const byHour = (groups) => groups.flatMap((group, n) => {
  const startOf = (g) => g && Math.floor(g[0].at / hour) * hour, start = startOf(group);
  if (startOf(groups[n - 1]) === start) return [event(group)];
  return [h('li', { class: 'hour', key: start }, `${clock(start)} to ${Date.now() < start + hour ? 'now' : clock(start + hour)}`), event(group)];
});
