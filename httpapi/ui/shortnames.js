// Leaves out of the map's names the domain that they share.

/**
 * Returns each name without the most common domain, if several names have that.
 * A name stays whole if it would look like another.
 * @param {string[]} list
 * @returns {Map<string, string>}
 */
export function shortNames(list) {
  const names = new Set(list);
  const counts = new Map();
  for (const name of names) {
    const [suffix] = name.match(/\..*[a-z]$/i) || []; // an IP address has none
    counts.set(suffix, (counts.get(suffix) || 0) + 1);
  }
  const shared = [...counts].filter(([suffix, count]) => suffix && count > 1);
  const [domain] = shared.sort((a, b) => b[1] - a[1])[0] || [];
  const shown = new Map();
  for (const name of names) {
    const short = domain && name.endsWith(domain) ? name.slice(0, -domain.length) : name;
    shown.set(name, names.has(short) ? name : short);
  }
  return shown;
}
