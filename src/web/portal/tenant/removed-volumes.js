// Removed volumes whose files can still be brought back, on the page Volumes.
import { actionButton } from '../action.js';
import { ADMIN, post, remove } from '../api.js';
import { followRestore } from '../follow.js';
import { useGet } from '../load.js';
import { table } from '../table.js';
import { bytes, flags, lines, sh } from '../text.js';
import { badge, card, time } from '../ui.js';

/**
 * @typedef {{id: string, name: string, node: string, reason: string, state: string,
 *   removed: string, expires?: string, size: number}} Removed
 */

const REMOVED = `${ADMIN}/removed-volumes`;

/** @param {Removed} it */
const shortId = (it) => it.id.slice(0, 12);

/** @param {Removed} it @returns {Action} */
const undeleteAction = (it) => ({
  title: `Undelete volume ${it.name}`,
  text: `It comes back on node ${it.node}, with its options and labels.`,
  fields: [
    { name: 'to', label: 'New name', placeholder: it.name },
    { name: 'replace', label: 'Put it in place of the present volume of that name', type: 'checkbox' },
  ],
  command: (v) => sh`triton volume undelete ${shortId(it)}
    ${flags({ to: lines(v.to), replace: !!v.replace })}`,
  needs: 'createvolume',
  async run(v, progress) {
    const query = new URLSearchParams({ to: v.to ?? '', replace: v.replace ? '1' : '0' });
    for (const { volume } of await post(`${REMOVED}/${it.id}/undelete?${query}`))
      await followRestore(volume, progress);
  },
});

/** @param {Removed} it @returns {Action} */
const purgeAction = (it) => ({
  title: `Purge volume ${it.name}`,
  text: 'Its files are lost.',
  danger: true,
  needs: 'purgevolume',
  command: () => sh`triton volume purge ${shortId(it)}`,
  run: () => remove(`${REMOVED}/${it.id}`),
});

export function RemovedVolumes() {
  /** @type {Load<Removed[]>} */
  const removed = useGet(REMOVED);
  const rows = removed.data ?? [];
  return rows.length > 0 && card('Removed volumes', table({
    rows,
    columns: [
      ['Name', (it) => it.name],
      ['State', (it) => it.state, (it) => badge(it.state)],
      ['Node', (it) => it.node],
      ['Reason', (it) => it.reason],
      ['>Size', (it) => it.size, (it) => it.size >= 0 && bytes(it.size)],
      ['Removed', (it) => Date.parse(it.removed), (it) => time(it.removed)],
      ['Expires', (it) => Date.parse(it.expires ?? ''), (it) => it.expires && time(it.expires)],
    ],
    actions: (it) => [
      actionButton('Undelete', undeleteAction(it)),
      actionButton('Purge', purgeAction(it)),
    ],
  }));
}
