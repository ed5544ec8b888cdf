// Snapshots of volumes, on the page Volumes.
import { actionButton, deleteButton } from '../action.js';
import { ADMIN, DOCKER, get, post, remove, segment } from '../api.js';
import { useGet } from '../load.js';
import { loadedTable } from '../table.js';
import { bytes, lines, sh } from '../text.js';
import { card, empty, time } from '../ui.js';

const POLL_MS = 500;

/** @param {string} volume @returns {Action} */
export const snapshotAction = (volume) => ({
  title: `Take a snapshot of ${volume}`,
  text: 'Instances that write to it pause while it is cloned.',
  fields: [{ name: 'name', label: 'Label', placeholder: 'Automatic' }],
  command: (v) => sh`triton volume snapshot ${volume} ${lines(v.name)}`,
  async run(v, progress) {
    const path = `${ADMIN}/volumes/${segment(volume)}/snapshot`;
    let plan = await post(`${path}?${new URLSearchParams(v)}`);
    const { name } = plan;
    while (plan.pending) {
      if (plan.bytes_total) progress(`${bytes(plan.bytes_done)} of ${bytes(plan.bytes_total)}`);
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
      plan = await get(`${path}?${new URLSearchParams({ name })}`);
    }
    if (plan.error) throw new Error(plan.error);
  },
});

/** @param {string} from VOLUME@LABEL */
const snapshotButtons = (from) => [
  actionButton('Restore', {
    title: `Restore ${from}`,
    fields: [{ name: 'name', label: 'New volume', required: true }],
    command: (v) => sh`docker volume create -o from=${from} ${v.name || 'NAME'}`,
    run: (v) => post(`${DOCKER}/volumes/create`, { Name: v.name, DriverOpts: { from } }),
  }),
  deleteButton(`snapshot ${from}`, 'The volume does not change.',
    sh`triton volume remove-snapshot ${from}`, () => remove(`${ADMIN}/snapshots/${segment(from)}`)),
];

export function VolumeSnapshots() {
  /** @type {Load<{volume: string, name: string, created: string, size: number, added: number}[]>} */
  const snapshots = useGet(`${ADMIN}/snapshots`);
  return card('Snapshots', loadedTable(snapshots, {
    columns: [
      ['Name', (s) => `${s.volume}@${s.name}`],
      ['>Size', (s) => s.size, (s) => bytes(s.size)],
      ['>Added', (s) => s.added, (s) => bytes(s.added)],
      ['Taken', (s) => Date.parse(s.created), (s) => time(s.created)],
    ],
    actions: (s) => snapshotButtons(`${s.volume}@${s.name}`),
    empty: empty('layers', 'No snapshots', 'They are kept in the object store and outlive a node.'),
  }));
}
