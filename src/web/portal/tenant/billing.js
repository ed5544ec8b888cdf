// A month's bill and usage: the account's own, or everybody's for an operator.
import { report } from '../action.js';
import { ADMIN, download, request } from '../api.js';
import { html } from '../lib.js';
import { limitsCard } from '../limits.js';
import { useGet } from '../load.js';
import { table } from '../table.js';
import { bytes, number, sh, sum } from '../text.js';
import {
  button, card, command, empty, heading, href, loaded, muted, tiles, withValue,
} from '../ui.js';

/**
 * @typedef {{account: string, package: string, kind: string, minutes: number,
 *   price_per_hour: string, amount: string}} Line money stays decimal text
 * @typedef {{closed: boolean, currency: string, total: string, lines: Line[] | null}} Bill
 * @typedef {{account: string, package: string, container_seconds: number, cpu_seconds: number,
 *   memory_mib_seconds: number, received_bytes: number, sent_bytes: number}} Usage
 */

const STORAGE = 'manta:GiB'; // in place of a package; its minutes are those of one GiB

/** @param {Date} date @param {number} months */
const monthAfter = (date, months) =>
  new Date(Date.UTC(date.getUTCFullYear(), date.getUTCMonth() + months)).toISOString().slice(0, 7);

/** @param {number} seconds */
const hours = (seconds) => number(seconds / 3600);

/** @param {Bill} bill */
export const billTable = ({ lines, currency }) => table({
  rows: lines ?? [],
  columns: [
    ['Package', (l) => l.package === STORAGE ? 'Object storage, per GiB' : l.package],
    ['Account', (l) => l.account],
    ['While', (l) => l.kind],
    ['>Minutes', (l) => l.minutes, (l) => number(l.minutes)],
    ['>Per hour', (l) => Number(l.price_per_hour), (l) => l.price_per_hour || muted('no price')],
    ['>Amount', (l) => Number(l.amount), (l) => `${l.amount} ${currency}`],
  ],
  empty: empty('bill', 'Nothing to pay', 'No instance existed in this month.'),
});

/** @param {Usage[]} rows */
const usageTable = (rows) => table({
  rows,
  columns: [
    ['Package', (u) => u.package],
    ['Account', (u) => u.account],
    ['>Hours', (u) => u.container_seconds, (u) => hours(u.container_seconds)],
    ['>GiB hours', (u) => u.memory_mib_seconds, (u) => hours(u.memory_mib_seconds / 1024)],
    ['>CPU hours', (u) => u.cpu_seconds, (u) => hours(u.cpu_seconds)],
    ['>Received', (u) => u.received_bytes, (u) => bytes(u.received_bytes)],
    ['>Sent', (u) => u.sent_bytes, (u) => bytes(u.sent_bytes)],
  ],
  empty: empty('pulse', 'No usage recorded', 'Nodes report it every few minutes.'),
});

/** @param {PageProps} props */
export default function Billing({ session, path }) {
  const months = Array.from({ length: 13 }, (_, i) => monthAfter(new Date(), -i));
  const month = months.find((m) => m === path[0]) ?? months[0];
  const period = `from=${month}-01T00:00:00Z&to=${monthAfter(new Date(month), 1)}-01T00:00:00Z`;
  /** @type {[Load<Bill>, Load<{totals: Usage[] | null}>, Load<Record<string, Limits>>]} */
  const [bill, usage, limits] = [useGet(`${ADMIN}/bill?month=${month}`),
    useGet(`${session.operator ? ADMIN : '/my'}/usage?${period}`),
    useGet(`${ADMIN}/limits`)];
  const lines = bill.data?.lines ?? [];
  const totals = usage.data?.totals ?? [];
  const save = () => report('Save the bill', sh`triton bill --month ${month} --csv`,
    request(`${ADMIN}/bill?month=${month}&csv=1`)
      .then(async (response) => download(`bill-${month}.csv`, await response.blob())));
  return [
    heading('Usage and bill',
      `${session.operator ? 'All accounts' : 'Your account'}, by the minute. Months are in UTC.`,
      html`<select aria-label="Month" value=${month}
        onChange=${withValue((m) => location.assign(href('billing', m)))}>
        ${months.map((m) => html`<option>${m}</option>`)}</select>`),
    bill.data && tiles(
      [bill.data.closed ? 'Total' : 'Total so far', `${bill.data.total} ${bill.data.currency}`],
      ['Billed hours', hours(60 * sum(lines, (l) => l.package === STORAGE ? 0 : l.minutes))],
      ['CPU hours', usage.data ? hours(sum(totals, (u) => u.cpu_seconds)) : '–'],
      ['Traffic', usage.data ? bytes(sum(totals, (u) => u.received_bytes + u.sent_bytes)) : '–']),
    limits.data && limitsCard(limits.data.limits, limits.data.held),
    card('Bill', loaded(bill, billTable), lines.length > 0 && button('Save as CSV', save)),
    card('Usage', loaded(usage, () => usageTable(totals))),
    command(sh`triton bill --month ${month}`),
  ];
}
