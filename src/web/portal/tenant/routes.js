// The names that the door serves. Plain containers can have them too.
import { ADMIN, getIfAllowed, hasStatus, request } from '../api.js';
import { useLoad } from '../load.js';
import { table } from '../table.js';
import { lines, number, timestamp } from '../text.js';
import { badge, card, command, empty, mono, muted } from '../ui.js';

export const LOG_PERIOD_MS = 10_000; // each load reads the log of every door
const RECENT_MS = 5 * 60_000;

/**
 * @typedef {{name: string, account: string, ready: number, backends: number, secret?: string,
 *   expires?: string, problem?: string, asleep: boolean, options: {path?: string}}} Route
 * @typedef {{time: string, route: string, client: string, status: number, ms: number,
 *   text: string}} Entry
 * @typedef {{enabled: boolean, domains: string[] | null, routes: Route[] | null}} Door
 */

/** @returns {Promise<Door | null>} */
const loadDoor = () => getIfAllowed(`${ADMIN}/door`)
  .catch((error) => hasStatus(error, 404) ? null : Promise.reject(error));

/** @returns {Promise<Entry[]>} the newest first */
export async function loadLog() {
  const text = await (await request(`${ADMIN}/door/log`)).text();
  return lines(text).reverse().map((line) => {
    const [time, , route, client, status, ms, , ...rest] = line.split(' ');
    return { time, route, client, status: Number(status), ms: Number(ms), text: rest.join(' ') };
  });
}

/** @param {Route} r */
const nameOf = (r) => r.name + (r.options.path ?? '');

/** A busy door's log covers less than the recent minutes. @param {Route} r @param {Entry[]} log */
function withFigures(r, log) {
  const from = Math.max(Date.now() - RECENT_MS, Date.parse(log.at(-1)?.time ?? '') || 0);
  const own = log.filter((x) => x.route === nameOf(r) && Date.parse(x.time) >= from);
  return {
    ...r,
    rate: own.length / Math.max(Date.now() - from, 1000) * 60_000,
    errors: own.filter((x) => x.status >= 500).length / own.length * 100 || 0,
    slow: own.map((x) => x.ms).sort((a, b) => a - b)[Math.floor(own.length * 0.95)] ?? 0,
  };
}

/** @param {Entry[]} log */
const requestCard = (log) => log.length > 0 && card('Requests', table({
  rows: log,
  columns: [
    ['Request', (x) => x.text, (x) => mono(x.text)],
    ['Status', (x) => x.status, (x) => badge(`${x.status}`, x.status >= 500 ? 'bad' : 'idle')],
    ['Route', (x) => x.route],
    ['Client', (x) => x.client],
    ['Duration', (x) => x.ms, (x) => `${number(x.ms)} ms`],
    ['Time', (x) => x.time, (x) => timestamp(new Date(x.time))],
  ],
}));

/** @param {Route} r @returns {[state: string, tone: string]} */
function stateOf(r) {
  if (r.asleep) return ['asleep', 'idle'];
  if (!r.ready) return ['down', 'bad'];
  return r.problem ? ['problem', 'warn'] : ['serving', 'good'];
}

/** @param {Route} r */
const certificateOf = (r) => r.secret ? `secret ${r.secret}`
  : r.expires && `until ${r.expires.slice(0, 10)}`;

/** @param {{session: Session}} props */
export function Routes({ session }) {
  const door = useLoad(loadDoor).data;
  const log = useLoad(loadLog, '', LOG_PERIOD_MS).data ?? [];
  if (!door?.enabled) return null;
  const host = `www.${door.domains?.[0] ?? 'example.com'}`;
  /** @type {import('../table.js').Column<Route>[]} */
  const owner = session.operator ? [['Account', (r) => r.account]] : [];
  return [card('Routes', table({
    rows: (door.routes ?? []).filter((r) => r.account).map((r) => withFigures(r, log)),
    columns: [
      ['Name', nameOf],
      ['State', (r) => stateOf(r)[0], (r) => badge(...stateOf(r))],
      ...owner,
      ['Ready', (r) => r.ready, (r) => [number(r.ready), muted(` of ${number(r.backends)}`)]],
      ['A minute', (r) => r.rate, (r) => number(Math.ceil(r.rate))],
      ['Errors', (r) => r.errors, (r) => `${number(r.errors)}%`],
      ['95% within', (r) => r.slow, (r) => `${number(r.slow)} ms`],
      ['Certificate', certificateOf],
      ['Problem', (r) => r.problem],
    ],
    empty: empty('globe', 'No routes yet', 'A label serves a container over HTTPS:',
      command(`docker service create --label triton.http.host=${host} nginx`)),
  })), requestCard(log)];
}
