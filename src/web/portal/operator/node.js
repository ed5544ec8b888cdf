// One node: its capacity, instances and maintenance.
import { actionButton } from '../action.js';
import { ADMIN, get, post, upload } from '../api.js';
import { follow } from '../follow.js';
import { h, html } from '../lib.js';
import { useGet } from '../load.js';
import { problemList } from '../problems.js';
import { table } from '../table.js';
import { bytes, number, sh, shortId } from '../text.js';
import {
  badge, card, chips, empty, facts, heading, link, loaded, meter, mono, muted, time,
} from '../ui.js';
import { disksCard } from './disks.js';
import { StillThere, drainButton, pathOf, removeButton } from './drain.js';

const POLL_MS = 2000;
const RETURN_MINUTES = 30;

/** @param {NodeStatus | undefined} node @param {Placement} p */
export const stateOn = (node, p) =>
  node?.state === 'up' ? p.state : 'offline';

/** @param {Status} status @param {NodeStatus} node */
export const nodeBadges = (status, node) => [
  status.quorum && node.server === status.state.leader_server && badge('leader', 'info'),
  node.role !== 'manager' && badge(node.role),
  node.group && badge(`group ${node.group}`),
  node.availability === 'drain' && badge(node.containers ? 'drained, not empty' : 'drained', 'warn'),
  badge(node.planned ?? node.state),
];

/** @param {NodeStatus} n */
export const capacity = (n) => html`
  <div class="meters">
    ${meter('CPUs reserved', n.cpu_given_nano / 1e9, n.cpus, number)}
    ${meter('Memory reserved', n.memory_given, n.memory, bytes)}
    ${n.stale ? muted(`Usage unknown: ${n.problem?.replace(`${n.id}: `, '') ?? 'no report'}.`) : [
      meter('Memory used', n.memory - n.memory_free, n.memory, bytes),
      meter('Disk used', n.disk - n.disk_free, n.disk, bytes)]}
  </div>`;

/** @param {Session} session @param {Status} status @param {Placement[]} all */
export function placementTable(session, status, all) {
  const nodes = new Map(status.nodes.map((n) => [n.id, n]));
  return table({
    rows: all.map((p) => ({ ...p, state: stateOn(nodes.get(p.node), p) }))
      .sort((a, b) => a.account.localeCompare(b.account) || a.name.localeCompare(b.name)),
    columns: [
      ['Instance', (p) => p.name,
        (p) => p.account === session.account ? link(p.name, 'instances', p.id) : p.name],
      ['State', (p) => p.state, (p) => badge(p.state)],
      ['Account', (p) => p.account],
      ['Node', (p) => nodes.get(p.node)?.name],
      ['Package', (p) => p.package],
      ['>Memory', (p) => p.memory, (p) => bytes(p.memory)],
    ],
    empty: empty('box', 'No instances', 'Those of all accounts appear here.'),
  });
}

/** @param {NodeStatus} node @param {File} file @param {Progress} progress */
async function upgrade(node, file, progress) {
  const path = `${pathOf(node)}/system`;
  const before = await get(path);
  await upload(path, file, progress);
  progress(`Waiting for ${node.name} to reboot…`);
  for (const deadline = Date.now() + RETURN_MINUTES * 60_000; Date.now() < deadline;) {
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    const now = await get(path).catch(() => before);
    if (now.trial || now.boot_id === before.boot_id) continue;
    if (now.slot !== before.slot) return;
    throw new Error(`the new system did not come up; ${node.name} fell back to ${now.version}`);
  }
  throw new Error(`${node.name} is not back after ${RETURN_MINUTES} minutes; see its console`);
}

/** @param {NodeStatus} node @param {string} verb @param {string} wanted @param {Progress} progress */
async function changeRole(node, verb, wanted, progress) {
  const { asked } = await post(`${pathOf(node)}/${verb}`);
  if (asked && wanted === 'worker')
    throw new Error(`${node.name} becomes a worker, and stops serving this page; sign in at a manager`);
  const { role } = await follow(pathOf(node), (/** @type {{role: string, node: Values}} */ it) =>
    it.role !== wanted && it.node.state !== 'lost' && `${node.name} is ${it.role}`, progress);
  if (role !== wanted)
    throw new Error(`${node.name} does not respond, and is still ${role}; it goes on when it is back`);
}

/** @param {NodeStatus} node */
const systemButtons = (node) => [
  actionButton('Upgrade', {
    title: `Upgrade ${node.name}`,
    text: 'For nodes that run triton’s system image. It reboots, and falls back if that fails.',
    fields: [{ name: 'file', label: 'System image', type: 'file', required: true }],
    command: (v) => sh`triton node upgrade ${node.name} ${v.file || 'triton-system.img'}`,
    run: (_, progress, file) => upgrade(node, file, progress),
  }),
  node.os.startsWith('triton system') && actionButton('Reboot', {
    title: `Reboot ${node.name}`,
    text: 'Its containers stop first.',
    command: () => sh`triton node reboot ${node.name}`,
    run: () => post(`${pathOf(node)}/reboot`),
    result: () => html`<p>Node ${node.name} stops its containers and reboots.</p>`,
  }),
];

/** @param {NodeStatus} node */
const nodeButtons = (node) => [
  node.availability === 'drain' ? actionButton('Activate', {
    title: `Activate ${node.name}`,
    text: 'It takes new containers again.',
    command: () => sh`triton node activate ${node.name}`,
    run: () => post(pathOf(node), { availability: 'active' }),
  }) : drainButton(node),
  ['manager', 'promoting'].includes(node.role) ? actionButton('Demote', {
    title: `Make ${node.name} a worker`,
    text: 'It wipes the keys, and serves neither the APIs nor the portal. '
      + 'Afterwards, replace the keys with triton datacenter rotate.',
    command: () => sh`triton node demote ${node.name}`,
    run: (_, progress) => changeRole(node, 'demote', 'worker', progress),
  }) : actionButton('Promote', {
    title: `Make ${node.name} a manager`,
    text: 'It gets the keys of the CA and of all secrets, and may vote.',
    command: () => sh`triton node promote ${node.name}`,
    run: (_, progress) => changeRole(node, 'promote', 'manager', progress),
  }),
  actionButton('Label', {
    title: `Label ${node.name}`,
    fields: [{ name: 'key', label: 'Key', half: true, required: true },
      { name: 'value', label: 'Value', half: true, placeholder: 'Empty removes the label' }],
    command: (v) =>
      sh`triton node label ${node.name} ${(v.key || 'KEY') + (v.value && `=${v.value}`)}`,
    run: (v) =>
      post(pathOf(node), v.value ? { labels: { [v.key]: v.value } } : { labels_rm: [v.key] }),
  }),
  systemButtons(node),
  removeButton(node),
];

/** @param {{id: string, session: Session, status: Status, placements: Load<Placement[]>}} props */
export function NodePage({ id, session, status, placements }) {
  /** @type {Load<{node: Values & {labels: Values | null}}[]>} */
  const records = useGet(`${ADMIN}/nodes`);
  const node = status.nodes.find((n) => n.id === id || n.name === id);
  if (!node) return empty('rack', 'Not found', `There is no node ${id}.`);
  const record = records.data?.find((r) => r.node.id === node.id)?.node;
  return html`
    ${heading([node.name, nodeBadges(status, node)],
      [link('Rack', 'rack'), ' / ', mono(shortId(node.id))], nodeButtons(node))}
    ${problemList(status.problems.filter((p) => p.kind === 'nodes' || p.kind === 'node' && p.name === node.name))}
    ${node.availability === 'drain' && status.quorum && h(StillThere, { node })}
    ${card('Capacity', capacity(node))}
    ${disksCard(node)}
    ${card('Machine', facts({
      'Role': node.role,
      'Group': node.group,
      'Address': mono(record?.address),
      'Release': record?.version,
      'System': `${node.os}, Linux ${node.kernel} on ${node.arch}`,
      'Disk quotas': !node.stale && badge(node.quotas ? 'enabled' : 'disabled'),
      'Joined': record && time(record.joined),
      'Labels': chips(Object.entries(record?.labels ?? {}).map((label) => label.join('='))),
    }))}
    ${card('Instances', loaded(placements, (all) =>
      placementTable(session, status, all.filter((p) => p.node === node.id))))}`;
}
