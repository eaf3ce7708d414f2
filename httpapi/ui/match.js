// Words of a filter: name:value for a field, anything else for any text. All have to match.
import { h } from './dom.js';
import { fleet, words } from './fleet.js';

const fields = {
  tag: (i) => i.allTags, host: (i) => [i.host], dc: (i) => [i.dc], version: (i) => [i.version], by: (i) => [i.by], service: (i) => [i.service],
  status: (i) => [i.status, words[i.status], i.status === 'out' ? 'critical' : ''],
};

export function matcher(query) {
  const parts = query.toLowerCase().split(/\s+/).filter(Boolean).map((word) => {
    const [field, value] = word.split(/:(.*)/);
    if (fields[field] && value !== undefined) {
      const has = (i, test) => fields[field](i).some((v) => test(v.toLowerCase())), whole = fleet.instances.some((i) => has(i, (v) => v === value));
      return (i) => has(i, (v) => whole ? v === value : v.startsWith(value)); // service:shop is not shop-api
    }
    return (i) => [i.service, i.host, i.address, i.version, i.id, i.container, ...i.allTags].some((v) => v.toLowerCase().includes(word));
  });
  return (i) => parts.every((matches) => matches(i));
}

export const select = (query) => query.trim() ? fleet.instances.filter(matcher(query)) : fleet.instances;

// filterBox has a field for the words and a button for each of the usual ones. change gets the new text.
export function filterBox(text, chips, change, label = 'Filter') {
  const chosen = text.split(/\s+/).filter(Boolean);
  const toggle = (chip) => change((chosen.includes(chip) ? chosen.filter((w) => w !== chip) : [...chosen, chip]).join(' '));
  return h('div', { class: 'filter', key: 'filter' },
    h('input', { type: 'search', placeholder: 'Name, tag:blue or host:db-2', title: `Any text, or ${Object.keys(fields).join(': ')}:`, 'aria-label': label, spellcheck: 'false', value: text, oninput: (e) => change(e.target.value) }),
    h('span', { class: 'chips' }, chips.map((chip) => h('button', { class: 'chip', 'aria-pressed': String(chosen.includes(chip)), onclick: () => toggle(chip) }, chip))));
}

// usualWords are those that say something about this fleet: each selects some instances and not all.
export function usualWords() {
  const tags = new Map();
  for (const i of fleet.instances) for (const t of i.tags) tags.set(t, (tags.get(t) || 0) + 1);
  const common = [...tags].sort((a, b) => b[1] - a[1]).slice(0, 3).map(([t]) => 'tag:' + t);
  return ['status:out', 'status:warning', ...(fleet.datacenters.length > 1 ? fleet.datacenters.slice(0, 4).map((d) => 'dc:' + d) : []), ...common, 'by:API']
    .filter((word) => { const n = select(word).length; return n > 0 && n < fleet.instances.length; });
}
