// An expression for layout_test.go: it lists what a user cannot read or reach on the present
// screen, or in the open dialog.
(() => {
  const scope = document.querySelector('dialog[open]') || document.body;

  /** @param {Element} element */
  const describe = (element) => `<${element.localName}> ${element.textContent?.slice(0, 50)}`;

  /**
   * Returns the box that cuts off or scrolls away a part of an element's own text, if any.
   * @param {Element} element
   * @param {DOMRect} text
   */
  function cutBy(element, text) {
    for (let box = /** @type {Element | null} */ (element); box; box = box.parentElement) {
      const style = getComputedStyle(box);
      // An ellipsis says that there is more.
      if (style.textOverflow === 'ellipsis' && !element.matches('button')) {
        return null;
      }
      const bounds = box.getBoundingClientRect();
      const confines = style.overflowX !== 'visible' || box.matches('body, aside, form, td, th, li');
      if (confines && (text.right > bounds.right + 1 || text.left < bounds.left - 1)) {
        return box;
      }
      if (style.position === 'fixed') {
        return text.right > innerWidth || text.left < 0 ? box : null;
      }
    }
    return null;
  }

  /** @param {HTMLInputElement} field */
  function placeholderFits(field) {
    const style = getComputedStyle(field);
    const pen = /** @type {CanvasRenderingContext2D} */ (
      document.createElement('canvas').getContext('2d')
    );
    pen.font = `${style.fontSize} ${style.fontFamily}`;
    const clearButton = field.type === 'search' ? 16 : 0;
    const padding = parseFloat(style.paddingLeft) + parseFloat(style.paddingRight);
    return pen.measureText(field.placeholder).width <= field.clientWidth - padding - clearButton;
  }

  const faults = [];
  if (document.documentElement.scrollWidth > innerWidth) {
    faults.push(`the page is ${document.documentElement.scrollWidth} pixels wide`);
  }
  for (const box of [scope, ...scope.querySelectorAll('.table')]) {
    if (box.scrollWidth > box.clientWidth + 1) {
      faults.push(`scrolls sideways: ${describe(box)}`);
    }
  }
  const texts = document.createTreeWalker(scope, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const element = /** @type {Element} */ (texts.currentNode.parentElement);
    const range = document.createRange();
    range.selectNode(texts.currentNode);
    const text = range.getBoundingClientRect();
    const forScreenReaders = text.left < -500;
    if (!text.width || forScreenReaders) {
      continue;
    }
    const box = cutBy(element, text);
    if (box) {
      faults.push(`${describe(element)} reaches out of <${box.localName}>`);
    }
    if (element.matches('time, #nav a, .act') && range.getClientRects().length > 1) {
      faults.push(`${describe(element)} is broken into lines`);
    }
  }
  for (const field of scope.querySelectorAll('input')) {
    if (field.clientWidth && !placeholderFits(field)) {
      faults.push(`the placeholder "${field.placeholder}" is cut`);
    }
  }
  return [...new Set(faults)].join('\n');
})();
