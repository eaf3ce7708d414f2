// Quotes names for commands that an operator may paste. This is a port of
// internal/text/plain/shell.go, which gives the reasons. A browser test compares the two.

/** @param {string} text */
function octal(text) {
  const bytes = [...new TextEncoder().encode(text)];
  return bytes.map((b) => `\\${b.toString(8).padStart(3, '0')}`).join('');
}

/**
 * @param {string} word
 * @returns {string}
 */
export function shell(word) {
  if (/^[\w./-]+$/.test(word)) {
    return word;
  }
  if (word.endsWith('\n')) {
    const rest = word.replace(/\n+$/, '');
    return `${shell(rest)}$'${'\\n'.repeat(word.length - rest.length)}'`;
  }
  if (/[^\p{L}\p{M}\p{N}\p{P}\p{S} ]|[`\\]| {2}/u.test(word)) {
    const format = word.replaceAll('\0', '\\0').replace(/^\P{L}|[^\p{L}\w./-]/gu, octal);
    return `"$(printf '${format}')"`;
  }
  return `'${word.replaceAll('\'', '\'\\\'\'')}'`;
}

/** @param {string} word the first argument after a command's flags */
export const operand = (word) => (word.startsWith('-') ? '-- ' : '') + shell(word);
