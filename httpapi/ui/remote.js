// A queue for reads from other datacenters.
//
// A browser opens six connections to the agent, and a read from a datacenter that hangs holds one
// until it times out. Two are held by blocking queries, so at most three go to other datacenters:
// then one is always free for the agent's own datacenter and for what the user does.

/**
 * @typedef {object} Read
 * @property {string} dc
 * @property {() => Promise<any>} send
 * @property {(value: any) => void} resolve
 * @property {(error: unknown) => void} reject
 */

/** Datacenters whose last read failed have a lane of their own, and delay only each other. */
const lanes = { answering: { free: 2 }, failing: { free: 1 } };

/** @type {Read[]} */
let queue = [];
/** @type {Set<string>} */
const busy = new Set();
/** @type {Set<string>} */
const failing = new Set();

/**
 * Calls send when it is this datacenter's turn.
 * @template T
 * @param {string} dc
 * @param {() => Promise<T>} send
 * @returns {Promise<T>}
 */
export function inTurn(dc, send) {
  return new Promise((resolve, reject) => {
    queue.push({ dc, send, resolve, reject });
    startReads();
  });
}

function startReads() {
  for (const read of [...queue]) {
    const lane = failing.has(read.dc) ? lanes.failing : lanes.answering;
    if (lane.free && !busy.has(read.dc)) {
      queue.splice(queue.indexOf(read), 1);
      run(read, lane);
    }
  }
}

/**
 * @param {Read} read
 * @param {{free: number}} lane
 */
async function run(read, lane) {
  lane.free--;
  busy.add(read.dc);
  try {
    read.resolve(await read.send());
    failing.delete(read.dc);
  } catch (caught) {
    const error = /** @type {import('./api.js').CallError} */ (caught);
    const timedOut = error.status === 0 && !error.aborted;
    read.reject(error);
    if (timedOut || error.status >= 500) {
      failing.add(read.dc);
    }
    if (timedOut) { // those behind it would each wait as long again
      queue.filter((other) => other.dc === read.dc).forEach((other) => other.reject(error));
      queue = queue.filter((other) => other.dc !== read.dc);
    }
  }
  lane.free++;
  busy.delete(read.dc);
  startReads();
}
