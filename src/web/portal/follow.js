// Follows work that the data center does by itself, by the routes that the commands use.
import { ADMIN, get, hasStatus, segment } from './api.js';
import { bytes, messageOf } from './text.js';

const POLL_MS = 400;
const OUTAGE_MS = 120_000;

/**
 * Reads `path` until `activity` is empty, also through an election, and returns the last answer.
 * @template T
 * @param {string} path @param {(answer: T) => string | false} activity @param {Progress} progress
 * @returns {Promise<T>}
 */
export async function follow(path, activity, progress) {
  for (let heard = Date.now(); ; await new Promise((resolve) => setTimeout(resolve, POLL_MS))) {
    try {
      const answer = await get(path), text = activity(answer);
      if (!text) return answer;
      progress(text);
      heard = Date.now();
    } catch (error) {
      if (!hasStatus(error, 0, 500, 503, 504) || Date.now() - heard > OUTAGE_MS)
        throw new Error(`It may go on, but cannot be followed: ${messageOf(error)}`, { cause: error });
      progress('Waiting for the data center…');
    }
  }
}

/** @param {Transfer} t */
export const copied = (t) => `${bytes(t.bytes_done)} of ${bytes(t.bytes_total)}`;

/** @param {Move} m */
export function moveActivity(m) {
  if (m.switched) return 'starting its containers';
  if (m.held) return 'stopping its containers, and copying the rest';
  if (m.waiting) return `waiting for ${m.waiting}`;
  return m.bytes_total ? `copying, ${copied(m)}` : 'preparing';
}

/** Returns it as it has ended. @param {Move} move @param {Progress} progress */
export const followMove = (move, progress) => follow(
  `${ADMIN}/moves/${move.id}?account=${segment(move.account)}`,
  (/** @type {Move} */ m) => m.state === 'running' && `${m.name}: ${moveActivity(m)}`, progress);

/** Empty if it has worked. @param {Move} m */
export const moveFailure = (m) => m.switched ? m.error
  : `${m.name} stays on node ${m.source_name}; the move to ${m.target_name} ` +
    (m.error ? `failed: ${m.error}` : `was ${m.state}`);

/** @param {Restore} r */
function restoreActivity(r) {
  if (r.installed) return 'starting the containers';
  if (r.switched) return 'stopping the containers';
  if (!r.bytes_total) return 'preparing';
  return r.bytes_done < r.bytes_total ? `unpacking, ${copied(r)}` : 'verifying';
}

/** Returns its warnings. @param {string} volume @param {Progress} progress */
export async function followRestore(volume, progress) {
  const r = await follow(`${ADMIN}/volumes/${segment(volume)}/restore`, (/** @type {Restore} */ it) =>
    it.state === 'running' && `${volume}: ${restoreActivity(it)}`, progress);
  if (!r.installed)
    throw new Error(`${volume} is not restored, and ${r.switched
      ? 'its containers wait for another restore' : 'nothing was changed'}: ${r.error}`);
  if (r.error) throw new Error(r.error);
  return [...r.unkept ? [`The files that ${volume} had are not kept: ${r.unkept}`] : [], ...r.notes ?? []];
}
