// One ship of the harbour. Its shape says how the instance is, before its colour does.
import { resting } from './fleet.js';

export function shipColours(colour) {
  const c = Object.fromEntries(['warn', 'out', 'drained', 'moored', 'water', 'quay', 'text', 'muted', 'surface', 'ship'].map((name) => [name, colour(name)]));
  return { ...c, ok: c.moored, lost: c.out, starting: c.drained, stopping: c.drained };
}

/**
 * Takes the middle out of a name that does not fit: names often differ only at their end.
 * A canvas would squeeze it until nobody can read it, so only a little of that is left to it.
 * @param {CanvasRenderingContext2D} pen
 * @param {string} name
 * @param {number} width
 */
export function shortened(pen, name, width) {
  const letters = [...name];
  let text = name;
  let half = Math.min(40, letters.length >> 1);
  while (half > 0 && pen.measureText(text).width > width * 1.15) {
    text = `${letters.slice(0, half).join('')}…${letters.slice(-half).join('')}`;
    half--;
  }
  return text;
}

export function ship(pen, p, size, c, i, font) {
  const s = size.w, { x, y } = p;
  if (s > 100) { // room for a name
    pen.fillStyle = c.ship; pen.beginPath(); pen.roundRect(x, y, size.w, size.h, 5); pen.fill();
    pen.fillStyle = c.text; pen.textAlign = 'left'; pen.font = `12.5px ${font}`; pen.fillText(shortened(pen, p.name, size.w - 32), x + 25, y + 17, size.w - 32);
    ship(pen, { x: x + 8, y: y + 7.5 }, { w: 10, h: 10 }, c, i, font);
    return;
  }
  const loud = i.status === 'out', radius = s > 9 ? 3 : 1.5;
  pen.fillStyle = pen.strokeStyle = c[i.status];
  if (s < 7) { // a dot
    const grow = loud ? 1 : 0;
    pen.fillRect(x - grow, y - grow, s + 2 * grow, s + 2 * grow);
    return;
  }
  const square = (inset) => { pen.beginPath(); pen.roundRect(x + inset, y + inset, s - 2 * inset, s - 2 * inset, radius); };
  if (i.status === 'lost' || resting.includes(i.status)) {
    pen.lineWidth = s > 11 ? 1.8 : 1.3; square(1); pen.stroke();
  } else if (loud) {
    const m = s * 0.29;
    square(-1); pen.fill();
    pen.strokeStyle = c.surface; pen.lineWidth = s > 11 ? 2 : 1.4;
    pen.beginPath(); pen.moveTo(x + m, y + m); pen.lineTo(x + s - m, y + s - m); pen.moveTo(x + s - m, y + m); pen.lineTo(x + m, y + s - m); pen.stroke();
  } else if (i.status === 'warn') {
    pen.beginPath(); pen.moveTo(x, y); pen.lineTo(x + s, y + s); pen.lineTo(x, y + s); pen.closePath(); pen.fill();
    pen.lineWidth = 1.5; square(0.75); pen.stroke();
  } else {
    square(0); pen.fill();
  }
}
