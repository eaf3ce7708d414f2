// Problems on the screen: their rows, and the screen that each belongs to.
import { ask } from './actions.js';
import { h } from './dom.js';
import { fleet } from './fleet.js';
import { light } from './harbour.js';
import { icon, link, placeOf, since, steady, to, withCommands } from './parts.js';
import { dismiss, problems } from './problems.js';
import { button } from './rights.js';

/** @typedef {import('./problems.js').Problem} Problem */

const containerKinds = ['misspelt-label', 'ignored-label', 'unregistered'];
const clusterKinds = [
  'cluster', 'no-leader', 'no-failure-tolerance', 'stale-replica', 'diverged', 'mixed-versions',
  'backup-failed', 'history-set-aside', 'no-vote',
];

/**
 * Returns the screen of the navigation that a problem belongs to. A kind that this page does not
 * know goes by what the problem names.
 * @param {Problem} problem
 */
export function screenOf({ Kind, Service, Node }) {
  if (containerKinds.includes(Kind)) {
    return 'containers';
  }
  if (clusterKinds.includes(Kind)) {
    return 'cluster';
  }
  if (Service) {
    return 'services';
  }
  return Node ? 'hosts' : 'cluster';
}

/**
 * Returns the services that a problem is about.
 * @param {Problem} problem
 */
export function servicesOf(problem) {
  const named = screenOf(problem) === 'services' && problem.Service ? [problem.Service] : [];
  return [...named, ...problem.Down || []];
}

/**
 * Counts for the navigation: how many services or hosts have a problem, or else how many problems
 * a screen has.
 * @param {string} screen
 * @returns {{n: number, critical: boolean}}
 */
export function countFor(screen) {
  const found = problems().filter((problem) => {
    return screen === 'services' ? servicesOf(problem).length : screenOf(problem) === screen;
  });
  const things = found.flatMap((problem) => {
    if (screen === 'services') {
      return servicesOf(problem);
    }
    return `${problem.Datacenter}/${screen === 'hosts' ? problem.Node : problem.ID}`;
  });
  return { n: new Set(things).size, critical: found.some((p) => p.Severity === 'critical') };
}

/** @param {Problem} problem */
function addressOf(problem) {
  const { Datacenter: dc, Node: host, Service: service = '' } = problem;
  const screen = screenOf(problem);
  if (screen === 'services') {
    return `services/${encodeURIComponent(service)}`;
  }
  const hasPage = screen === 'hosts' && fleet.hosts.some((x) => x.dc === dc && x.name === host);
  return hasPage ? placeOf({ dc, host }) : screen;
}

/**
 * Lights up a problem's services in the harbour, and what runs on its host if it names no service.
 * @param {Problem} problem
 */
function lightUp({ Datacenter, Node, Service, Down = [] }) {
  /** @param {import('./fleet.js').Instance} i */
  const affected = (i) => (Service ? i.service === Service : i.host === Node) ||
    Down.includes(i.service);
  /** @param {import('./fleet.js').Instance} i */
  const test = (i) => i.dc === Datacenter && affected(i);
  light(fleet.instances.some(test) ? test : null);
}

/**
 * Names are inside of sentences here, where a character that changes the direction of writing
 * would turn the rest around. It is shown as a replacement character.
 * @param {string} text
 */
const inOrder = (text) => text.replace(/[\u202a-\u202e\u2066-\u2069]/g, '\ufffd');

/** @param {Problem} problem */
function dismissButton(problem) {
  const onHost = ['crash', 'open-api', 'service-lost'].includes(problem.Kind);
  const until = onHost ? '' : `, until you run: berth doctor -undismiss ${problem.ID}`;
  const confirm = () => ask(
    'Dismiss this problem',
    `${inOrder(problem.What).replace(/\.$/, '')}. It leaves the list for everybody${until || '.'}`,
    null,
    'Dismiss',
    () => dismiss(problem),
  );
  const permission = problem.Service || problem.Container
    ? `service write ${problem.Service || ''}`
    : 'operator write';
  const element = button('Dismiss...', permission, confirm);
  return element && h('p', { class: 'dismiss' }, element);
}

/** @param {Problem} problem */
const keyOf = (problem) => `${problem.Datacenter}/${problem.ID}`;

/**
 * Names the services that a problem takes down, unless that is its headline.
 * @param {Problem} problem
 */
function outage({ What, Down = [] }) {
  if (Down.every((name) => What.startsWith(`${name} `))) {
    return null;
  }
  const links = Down.slice(0, 8).map((name, n) => [n > 0 && ', ', to.service(name)]);
  const rest = Down.length > links.length && ` and ${Down.length - links.length} more`;
  return h('p', { class: 'outage' }, 'Down: ', links, rest);
}

const phone = matchMedia('(max-width: 760px)'); // as in style.css
phone.addEventListener('change', () => dispatchEvent(new Event('kept')));

/**
 * Shows what to do about a problem. A phone folds that, so that more problems fit its screen.
 * @param {Problem} problem
 */
function remedy(problem) {
  const dismissal = problem.Dismissible && dismissButton(problem);
  if (!problem.Remedy) {
    return dismissal;
  }
  const steps = withCommands(inOrder(problem.Remedy));
  if (phone.matches) {
    return h('details', { key: 'remedy' },
      h('summary', {}, 'Remedy'), h('p', { class: 'todo' }, steps), dismissal);
  }
  return [h('p', { class: 'todo' }, h('b', {}, 'Remedy: '), steps), dismissal];
}

const maxWhy = 240; // characters, in a brief list

/**
 * @param {Problem} problem
 * @param {boolean} brief
 */
function row(problem, brief) {
  const { What, Why = '', Datacenter } = problem;
  const critical = problem.Severity === 'critical';
  const why = brief && Why.length > maxWhy ? `${Why.slice(0, maxWhy)}…` : Why;
  const start = Date.parse(problem.Since);
  const properties = {
    key: keyOf(problem),
    onpointerenter: () => lightUp(problem),
    onpointerleave: () => light(null),
  };
  return h('li', properties,
    icon(critical ? 'down' : 'degraded'),
    h('p', { class: 'what' },
      h('span', { class: 'unseen' }, critical ? 'Critical: ' : 'Warning: '),
      link(addressOf(problem), inOrder(What)),
      fleet.datacenters.length > 1 && h('small', {}, Datacenter)),
    start > 0 && since(start),
    outage(problem),
    why && h('p', { class: 'why' }, inOrder(why.trim())),
    remedy(problem));
}

let expandedAt = ''; // the screen on which the user has asked for all rows

/**
 * @param {Problem[]} list
 * @param {{brief?: boolean}} [options] a brief list has fewer rows, and shortens long evidence
 */
export function problemList(list, options) {
  if (!list.length) {
    return null;
  }
  const brief = Boolean(options?.brief);
  const [screen] = (location.hash || '#/').split('?');
  /** @type {Problem[]} */
  const ordered = steady('problems', list, keyOf);
  const shown = expandedAt === screen ? ordered : ordered.slice(0, brief ? 6 : 10);
  const expand = () => {
    expandedAt = screen;
    dispatchEvent(new Event('kept'));
  };
  const rest = h('button', { class: 'go', onclick: expand }, `Show all ${list.length} problems`);
  return h('div', { class: 'problems', key: 'problems' },
    h('ol', { 'data-steady': 'problems' }, shown.map((problem) => row(problem, brief))),
    shown.length < list.length && h('p', { class: 'rest' }, rest));
}
