// A project's last operation, and the rollbacks and restores that its page begins.
import { actionButton } from '../action.js';
import { ADMIN, get, post, segment } from '../api.js';
import { follow } from '../follow.js';
import { html } from '../lib.js';
import { table } from '../table.js';
import { sh } from '../text.js';
import { badge, card, command, notice, sentences, time } from '../ui.js';

/**
 * @typedef {{name: string, action: string, state: string, message: string}} Step
 * @typedef {{number: number, kind: string, phase: string, author: string, began: string,
 *   ended?: string, activity: string, error: string, release: number, snapshot: string,
 *   warnings: string[], steps: Step[], log: {kind: string, text: string}[]}} Operation
 */

/** What its failed tasks have printed last. @param {Operation} op */
const outputOf = (op) => op.log.filter((l) => l.kind === 'output').map((l) => l.text.trim());

/** @param {Operation} op */
const phaseOf = (op) => op.phase === 'gone-back' ? 'failed, and went back' : op.phase.replace('-', ' ');

/** @param {string} project @param {Operation} op */
export const operationCard = (project, op) => card(`Operation ${op.number}: ${op.kind}`, [
  html`<p>${badge(phaseOf(op), op.ended ? 'bad' : 'warn')} Begun by ${op.author}
    ${' '}${time(op.began)}. ${op.activity}</p>`,
  op.error && notice('bad', '', op.error),
  table({
    rows: op.steps.filter((s) => op.phase !== 'gone-back' || s.state === 'failed'),
    columns: [
      ['Step', (s) => s.name],
      ['Action', (s) => s.action],
      ['State', (s) => s.state, (s) => badge(s.state, s.state === 'waiting' ? 'idle' : undefined)],
      ['Detail', (s) => s.message],
    ],
  }),
  outputOf(op).length > 0 && html`<pre class="output" tabindex="0">${outputOf(op).join('\n')}</pre>`,
  !op.ended && command(sh`triton project cancel ${project}`),
]);

/**
 * The data center refuses it if the plan is no longer the one that was shown.
 * @param {string} project @param {Values} query @returns {Pick<Action, 'plan' | 'run' | 'result'>}
 */
function returning(project, query) {
  const base = `${ADMIN}/projects/${segment(project)}`;
  const path = `${base}/return?${new URLSearchParams(query)}`;
  return {
    plan: async () => (await get(path)).plan,
    async run({ plan }, progress) {
      const own = `${base}/operations/${(await post(path, { plan })).number}`;
      const op = await follow(own, (/** @type {Operation} */ it) => !it.ended &&
        [phaseOf(it), it.activity || it.log.findLast((l) => l.kind === 'news')?.text]
          .filter(Boolean).join(': '), progress);
      // Otherwise the next `triton deploy --rollback` would only report this one.
      if (op.kind === 'rollback') await post(own, { watched: true }).catch(() => {});
      if (op.phase !== 'done') throw new Error([op.error, ...outputOf(op)].join('\n'));
      return [
        op.kind === 'rollback' ? `${project} runs release ${op.release}.`
          : `${project} is back at ${query.snapshot}, and runs release ${op.release}.`,
        ...op.kind === 'restore' && op.snapshot ? [`To undo this, restore ${op.snapshot}.`] : [],
        ...op.warnings,
      ];
    },
    result: sentences,
  };
}

/** @param {string} project @param {number} release */
export const rollbackButton = (project, release) => actionButton('Roll back', {
  title: `Roll back ${project} to release ${release}`,
  verb: 'Roll back',
  needs: 'createservice',
  command: () => sh`triton deploy --rollback --to ${String(release)} -p ${project}`,
  ...returning(project, { release: String(release) }),
});

/** @param {string} project @param {string} snapshot */
export const restoreButton = (project, snapshot) => actionButton('Restore', {
  title: `Restore ${project} to ${snapshot}`,
  danger: true,
  command: () => sh`triton project restore ${project} ${snapshot}`,
  ...returning(project, { snapshot }),
});
