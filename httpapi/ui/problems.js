// The open problems of all datacenters, as /v1/health/problems lists them. The page adds only
// what no server can say: that the list of a datacenter is missing.
import { call, path } from './api.js';
import { fleet, pause } from './fleet.js';

/**
 * @typedef {object} Problem
 * @property {string} ID
 * @property {string} Kind
 * @property {'critical' | 'warning'} Severity
 * @property {string} Datacenter
 * @property {string} What
 * @property {string} Why
 * @property {string} Remedy
 * @property {string} Since
 * @property {string} [Node]
 * @property {string} [Service]
 * @property {string} [Container]
 * @property {string[]} [Services] all names that a problem of a proxy or a label concerns
 * @property {string[]} [Down] the services that it leaves without a healthy instance
 * @property {boolean} [Dismissible]
 */

/** @typedef {import('./api.js').CallError} CallError */
/** @typedef {{value: Problem[], index: string | null, partial: boolean}} Answer */

/**
 * What is known of one datacenter.
 * @typedef {object} Report
 * @property {Problem[] | null} list the last response; null before the first
 * @property {boolean} partial ACLs may have hidden problems
 * @property {{error: CallError, since: number} | null} failure
 */

/** @type {Map<string, Report>} */
const reports = new Map();

/**
 * Follows the datacenters that are not followed yet.
 * @param {() => void} onChange
 */
export function followProblems(onChange) {
  for (const dc of fleet.datacenters.filter((name) => !reports.has(name))) {
    const report = { list: null, partial: false, failure: null };
    reports.set(dc, report);
    follow(dc, report, onChange);
  }
}

/**
 * @param {string} dc
 * @param {Report} report
 * @param {() => void} onChange
 */
async function follow(dc, report, onChange) {
  /** @type {string | null} */
  let index = null;
  let failures = 0;
  for (;;) {
    while (document.hidden) {
      await pause(60e3); // ends when the tab is shown
    }
    // All windows share six connections, so only the one with the focus holds one for this list.
    const blocks = dc === fleet.datacenters[0] && document.hasFocus();
    const before = JSON.stringify(report);
    try {
      /** @type {Answer} */
      const answer = await request(blocks && index ? { dc, index, wait: '10s' } : { dc });
      index = answer.index;
      failures = 0;
      Object.assign(report, { list: answer.value, partial: answer.partial, failure: null });
    } catch (caught) {
      const error = /** @type {CallError} */ (caught);
      index = null;
      if (!error.aborted) {
        failures++;
        report.failure = { error, since: report.failure?.since || Date.now() };
      }
    }
    if (JSON.stringify(report) !== before) {
      onChange();
    }
    const usual = blocks && index ? 250 : 2000;
    await pause(failures ? Math.min(15, 2 ** (failures - 1)) * 1000 : usual);
  }
}

/**
 * Asks for the list. A tab that is hidden meanwhile gives its connection back.
 * @param {Record<string, string>} query
 * @returns {Promise<Answer>}
 */
async function request(query) {
  const stop = new AbortController();
  const abort = () => stop.abort();
  document.addEventListener('visibilitychange', abort);
  try {
    return await call('GET', '/v1/health/problems', { query: { ...query, advice: 'true' }, stop });
  } finally {
    document.removeEventListener('visibilitychange', abort);
  }
}

/**
 * Returns the problem that stands for a datacenter's missing list, or null.
 * @param {string} dc
 * @param {Report} report
 * @returns {Problem | null}
 */
function missingList(dc, { list, failure }) {
  const local = dc === fleet.datacenters[0];
  const silentSince = local ? fleet.lost : fleet.silent.get(dc);
  const since = silentSince || failure?.since;
  if (!since) {
    return null;
  }
  /** @type {Problem} */
  const problem = {
    ID: 'missing list',
    Kind: 'missing-list',
    Severity: 'warning',
    Datacenter: dc,
    Since: new Date(since).toISOString(),
    What: `The problems of ${dc} are not known`,
    Why: failure?.error.status ? failure.error.message : 'The request for its list got no response.',
    Remedy: 'Run berth health on its servers. The page keeps trying.',
  };
  if (silentSince) {
    const shown = list ? ': you see what it said last' : '';
    problem.Severity = 'critical';
    problem.What = `${local ? 'This agent' : dc} does not answer${shown}`;
    problem.Remedy = local
      ? 'Check that the agent runs, or open this page on another host.'
      : 'Check its servers, and the network between the datacenters.';
  } else if (failure?.error.status === 404) {
    problem.Why = 'Its servers run an older version of berth, which has no list of problems.';
    problem.Remedy = 'Upgrade them. Until then, Services and Hosts show what fails there.';
  } else if (failure?.error.status === 403) {
    problem.Remedy = 'Sign in with a token that is valid there.';
  }
  return problem;
}

/**
 * Returns the problems of all datacenters: the worst first, then the newest.
 * @returns {Problem[]}
 */
export function problems() {
  const all = [...reports].flatMap(([dc, report]) => {
    const missing = missingList(dc, report);
    return [...missing ? [missing] : [], ...report.list || []];
  });
  /** @param {Problem} problem */
  const rank = (problem) => problem.Severity === 'critical' ? 0 : 1;
  /** @param {Problem} p A conflict must be decided before any other remedy is followed. */
  const conflict = (p) => Number(p.Kind === 'acl-conflict' || p.What === 'Cluster conflict');
  return all.sort((a, b) =>
    conflict(b) - conflict(a) || rank(a) - rank(b) || Date.parse(b.Since) - Date.parse(a.Since));
}

/**
 * Says what the list may lack: the datacenters that have not responded yet, and whether the token
 * sees only a part.
 * @returns {{pending: string[], partial: boolean}}
 */
export function gaps() {
  return {
    pending: fleet.datacenters.filter((dc) => !reports.get(dc)?.list && !reports.get(dc)?.failure),
    partial: fleet.partial || [...reports.values()].some((report) => report.partial),
  };
}

/**
 * The problem leaves the page when the servers no longer list it.
 * @param {Problem} problem
 */
export async function dismiss({ ID, Datacenter }) {
  await call('DELETE', path('/v1/health/problem/', ID), { query: { dc: Datacenter } });
}
