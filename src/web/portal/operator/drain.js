// Draining and removing a node, as `triton node drain` and `remove` do.
import { actionButton } from '../action.js';
import { ADMIN, get, jsonLines, post, request } from '../api.js';
import { follow, followMove, moveActivity, moveFailure } from '../follow.js';
import { useGet } from '../load.js';
import { table } from '../table.js';
import { count, flags, sh } from '../text.js';
import { badge, card, href, loaded, notice, sentences, withCommands } from '../ui.js';

const REPLACE_MS = 600_000; // for which a drain waits for the next one to leave

/**
 * @typedef {{room: {containers: number}, staying?: Problem[], leaving?: Problem[],
 *   removed_volumes?: number}} Leftovers
 * @typedef {{moves?: Move[], refused?: string[], kept?: string[]}} Evacuation
 * @typedef {{account: string, name: string, node?: string, error?: string, copy?: string,
 *   age?: string, warning?: string}} Fate
 * @typedef {{saved_volumes?: Fate[], deleted_volumes?: Fate[], deleted_containers?: string[],
 *   lost_images?: string[], kept_writes?: string[], lost_writes?: {account: string,
 *   volumes: string[]}[], removed_volumes?: number, no_room?: string, refusal?: string,
 *   votes?: boolean, progress?: string, error?: string}} Removal
 */

/** @param {NodeStatus} node */
export const pathOf = (node) => `${ADMIN}/nodes/${node.id}`;

/** @param {Problem} p */
const stays = (p) =>
  `${p.account}: ${p.kind} ${p.name} stays: ${p.text || 'its replacement is not ready'}`;

/** Waits for what leaves by itself, and returns all that is there then.
 * @param {NodeStatus} node @param {Progress} progress */
async function leftovers(node, progress) {
  let fewest = Infinity, until = 0;
  const left = await follow(pathOf(node), (/** @type {Leftovers} */ { room, leaving }) => {
    if (room.containers < fewest) [fewest, until] = [room.containers, Date.now() + REPLACE_MS];
    return !!leaving?.length && Date.now() < until && `Waiting for ${count(leaving.length, 'instance')} to leave`;
  }, progress);
  return [...left.staying ?? [], ...left.leaving ?? []];
}

/** Moves that stop the same container cannot run at once, so it takes rounds. One that fails ends
 * them. @param {NodeStatus} node @param {Progress} progress */
async function evacuate(node, progress) {
  /** @type {string[]} */
  const failures = [];
  for (let waited = false; ;) {
    /** @type {Evacuation} */
    const { moves, refused, kept } = await post(`${pathOf(node)}/evacuate`);
    let stayed = false;
    for (const [i, move] of (moves ?? []).entries()) {
      const m = await followMove(move, (text) => progress(`${i + 1} of ${moves?.length}: ${text}`));
      if (moveFailure(m)) failures.push(`${m.account}: ${moveFailure(m)}`);
      stayed ||= !m.switched;
    }
    if (refused?.length && !stayed && moves?.length) continue;
    const left = (await leftovers(node, progress))
      .filter((p) => p.kind !== 'volume' || !kept?.includes(`${p.account}/${p.name}`));
    // Until it has ended, a global task ties its other volumes to one that stays.
    if (refused?.length && !stayed && kept?.length && !waited) {
      waited = true;
      continue;
    }
    failures.push(...refused ?? [],
      ...left.filter((p) => p.kind === 'task' || !(stayed || refused?.length)).map(stays));
    if (failures.length)
      throw new Error(`${node.name} is drained, but not all is well:\n${failures.join('\n')}`);
    return [kept?.length
      ? `${node.name} is drained. It keeps only the volumes of global services: ${kept.join(', ')}.`
      : `${node.name} is drained, and has no containers or volumes left.`];
  }
}

/** @param {NodeStatus} node @param {Progress} progress */
async function drain(node, progress) {
  await post(pathOf(node), { availability: 'drain' });
  const left = await leftovers(node, progress);
  return [`${node.name} is drained, ${left.length ? 'but not empty.'
    : 'and has no containers or volumes left.'}`, ...left.map(stays),
  ...left.length ? ['To move these too, choose “Move the rest” on its page.'] : []];
}

/** @param {NodeStatus} node */
async function othersAreActive(node) {
  /** @type {{node: Values}[]} */
  const all = await get(`${ADMIN}/nodes`);
  return all.some(({ node: n }) => n.id !== node.id && n.state !== 'lost' && n.availability !== 'drain');
}

/** @param {NodeStatus} node */
export const drainButton = (node) => actionButton('Drain', async () => ({
  title: `Drain ${node.name}`,
  text: 'It takes no new containers. Those that can be rescheduled restart on other nodes.',
  warning: await othersAreActive(node) ? ''
    : 'It is the last active node. Nothing can move, and every new container will be refused.',
  fields: [{ name: 'data', label: 'Move the others too, with their data', type: 'checkbox' }],
  command: (v) => sh`triton node drain ${node.name} ${flags({ 'move-data': !!v.data })}`,
  run: (v, progress) => (v.data ? evacuate : drain)(node, progress),
  result: sentences,
}));

/** What a drained node still has, however the drain began. @param {{node: NodeStatus}} props */
export function StillThere({ node }) {
  /** @type {[Load<Leftovers>, Load<Move[]>]} */
  const [left, moves] = [useGet(pathOf(node)), useGet(`${ADMIN}/moves?all=1`)];
  const running = moves.data?.filter((m) => m.state === 'running' && m.source === node.id) ?? [];
  return loaded(left, ({ staying, leaving }) => {
    const rows = [...staying ?? [], ...leaving ?? []].map((p) => {
      const move = running.find((m) => m.account === p.account &&
        [m.volumes, m.containers].some((all) => Object.entries(all ?? {}).flat().includes(p.name)));
      return { ...p, state: move ? 'moving' : p.text ? 'stays' : 'leaving',
        text: move ? moveActivity(move) : p.text.replace('; drain with --move-data', '') };
    });
    return rows.length > 0 && card('Still on this node', [
      notice('warn', 'It is not empty.', 'If you switch it off, these are out of reach.'),
      table({
        rows,
        columns: [
          ['Name', (p) => p.name],
          ['Kind', (p) => p.kind],
          ['Account', (p) => p.account],
          ['State', (p) => p.state, (p) => badge(p.state)],
          ['Why', (p) => p.text, (p) => p.text && withCommands(p.text)],
        ],
      }),
    ], actionButton('Move the rest', {
      title: `Move the rest from ${node.name}`,
      text: 'Volumes are copied while their instances run. Then those restart on other nodes.',
      command: () => sh`triton node drain ${node.name} --move-data`,
      run: (_, progress) => evacuate(node, progress),
      result: sentences,
    }));
  });
}

/** @param {Removal} r @param {string} be such as "will be" */
const fates = (r, be) => [
  ...(r.saved_volumes ?? []).map((f) => `Volume ${f.account}/${f.name} ${be} ` +
    (f.age ? `restored from a copy that is ${f.age} old` : 'moved with all its writes') +
    [f.warning, f.error].map((text) => text ? `; ${text}` : '').join('')),
  ...(r.deleted_volumes ?? []).map((f) =>
    `Volume ${f.account}/${f.name} ${be} deleted${f.error ? `: ${f.error}` : ''}`),
  ...(r.deleted_containers ?? []).map((name) => `Container ${name} ${be} deleted`),
  ...(r.lost_images ?? []).map((name) => `Image ${name} is on no node that is up`),
  ...[...r.kept_writes ?? [], ...(r.lost_writes ?? []).map((w) => `${w.account}/${w.volumes}`)]
    .map((name) => `The only copy of the writes that ${name} has lost in a failover ${be} deleted`),
  ...r.removed_volumes ? [`The files of ${count(r.removed_volumes, 'removed volume')} go with it`] : [],
  ...r.no_room ? [`The other nodes lack room: ${r.no_room}`] : [],
].map((line) => `${line}.`);

/** @param {NodeStatus} node */
export const removeButton = (node) => actionButton('Remove', {
  title: `Remove ${node.name}`,
  text: 'It leaves the data center for good. If it is lost, its volumes are restored on other ' +
    'nodes, without the writes since their newest copies.',
  danger: true,
  fields: [{ name: 'force', label: '--force: give up what only it has', type: 'checkbox' }],
  command: (v) => sh`triton node remove ${node.name} ${flags({ force: !!v.force })}`,
  async plan(v) {
    /** @type {Removal} */
    const plan = await get(`${pathOf(node)}/removal?force=${!!v.force}`);
    if (plan.refusal) throw new Error(plan.refusal);
    return [...fates(plan, 'will be'), `Node ${node.name} will be removed.`].join('\n');
  },
  async run(v, progress) {
    const query = `?progress=1&force=${!!v.force}`;
    /** @type {AsyncIterable<Removal>} */
    const answer = jsonLines(await request(pathOf(node) + query, { method: 'DELETE' }));
    for await (const line of answer) {
      if (line.error) throw new Error(line.error);
      if (line.progress) {
        progress(line.progress);
        continue;
      }
      location.assign(href('rack'));
      return [`Node ${node.name} is gone${line.votes ? ', but the others need its vote to take it ' +
        'away: leave it on until the rack counts a voter less' : ''}.`, ...fates(line, 'is')];
    }
    throw new Error('The removal was interrupted; repeat it.');
  },
  result: sentences,
});
