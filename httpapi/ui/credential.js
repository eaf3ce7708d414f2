// The secret that all tabs of this browser send to the agent, and how long the browser keeps it.
//
// localStorage is private to this port, but outlives the browser. A session cookie ends with the
// browser, but is also sent to the host's other ports, where containers listen. So a temporary login
// is encrypted with a one-time pad: localStorage has the result, and the cookie has only the pad.

/** @typedef {{secret: string, session?: {ReadOnly: boolean, Expires: string}}} Login */

const key = `berth-login:${location.pathname}`; // a proxy may serve several agents
const refusedKey = `berth-refused:${location.pathname}`; // has the Expires of a login that ended early
const cookie = `berth-pad-${location.port}=`;

/** @type {(bytes: number[], pad: number[]) => number[]} */
const xor = (bytes, pad) => bytes.map((byte, n) => byte ^ pad[n]);

/** @param {Login} login */
function encrypt(login) {
  const bytes = [...new TextEncoder().encode(JSON.stringify(login))];
  const pad = [...crypto.getRandomValues(new Uint8Array(bytes.length))];
  document.cookie = `${cookie}${pad.join('.')}; SameSite=Lax`;
  return xor(bytes, pad);
}

/**
 * @param {number[]} bytes
 * @returns {Login | undefined} nothing if the cookie is gone or was overwritten
 */
function decrypt(bytes) {
  const found = document.cookie.split('; ').find((c) => c.startsWith(cookie)) ?? '';
  const pad = found.slice(cookie.length).split('.').map(Number);
  try {
    return JSON.parse(new TextDecoder().decode(Uint8Array.from(xor(bytes, pad))));
  } catch {
    return undefined;
  }
}

let stored = localStorage.getItem(key);
const { lasting, temporary = [] } = JSON.parse(stored ?? '{}');
const recent = decrypt(temporary);
const expires = recent?.session?.Expires ?? '';
const ended = Date.parse(expires) < Date.now() || expires === localStorage.getItem(refusedKey);
const current = lasting && (!recent || ended) ? lasting : recent;

export const credential = {
  /** @type {Login | undefined} */
  login: current,
  stays: Boolean(lasting) && current === lasting,

  /** @param {Login | undefined} login replaces that of every tab */
  set(login, stays = false) {
    Object.assign(credential, { login, stays });
    if (login) {
      // A token that stays on this device returns after a login of `berth ui`.
      const kept = login.session && !lasting?.session ? lasting : undefined;
      const record = stays ? { lasting: login } : { lasting: kept, temporary: encrypt(login) };
      localStorage.setItem(key, JSON.stringify(record));
    } else {
      localStorage.removeItem(key);
    }
    stored = localStorage.getItem(key);
  },

  /**
   * After a login of `berth ui` has ended, returns to the token that stays on this device. It leaves
   * the stored login alone, since the user may have replaced that in another tab just now.
   */
  fallBack() {
    if (credential.login?.session && !credential.stays && lasting && !lasting.session) {
      localStorage.setItem(refusedKey, credential.login.session.Expires);
      Object.assign(credential, { login: lasting, stays: true });
      location.reload();
    }
  },
};

// A page in the back/forward cache gets no storage events, so it looks again when it is shown.
for (const event of ['storage', 'pageshow']) {
  addEventListener(event, () => {
    if (localStorage.getItem(key) !== stored) {
      location.reload(); // which also discards what the former login has read
    } else if (localStorage.getItem(refusedKey) === credential.login?.session?.Expires) {
      credential.fallBack();
    }
  });
}
