// Where each pier and ship of the harbour lies. The largest ships are taken with which the fleet fits the height: with names up to
// some 4 hosts, squares up to 60, dots up to 500.
import { fleet, where } from './fleet.js';
import { count } from './parts.js';

const squares = [18, 16, 14, 12, 10, 8, 7, 6, 5, 4, 3].flatMap((s) => [1, 2, 3].slice(0, s > 5 ? 2 : 3)
  .map((k) => ({ w: s, h: s, gap: s > 11 ? 4 : s > 6 ? 2 : 1, label: s > 7, columns: 2 * k }))); // ships side by side at a pier, half of them at each side

/**
 * Returns the sizes of ships with names, which share the width. Those that cut no name come first.
 * @param {number} hosts
 * @param {number} width
 * @param {number} needed by the ship with the longest name
 */
function named(hosts, width, needed) {
  const perHost = (width - 48 * fleet.datacenters.length) / hosts - 26;
  const sizes = [4, 2, 1].map((columns) => {
    const w = Math.min(Math.floor(perHost / columns) - 6, Math.max(needed, 240));
    return { w, h: 25, gap: 6, label: true, columns };
  }).filter(({ w }) => w >= 116);
  return [...sizes.filter(({ w }) => w >= needed), ...sizes.filter(({ w }) => w < needed).reverse()];
}

// On a narrow screen, piers with names go into several rows, two side by side on a phone.
function namedInRows(width, needed) {
  const sizes = [2, 1].flatMap((hosts) => named(hosts, width, needed));
  const whole = sizes.filter(({ w }) => w * 1.1 >= needed); // a name may be squeezed a little
  return width < 900 ? [...whole, { w: 116, h: 25, gap: 6, label: true, columns: 1 }] : [];
}

// plan divides the hosts into rows of basins, one for each datacenter, or several if the hosts of one do not fit a row.
export function plan(width, height, waiting, needed) {
  const hosts = fleet.hosts.map((host) => ({ host, waiting: waiting.get(where(host)) || 0 }));
  let best;
  for (const size of [...named(hosts.length, width, needed), ...namedInRows(width, needed), ...squares]) {
    best = fill(size, hosts, width);
    if (best.height <= height * (size.w > 100 ? 1.4 : 1)) break;
  }
  return best;
}

function fill(size, hosts, width) {
  const step = size.w + size.gap, pier = size.columns * step + (size.w > 7 ? 10 : 2);
  const pitch = Math.max(pier + Math.min(16, Math.max(5, size.w)), size.label ? 56 : 0), pad = size.label ? 14 : 8;
  const rows = [];
  for (const dc of fleet.datacenters) {
    const here = hosts.filter((f) => f.host.dc === dc), row = rows.at(-1), need = here.length * pitch + 2 * pad;
    const text = `${count(here.length, 'host')}, ${count(here.reduce((n, f) => n + f.host.instances.length, 0), 'instance')}`;
    if (!here.length) continue;
    if (row && row.free >= need + 20) {
      row.basins.push({ dc, here, text });
      row.free -= need + 20;
      continue;
    }
    const fit = Math.max(1, Math.floor((width - 2 * pad) / pitch)), even = Math.ceil(here.length / Math.ceil(here.length / fit)), full = here.length > fit;
    for (let i = 0; i < here.length; i += even) rows.push({ basins: [{ dc, text, here: here.slice(i, i + even), more: i > 0, even: full ? even : 0 }], free: full ? 0 : width - need });
  }
  const land = size.label ? 46 : 26;
  let y = 0;
  for (const row of rows) {
    row.y = y;
    row.land = row.basins[0].more ? land - 20 : land + (y ? 4 : 0);
    row.deep = Math.max(...row.basins.flatMap((b) => b.here.map((f) => lines(f.host, size)))) * (size.h + size.gap) + (size.label ? 26 : 10);
    y += row.land + row.deep + (size.label ? 12 : 6);
  }
  return { size, rows, step, pad, height: y };
}

const lines = (host, size) => Math.ceil(host.instances.length / size.columns);

// berths gives each pier and each ship its place.
export function berths(map, width) {
  const { size, rows, pad } = map, piers = [];
  const most = Math.max(0, ...rows.map((row) => row.basins[0].even));
  for (const row of rows) {
    const n = (row.basins[0].even && most) || row.basins.reduce((sum, b) => sum + b.here.length, 0);
    const pitch = Math.min((width - (row.basins.length - 1) * 20 - row.basins.length * 2 * pad) / n, size.w > 100 ? 2000 : 110);
    let x = 0;
    for (const basin of row.basins) {
      basin.x = x;
      basin.width = (basin.even || basin.here.length) * pitch + 2 * pad;
      basin.here.forEach(({ host, waiting }, i) => {
        const pier = { host, waiting, pitch, x: x + pad + pitch * (i + 0.5) - (size.columns === 1 ? size.w / 2 : 0), y: row.y + row.land, length: lines(host, size) * (size.h + size.gap) + (size.label ? 10 : 3) };
        pier.cells = host.instances.map((instance, n) => ({ instance, pier, ...place(pier, n, map) }));
        piers.push(pier);
      });
      x += basin.width + 20;
    }
  }
  return { ...map, piers, places: piers.flatMap((p) => p.cells) };
}

// place is where the ship with number n lies. Names are read from left to right; dots lie close to the pier.
function place(pier, n, { size, step }) {
  const column = n % size.columns, half = Math.floor(size.columns / 2), withName = size.w > 100;
  const side = (withName ? column >= half : column % 2) ? 1 : -1;
  const out = !withName ? Math.floor(column / 2) : side > 0 ? column - half : half - 1 - column;
  const x = pier.x + side * (size.w > 7 ? 5 : 1) + (side > 0 ? out * step : -size.w - out * step);
  return { x: Math.round(x), y: Math.round(pier.y + (size.label ? 12 : 4) + Math.floor(n / size.columns) * (size.h + size.gap)) };
}
