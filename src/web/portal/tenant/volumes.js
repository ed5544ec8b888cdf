// Volumes, and their moves between nodes.
import { actionButton, deleteButton } from '../action.js';
import { ADMIN, DOCKER, get, hasStatus, post, remove, segment } from '../api.js';
import { useUsedBy, userOf } from '../catalog.js';
import { followMove, moveFailure } from '../follow.js';
import { h, html } from '../lib.js';
import { useGet } from '../load.js';
import { table } from '../table.js';
import { bytes, flags, lines, pairs, sh } from '../text.js';
import { badge, card, empty, heading, loaded, meter, muted, notice, time } from '../ui.js';
import { RemovedVolumes } from './removed-volumes.js';
import { VolumeSnapshots, createVolume, snapshotAction } from './volume-snapshots.js';

/** @typedef {{Name: string, Driver: string, CreatedAt: string}} Volume */

/** @type {Action} */
const CREATE = {
  title: 'Create a volume',
  needs: 'createvolume',
  fields: [
    { name: 'name', label: 'Name', required: true },
    { name: 'options', label: 'Options', type: 'lines', placeholder: 'size=10g\nsnapshot=1h,keep=24' },
  ],
  command: (v) => sh`docker volume create ${flags({ o: lines(v.options) })} ${v.name || 'NAME'}`,
  run: (v) => createVolume(v.name, pairs(v.options)),
};

/** @param {string} name @returns {Action} */
const moveAction = (name) => ({
  title: `Move volume ${name}`,
  text: 'It is copied while its instances run. Then they restart on the other node.',
  fields: [{ name: 'node', label: 'To node', placeholder: 'Any with room' }],
  command: (v) => sh`triton volume move ${name} ${lines(v.node)}`,
  async run(v, progress) {
    const begun = await post(`${ADMIN}/volumes/${segment(name)}/move?${new URLSearchParams(v)}`);
    const failure = moveFailure(await followMove(begun, progress));
    if (failure) throw new Error(failure);
  },
});

/** Docker's error names one user, by its id. @param {string} name */
const removeVolume = (name) => remove(`${DOCKER}/volumes/${segment(name)}`).catch(async (error) => {
  if (!hasStatus(error, 409)) throw error;
  const query = new URLSearchParams({ all: '1', filters: JSON.stringify({ volume: [name] }) });
  /** @type {ListedContainer[]} */
  const users = await get(`${DOCKER}/containers/json?${query}`).catch(() => []);
  if (!users.length) throw error;
  const names = [...new Set(users.map((c) => userOf(c)[0]))];
  const noun = users.some((c) => userOf(c)[1] === 'services') ? 'service' : 'instance';
  throw new Error(`${name} is used by ${names.join(', ')}. ` +
    `Delete ${names.length > 1 ? `those ${noun}s` : `that ${noun}`} first.` +
    (noun === 'service' ? ' To take its data back, restore a snapshot instead.' : ''));
});

/** @param {Move[]} rows */
const movesCard = (rows) => rows.length > 0 && card('Moves', table({
  rows,
  columns: [
    ['Name', (m) => m.name],
    ['Nodes', (m) => `${m.source_name} → ${m.target_name}`],
    ['State', (m) => m.state, (m) => badge(m.state)],
    ['Copied', (m) => m.bytes_done,
      (m) => m.error || meter('', m.bytes_done, m.bytes_total, bytes)],
    ['Started', (m) => Date.parse(m.created), (m) => time(m.created)],
  ],
  actions: (m) => !m.switched && ['running', 'paused'].includes(m.state) && actionButton('Abort', {
    title: `Abort the move of ${m.name}`,
    text: `It stays on ${m.source_name}.`,
    command: () => sh`triton volume abort ${m.name}`,
    run: () => post(`${ADMIN}/moves/${m.id}?action=abort`),
  }),
}));

/** @param {Values} home */
const standbyText = (home) =>
  [home.standby, home.copies, home.copies_error].filter(Boolean).join(': ');

/** @param {Values} [home] */
const nodesView = (home) =>
  home?.node && [home.node, home.copies && [' ', muted(`(standby ${standbyText(home)})`)]];

/** An anonymous volume's whole name would push the other columns out. @param {string} name */
const nameView = (name) =>
  /^[0-9a-f]{64}$/.test(name) ? html`<span title=${name}>${name.slice(0, 12)}…</span>` : name;

/** The order of what is at risk: the age of the newest copy. @param {Values} [home] */
function riskOf(home) {
  if (home?.newest_copy_time) return Date.now() - Date.parse(home.newest_copy_time);
  return home?.newest_copy === 'none' ? Number.MAX_SAFE_INTEGER : 0;
}

/** @param {Values} [home] */
const riskView = (home) => home?.at_risk && [
  home.newest_copy === 'none' ? badge(home.at_risk, 'warn') : home.at_risk,
  home.snapshot_error && [' ', muted(`The last snapshot failed: ${home.snapshot_error}`)],
];

export default function Volumes() {
  /** @type {Load<{Volumes: Volume[] | null}>} */
  const volumes = useGet(`${DOCKER}/volumes`);
  /** @type {[Load<Values[]>, Load<Move[]>]} */
  const [homes, moves] = [useGet(`${ADMIN}/volumes`), useGet(`${ADMIN}/moves`)];
  const homeOf = new Map(homes.data?.map((home) => [home.name, home]));
  const usedBy = useUsedBy((c) => (c.Mounts ?? []).map((m) => m.Name),
    (/** @type {Volume} */ v) => v.Name);
  return [
    heading('Volumes', 'Directories that outlive instances. Each is stored on one node; “At risk” ' +
      'is the writes that the loss of that node would cost now.',
      actionButton('Create volume', CREATE, 'primary')),
    homes.data?.map((home) => home.problem && notice('bad', '', home.problem)),
    card('', loaded(volumes, (list) => table({
      rows: (list.Volumes ?? []).map((v) => ({ ...v, home: homeOf.get(v.Name) })),
      columns: [
        ['Name', (v) => v.Name, (v) =>
          [nameView(v.Name), v.Driver !== 'local' && [' ', badge(v.Driver, 'info')]]],
        ['State', (v) => v.home?.state, (v) => v.home && badge(v.home.state)],
        ['Node', (v) => v.home?.node, (v) => nodesView(v.home)],
        ['At risk', (v) => riskOf(v.home), (v) => riskView(v.home)],
        usedBy,
        ['Created', (v) => Date.parse(v.CreatedAt), (v) => time(v.CreatedAt)],
      ],
      actions: ({ Name }) => [
        actionButton('Snapshot', snapshotAction(Name)),
        actionButton('Move', moveAction(Name)),
        deleteButton(`volume ${Name}`, 'Its files are kept only as long as the data center keeps ' +
          'removed volumes.', sh`docker volume rm ${Name}`, () => removeVolume(Name), 'deletevolume'),
      ],
      empty: empty('disk', 'No volumes yet', 'Create one for data that must stay.'),
    }))),
    movesCard(moves.data ?? []),
    h(RemovedVolumes, {}),
    h(VolumeSnapshots, {}),
  ];
}
