// What this page's token may do. Actions that it may not do are left out, and one hint says why.
import { call, read } from './api.js';
import { h } from './dom.js';
import { fleet, pause } from './fleet.js';
import { login } from './login.js';

const answers = new Map(); // "service write web" -> allowed, or null while it is being asked
const asked = []; // questions for the next request
let redraw = () => {};

export function onRights(f) { redraw = f; }

let open; // whether everything is allowed; undefined until the agent has said so
let withheld = ''; // why the screen that is being drawn lacks an action

// leaderless tells whether nothing can be changed now.
export function leaderless() {
  const { value, error } = read('/v1/status/leader', {}, 5);
  return error?.status >= 500 || value === '' && !error;
}

/**
 * @param {string} right
 * @returns {boolean | null} null while that is not known
 */
function may(right) {
  const { value, error } = read('/v1/acl/status', {}, 60);
  if (value || error) open = !['deny', 'allow'].includes(value?.Mode);
  if (open === undefined) return null;
  if (open) return true;
  if (!answers.has(right)) {
    if (!asked.length) setTimeout(askAll);
    asked.push(right);
    answers.set(right, null);
  }
  return answers.get(right);
}

/** @param {string} right */
function question(right) {
  const [Resource, Access, ...name] = right.split(' ');
  return { Resource, Access, Segment: name.join(' ') };
}

async function askAll() {
  const rights = asked.splice(0, 64); // the agent's limit
  if (asked.length) setTimeout(askAll);
  try {
    const { value } = await call('POST', '/v1/internal/acl/authorize', { body: JSON.stringify(rights.map(question)) });
    rights.forEach((r, n) => answers.set(r, value[n].Allow));
  } catch (error) {
    if (error.status === 0) {
      await pause(2000);
      rights.forEach((r) => answers.delete(r)); // there was no response: the redraw asks again
    } else {
      rights.forEach((r) => answers.set(r, true)); // the action itself will say what is wrong
    }
  }
  redraw();
}

/** Returns why actions were left out since the last call, or ''. */
export function takeHint() {
  const hint = withheld;
  withheld = '';
  return hint;
}

// button does something that needs a right, such as "service write web", and is null without that right.
// While the agent does not answer, nothing can be done.
export function button(text, right, onclick, look = 'button') {
  if (login.get()?.ReadOnly) {
    withheld = 'This login is read-only. For changes, run `sudo berth ui -write`.';
    return null;
  }
  const allowed = may(right);
  if (allowed === false) {
    const { Resource, Access, Segment } = question(right);
    withheld ||= `Read-only here: your token lacks ${Resource}:${Access}${Segment && ` for ${Segment}`}.`;
  }
  if (!allowed) return null;
  const why = fleet.lost ? 'The agent does not answer' : leaderless() ? 'The servers have no leader: nothing can be changed now' : null;
  return h('button', { class: look, disabled: Boolean(why), title: why, onclick }, text);
}
