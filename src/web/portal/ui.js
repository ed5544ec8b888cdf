// The pieces that pages are made of. They are called as functions, so that tsc checks arguments.
import { hasStatus } from './api.js';
import { icon } from './icons.js';
import { h, html, useState } from './lib.js';
import { refresh } from './load.js';
import { ago } from './text.js';

/** @param {string[]} path */
export const href = (...path) => `#/${path.map(encodeURIComponent).join('/')}`;

/** @param {View} label @param {string[]} path */
export const link = (label, ...path) => html`<a href=${href(...path)}>${label}</a>`;

/** @param {View} text */
export const mono = (text) => text && html`<span class="mono">${text}</span>`;

/** @param {View} text */
export const muted = (text) => html`<span class="muted">${text}</span>`;

/** @param {string[]} texts */
export const chips = (texts) => texts.length > 0 &&
  html`<span class="chips">${texts.map((text) => html`<span>${text}</span>`)}</span>`;

/** @param {string} text with commands between backticks */
export const withCommands = (text) => text.split('`').map((part, i) => i % 2 ? mono(part) : part);

/** @param {string[]} all */
export const sentences = (all) => all.map((text) => html`<p>${withCommands(text)}</p>`);

/** @param {string | number} value */
export function time(value) {
  const date = new Date(value);
  return date.getTime() > 0 && html`<time title=${date.toString()}>${ago(date)}</time>`;
}

/** @param {string} state */
export function tone(state) {
  if (/^(running|up|active|enabled|healthy|done|ready|connected|successful)$/.test(state))
    return 'good';
  if (/^(failed|offline|lost|unreachable|dead|out of memory|exited \d+)$/.test(state)) return 'bad';
  return /ing$|^(paused|suspended|unhealthy|drained|stays|queued|shutting down)$/.test(state) ? 'warn' : 'idle';
}

/** @param {string} state @param {string} [kind] */
export const badge = (state, kind = tone(state)) =>
  html`<span class="badge ${kind}">${state}</span>`;

/** @param {string} label @param {() => unknown} click @param {'' | 'primary' | 'danger'} kind */
export const button = (label, click, kind = '') =>
  html`<button type="button" class=${kind} onClick=${() => click()}>${label}</button>`;

/** @param {IconName} name @param {string} label @param {() => unknown} click */
export const iconButton = (name, label, click) => html`
  <button type="button" class="plain" aria-label=${label} title=${label} onClick=${click}>
    ${icon(name)}
  </button>`;

/** @param {(value: string) => void} set @returns {(event: Event) => void} */
export const withValue = (set) => (event) =>
  set(/** @type {HTMLInputElement} */ (event.target).value);

/** @param {string} value @param {(value: string) => void} set */
export const filterBox = (value, set) => html`
  <input type="search" placeholder="Filter ( / )" aria-label="Filter" value=${value}
    onInput=${withValue(set)} />`;

/** @param {View} title @param {View} about @param {View[]} actions */
export const heading = (title, about, ...actions) => html`
  <header class="heading">
    <div><h1>${title}</h1><p class="muted">${about}</p></div>
    <div class="actions">${actions}</div>
  </header>`;

/** @param {View} title @param {View} body @param {View[]} actions */
export const card = (title, body, ...actions) => html`
  <section class="card">
    ${title && html`<header><h2>${title}</h2><div class="actions">${actions}</div></header>`}
    ${body}
  </section>`;

/** @param {Record<string, View>} entries empty ones are left out */
export const facts = (entries) => html`
  <dl>${Object.entries(entries).map(([name, value]) =>
    value ? html`<div><dt>${name}</dt><dd>${value}</dd></div>` : null)}</dl>`;

/** @param {[label: string, value: View, note?: View][]} all */
export const tiles = (...all) => html`
  <div class="tiles">${all.map(([label, value, note]) => html`
    <div class="card">${muted(label)}<strong>${value}</strong>${muted(note)}</div>`)}
  </div>`;

/**
 * @param {string} label @param {number} used @param {number} total
 * @param {(n: number) => string} format @param {string} [none] in place of a total of 0
 */
export function meter(label, used, total, format, none) {
  const percent = total ? Math.min(100, 100 * used / total) : 0;
  return html`
    <div class="meter">
      ${label && muted(label)}<span>${format(used)} ${
        muted(none && !total ? `(${none})` : `of ${format(total)}`)}</span>
      <div><i class=${percent > 90 ? 'warn' : ''} style=${{ width: `${percent}%` }} /></div>
    </div>`;
}

/** @param {'bad' | 'warn'} kind @param {View} title @param {View} text */
export const notice = (kind, title, text) => html`
  <div class="notice ${kind}" role="alert">
    ${icon('alert')}<p><strong>${title}</strong> ${text}</p>
  </div>`;

/** @param {IconName} name @param {string} title @param {View} text @param {View} [more] */
export const empty = (name, title, text, more) => html`
  <div class="empty">${icon(name)}<h3>${title}</h3><p class="muted">${text}</p>${more}</div>`;

/** @param {{text: string}} props */
function Command({ text }) {
  const [copied, setCopied] = useState('');
  const copy = () => navigator.clipboard.writeText(text).then(() => setCopied(text));
  return html`
    <div class="command">
      <code>${text}</code>${iconButton(copied === text ? 'check' : 'copy', 'Copy', copy)}
    </div>`;
}

/** @param {string} text */
export const command = (text) => h(Command, { text });

/** @param {Error} error */
function failure(error) {
  if (hasStatus(error, 403)) return empty('shield', 'Not allowed', error.message);
  if (hasStatus(error, 404, 410)) return empty('box', 'Not found', error.message);
  return empty('alert', 'Could not load this', error.message, button('Try again', refresh));
}

/**
 * Shows data, or that it is loading, out of date or unavailable.
 * @template T @param {Load<T>} load @param {(data: T) => View} show @returns {View}
 */
export function loaded({ data, error }, show) {
  if (data !== undefined)
    return [error && notice('warn', 'This may be out of date:', error.message), show(data)];
  return error ? failure(error)
    : html`<div class="loading" role="status" aria-label="Loading"><i /><i /><i /></div>`;
}
