// Address pools, and who holds their addresses.
import { actionButton, deleteButton } from '../action.js';
import { ADMIN, post, remove, segment } from '../api.js';
import { useGet } from '../load.js';
import { table } from '../table.js';
import { flags, items, number, sh } from '../text.js';
import { badge, card, empty, facts, heading, loaded, meter, mono, notice } from '../ui.js';

/**
 * @typedef {object} Pool
 * @property {Values & {accounts: string[] | null}} pool
 * @property {number} size
 * @property {number} free
 * @property {{node: string, problem: string}[] | null} links
 * @property {Values | null} holders
 */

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
  run: (v) => post(`${ADMIN}/networks`,
    { ...v, vlan: Number(v.vlan), nodes: items(v.nodes), accounts: items(v.accounts) }),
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
