// Elements, and how a screen that is drawn again changes only what differs: focus, selection and scroll position stay.

// h makes an element. Everything from outside goes in as text or as an attribute, never as HTML.
export function h(tag, props, ...children) {
  const e = document.createElement(tag);
  e.handlers = {};
  if (tag === 'button') e.type = tag; // otherwise it sends its form
  for (const [name, value] of Object.entries(props || {})) {
    if (value === undefined || value === null || value === false) continue;
    if (name.startsWith('on')) e[name] = e.handlers[name] = value;
    else if (name === 'key') e.key = value;
    else if (name === 'style') Object.assign(e.style, value);
    else if (name === 'value') e.value = e.initial = value;
    else e.setAttribute(name, value === true ? '' : value);
  }
  e.append(...children.flat(9).filter((c) => c !== null && c !== undefined && c !== false && c !== ''));
  return e;
}

// part makes e an element that draws itself. When e comes onto the screen, mount(e) fills it and returns a function that draws a
// state. When the screen is drawn again, e stays and only gets its new state.
export function part(e, state, mount) {
  e.mount = mount;
  e.state = state;
  fresh.push(e);
  return e;
}
let fresh = []; // parts that have not been mounted

// show makes the children of parent look like the given ones.
export function show(parent, ...children) {
  const focused = document.activeElement;
  morphChildren(parent, h('div', {}, children));
  if (focused !== document.activeElement && focused?.isConnected) focused.focus({ preventScroll: true }); // a moved element loses it
  const parts = fresh.filter((e) => e.isConnected);
  fresh = [];
  for (const e of parts) {
    e.draw = e.mount(e);
    e.draw(e.state);
  }
}

function morphChildren(old, next) {
  const keyed = new Map();
  for (const c of old.childNodes) if (c.key !== undefined) keyed.set(c.key, c);
  let at = old.firstChild;
  for (const want of [...next.childNodes]) {
    const have = want.key !== undefined ? keyed.get(want.key) : at && at.key === undefined ? at : null;
    if (!have) {
      old.insertBefore(want, at);
      continue;
    }
    if (have === at) at = at.nextSibling;
    else old.insertBefore(have, at);
    morph(have, want);
  }
  while (at) {
    const after = at.nextSibling;
    at.remove();
    at = after;
  }
}

function morph(old, next) {
  if (old.nodeName !== next.nodeName || old.mount !== next.mount) {
    old.replaceWith(next);
  } else if (old.nodeType === Node.TEXT_NODE) {
    if (old.data !== next.data) old.data = next.data;
  } else if (old.mount) {
    old.state = next.state;
    old.draw(next.state);
  } else {
    morphAttributes(old, next);
    morphChildren(old, next);
  }
}

function morphAttributes(old, next) {
  if (old.nodeName === 'DETAILS') next.open = old.open; // the user decides that
  for (const { name } of [...old.attributes]) if (name !== 'style' && !next.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of next.attributes) if (name !== 'style' && old.getAttribute(name) !== value) old.setAttribute(name, value);
  if (old.style.cssText !== next.style.cssText) old.style.cssText = next.style.cssText;
  for (const name of Object.keys({ ...old.handlers, ...next.handlers })) old[name] = next.handlers?.[name] || null;
  old.handlers = next.handlers;
  if (next.initial !== old.initial) { // otherwise what the user typed stays
    old.initial = next.initial;
    if (old !== document.activeElement) old.value = next.initial;
  }
}
