// Address pools, and who holds their addresses.
import { actionButton, deleteButton } from '../action.js';
import { ADMIN, post, remove, segment } from '../api.js';
import { follow } from '../follow.js';
import { useGet } from '../load.js';
import { table } from '../table.js';
import { flags, items, number, sh } from '../text.js';
import { badge, card, empty, facts, heading, loaded, meter, mono, notice, sentences } from '../ui.js';

/**
 * @typedef {object} Pool
 * @property {Values & {accounts: string[] | null}} pool
 * @property {number} size
 * @property {number} free
 * @property {{node: string, interface: string, problem: string}[] | null} links
 * @property {Values | null} foreign addresses that other machines use
 * @property {Values | null} holders
 */

const REPORT_MS = 10_000;

/** A pool that cannot give an address would make every `docker run -p` fail, so it is taken back.
 * @param {string} name @param {Progress} progress */
async function verify(name, progress) {
  const path = `${ADMIN}/networks/${segment(name)}`, until = Date.now() + REPORT_MS;
  /** @param {Pool} it */
  const isReported = (it) => (it.links ?? []).every((l) => l.interface || l.problem);
  const pool = await follow(path, (/** @type {Pool} */ it) =>
    !isReported(it) && Date.now() < until && 'Waiting for the nodes', progress);
  const unserved = (pool.links ?? []).filter((l) => l.problem || !l.interface);
  const warnings = [
    ...unserved.map((l) => `Node ${l.node} does not serve it: ${l.problem || 'it has not reported yet'}`),
    ...Object.keys(pool.foreign ?? {}).map((ip) => `Another machine uses ${ip}, which is skipped.`),
  ];
  if (isReported(pool) && !Object.keys(pool.holders ?? {}).length &&
      (unserved.length === (pool.links?.length ?? 0) || !pool.free)) {
    await remove(path);
    throw new Error([`Pool ${name} was not added: ${pool.free ? 'no node can serve it'
      : 'none of its addresses is free'}.`, ...warnings].join('\n'));
  }
  return [`Pool ${name} has ${number(pool.free)} free address${pool.free === 1 ? '' : 'es'}.`, ...warnings];
}

/** @type {Action} */
const ADD = {
  title: 'Add an address pool',
  fields: [
    { name: 'name', label: 'Name', required: true },
    { name: 'subnet', label: 'Subnet', half: true, required: true, placeholder: '192.0.2.0/24' },
    { name: 'gateway', label: 'Gateway', half: true, placeholder: 'That of the node' },
    { name: 'range', label: 'Range', required: true, placeholder: '192.0.2.100-192.0.2.199',
      help: 'Choose addresses that no DHCP server gives out.' },
    { name: 'interface', label: 'Interface', half: true, placeholder: 'The one in the subnet' },
    { name: 'vlan', label: 'VLAN', half: true, type: 'number' },
    { name: 'nodes', label: 'Nodes', half: true, placeholder: 'All' },
    { name: 'accounts', label: 'Accounts', half: true, placeholder: 'All' },
  ],
  command: ({ name, ...v }) => sh`triton network add ${name || 'NAME'}
    ${flags({ ...v, nodes: items(v.nodes).join(), accounts: items(v.accounts).join() })}`,
  async run(v, progress) {
    await post(`${ADMIN}/networks`,
      { ...v, vlan: Number(v.vlan), nodes: items(v.nodes), accounts: items(v.accounts) });
    return verify(v.name, progress);
  },
  result: sentences,
};

/** @param {Pool} detail */
const poolCard = ({ pool, size, free, links, holders }) => card(
  [pool.name, pool.default && badge('default', 'info')],
  [
    links?.map((l) => l.problem && notice('warn', `Node ${l.node}:`, l.problem)),
    facts({
      'Subnet': mono(`${pool.subnet} ${pool.subnet6}`),
      'Range': mono(`${pool.range} ${pool.range6}`),
      'Gateway': mono(pool.gateway),
      'VLAN': pool.vlan,
      'Accounts': pool.accounts?.join(', ') || 'all',
      'In use': meter('', size - free, size, number),
    }),
    table({
      rows: Object.entries(holders ?? {}),
      columns: [['Address', ([ip]) => ip, ([ip]) => mono(ip)], ['Instance', ([, name]) => name]],
    }),
  ],
  deleteButton(`pool ${pool.name}`, 'No instance may hold one of its addresses.',
    sh`triton network remove ${pool.name}`,
      () => remove(`${ADMIN}/networks/${segment(pool.name)}`)));

export default function Pools() {
  /** @type {Load<Pool[]>} */
  const pools = useGet(`${ADMIN}/networks`);
  return [
    heading('Address pools', 'An instance that publishes a port gets its own address on the LAN.',
      actionButton('Add pool', ADD, 'primary')),
    loaded(pools, (all) => all.length ? all.map(poolCard) : card('',
      empty('globe', 'No pools', 'Until there is one, ports are published on the nodes.'))),
  ];
}
