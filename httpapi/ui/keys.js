// The key/value store: a tree, a value, and the difference before it is saved.
import { call, path, read, refresh } from './api.js';
import { ask } from './actions.js';
import { keep } from './address.js';
import { difference } from './diff.js';
import { h } from './dom.js';
import { compare } from './fleet.js';
import { answerOf, copyable, count, head, nothing } from './parts.js';
import { button } from './rights.js';

const mostKeys = 500; // in the tree; the filter finds the others
const address = (key) => path('/v1/kv/', ...(/(^|\/)[./]/.test(key) ? [key] : key.split('/'))); // browsers resolve /../, the agent //
const place = (key) => 'keys/' + key.split('/').map(encodeURIComponent).join('/');

export function keys(name, query) {
  const q = query.get('q') || '';
  const all = read('/v1/kv/', { keys: '', stale: '' }, 15);
  if (all.error?.status === 404) all.value = all.value?.length ? all.value : []; // there is no key yet
  return { title: name || 'Keys', body: [head('Keys', '', button('New key...', 'key write', create)), answerOf(all, (list) => {
    if (!list.length) return nothing(all.partial ? 'Your token may read no key: it lacks key:read. ' : 'There is no key yet. ', !all.partial && copyable('berth kv put shop/theme winter'));
    const found = list.filter((k) => k.includes(q)), key = name || found.find((k) => !k.endsWith('/'));
    return h('div', { class: 'keys' }, h('div', {}, h('input', { type: 'search', placeholder: 'Filter keys', 'aria-label': 'Filter keys', value: q, oninput: (e) => keep(place(name), { q: e.target.value }) }), tree(found, key, q)),
      key ? value(key) : nothing('No key matches.'));
  })] };
}

function tree(list, chosen, q) {
  const folders = [...Map.groupBy(list.slice(0, mostKeys), (k) => k.replace(/[^/]*$/, ''))].sort(([a], [b]) => compare(a, b));
  return h('nav', { class: 'tree', 'aria-label': 'Keys' }, folders.map(([folder, inside]) => [folder && h('h2', { key: folder + '/' }, folder),
    inside.map((k) => h('a', { key: k, href: `#/${place(k)}${q && '?q=' + encodeURIComponent(q)}`, 'aria-current': k === chosen ? 'true' : null }, k.slice(folder.length) || '/'))]),
    list.length > mostKeys && h('small', {}, `${(list.length - mostKeys).toLocaleString('en')} more: use the filter`));
}

// text returns a stored value as text, or null when it is something else.
function text(base64) {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(Uint8Array.from(atob(base64 || ''), (c) => c.charCodeAt(0)));
  } catch {
    return null;
  }
}

const drafts = new Map(); // key -> { text, index }: what is typed and not saved, and which state of the key it began with

function value(key) {
  const answer = read(address(key), { stale: '' }, 5);
  const gone = answer.error?.status === 404;
  if (gone && !drafts.has(key)) return nothing(`The key ${key} does not exist.`);
  return answerOf(gone ? { value: [{ ModifyIndex: 0 }] } : answer, ([entry]) => {
    const stored = text(entry.Value), draft = drafts.get(key), right = `key write ${key}`;
    const deleteButton = button('Delete...', right, () => remove(key, entry));
    if (stored === null) {
      const note = nothing(`Its value is not text: ${count(atob(entry.Value).length, 'byte')}.`);
      return h('div', { class: 'binary' }, copyable(key), note, deleteButton);
    }
    const changed = draft && draft.text !== stored, typed = (e) => {
      const text = stored.includes('\r\n') ? e.target.value.replaceAll('\n', '\r\n') : e.target.value; // fields have only \n
      drafts.set(key, { text, index: draft?.index ?? entry.ModifyIndex });
      dispatchEvent(new Event('kept'));
    };
    const save = button('Save this change', right, () => store(key, drafts.get(key)), 'button main');
    if (save) save.disabled ||= !changed;
    return h('div', { key }, copyable(key), h('textarea', { 'aria-label': 'Value of ' + key, spellcheck: 'false', readonly: !save, value: changed ? draft.text : stored, oninput: typed }),
      changed && difference(stored, draft.text), changed && draft.index !== entry.ModifyIndex && h('p', { class: 'failed', role: 'alert' }, 'Somebody changed this key while you typed. Lines marked - are stored now, and saving removes them. ',
        h('button', { class: 'go', onclick: () => { draft.index = entry.ModifyIndex; dispatchEvent(new Event('kept')); } }, 'Keep my text')),
      h('div', { class: 'buttons' }, save, deleteButton),
      h('p', {}, h('small', {}, save && 'Saved only if nobody else changed it in between.', entry.Session && ' It is locked by a session.')));
  });
}

async function store(key, draft) {
  try {
    if ((await call('PUT', address(key), { query: { cas: draft.index }, body: draft.text })).value) drafts.delete(key); // otherwise the screen shows the difference
  } catch (e) {
    ask('Not saved', e.message);
  }
  refresh();
}

const remove = (key, entry) => ask(`Delete ${key}`, 'Programs that read it no longer find it.', null, 'Delete', async () => {
  if (!(await call('DELETE', address(key), { query: { cas: entry.ModifyIndex } })).value) throw new Error('Somebody else changed this key in between: look at it again.');
  drafts.delete(key);
  location.hash = '#/keys';
  refresh();
});

function create() {
  const name = h('input', { placeholder: 'folder/name', 'aria-label': 'Key', required: true }), text = h('input', { placeholder: 'Value', 'aria-label': 'Value' });
  ask('New key', 'Folders are parts of the name, with a slash after them.', h('div', { class: 'fields' }, name, text), 'Create', async () => {
    if (!(await call('PUT', address(name.value), { query: { cas: 0 }, body: text.value })).value) throw new Error('This key exists already.');
    location.hash = '#/' + place(name.value);
    refresh();
  });
}
