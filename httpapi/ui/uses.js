// What to paste into other programs so that they use a service. The agent writes the snippets.
import { keep } from './address.js';
import { h } from './dom.js';
import { fleet } from './fleet.js';
import { answerOf, copyButton, nothing, section } from './parts.js';
import { reachOf } from './reach.js';

/** @typedef {{Program: string, Text?: string, Note: string}} Snippet reach.Snippet in Go */

/**
 * @param {string} service
 * @param {string} dc
 * @param {string | null} program the tab that the user has chosen
 */
export function useIt(service, dc, program) {
  const answer = reachOf(service, dc);
  return section('Use it', answerOf(answer, (/** @type {{Snippets?: Snippet[]}} */ report) => {
    const all = report.Snippets || [];
    const chosen = all.find((snippet) => snippet.Program === program) || all[0];
    if (!chosen) {
      return nothing('There is nothing to call.');
    }
    const tabs = all.map((snippet) => h('button', {
      role: 'tab',
      'aria-selected': String(snippet === chosen),
      onclick: () => keep(`services/${encodeURIComponent(service)}`, { use: snippet.Program }),
    }, snippet.Program));
    const place = chosen.Text && chosen.Program !== 'Compose'
      && ` The addresses work on ${fleet.agent}, or in its Docker network if that is a container.`;
    return [
      h('div', { class: 'tabs', role: 'tablist' }, tabs),
      chosen.Text && h('div', { class: 'snippet' }, h('pre', {}, chosen.Text), copyButton(chosen.Text)),
      h('p', { class: 'snippet-note' }, chosen.Note, place),
    ];
  }));
}
