// The list of instances.
import { actionButton } from '../action.js';
import { imageName, kindBadge, kindOf, listImages, stateOf } from '../catalog.js';
import { lifecycleButtons } from '../instance/actions.js';
import { createAction } from '../instance/create.js';
import { useMachines } from '../instance/feed.js';
import { h } from '../lib.js';
import { useLoad } from '../load.js';
import { OwnProblems } from '../problems.js';
import { loadedTable } from '../table.js';
import { MIB, bytes, number, shortId, sum } from '../text.js';
import {
  badge, card, command, empty, heading, link, mono, muted, tiles, time, tone,
} from '../ui.js';

/** @param {Machine} m @param {string} name */
const labelOf = (m, name) => m.tags[`docker:label:com.docker.${name}`];

/** A service keeps some as its history, which says nothing of its state now. @param {Machine} m */
const isEndedTask = (m) =>
  labelOf(m, 'swarm.task.id') !== undefined && ['stopped', 'failed'].includes(m.state);

/** @param {Machine[]} all */
function summary(all) {
  /** @param {string} kind */
  const having = (kind) => number(all.filter((m) => tone(stateOf(m)) === kind).length);
  return tiles(['Running', having('good')], ['Stopped', having('idle')],
    ['Failed or offline', having('bad')], ['Warnings', having('warn')],
    ['Memory', bytes(sum(all, (m) => m.memory) * MIB)]);
}

/** @param {Machine} m */
const portsOf = (m) => [...new Set(m.published_ports)].map((port) => port.replace('/tcp', ''));

/** @param {Machine} m */
function portsCell(m) {
  const [first, ...more] = portsOf(m);
  return first && [mono(first), more.length > 0 && muted(` +${more.length}`)];
}

export default function Instances() {
  const all = useMachines();
  const machines = { ...all, data: all.data?.filter((m) => !isEndedTask(m)) };
  const images = new Map(useLoad(listImages, '', 15_000).data?.map((i) => [i.id, imageName(i)]));
  return [
    heading('Instances', 'Your containers and VMs on all nodes. Ended tasks are under Services.',
      actionButton('Create instance', createAction, 'primary', 'createmachine')),
    h(OwnProblems, {}),
    machines.data?.length ? summary(machines.data) : null,
    card('', loadedTable(machines, {
      columns: [
        ['Name', (m) => m.name, (m) => link(m.name, 'instances', m.id)],
        ['State', (m) => `${stateOf(m)} ${kindOf(m)}`,
          (m) => [badge(stateOf(m)), ' ', kindBadge(m)]],
        ['Image', (m) => images.get(m.image) ?? shortId(m.image)],
        ['Project', (m) =>
          String(labelOf(m, 'compose.project') ?? labelOf(m, 'stack.namespace') ?? '')],
        ['Package', (m) => m.package],
        ['Address', (m) => m.primaryIp, (m) => mono(m.primaryIp)],
        ['Ports', (m) => portsOf(m).join(' '), portsCell],
        ['Node', (m) => m.compute_node_name],
        ['Created', (m) => Date.parse(m.created), (m) => time(m.created)],
      ],
      select: { id: (m) => m.id, actions: lifecycleButtons },
      empty: empty('box', 'No instances yet', 'Create one here, or from your terminal:',
        command('docker run -d -p 80 nginx')),
    })),
  ];
}
