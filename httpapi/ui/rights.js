// What this page's token may do. Actions that it may not do are shown, disabled, with the missing right.
import { call, read } from './api.js';
import { h } from './dom.js';
import { fleet, pause } from './fleet.js';
import { login } from './login.js';

const answers = new Map(); // "service write web" -> allowed
let asked = []; // questions for the next request
let redraw = () => {};

export function onRights(f) { redraw = f; }

// isOpen tells whether everything is allowed, as far as is known.
const isOpen = () => read('/v1/acl/status', {}, 60).value?.Mode !== 'deny';

// leaderless tells whether nothing can be changed now.
export function leaderless() {
  const { value, error } = read('/v1/status/leader', {}, 5);
  return error?.status >= 500 || value === '' && !error;
}


function may(right) {
  if (isOpen() || answers.get(right) !== undefined) return answers.get(right) ?? true;
  if (!asked.length) setTimeout(askAll);
  asked.push(right);
  answers.set(right, null); // not known yet
  return true;
}

async function askAll() {
  const rights = asked.splice(0).slice(0, 64), questions = rights.map((r) => r.split(' ')).map(([Resource, Access, Segment]) => ({ Resource, Access, Segment }));
  try {
    const { value } = await call('POST', '/v1/internal/acl/authorize', { body: JSON.stringify(questions) });
    rights.forEach((r, n) => answers.set(r, value[n].Allow));
  } catch (error) {
    if (error.status !== 0) return; // the action itself will say what is wrong
    await pause(2000);
    rights.forEach((r) => answers.delete(r)); // there was no response: the redraw asks again
  }
  redraw();
}

// button does something that needs a right, such as "service write web". While the agent does not answer, nothing can be done.
export function button(text, right, onclick, look = 'button') {
  if (login.get()?.ReadOnly) {
    return h('button', { class: look, disabled: true, title: 'This login is read-only: run berth ui -write' }, text);
  }
  const allowed = may(right), [resource, access, ...name] = right.split(' ');
  const why = fleet.lost ? 'The agent does not answer' : leaderless() ? 'The servers have no leader: nothing can be changed now' : allowed === false ? `Your token lacks ${resource}:${access}${name.join('') ? ` for ${name.join(' ')}` : ''}` : null;
  return h('button', { class: look, disabled: Boolean(why), title: why, onclick }, text);
}
