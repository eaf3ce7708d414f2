// Tables. A column is given by its heading: one that begins with - is left out where the table is
// narrow, and one that begins with > stands at the right.
import { h, part, show } from './dom.js';

const maxRows = 200; // beyond this only the visible rows exist, so that 10,000 cost as much as 50

/** @param {string} column */
export const heading = (column) => column.replace(/^[->]+/, '');

/** @param {string} column */
const isOptional = (column) => /^>?-/.test(column);

/** @param {string} column */
function look(column) {
  const classes = [isOptional(column) && 'wide', column.startsWith('>') && 'end'];
  return classes.filter(Boolean).join(' ') || null;
}

/**
 * @param {string} column
 * @param {unknown} content
 */
export function cell(column, content) {
  return h('td', { class: look(column), 'data-column': heading(column) || null }, content);
}

/**
 * @template T
 * @param {string[]} columns
 * @param {T[]} rows
 * @param {(row: T) => unknown} row makes the elements of a row
 * @param {string} [kind] a class for the style sheet
 */
export function table(columns, rows, row, kind = '') {
  const headings = columns.map((c) => h('th', { scope: 'col', class: look(c) }, heading(c)));
  const isLong = rows.length > maxRows;
  const grid = h('table', {},
    h('thead', {}, h('tr', {}, headings)),
    h('tbody', {}, isLong ? [] : rows.map(row)));
  grid.style.setProperty('--columns', columns.length);
  grid.style.setProperty('--narrow-columns', columns.filter((c) => !isOptional(c)).length);
  if (!isLong) {
    return h('div', { class: `table ${kind}` }, grid);
  }
  // A long table keeps its headings, so one with other columns is another table.
  const box = h('div', { class: `table long ${kind}`, key: columns.join() }, grid);
  return part(box, { rows, row }, longTable);
}

/**
 * @param {HTMLElement & {state: {rows: unknown[], row: (row: unknown) => unknown}}} box
 * @returns {() => void} draws the visible rows
 */
function longTable(box) {
  const body = /** @type {HTMLElement} */ (box.querySelector('tbody'));
  let rowHeight = 41;
  let shown = -1;

  /** @param {number} rows */
  const space = (rows) => h('tr', {
    class: 'space',
    'aria-hidden': 'true',
    style: { height: `${rows * rowHeight}px` },
  });

  function firstVisible() {
    const above = Math.floor(-box.getBoundingClientRect().top / rowHeight) - 6;
    const first = Math.min(box.state.rows.length, Math.max(0, above));
    return first - first % 4; // not every step of scrolling draws
  }

  function fill() {
    const { rows, row } = box.state;
    shown = firstVisible();
    const last = Math.min(rows.length, shown + Math.ceil(innerHeight / rowHeight) + 16);
    show(body, space(shown), rows.slice(shown, last).map(row), space(rows.length - last));
  }

  // Rows are higher where the table is narrow.
  function draw() {
    fill();
    const height = body.querySelector('tr:not(.space)')?.clientHeight;
    if (height && Math.abs(height + 1 - rowHeight) > 2) {
      rowHeight = height + 1; // with its line
      fill();
    }
  }

  function scrolled() {
    if (!box.isConnected) {
      removeEventListener('scroll', scrolled);
    } else if (firstVisible() !== shown) {
      draw();
    }
  }
  addEventListener('scroll', scrolled, { passive: true });
  return draw;
}
