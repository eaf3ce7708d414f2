// Who uses this page, and the tokens and policies of the datacenter.
import { call, path, read, refresh, token } from './api.js';
import { ask } from './actions.js';
import { credential } from './credential.js';
import { h } from './dom.js';
import { fleet } from './fleet.js';
import { login } from './login.js';
import { answerOf, clock, copyable, head, nothing, section } from './parts.js';
import { button } from './rights.js';
import { cell, table } from './table.js';

async function use(secret, stays) {
  await login.end();
  if (secret) credential.set({ secret }, stays);
  location.reload(); // what the former token may read is forgotten
}

/** @param {object} props of the checkbox */
function stayBox(props) {
  return h('label', { class: 'stay' },
    h('input', { type: 'checkbox', name: 'stay', ...props }), 'Stay signed in on this device');
}

/**
 * Decides whether the present login outlives the browser.
 * @param {string} [look] a class for the style sheet
 */
export function stayChoice(look) {
  return h('div', { class: look, key: 'stay' },
    stayBox({ checked: credential.stays, onchange: (e) => credential.set(credential.login, e.target.checked) }),
    h('small', {}, 'Otherwise the login ends when the browser quits.'));
}

// signIn is the whole screen while the agent refuses this page's token.
function signIn(why) {
  const field = h('input', { type: 'password', autocomplete: 'off', placeholder: 'ACL token', 'aria-label': 'ACL token', required: true,
    pattern: '[ -~]{1,500}', title: 'The SecretID of a token' }); // it must fit a header, and its pad a cookie
  return h('form', { class: 'sign', onsubmit: (e) => { e.preventDefault(); use(e.target.querySelector('[type=password]').value.trim(), e.target.stay.checked); } },
    h('p', {}, why || 'You see what clients without a token see. Sign in to see and do more.'),
    h('h2', {}, 'Get a sign-in link'),
    h('p', {}, 'Run ', copyable('sudo berth ui'), ' on the host that serves this page, and open the link that it ',
      'prints. To make changes too, add ', h('code', {}, '-write'), '.'),
    h('p', {}, 'For a read-only link that lasts 90 days, run ', copyable('sudo berth ui -bookmark phone'),
      ' on a server.'),
    h('h2', {}, 'Or paste a token'),
    stayBox({}),
    h('div', { class: 'fields' }, field, h('button', { type: 'submit', class: 'button main' }, 'Sign in')));
}

const links = (t) => [...(t.Policies || []).map((p) => p.Name), ...(t.Roles || []).map((r) => `role ${r.Name}`), ...(t.ServiceIdentities || []).map((s) => `service ${s.ServiceName}`),
  ...(t.NodeIdentities || []).map((n) => `node ${n.NodeName}`)].join(', ');

const unknown = () => login.get() ? 'Your login has ended.' : 'Your token has expired, was revoked, or is not known here.';

export function access() {
  const status = read('/v1/acl/status', {}, 30), mode = status.value?.Mode;
  if (mode === 'off' || !status.value) {
    return { title: 'Access', body: [head('Access', ''), answerOf(status, () => h('p', {}, 'Access control is off: every program that reaches this port may read and change everything. ',
      'Close the port with http_config.allow_write_http_from or addresses.http, or turn access control on: docs/reference/by-hand.md#enable-acls has the steps, among them ', copyable('berth acl bootstrap'), '.'))] };
  }
  const session = login.get(), me = session ? { error: fleet.refused } : read('/v1/acl/token/self', {}, 30);
  const signedIn = token.get() && me.error?.status !== 403 && me.value;
  const otherwise = session && !me.error
    ? `Signed in by berth ui until ${clock(Date.parse(session.Expires))}${session.ReadOnly ? ', read-only' : ''}.`
    : 'Not signed in.';
  const until = me.value?.ExpirationTime ? ` until ${clock(Date.parse(me.value.ExpirationTime))}` : '';
  const note = mode === 'deny' ? '' : 'Access control is in a dry run: nothing is refused yet. ';
  return { title: 'Access', body: [
    head('Access', note + (signedIn ? `Signed in with token ${me.value.Description || me.value.AccessorID} (${links(me.value) || 'no policy'})${until}.` : otherwise),
      h('div', { class: 'buttons' }, button('New token...', 'acl write', create), token.get() && h('button', { class: 'button', onclick: () => use('') }, 'Sign out'))),
    !token.get() || me.error?.status === 403 ? signIn(token.get() && unknown()) : stayChoice(),
    section('Tokens', listOf(read('/v1/acl/tokens', {}, 15), (all) => table(['Token', '-AccessorID', 'Gives', '>-Created', '>'], all, (t) => h('tr', { key: t.AccessorID }, cell('', t.Description || t.AccessorID.slice(0, 8)),
      cell('-', copyable(t.AccessorID)), cell('', links(t) || 'nothing'), cell('>-', clock(Date.parse(t.CreateTime))), cell('>', button('Delete...', 'acl write', () => remove(t), 'act')))))),
    section('Policies', listOf(read('/v1/acl/policies', {}, 15), (all) => table(['Policy', 'For'], all, (p) => h('tr', { key: p.ID }, cell('', p.Name), cell('', p.Description))))),
  ] };
}

function listOf(answer, draw) {
  if (answer.error?.status !== 403) return answerOf(answer, draw);
  if (login.get()?.ReadOnly) return nothing('A read-only login does not see them.');
  return nothing('Your token may not see them: it lacks acl:read.');
}

const remove = (t) => ask(`Delete token ${t.Description || t.AccessorID}`, 'Programs that use it are refused at once.', null, 'Delete', async () => {
  await call('DELETE', path('/v1/acl/token/', t.AccessorID));
  refresh();
});

function create() {
  const policies = read('/v1/acl/policies', {}, 15).value || [], name = h('input', { placeholder: 'What for', 'aria-label': 'What for', required: true });
  const policy = h('select', { 'aria-label': 'Policy' }, policies.map((p) => h('option', { value: p.ID }, p.Name)));
  ask('New token', 'It may do what its policy allows.', h('div', { class: 'fields' }, name, policy), 'Create', async () => {
    const { value } = await call('PUT', '/v1/acl/token', { body: JSON.stringify({ Description: name.value, Policies: [{ ID: policy.value }] }) });
    refresh();
    setTimeout(() => ask(`Token for ${name.value}`, 'This is the token (its SecretID). Give it only to the program that uses it.', copyable(value.SecretID)));
  });
}

function whyRefused() {
  if (login.failure) return login.failure;
  if (!fleet.refused) return token.get() ? 'Your token may see no host: it lacks node:read.' : 'This cluster shows nothing to clients without a token.';
  return fleet.refused.message === 'ACL not found' ? unknown() : `The agent says: ${fleet.refused.message}`;
}

export const refused = () => ({ title: 'Sign in', body: [head('Sign in', ''), signIn(whyRefused())] });
