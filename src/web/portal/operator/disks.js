// A node's disks: the health of its RAID and file system, and a bare machine's drives.
import { actionButton } from '../action.js';
import { ADMIN, get, post } from '../api.js';
import { h } from '../lib.js';
import { useLoad } from '../load.js';
import { table } from '../table.js';
import { bytes, flags, sh } from '../text.js';
import { badge, card, loaded, mono } from '../ui.js';

const SCAN_MS = 60_000; // a scan reads every disk, and so wakes it

/** @param {NodeStatus} node @param {MachineDisk} disk */
const replaceButton = (node, disk) => actionButton('Use', {
  title: `Use ${disk.id} for the mirror of ${node.name}`,
  text: 'It takes the place of the missing half.',
  danger: disk.use !== 'blank',
  fields: [{ name: 'force', label: 'Destroy the data on it', type: 'checkbox' }],
  command: (v) => sh`triton node disk replace ${node.name} ${disk.id} ${flags({ force: !!v.force })}`,
  run: (v) => post(`${ADMIN}/nodes/${node.id}/disks/replace`, { disk: disk.id, erase: !!v.force }),
});

/** @param {{node: NodeStatus}} props */
function Drives({ node }) {
  /** @type {Load<{disks: MachineDisk[]}>} */
  const list = useLoad(() => get(`${ADMIN}/nodes/${node.id}/disks`),
    `${node.id} ${node.disks?.raid}`, SCAN_MS);
  return loaded(list, ({ disks }) => table({
    rows: disks,
    columns: [
      ['Disk', (d) => d.id, (d) => mono(d.id)],
      ['Use', (d) => d.use, (d) => badge(d.use)],
      ['Model', (d) => d.model],
      ['>Size', (d) => d.bytes, (d) => bytes(d.bytes)],
    ],
    actions: (d) => node.disks?.raid === 'degraded' && d.use !== 'active' && replaceButton(node, d),
  }));
}

/** @param {NodeStatus} node */
export function disksCard(node) {
  const members = node.disks?.members ?? [];
  if (node.os.startsWith('triton system') && !node.stale)
    return card('Disks', h(Drives, { node }));
  return members.length > 0 && card('RAID', table({
    rows: members,
    columns: [['Disk', (m) => m.disk], ['State', (m) => m.state, (m) => badge(m.state)]],
  }));
}
