// The audit log: the account's own lines, or everybody's for an operator.
import { ADMIN, download, jsonLines, request } from '../api.js';
import { html } from '../lib.js';
import { useLoad } from '../load.js';
import { table } from '../table.js';
import { shortId, timestamp } from '../text.js';
import {
  badge, button, card, command, empty, heading, href, loaded, mono, notice, withValue,
} from '../ui.js';

const LIMIT = 1000;
const PERIOD_MS = 60_000; // each load searches the files of every node
const EVENTS = ['change', 'exec', 'attach', 'copy', 'export', 'login', 'refusal'];

/**
 * @typedef {object} Line an entry, or with `missing` a node that could not be read
 * @property {string} time
 * @property {string} event
 * @property {string} api
 * @property {string} method
 * @property {string} path
 * @property {number} status
 * @property {string} [account]
 * @property {string} [user]
 * @property {string} [address]
 * @property {string} [origin]
 * @property {Values} [query]
 * @property {{id?: string, name?: string}[]} [changes]
 * @property {string} [container]
 * @property {string} [missing]
 * @property {string} [message]
 */

/** @param {string} event */
async function readLines(event) {
  /** @type {Line[]} */
  const lines = [];
  const response = await request(`${ADMIN}/audit?limit=${LIMIT}&event=${event}`);
  for await (const line of jsonLines(response)) lines.push(line);
  return lines;
}

/** @param {Line} line */
function requestOf({ method, path, query }) {
  const parameters = Object.entries(query ?? {}).map((pair) => pair.join('=')).join('&');
  return `${method} ${path.replace(/[\da-f]{64}/g, shortId)}${parameters && '?'}${parameters}`;
}

/** @param {Line} line */
const objectsOf = ({ changes = [], container = '' }) =>
  [...new Set(changes.map((c) => c.name ?? shortId(c.id ?? '')))].join(' ') || shortId(container);

/** @param {Line} line */
const toneOf = ({ event, status }) => event === 'refusal' ? 'bad' : status >= 400 ? 'warn' : 'idle';

/** @param {Line[]} rows */
const entryTable = (rows) => table({
  rows,
  columns: [
    ['Request', requestOf],
    ['Object', objectsOf],
    ['Event', (l) => `${l.event} ${l.status}`, (l) => badge(`${l.event} ${l.status}`, toneOf(l))],
    ['Who', (l) => [l.account, l.user].filter(Boolean).join('/')],
    ['From', (l) => l.address ?? shortId(l.origin ?? '')],
    ['API', (l) => l.api],
    ['Time', (l) => Date.parse(l.time), (l) => mono(timestamp(Date.parse(l.time)))],
  ],
  empty: empty('shield', 'Nothing recorded', 'Requests that only read are not recorded.'),
});

/** @param {PageProps} props */
export default function Audit({ session, path }) {
  const event = EVENTS.find((name) => name === path[0]) ?? '';
  const lines = useLoad(() => readLines(event), event, PERIOD_MS);
  const entries = lines.data?.filter((l) => !l.missing) ?? [];
  const save = () => download('audit.jsonl', entries.map((l) => `${JSON.stringify(l)}\n`).join(''));
  return [
    heading('Audit log',
      `The last 1,000 of ${session.operator ? 'all accounts' : 'your account'}, newest first.`,
      html`<select aria-label="Event" value=${event}
        onChange=${withValue((name) => location.assign(href('audit', name)))}>
        <option value="">all events</option>
        ${EVENTS.map((name) => html`<option>${name}</option>`)}</select>`),
    lines.data?.filter((l) => l.missing).map((l) =>
      notice('warn', `The lines of node ${l.missing} are missing:`, l.message ?? '')),
    card('', loaded(lines, () => entryTable(entries)),
      entries.length > 0 && button('Save as JSON', save)),
    command(`triton audit${event && ` --event ${event}`}`),
  ];
}
