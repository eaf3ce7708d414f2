// The links of `berth ui`. One brings a code that works once, in exchange for a session. That of
// -bookmark brings an ACL token.
import { call } from './api.js';
import { credential } from './credential.js';

const address = '/v1/internal/ui/login';

/** @param {string} code */
async function useCode(code) {
  const { value } = await call('PUT', address, { body: JSON.stringify({ Code: code }), retry: true });
  credential.set({ secret: value.Session, session: value });
}

/** @param {string} secret */
async function useToken(secret) {
  try {
    await call('GET', '/v1/acl/token/self', { secret, query: { stale: '' } });
  } catch (e) { // the link must also work while no server can confirm it
    if (/** @type {{status: number}} */ (e).status === 403) {
      throw new Error('This link has expired, was revoked, or is incomplete.');
    }
  }
  if (secret !== credential.login?.secret) {
    credential.set({ secret });
  }
}

export const login = {
  failure: '', // why the link did not work
  offerToStay: false, // on the first screen after a bookmark's link

  get: () => credential.login?.session,
  link: () => location.hash.match(/^#(login|token)=(.*)/),

  // redeem takes a link's secret out of the address, and signs in with it.
  async redeem() {
    const [, kind, secret] = login.link() ?? [];
    if (!kind) {
      return;
    }
    history.replaceState(null, '', '#/');
    try {
      await (kind === 'token' ? useToken(secret) : useCode(secret));
      login.offerToStay = kind === 'token' && !credential.stays;
    } catch (e) {
      login.failure = /** @type {Error} */ (e).message;
    }
  },

  async end() {
    const ending = login.get() && call('DELETE', address).catch(() => {}); // else it ends with its time
    credential.set(undefined); // at once, even if the agent does not respond
    await ending;
  },
};
