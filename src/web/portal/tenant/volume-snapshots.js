// Snapshots of volumes, on the page Volumes.
import { actionButton, deleteButton } from '../action.js';
import { ADMIN, DOCKER, get, post, refuseTaken, remove, segment } from '../api.js';
import { copied, follow, followRestore } from '../follow.js';
import { useGet } from '../load.js';
import { loadedTable } from '../table.js';
import { bytes, lines, sh } from '../text.js';
import { card, empty, sentences, time } from '../ui.js';

const TREE = 'triton-binds'; // which has a part for each project

/** @param {string} name @param {Values} options */
export async function createVolume(name, options) {
  await refuseTaken(`Volume ${name}`, `${DOCKER}/volumes/${segment(name)}`);
  await post(`${DOCKER}/volumes/create`, { Name: name, DriverOpts: options });
}

/** @param {string} volume @returns {Action} */
export const snapshotAction = (volume) => ({
  title: `Take a snapshot of ${volume}`,
  needs: 'createvolumesnapshot',
  text: 'Instances that write to it pause while it is cloned.',
  fields: [{ name: 'name', label: 'Label', placeholder: 'Automatic' }],
  command: (v) => sh`triton volume snapshot ${volume} ${lines(v.name)}`,
  async run(v, progress) {
    const path = `${ADMIN}/volumes/${segment(volume)}/snapshot`;
    const { name } = await post(`${path}?${new URLSearchParams(v)}`);
    const plan = await follow(`${path}?${new URLSearchParams({ name })}`,
      (/** @type {Transfer & {pending: boolean}} */ it) =>
        it.pending && (it.bytes_total ? copied(it) : 'Preparing'), progress);
    if (plan.error) throw new Error(plan.error);
  },
});

/** @param {string} volume @param {string} snapshot @returns {Action} */
const restoreAction = (volume, snapshot) => ({
  title: `Restore ${volume}@${snapshot}`,
  text: 'The volume goes back to it, and its instances restart. The files that it has now become ' +
    'a removed volume.',
  warning: volume === TREE ? 'This takes the bound data of all your projects back.' : '',
  danger: true,
  command: () => sh`triton volume restore ${volume} ${snapshot}`,
  async run(_, progress) {
    const path = `${ADMIN}/volumes/${segment(volume)}`, query = new URLSearchParams({ snapshot });
    /** @type {{volume: string}[]} */
    const parts = volume === TREE ? await get(`${path}/parts?${query}`) : [];
    const said = [`${volume} is back at ${snapshot}.`];
    await post(`${path}/restore?${query}`);
    for (const it of [{ volume }, ...parts]) said.push(...await followRestore(it.volume, progress));
    return said;
  },
  result: sentences,
});

/** @param {string} volume @param {string} label */
const snapshotButtons = (volume, label, from = `${volume}@${label}`) => [
  actionButton('Restore', restoreAction(volume, label)),
  actionButton('Copy', {
    title: `Copy ${from} to a new volume`,
    needs: 'createvolume',
    fields: [{ name: 'name', label: 'New volume', required: true }],
    command: (v) => sh`docker volume create -o from=${from} ${v.name || 'NAME'}`,
    run: (v) => createVolume(v.name, { from }),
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
    actions: (s) => snapshotButtons(s.volume, s.name),
    empty: empty('layers', 'No snapshots', 'They are kept in the object store and outlive a node.'),
  }));
}
