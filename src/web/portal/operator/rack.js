// The data center at a glance: health, capacity, and what runs where.
import { actionButton } from '../action.js';
import { ADMIN, post, segment } from '../api.js';
import { h, html } from '../lib.js';
import { useGet } from '../load.js';
import { lossList, problemList } from '../problems.js';
import { table } from '../table.js';
import { bytes, count, number, sh, sum } from '../text.js';
import { card, command, heading, link, loaded, muted, tiles, tone } from '../ui.js';
import { NodePage, capacity, nodeBadges, placementTable, stateOn } from './node.js';

const CELLS_MAX = 200;

/** @type {Action} */
const TOKEN = {
  title: 'Create a join token',
  text: 'Whoever has the token can add a machine, which then holds all of the state.',
  fields: [
    { name: 'hours', label: 'Valid for', half: true, type: 'select',
      options: [['1', '1 hour'], ['24', '1 day'], ['168', '1 week']] },
    { name: 'uses', label: 'Machines', half: true, type: 'number', value: '1', required: true },
  ],
  command: (v) => sh`triton token --expires ${v.hours}h --uses ${v.uses}`,
  run: (v) => post(`${ADMIN}/tokens`, { seconds: 3600 * Number(v.hours), uses: Number(v.uses) }),
  result: (/** @type {Values} */ t) => html`
    <p>Run this on the new machine. The token is not shown again.</p>
    ${command(sh`triton serve --join ${t.peer} --token ${t.token}`)}`,
};

function Waiting() {
  /** @type {Load<{code: string, name: string, address: string}[]>} */
  const { data: rows } = useGet(`${ADMIN}/waiting`);
  return !!rows?.length && card('Waiting to join', table({
    rows,
    columns: [['Name', (w) => w.name], ['Address', (w) => w.address], ['Code', (w) => w.code]],
    actions: (w) => actionButton('Accept', {
      title: `Accept ${w.name}`,
      text: `Accept it only if its console shows the code ${w.code}. A node holds all secrets.`,
      command: () => sh`triton node accept ${w.code}`,
      run: () => post(`${ADMIN}/waiting/${segment(w.code)}`),
    }),
  }));
}

/** @param {Status} status */
function summary({ nodes, state, quorum, accounts }) {
  const up = nodes.filter((n) => !n.stale);
  const drained = nodes.filter((n) => n.availability === 'drain').length;
  return tiles(
    ['Nodes up', `${up.length} of ${nodes.length}`,
      (quorum ? count(state.voters, 'voter') : 'no quorum') + (drained ? `, ${drained} drained` : '')],
    ['Running', number(sum(up, (n) => n.running)),
      `of ${number(sum(nodes, (n) => n.containers))}, in ${count(accounts, 'account')}`],
    ['Memory reserved', bytes(sum(up, (n) => n.memory_given)),
      `of ${bytes(sum(up, (n) => n.memory))}`],
    ['Disk free', bytes(sum(up, (n) => n.disk_free)), `of ${bytes(sum(up, (n) => n.disk))}`]);
}

/** @param {Status} status @param {NodeStatus} node @param {Placement[]} here */
const nodeCard = (status, node, here) => card(link(node.name, 'rack', node.id), html`
  ${capacity(node)}
  <div class="cells">
    ${here.slice(0, CELLS_MAX).map((p) => html`
      <i class=${tone(stateOn(node, p))} title="${p.account}/${p.name}: ${stateOn(node, p)}" />`)}
    ${muted(count(node.containers, 'instance'))}
  </div>`, nodeBadges(status, node));

/** @param {PageProps} props */
export default function Rack({ session, path: [id] }) {
  /** @type {[Load<Status>, Load<Placement[]>]} */
  const [current, placements] = [useGet(`${ADMIN}/status`), useGet(`${ADMIN}/containers`)];
  if (id) return loaded(current, (status) => h(NodePage, { id, session, status, placements }));
  return [
    heading('Rack', `Health and capacity of data center ${session.datacenter}.`,
      actionButton('Add node', TOKEN, 'primary')),
    loaded(current, (status) => html`
      ${problemList(status.problems)}${lossList(status.losses)}
      ${summary(status)}${h(Waiting, {})}
      <div class="nodes">${status.nodes.map((node) =>
        nodeCard(status, node, placements.data?.filter((p) => p.node === node.id) ?? []))}
      </div>
      ${card('What runs where',
        loaded(placements, (all) => placementTable(session, status, all)))}`),
  ];
}
