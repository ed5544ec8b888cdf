// The problems that `triton status` lists, at the top of a page.
import { ADMIN } from './api.js';
import { html } from './lib.js';
import { useGet } from './load.js';
import { count } from './text.js';
import { mono, notice } from './ui.js';

const SHOWN_MAX = 5; // the others are folded

/** @param {Problem} problem */
function problemNotice({ severity, kind, name, account, text }) {
  const subject = [kind[0].toUpperCase() + kind.slice(1), [account, name].filter(Boolean).join('/')];
  return notice(severity === 'critical' ? 'bad' : 'warn', `${subject.join(' ').trim()}:`,
    text.split('`').map((part, i) => i % 2 ? mono(part) : part));
}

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
  /** @type {Load<{problems: Problem[]}>} */
  const { data } = useGet(`${ADMIN}/problems?own=1`);
  return problemList(data?.problems.map((p) => ({ ...p, account: '' })) ?? []);
}
