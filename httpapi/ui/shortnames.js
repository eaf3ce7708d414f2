// Leaves out of the map's names the domain that they share.

/**
 * Returns each name without the most common domain, if several names have that.
 * A name stays whole if it would look like another.
 * @param {string[]} list
 * @returns {Map<string, string>}
 */
export function shortNames(list) {
  const names = new Set(list);
  const dotted = [...names].filter((name) => /^[^.]+\..*[a-z]$/i.test(name));
  const groups = [...Map.groupBy(dotted, (name) => name.slice(name.indexOf('.')))];
  const [common, holders] = groups.sort((a, b) => b[1].length - a[1].length)[0] || ['', []];
  const domain = holders.length > 1 ? common : '';
  const shown = new Map();
  for (const name of names) {
    const short = domain && name.endsWith(domain) ? name.slice(0, -domain.length) : name;
    shown.set(name, names.has(short) ? name : short);
  }
  return shown;
}
