// Search: everything with a name, an address or a key.
import { read } from './api.js';
import { waiting } from './containers.js';
import { h } from './dom.js';
import { called, fleet } from './fleet.js';
import { count, icon, placeOf } from './parts.js';
import { summary } from './health.js';

const encode = encodeURIComponent, most = 40;

function everything(pages) {
  const services = [...fleet.services.values()];
  return [
    ...pages.map(({ path, text }) => ({ kind: 'page', text, more: '', path })),
    ...services.map((s) => ({ kind: 'service', text: s.name, more: count(s.instances.length, 'instance'), path: 'services/' + encode(s.name), status: summary(s.instances).status })),
    ...fleet.hosts.map((x) => ({ kind: 'host', text: x.name, more: x.address, path: placeOf(x), status: x.alive ? 'ok' : 'out' })),
    ...services.filter((s) => !s.instances[0].proxied).map((s) => ({
      kind: 'name', text: `${s.name}.service.${fleet.domain}`, more: 'DNS', path: 'services/' + encode(s.name),
    })),
    ...waiting().unlabelled.map((u) => (
      { kind: 'container', text: u.name, more: `without a name, on ${called(u)}`, path: 'containers', status: 'none' })),
    ...waiting().list.map((u) => ({ kind: 'container', text: u.name, more: u.title, path: 'containers', status: 'none' })),
    ...fleet.instances.map((i) => ({ kind: 'address', text: i.address, more: `${i.service} on ${called(i)}`, path: 'services/' + encode(i.service), status: i.status })),
    ...fleet.instances.filter((i) => i.container).map((i) => ({ kind: 'container', text: i.container, more: `${i.service} on ${called(i)}`, path: 'services/' + encode(i.service), status: i.status })),
    ...(read('/v1/kv/', { keys: '', stale: '' }, 15).value || []).map((k) => ({ kind: 'key', text: k, more: '', path: 'keys/' + k.split('/').map(encode).join('/') })),
  ];
}

// select finds what has the text in its name or address; whole names come first, then beginnings.
function select(all, wanted, pagesFirst) {
  if (!wanted) {
    return all.filter((e) => e.kind === 'page' || (e.status && e.status !== 'ok' && !['address', 'container'].includes(e.kind)))
      .sort((a, b) => ((a.kind === 'page') - (b.kind === 'page')) * (pagesFirst ? -1 : 1)).slice(0, most);
  }
  const rank = ({ text, more }) => text.toLowerCase() === wanted || more === wanted ? 0 : text.toLowerCase().startsWith(wanted) ? 1 : 2;
  return all.filter((e) => (e.text + ' ' + e.more).toLowerCase().includes(wanted)).sort((a, b) => rank(a) - rank(b)).slice(0, most);
}

export function openSearch(pages, pagesFirst) {
  const box = document.getElementById('palette'), list = h('ul', { role: 'listbox', id: 'found' });
  let found = [], at = 0;
  const go = (n) => { box.close(); if (found[n]) location.hash = '#/' + found[n].path; };
  const option = (e, n) => h('li', { role: 'option', id: 'f' + n, 'aria-selected': String(n === at), onclick: () => go(n), onpointermove: () => mark(n) },
    h('small', {}, e.kind), h('span', {}, e.text), h('small', { class: 'state' }, e.more, e.status && e.status !== 'ok' ? icon(e.status) : null));
  const mark = (n) => {
    if (n === at) return;
    list.children[at]?.setAttribute('aria-selected', 'false');
    at = n;
    list.children[at]?.setAttribute('aria-selected', 'true');
    input.setAttribute('aria-activedescendant', 'f' + at);
  };
  const search = () => {
    found = select(everything(pages), input.value.toLowerCase().trim(), pagesFirst);
    at = 0;
    list.replaceChildren(...found.length ? found.map(option) : [h('li', {}, h('span'), h('small', {}, 'Nothing has this name, address or key.'))]);
  };
  const press = (e) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[e.key];
    if (step && found.length) {
      mark((at + step + found.length) % found.length);
      list.children[at].scrollIntoView({ block: 'nearest' });
      e.preventDefault();
    } else if (e.key === 'Enter') go(at);
  };
  const input = h('input', { placeholder: 'Service, host, container or key', 'aria-label': 'Find anything', role: 'combobox', 'aria-expanded': 'true', 'aria-controls': 'found',
    'aria-activedescendant': 'f0', spellcheck: 'false', oninput: search, onkeydown: press });
  box.replaceChildren(input, list);
  box.showModal();
  search();
}
