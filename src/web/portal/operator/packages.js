// Packages and their prices.
import { actionButton, deleteButton } from '../action.js';
import { ADMIN, get, post, put, remove, segment } from '../api.js';
import { priceOf } from '../catalog.js';
import { useLoad } from '../load.js';
import { table } from '../table.js';
import { bytes, flags, number, sh } from '../text.js';
import { card, heading, loaded, muted } from '../ui.js';

/** @typedef {{name: string, memory: number, nano_cpus: number, disk: number}} Package */

/** @type {Action} */
const ADD = {
  title: 'Add a package',
  text: 'What you leave empty follows from the memory.',
  fields: [
    { name: 'name', label: 'Name', half: true, required: true },
    { name: 'memory', label: 'Memory', half: true, required: true, placeholder: '4g' },
    { name: 'cpus', label: 'CPUs', half: true },
    { name: 'disk', label: 'Disk', half: true },
    { name: 'swap', label: 'Swap', half: true },
    { name: 'pids', label: 'Processes', half: true },
  ],
  command: ({ name, memory, ...rest }) =>
    sh`triton package add ${name || 'NAME'} ${memory || 'MEMORY'} ${flags(rest)}`,
  run: (v) => post(`${ADMIN}/packages`, v),
};

/** @type {Action} */
const CURRENCY = {
  title: 'Set the currency',
  text: 'It applies to all open months. Prices are not converted.',
  fields: [{ name: 'code', label: 'Currency', required: true, placeholder: 'EUR' }],
  command: (v) => sh`triton billing currency ${v.code || 'CODE'}`,
  run: (v) => put(`${ADMIN}/currency?${new URLSearchParams(v)}`),
};

/** @param {string} name @param {Price} [now] @returns {Action} */
const priceAction = (name, now) => ({
  title: `Set the price of ${name}`,
  fields: [
    { name: 'running', label: 'Per hour running', half: true, required: true, value: now?.running },
    { name: 'stopped', label: 'Per hour stopped', half: true, value: now?.stopped },
    { name: 'from', label: 'From', placeholder: 'tomorrow', options: ['today', 'tomorrow'],
      help: '“today”, “tomorrow”, or a day (UTC) as YYYY-MM-DD.' },
  ],
  command: ({ running, stopped, from }) => sh`triton package price ${name} ${running || 'PRICE'}
    ${flags({ stopped, from: from.toLowerCase() })}`,
  run: (v) => post(`${ADMIN}/prices`, { package: name, ...v, from: v.from.toLowerCase() }),
});

export default function Packages() {
  /** @type {Load<[Package[], Prices]>} */
  const both = useLoad(() => Promise.all([get(`${ADMIN}/packages`), get(`${ADMIN}/prices`)]));
  /** @param {string} [amount] */
  const money = (amount) => amount ? `${amount} ${both.data?.[1].currency}` : muted('no price');
  return [
    heading('Packages', 'The sizes that instances can have, and their prices per hour.',
      actionButton('Set currency', CURRENCY), actionButton('Add package', ADD, 'primary')),
    card('', loaded(both, ([all, prices]) => table({
      rows: all.map((p) => ({ ...p, ...priceOf(prices, p.name) }))
        .sort((a, b) => a.memory - b.memory),
      columns: [
        ['Name', (p) => p.name],
        ['>Memory', (p) => p.memory, (p) => bytes(p.memory)],
        ['>CPUs', (p) => p.nano_cpus, (p) => number(p.nano_cpus / 1e9)],
        ['>Disk', (p) => p.disk, (p) => bytes(p.disk)],
        ['>Running', (p) => Number(p.now?.running ?? 0), (p) => money(p.now?.running)],
        ['>Stopped', (p) => Number(p.now?.stopped ?? 0), (p) => money(p.now?.stopped)],
        ['Next price', (p) => p.next && `${money(p.next.running)} from ${p.next.from}`],
      ],
      actions: ({ name, now }) => [
        actionButton('Set price', priceAction(name, now)),
        deleteButton(`package ${name}`, 'Instances keep the size that they have.',
          sh`triton package remove ${name}`, () => remove(`${ADMIN}/packages/${segment(name)}`)),
      ],
    }))),
  ];
}
