// The containers that have no name, each with the labels that would give it one.
// The agent chooses the labels: berth.Naming in Go.
import { h } from './dom.js';
import { where } from './fleet.js';
import { copyable, section, to } from './parts.js';

/**
 * @typedef {object} Unlabelled
 * @property {string} name
 * @property {string} host
 * @property {string} dc
 * @property {string} image
 * @property {string} detail
 * @property {{Labels?: string[], Note?: string}} naming
 */

const most = 200; // of several hosts

/** @param {Unlabelled} container */
function row(container) {
  const { name, image, naming } = container;
  const more = container.detail.split('; ')
    .filter((part) => part && !part.endsWith('no SERVICE_NAME for this port'));
  return h('div', { class: 'reason unlabelled', key: `${where(container)}/${name}` },
    h('div', {}, h('b', {}, name), ' on ', to.host(container), h('p', {}, image)),
    h('div', {},
      naming.Labels?.map((label) => h('div', {}, copyable(label, ''))),
      naming.Note && h('p', {}, naming.Note),
      more.length > 0 && h('p', {}, more.join('; '))));
}

/** @param {Unlabelled[]} list */
export function unlabelledSection(list) {
  const shown = new Set(list.map(where)).size > 1 ? list.slice(0, most) : list;
  return list.length > 0 && section('Without a service name',
    h('p', { class: 'how' },
      'To register a container, add its labels and create it again. Each goes after ',
      h('code', {}, 'docker run -l'), ', or into the list ',
      h('code', {}, 'labels:'), ' of a Compose file.'),
    shown.map(row),
    shown.length < list.length && h('p', {}, `${list.length - most} more are on their hosts' pages.`));
}
