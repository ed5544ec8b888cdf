// The latest events of all accounts and nodes.
import { ADMIN } from '../api.js';
import { useState } from '../lib.js';
import { useGet } from '../load.js';
import { loadedTable } from '../table.js';
import { shortId, timestamp } from '../text.js';
import { badge, button, card, empty, heading, mono } from '../ui.js';

/** @typedef {Record<'time' | 'account' | 'type' | 'action' | 'id' | 'name', string>} Entry */

/** @param {string} action */
function toneOf(action) {
  if (/^(lost|oom)$/.test(action)) return 'bad';
  if (/^(die|kill|destroy|delete|remove)$|: unhealthy$/.test(action)) return 'warn';
  return /^(start|up)$/.test(action) ? 'good' : 'idle';
}

export default function Events() {
  const [probes, setProbes] = useState(false);
  /** @type {Load<Entry[]>} */
  const events = useGet(`${ADMIN}/events?hide-probes=${!probes}`);
  return [
    heading('Events', 'The last 1,000 of all accounts and nodes, newest first.',
      button(`${probes ? 'Hide' : 'Show'} health probes`, () => setProbes(!probes))),
    card('', loadedTable(events, {
      columns: [
        ['Object', (e) => (e.name || e.id).replace(/^(sha256:)?[\da-f-]{32,}$/, shortId)],
        ['Type', (e) => e.type],
        ['Action', (e) => e.action, (e) => badge(e.action, toneOf(e.action))],
        ['Account', (e) => e.account],
        ['Time', (e) => Date.parse(e.time), (e) => mono(timestamp(Date.parse(e.time)))],
      ],
      empty: empty('pulse', 'No events', 'They are kept for two days.'),
    })),
  ];
}
