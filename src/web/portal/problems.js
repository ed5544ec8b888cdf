// The problems and losses that `triton status` lists, at the top of a page.
import { ADMIN } from './api.js';
import { html } from './lib.js';
import { useGet } from './load.js';
import { count } from './text.js';
import { notice, time, withCommands } from './ui.js';

const SHOWN_MAX = 5; // the others are folded

/** @param {Problem | Loss} it */
function subjectOf({ kind, name, account }) {
  const words = [kind[0].toUpperCase() + kind.slice(1), [account, name].filter(Boolean).join('/')];
  return `${words.join(' ').trim()}:`;
}

/** @param {Problem} p */
const problemNotice = (p) =>
  notice(p.severity === 'critical' ? 'bad' : 'warn', subjectOf(p), withCommands(p.text));

/** @param {Loss} loss */
const lossLine = (loss) => html`
  <li><strong>${subjectOf(loss)}</strong> ${withCommands(loss.text)}${' '}
    <span class="muted">${time(loss.time)}</span></li>`;

/** @param {Loss[]} [all] the newest first */
export const lossList = (all = []) => all.length > 0 && html`
  <details class="losses" open=${all.length <= SHOWN_MAX}>
    <summary>Losses of the last week (${all.length})</summary>
    <ul>${all.map(lossLine)}</ul>
  </details>`;

/** @param {Problem[]} all the worst first */
export const problemList = (all) => [
  all.slice(0, SHOWN_MAX).map(problemNotice),
  all.length > SHOWN_MAX && html`
    <details class="problems">
      <summary>${count(all.length - SHOWN_MAX, 'more problem')}</summary>
      ${all.slice(SHOWN_MAX).map(problemNotice)}
    </details>`,
];

export function OwnProblems() {
  /** @type {Load<{problems: Problem[], losses?: Loss[]}>} */
  const { data } = useGet(`${ADMIN}/problems?own=1`);
  return [
    problemList(data?.problems.map((p) => ({ ...p, account: '' })) ?? []),
    lossList(data?.losses?.map((loss) => ({ ...loss, account: '' }))),
  ];
}
