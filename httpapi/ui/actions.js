// What a user can do to instances. Each action says first what will happen; afterwards the catalog shows that it did.
import { call, path } from './api.js';
import { h } from './dom.js';
import { called, fleet } from './fleet.js';
import { clock, count, names, state } from './parts.js';
import { answers, beside, dark } from './health.js';

// ask opens a dialog. With an action it has a button for that, which calls done; an error of done is shown and the dialog stays.
export function ask(title, text, body, action, done) {
  const box = document.getElementById('ask'), opener = document.activeElement;
  const failed = h('p', { class: 'failed', role: 'alert' });
  const act = async (e) => {
    e.preventDefault();
    const button = box.querySelector('.main');
    button.disabled = true;
    failed.textContent = '';
    try {
      await done();
      box.close();
    } catch (e) {
      failed.textContent = e.message;
    }
    button.disabled = false;
  };
  box.replaceChildren(h('form', { onsubmit: act }, h('h2', {}, title), h('p', {}, text), body, failed, h('div', { class: 'buttons' },
    h('button', { class: 'button', onclick: () => box.close() }, action ? 'Cancel' : 'Close'), action && h('button', { type: 'submit', class: 'button main' }, action))));
  box.setAttribute('aria-label', title);
  box.onclose = () => opener?.isConnected && opener.focus({ preventScroll: true });
  box.showModal();
}

const times = { '10m': '10 minutes', '30m': '30 minutes', '1h': '1 hour', '4h': '4 hours', '': 'until I put it back' };

export function drain(name, list) {
  list = list.filter((i) => i.agent && i.status !== 'drained' && i.status !== 'lost');
  const others = fleet.services.get(name).instances.filter((i) => answers(i) && !list.includes(i));
  const proven = list.some((i) => !i.unproven); // a host whose proxy lacks the name cannot take it over
  const left = others.filter((i) => !i.omitted && !(proven && i.unproven));
  const down = dark(list, left), { peers, place } = beside(list, left);
  const time = h('select', { 'aria-label': 'For how long' }, Object.entries(times).map(([value, text]) => h('option', { value }, text)));
  const why = h('input', { placeholder: 'Why (others see it)', 'aria-label': 'Why' });
  const title = `Drain ${list.length > 1 ? `${list.length} instances of ${name}` : list.length ? `${name} on ${called(list[0])}` : name}`;
  if (!list.length) return ask(title, 'There is nothing to drain: its instances are drained already, or no agent answers on their hosts.');
  const note = !down.length ? `${list.length > 1 ? 'They leave DNS now and come' : 'It leaves DNS now and comes'} back by itself. ${count(peers.length, 'healthy instance')} will be left${place}${peers.every((i) => i.backup) ? ', only backups' : ''}.`
    : others.length > left.length ? state('down', 'No host will be left whose proxy serves the whole name.')
    : state('down', `No healthy instance will be left${left.length ? ` in ${names(down)}` : ''}: the name will not resolve${left.length ? ' there, unless it has a failover' : ''}.`);
  return ask(title, note, h('div', { class: 'fields' }, time, why), 'Drain', () => maintain(list, { enable: true, for: time.value || undefined, reason: why.value }));
}

export const putBack = (list) => maintain(list, { enable: false });

const maintain = (list, query) => Promise.all(list.map((i) => call('PUT', path('/v1/agent/service/maintenance/', i.id), { query: { ...query, node: i.host, dc: i.dc } })));

export function remove(name, list) {
  ask(`Remove ${name} from the catalog`, list.some((i) => i.by === 'label') ? 'Its containers go on running, without a name. Each comes back when it is started anew. To keep one out for good, give it the label SERVICE_IGNORE=true.'
    : 'Its programs go on running, without a name, until somebody registers them again.',
    null, 'Remove', () => Promise.all(list.map((i) => call('PUT', '/v1/catalog/deregister', { query: { dc: i.dc }, body: JSON.stringify({ Datacenter: i.dc, Node: i.host, ServiceID: i.id }) }))));
}

export const until = (i) => i.until ? `until ${clock(i.until)}` : 'until somebody puts it back';
