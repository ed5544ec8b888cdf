// Services, their tasks and their rollouts.
import { actionButton, deleteButton } from '../action.js';
import { ADMIN, DOCKER, get, post, remove, segment } from '../api.js';
import { follow } from '../follow.js';
import { h, html } from '../lib.js';
import { useLoad } from '../load.js';
import { table } from '../table.js';
import { number, sh, shortId } from '../text.js';
import {
  badge, card, chips, command, empty, facts, heading, href, link, loaded, meter, mono, muted, notice,
  tiles, time,
} from '../ui.js';
import { Routes } from './routes.js';
import { ServiceLog } from './service-log.js';

const PERIOD_MS = 2000;

/**
 * @typedef {{ID: string, Slot?: number, NodeID?: string, CreatedAt: string, DesiredState: string,
 *   Spec: TaskSpec, Status: {State: string, Err?: string, Timestamp: string,
 *   ContainerStatus?: {ContainerID: string}}}} Task
 * @typedef {{state: string, message?: string, settled: boolean, failed: boolean,
 *   finished?: boolean}} ServiceProgress
 * @typedef {{ID: string, Description: {Hostname: string}}} SwarmNode
 */

/** The state of the last update: its words and its tone. @type {Record<string, string[]>} */
const ROLLOUTS = {
  updating: ['updating', 'warn'],
  paused: ['update paused', 'bad'],
  completed: ['updated', 'good'],
  rollback_started: ['rolling back', 'warn'],
  rollback_paused: ['rollback paused', 'bad'],
  rollback_completed: ['rolled back', 'warn'],
};

/** @type {Values} */
const TASK_TONES = { running: 'good', failed: 'bad', rejected: 'bad', orphaned: 'bad' };

/** @param {Service} s */
const urlOf = (s) => `${DOCKER}/services/${segment(s.ID)}`;
/** @param {TaskSpec} spec */
const imageOf = (spec) => spec.ContainerSpec.Image.replace(/@sha256:.*/, '');
/** @param {Service} s */
const stackOf = (s) => s.Spec.Labels?.['com.docker.stack.namespace'];
/** @param {Service} s */
const modeOf = (s) => Object.keys(s.Spec.Mode)[0].replace('Job', ' job').toLowerCase();
/** @param {Service} s */
const rolloutOf = (s) => ROLLOUTS[s.UpdateStatus?.State ?? ''];
/** @param {Service} s */
const rolloutBadge = (s) => rolloutOf(s) && badge(rolloutOf(s)[0], rolloutOf(s)[1]);
/** @param {Service} s */
const portsOf = (s) => (s.Endpoint.Ports ?? []).map((p) =>
  `${p.PublishedPort ?? '*'}:${p.TargetPort}${p.Protocol === 'udp' ? '/udp' : ''}`);

/** @param {Service} s @returns {[state: string, tone: string]} */
function healthOf({ JobStatus, ServiceStatus: n }) {
  if (JobStatus) {
    if (n.RunningTasks) return ['running', 'good'];
    return n.CompletedTasks >= Math.max(n.DesiredTasks, 1) ? ['done', 'idle'] : ['incomplete', 'warn'];
  }
  if (!n.DesiredTasks) return ['stopped', 'idle'];
  if (!n.RunningTasks) return ['down', 'bad'];
  return n.RunningTasks < n.DesiredTasks ? ['degraded', 'warn'] : ['running', 'good'];
}

/** @param {Service} s */
const tasksOf = ({ JobStatus, ServiceStatus: n }) => JobStatus
  ? `${number(n.CompletedTasks)} completed` : `${number(n.RunningTasks)} of ${number(n.DesiredTasks)}`;

/** Fails if somebody else has changed the service since it was shown. Then it waits, as `triton
 * service wait` does.
 * @param {Service} s @param {Progress} progress @param {(spec: Service['Spec']) => void} change */
async function update(s, progress, change, query = '') {
  const spec = structuredClone(s.Spec);
  change(spec);
  await post(`${urlOf(s)}/update?version=${s.Version.Index}${query}`, spec);
  const [end] = await follow(`${ADMIN}/services?name=${segment(s.Spec.Name)}`,
    (/** @type {ServiceProgress[]} */ [it]) => !!it && !it.settled && (it.message || it.state), progress);
  if (end?.failed && !end.finished && !(query && end.state === 'rollback_completed'))
    throw new Error(end.message || end.state);
}

/** @param {Service} s */
const scaleButton = (s) => s.Spec.Mode.Replicated && actionButton('Scale', {
  title: `Scale ${s.Spec.Name}`,
  needs: 'updateservice',
  fields: [{ name: 'count', label: 'Replicas', type: 'number', required: true,
    value: String(s.Spec.Mode.Replicated.Replicas) }],
  command: (v) => sh`docker service scale ${`${s.Spec.Name}=${v.count}`}`,
  run: (v, progress) =>
    update(s, progress, (spec) => { spec.Mode.Replicated = { Replicas: Number(v.count) }; }),
});

/** @param {Service} s */
const updateButton = (s) => actionButton('Update', {
  title: `Update ${s.Spec.Name}`,
  needs: 'updateservice',
  text: 'Its tasks are replaced as its update policy says, even if the image is the same.',
  fields: [{ name: 'image', label: 'Image', required: true,
    value: s.Spec.TaskTemplate.ContainerSpec.Image }],
  command: (v) => sh`docker service update --force --image ${v.image} ${s.Spec.Name}`,
  run: (v, progress) => update(s, progress, ({ TaskTemplate: task }) => {
    task.ContainerSpec.Image = v.image;
    task.ForceUpdate = (task.ForceUpdate ?? 0) + 1;
  }),
});

/** @param {Service} s */
const rollbackButton = (s) => s.PreviousSpec && actionButton('Roll back', {
  title: `Revert ${s.Spec.Name}`,
  needs: 'updateservice',
  text: `It returns to its previous settings, with ${imageOf(s.PreviousSpec.TaskTemplate)}.`,
  command: () => sh`docker service rollback ${s.Spec.Name}`,
  run: (_, progress) => update(s, progress, () => {}, '&rollback=previous'),
});

/** @param {Service} s */
const removeButton = (s) => deleteButton(`service ${s.Spec.Name}`,
  'Its tasks stop, and their logs are lost. Named volumes stay.',
  sh`docker service rm ${s.Spec.Name}`,
  () => remove(urlOf(s)).then(() => { location.hash = href('services'); }), 'deleteservice');

/** @param {string} path @param {Record<string, string[]>} filters */
const getFiltered = (path, filters, query = {}) =>
  get(`${DOCKER}${path}?${new URLSearchParams({ ...query, filters: JSON.stringify(filters) })}`);

/** @param {Record<string, string[]>} filters @returns {Promise<Service[]>} */
const listServices = (filters = {}) => getFiltered('/services', filters, { status: true });

/** @param {{session: Session}} props */
const List = ({ session }) => [
  heading('Services', 'Containers that are kept at a number of copies, and updated one by one.'),
  card('', loaded(useLoad(listServices, '', PERIOD_MS), (services) => table({
    rows: services.toSorted((a, b) => a.Spec.Name.localeCompare(b.Spec.Name)),
    columns: [
      ['Name', (s) => s.Spec.Name, (s) => link(s.Spec.Name, 'services', s.ID)],
      ['State', (s) => healthOf(s)[0], (s) => badge(...healthOf(s))],
      ['Tasks', (s) => s.ServiceStatus.RunningTasks, tasksOf],
      ['Last update', (s) => rolloutOf(s)?.[0], rolloutBadge],
      ['Image', (s) => imageOf(s.Spec.TaskTemplate)],
      ['Stack', stackOf],
      ['Mode', modeOf],
      ['Ports', (s) => portsOf(s).join(' '), (s) => mono(portsOf(s).join(' '))],
    ],
    actions: scaleButton,
    empty: empty('copy', 'No services yet', 'Run this in the folder of a Compose project:',
      command('triton deploy')),
  }))),
  h(Routes, { session }),
];

/** @param {string} ref */
async function loadService(ref) {
  const { ID, UpdateStatus } = await get(`${DOCKER}/services/${segment(ref)}`);
  /** @type {[Service[], Task[], Task[], SwarmNode[]]} */
  const [[service], tasks, current, nodes] = await Promise.all([
    listServices({ id: [ID] }),
    getFiltered('/tasks', { service: [ID] }),
    getFiltered('/tasks', { 'service': [ID], '_up-to-date': ['true'], 'desired-state': ['running'] }),
    get(`${DOCKER}/nodes`),
  ]);
  if (!service) throw new Error(`service ${ref} has been removed`);
  service.UpdateStatus = UpdateStatus; // only this one has a failed task's last lines
  const names = new Map(nodes.map((n) => [n.ID, n.Description.Hostname]));
  const updated = current.filter((t) => t.Status.State === 'running').length;
  return { service, tasks, updated, names };
}

/** @param {Service} s @param {number} updated */
function rolloutView(s, updated) {
  const { State = '', Message = '' } = s.UpdateStatus ?? {};
  if (State === 'updating' || State === 'rollback_started')
    return card('Rollout', html`
      <div class="meters">${meter(Message, updated, s.ServiceStatus.DesiredTasks, number)}</div>`);
  return State && State !== 'completed' && notice(State.endsWith('paused') ? 'bad' : 'warn', '', Message);
}

/** @param {Task} t */
const isWanted = (t) => t.DesiredState === 'running';

/** @param {Task} t */
function taskBadge(t) {
  const { State } = t.Status;
  if (State === 'running' && t.DesiredState !== 'running' && t.DesiredState !== 'complete')
    return badge('draining');
  return badge(State, TASK_TONES[State]);
}

/** @param {Task} t */
function taskLink(t) {
  const container = t.Status.ContainerStatus?.ContainerID, id = mono(shortId(t.ID));
  return container ? link(id, 'instances', container) : id;
}

/** @param {Task[]} tasks @param {Map<string, string>} names of nodes */
const tasksTable = (tasks, names) => table({
  rows: tasks.toSorted((a, b) => Number(isWanted(b)) - Number(isWanted(a)) ||
    (isWanted(a) && (a.Slot ?? 0) - (b.Slot ?? 0)) || Date.parse(b.CreatedAt) - Date.parse(a.CreatedAt)),
  columns: [
    ['Task', (t) => t.ID, taskLink],
    ['Slot', (t) => t.Slot],
    ['State', (t) => t.Status.State, taskBadge],
    ['Since', (t) => Date.parse(t.Status.Timestamp), (t) => time(t.Status.Timestamp)],
    ['Node', (t) => names.get(t.NodeID ?? '')],
    ['Image', (t) => imageOf(t.Spec)],
    ['Error', (t) => t.Status.Err],
  ],
  empty: empty('box', 'No tasks', 'Scale it up to start some.'),
});

/** @param {Service} s */
function settingsOf(s) {
  const { Secrets, Configs } = s.Spec.TaskTemplate.ContainerSpec;
  return facts({
    Image: s.Spec.TaskTemplate.ContainerSpec.Image,
    Stack: stackOf(s),
    Ports: chips(portsOf(s)),
    Constraints: chips(s.Spec.TaskTemplate.Placement?.Constraints ?? []),
    Secrets: chips((Secrets ?? []).map((r) => r.SecretName)),
    Configs: chips((Configs ?? []).map((r) => r.ConfigName)),
  });
}

/** @param {{id: string}} props */
const Detail = ({ id }) =>
  loaded(useLoad(() => loadService(id), id, PERIOD_MS), ({ service: s, tasks, updated, names }) => [
    heading([s.Spec.Name, badge(...healthOf(s))], [link('Services', 'services'), ' / ', mono(s.ID)],
      scaleButton(s), updateButton(s), rollbackButton(s), removeButton(s)),
    rolloutView(s, updated),
    tiles(['Tasks', tasksOf(s), modeOf(s)], ['Last update', rolloutOf(s)?.[0] ?? muted('none')],
      ['Changed', time(s.UpdatedAt)], ['Created', time(s.CreatedAt)]),
    card('Tasks', tasksTable(tasks, names)),
    h(ServiceLog, { id: s.ID, name: s.Spec.Name, tty: s.Spec.TaskTemplate.ContainerSpec.TTY }),
    card('Settings', settingsOf(s)),
  ]);

/** @param {PageProps} props */
export default ({ session, path: [id] }) => id ? h(Detail, { id }) : h(List, { session });
