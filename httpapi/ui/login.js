// The login of `berth ui`: the address brings a code that works once, in exchange for a session.
import { call, token } from './api.js';

const address = '/v1/internal/ui/login';
const key = 'berth-login';
const prefix = '#login=';

export const login = {
  failure: '', // why the code in the address did not work

  /** @returns {{Session: string, ReadOnly: boolean, Expires: string} | null} */
  get() {
    const kept = JSON.parse(sessionStorage.getItem(key) || 'null');
    return kept?.Session === token.get() ? kept : null;
  },

  // redeem takes a code out of the address, and reports whether it has signed in with it.
  async redeem() {
    if (!location.hash.startsWith(prefix)) {
      return false;
    }
    const body = JSON.stringify({ Code: location.hash.slice(prefix.length) });
    history.replaceState(null, '', '#/');
    try {
      const { value } = await call('PUT', address, { body });
      sessionStorage.setItem(key, JSON.stringify(value));
      token.set(value.Session);
      return true;
    } catch (e) {
      login.failure = /** @type {Error} */ (e).message;
      return false;
    }
  },

  async end() {
    if (login.get()) {
      await call('DELETE', address).catch(() => {}); // else it ends with its time
    }
    sessionStorage.removeItem(key);
  },
};
