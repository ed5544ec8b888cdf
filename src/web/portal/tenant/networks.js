// The account's private networks.
import { actionButton, deleteButton } from '../action.js';
import { DOCKER, post, remove } from '../api.js';
import { useUsedBy } from '../catalog.js';
import { useGet } from '../load.js';
import { table } from '../table.js';
import { flags, sh } from '../text.js';
import { card, chips, empty, heading, loaded } from '../ui.js';

/** @type {Action} */
const CREATE = {
  title: 'Create a network',
  needs: 'createfabricnetwork',
  fields: [
    { name: 'name', label: 'Name', required: true, half: true },
    { name: 'subnet', label: 'Subnet', half: true, placeholder: 'Automatic' },
    { name: 'internal', label: 'Internal: no traffic to the outside', type: 'checkbox' },
    { name: 'ipv6', label: 'With IPv6', type: 'checkbox' },
  ],
  command: (v) => sh`docker network create
    ${flags({ subnet: v.subnet, internal: !!v.internal, ipv6: !!v.ipv6 })} ${v.name || 'NAME'}`,
  run: (v) => post(`${DOCKER}/networks/create`, {
    Name: v.name, Internal: !!v.internal, EnableIPv6: v.ipv6 ? true : undefined,
    IPAM: { Config: v.subnet ? [{ Subnet: v.subnet }] : [] },
  }),
};

/** @param {Network} n @param {'Connect' | 'Disconnect'} verb */
const memberButton = (n, verb) => actionButton(verb, {
  title: `${verb} an instance`,
  needs: verb === 'Connect' ? 'addnic' : 'removenic',
  fields: [{ name: 'Container', label: 'Instance', required: true }],
  command: (v) => sh`docker network ${verb.toLowerCase()} ${n.Name} ${v.Container || 'INSTANCE'}`,
  run: (v) => post(`${DOCKER}/networks/${n.Id}/${verb.toLowerCase()}`, v),
});

/** @param {Network} n */
const subnets = (n) => (n.IPAM.Config ?? []).map((c) => c.Subnet);

export default function Networks() {
  /** @type {Load<Network[]>} */
  const networks = useGet(`${DOCKER}/networks`);
  const usedBy = useUsedBy((c) => Object.keys(c.NetworkSettings.Networks ?? {}),
    (/** @type {Network} */ n) => n.Name);
  return [
    heading('Networks', 'Private to your account, across all nodes.',
      actionButton('Create network', CREATE, 'primary')),
    card('', loaded(networks, (all) => table({
      rows: all.filter((n) => !['host', 'none'].includes(n.Name)),
      columns: [
        ['Name', (n) => n.Name],
        ['Subnets', (n) => subnets(n).join(), (n) => chips(subnets(n))],
        ['Egress', (n) => n.Internal ? 'none' : 'allowed'],
        usedBy,
      ],
      actions: (n) => [
        memberButton(n, 'Connect'),
        memberButton(n, 'Disconnect'),
        n.Name !== 'bridge' && deleteButton(`network ${n.Name}`, 'No instance may be using it.',
          sh`docker network rm ${n.Name}`, () => remove(`${DOCKER}/networks/${n.Id}`),
          'deletefabricnetwork'),
      ],
      empty: empty('network', 'No networks', 'Instances on one network find each other by name.'),
    }))),
  ];
}
