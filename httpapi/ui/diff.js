// The difference between two texts, line by line.
import { h } from './dom.js';
import { count } from './parts.js';

/** @typedef {{sign: ' ' | '-' | '+', line: string}} Edit */

const maxEdits = 1000; // the search runs on each key press, and its cost is the square of this
const maxRows = 1000;
const context = 2; // unchanged lines that are shown next to a change

/**
 * @param {Edit['sign']} sign
 * @param {string[]} lines
 * @returns {Edit[]}
 */
const marked = (sign, lines) => lines.map((line) => ({ sign, line }));

/**
 * Returns the edits that turn one list of lines into another. They are the fewest possible, up to
 * maxEdits. Beyond that, all between the first and the last change is replaced.
 * @param {string[]} before
 * @param {string[]} after
 * @returns {Edit[]}
 */
export function diff(before, after) {
  const shorter = Math.min(before.length, after.length);
  let head = 0;
  while (head < shorter && before[head] === after[head]) {
    head++;
  }
  let tail = 0;
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) {
    tail++;
  }
  const a = before.slice(head, before.length - tail);
  const b = after.slice(head, after.length - tail);
  return marked(' ', before.slice(0, head)).concat(
    shortestEdits(a, b) || marked('-', a).concat(marked('+', b)),
    marked(' ', before.slice(before.length - tail)),
  );
}

/**
 * The end of a sequence of edits, which has used up x lines of the one list and y of the other.
 * @typedef {{x: number, y: number, previous?: Path}} Path
 */

/**
 * Myers' greedy algorithm: each round allows one more edit, and keeps for each diagonal x - y the
 * path that reaches furthest.
 * @param {string[]} a
 * @param {string[]} b
 * @returns {Edit[] | null} null when more than maxEdits are needed
 */
function shortestEdits(a, b) {
  /** @type {Map<number, Path>} */
  const furthest = new Map();
  for (let edits = 0; edits <= maxEdits; edits++) {
    for (let diagonal = -edits; diagonal <= edits; diagonal += 2) {
      const deleting = furthest.get(diagonal - 1);
      const inserting = furthest.get(diagonal + 1);
      const afterDeleting = deleting ? deleting.x + 1 : 0;
      const inserts = inserting && inserting.x >= afterDeleting;
      let x = inserts ? inserting.x : afterDeleting;
      while (x < a.length && a[x] === b[x - diagonal]) {
        x++;
      }
      const path = { x, y: x - diagonal, previous: inserts ? inserting : deleting };
      if (path.x >= a.length && path.y >= b.length) {
        return editsOf(path, a, b);
      }
      furthest.set(diagonal, path);
    }
  }
  return null;
}

/**
 * @param {Path} end
 * @param {string[]} a
 * @param {string[]} b
 * @returns {Edit[]}
 */
function editsOf(end, a, b) {
  const steps = [];
  let path = end;
  while (path.previous) {
    const from = path.previous;
    const deleted = path.x - path.y > from.x - from.y;
    steps.push(marked(' ', a.slice(deleted ? from.x + 1 : from.x, path.x)));
    steps.push(deleted ? marked('-', [a[from.x]]) : marked('+', [b[from.y]]));
    path = from;
  }
  steps.push(marked(' ', a.slice(0, path.x)));
  return steps.reverse().flat();
}

const tags = { ' ': 'span', '-': 'del', '+': 'ins' };

/**
 * Shows the changed lines in their order, each change with the lines around it.
 * @param {string} before
 * @param {string} after
 */
export function difference(before, after) {
  const edits = diff(before.split('\n'), after.split('\n'));
  const rows = [];
  let skipped = 0;
  for (const [n, { sign, line }] of edits.entries()) {
    const near = edits.slice(Math.max(0, n - context), n + context + 1);
    if (near.every((edit) => edit.sign === ' ')) {
      skipped++;
      continue;
    }
    if (rows.length >= maxRows) {
      rows.push(h('small', {}, 'More changes follow.'));
      break;
    }
    if (skipped) {
      rows.push(h('small', {}, count(skipped, 'unchanged line')));
      skipped = 0;
    }
    rows.push(h(tags[sign], {}, `${sign} ${line}`));
  }
  return h('pre', { class: 'diff' }, rows);
}
