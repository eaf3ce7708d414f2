// Shows the URLs of services. The agent chooses them: serviceurl.URLs in Go.
import { read } from './api.js';
import { h } from './dom.js';
import { copyButton } from './parts.js';

// Users choose the names in a URL, so anything but a web address with a plain host stays text.
const linkable = /^https?:\/\/(\w[\w.-]*|\[[\da-f:]+\])(:\d+)?$/i;
// Browsers refuse these ports, which belong to other protocols.
const refusedPort = /:(1719|172[03]|2049|3659|4045|4190|506[01]|6000|6566|666[5-9]|6679|6697|10080)$/;

/** @param {string} url */
export function urlLink(url) {
  return linkable.test(url) && !refusedPort.test(url)
    ? h('a', { href: url, class: 'external', target: '_blank', rel: 'noopener noreferrer' }, url)
    : url;
}

/** @param {string} url */
export function copyableURL(url) {
  return h('span', { class: 'copyable' }, h('code', {}, urlLink(url)), copyButton(url));
}

/**
 * Returns the URLs of each service of the agent's datacenter, from one request.
 * @returns {Map<string, {URL?: string, ByAddress?: string}>}
 */
export function bestURLs() {
  return new Map(Object.entries(read('/v1/agent/urls', { links: '' }, 10, 2).value || {}));
}
