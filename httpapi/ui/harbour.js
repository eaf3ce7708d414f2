// The harbour: each host is a pier at the quay of its datacenter, each instance a ship moored at it. The picture is drawn from plain
// arrays onto three layers: the ground, all ships, and the ships that are lit. Pointing at a ship draws only the last one again.
import { h, part } from './dom.js';
import { called, fleet, unique, where, words } from './fleet.js';
import { clock, count, icon, link, placeOf } from './parts.js';
import { says } from './health.js';
import { plan, berths } from './plan.js';
import { shipColours, ship, shortened } from './ship.js';
import { shortNames } from './shortnames.js';

const tip = document.getElementById('tip');
let current = null; // the harbour on the screen

// light lights up the instances for which test is true, until it is called with null.
export const light = (test) => current?.light(test);

// harbour shows the fleet. state.waiting has the number of containers without a name, by host; state.chosen is what a filter keeps lit.
export const harbour = (state) => part(h('div', { class: 'harbour' }), state, mount);

function mount(box) {
  const ground = h('canvas', { 'aria-hidden': 'true' }), ships = h('canvas', { 'aria-hidden': 'true' }), lights = h('canvas', {
    tabindex: 0, role: 'application',
    'aria-label': 'Map of the fleet. Arrow keys move between hosts and instances, Enter keeps a service lit. The same is in Hosts, as a table.',
  });
  const caption = h('p', { class: 'caption' }), probe = h('i', { class: 'probe' });
  box.append(h('div', { class: 'layers' }, ground, ships, lights), caption, probe);
  const map = { places: [], piers: [], size: null };
  let pointed = null, pinned = null, at = null, colours = null, frame = 0;

  const colour = (name) => { probe.style.color = `var(--${name})`; return getComputedStyle(probe).color; };
  const layers = [ground, ships, lights].map((canvas) => canvas.getContext('2d'));

  function draw() {
    const width = box.clientWidth;
    if (!width) return;
    colours = shipColours(colour);
    const tall = width < 900 ? 640 : Math.max(fleet.hosts.length > 24 ? 570 : 400, innerHeight - 460);
    const font = getComputedStyle(box).fontFamily;
    const names = shortNames([...fleet.services.keys()]);
    layers[1].font = `12.5px ${font}`;
    const longest = Math.max(0, ...[...names.values()].map((name) => layers[1].measureText(name).width));
    Object.assign(map, berths(plan(width, tall, box.state.waiting, Math.ceil(longest) + 32), width));
    for (const p of map.places) p.name = names.get(p.instance.service);
    const hostNames = shortNames(fleet.hosts.map((host) => host.name));
    for (const p of map.piers) p.name = hostNames.get(p.host.name);
    const scale = devicePixelRatio || 1;
    for (const canvas of [ground, ships, lights]) {
      canvas.width = width * scale;
      canvas.height = map.height * scale;
      canvas.style.height = map.height + 'px';
    }
    box.firstChild.style.height = map.height + 'px';
    for (const pen of layers) pen.setTransform(scale, 0, 0, scale, 0, 0);
    drawGround(layers[0], map, colours, font);
    for (const p of map.places) ship(layers[1], p, map.size, colours, p.instance, font);
    box.dataset.instances = map.places.length;
    performance.mark('harbour');
    at = at && map.places.find((p) => p.instance.key === at.instance.key) || null;
    drawLights();
  }

  // drawLights draws the lit ships; the layer of all ships fades by itself (style.css).
  function drawLights() {
    const test = pointed || pinned || box.state.chosen?.test, pen = layers[2], font = getComputedStyle(box).fontFamily;
    pen.clearRect(0, 0, lights.width, lights.height);
    ships.className = test ? (map.size.w > 100 ? 'faded names' : 'faded') : '';
    if (test) for (const p of map.places) if (test(p.instance)) ship(pen, p, map.size, colours, p.instance, font);
    if (!at) return;
    pen.strokeStyle = colours.text;
    pen.lineWidth = 1.5;
    pen.beginPath();
    pen.roundRect(at.x - 2.5, at.y - 2.5, map.size.w + 5, map.size.h + 5, 4);
    pen.stroke();
  }
  const later = () => { cancelAnimationFrame(frame); frame = requestAnimationFrame(drawLights); };

  function describe() {
    const chosen = pinned ? { test: pinned, name: pinned.service, address: 'services/' + encodeURIComponent(pinned.service) } : box.state.chosen;
    if (!chosen) {
      caption.replaceChildren(...legend(box.state.waiting.size > 0));
      return;
    }
    const list = fleet.instances.filter(chosen.test), out = list.filter((i) => i.status === 'out').length;
    caption.replaceChildren(h('b', {}, chosen.name), `${count(list.length, 'instance')} on ${count(unique(list.map(where)).length, 'host')}${out ? `, ${out} out` : ''}`,
      link(chosen.address, 'Open', 'go'), h('button', { class: 'quiet', onclick: () => pin(null) }, 'Show all'));
  }
  function pin(service) {
    pinned = service ? Object.assign((i) => i.service === service, { service }) : null;
    if (!service) box.state.showAll();
    describe();
    later();
  }

  function point(place, x, y) {
    if (place === at) return;
    at = place;
    tip.hidden = !place;
    pointed = place && ((i) => i.service === place.instance.service);
    later();
    if (!place) return;
    const i = place.instance;
    tip.replaceChildren(h('b', {}, i.service), h('span', { class: 'state ' + i.status }, icon(i.status), words[i.status], i.since ? ` since ${clock(i.since)}` : ''),
      h('code', {}, i.address), h('span', {}, `on ${called(i)}${i.version && `, ${i.version}`}`), h('small', {}, says(i.checks[0])));
    const r = lights.getBoundingClientRect(), left = r.left + (x ?? place.x) + 18, top = r.top + (y ?? place.y) + 18;
    tip.style.left = Math.max(8, Math.min(left, innerWidth - tip.offsetWidth - 12)) + 'px';
    tip.style.top = (top + tip.offsetHeight > innerHeight - 8 ? top - tip.offsetHeight - 36 : top) + 'px';
  }
  const under = (e) => {
    const { size, places } = map, gap = size.gap / 2;
    return places.find((p) => e.offsetX >= p.x - gap && e.offsetX < p.x + size.w + gap && e.offsetY >= p.y - gap && e.offsetY < p.y + size.h + gap) || null;
  };

  lights.onpointermove = (e) => point(under(e), e.offsetX, e.offsetY);
  lights.onpointerleave = lights.onblur = () => point(null);
  lights.onclick = (e) => {
    const place = under(e), pier = map.piers.find((p) => Math.abs(p.x - e.offsetX) < p.pitch / 2 && e.offsetY < p.y && e.offsetY > p.y - 26);
    if (pier) location.hash = '#/' + placeOf(pier.host);
    else pin(place && place.instance.service);
  };
  lights.onkeydown = (e) => {
    const n = at ? at.pier.cells.indexOf(at) : 0, p = at ? map.piers.indexOf(at.pier) : 0;
    const next = { ArrowDown: [p, n + 1], ArrowUp: [p, n - 1], ArrowRight: [p + (at ? 1 : 0), n], ArrowLeft: [p - 1, n] }[e.key];
    if (e.key === 'Enter' && at) pin(at.instance.service);
    else if (e.key === 'Escape') { point(null); pin(null); } else if (!next) return;
    e.preventDefault();
    const pier = next && map.piers[next[0]];
    if (pier?.cells.length) point(pier.cells[Math.max(0, Math.min(next[1], pier.cells.length - 1))]);
  };

  new ResizeObserver(draw).observe(box);
  current = { light: (test) => { pointed = test; later(); } };
  return () => { describe(); draw(); };
}

const meanings = { ...words, warn: 'warning, still answered', out: 'out of DNS', none: 'container not registered' };

/**
 * Explains the markers that the picture has now.
 * @param {boolean} hasUnregistered
 */
function legend(hasUnregistered) {
  const entry = (marker, text) => h('span', { class: 'state' }, marker, text);
  const isDrawn = (status) => status === 'none' ? hasUnregistered : fleet.instances.some((i) => i.status === status);
  return [
    ...Object.keys(meanings).filter(isDrawn).map((status) => entry(icon(status), meanings[status])),
    fleet.hosts.some((host) => !host.alive) && entry(h('i', { class: 'broken-pier' }), 'host does not answer'),
    entry(h('i', { class: 'bollard' }), 'server'),
  ].filter(Boolean);
}

function drawGround(pen, { rows, piers, size }, c, font) {
  pen.textBaseline = 'alphabetic';
  for (const row of rows) for (const b of row.basins) {
    const top = row.y + row.land;
    pen.fillStyle = c.water;
    pen.beginPath(); pen.roundRect(b.x, top, b.width, row.deep, [0, 0, 10, 10]); pen.fill();
    pen.fillStyle = c.quay;
    pen.beginPath(); pen.roundRect(b.x, top - 3, b.width, 4, 2); pen.fill();
    if (b.more) continue;
    pen.textAlign = 'left'; pen.fillStyle = c.text; pen.font = `600 13px ${font}`;
    const name = shortened(pen, b.dc, b.width);
    pen.fillText(name, b.x, row.y + 12);
    const after = pen.measureText(name).width;
    pen.fillStyle = c.muted; pen.font = `12px ${font}`;
    if (after + 8 + pen.measureText(b.text).width <= b.width) pen.fillText(b.text, b.x + after + 8, row.y + 12);
  }
  for (const p of piers) drawPier(pen, p, size, c, font);
}

function drawPier(pen, p, size, c, font) {
  const { host, waiting, length } = p, s = size.w;
  pen.strokeStyle = host.alive ? c.quay : c.out; pen.lineWidth = s > 11 ? 4 : s > 7 ? 3 : 1;
  pen.lineCap = host.alive && s > 7 ? 'round' : 'butt'; pen.setLineDash(host.alive ? [] : [3, 3]);
  pen.beginPath(); pen.moveTo(p.x, p.y); pen.lineTo(p.x, p.y + length); pen.stroke(); pen.setLineDash([]);
  if (!size.label) {
    pen.fillStyle = c.out;
    if (!host.alive) pen.fillRect(p.x - p.pitch / 2 + 1, p.y - 4, p.pitch - 2, 5);
    return;
  }
  if (host.server) { pen.fillStyle = host.alive ? c.muted : c.out; pen.beginPath(); pen.arc(p.x, p.y - 1, 4.5, 0, 7); pen.fill(); }
  pen.textAlign = 'center'; pen.fillStyle = host.alive ? c.muted : c.out; pen.font = `${host.alive ? 400 : 600} 12px ${font}`;
  if (size.columns === 1) pen.textAlign = 'left'; // its ships lie to the right of the pier
  const room = size.columns === 1 ? (p.pitch + s) / 2 : p.pitch - 6;
  pen.fillText(shortened(pen, p.name, room), size.columns === 1 ? p.x - 4 : p.x, p.y - 10, room);
  pen.strokeStyle = c.muted; pen.lineWidth = 1.3; pen.setLineDash([2, 1.8]);
  for (let i = 0; i < Math.min(waiting, 3); i++) {
    pen.beginPath(); pen.arc(p.x + i * 12 - (Math.min(waiting, 3) - 1) * 6, p.y + length + 7, 4, 0, 7); pen.stroke();
  }
  pen.setLineDash([]);
}
