// The applications that `triton deploy` has made, as `triton project` shows them.
import { ADMIN, get, segment } from '../api.js';
import { priceOf } from '../catalog.js';
import { listMachines } from '../instance/feed.js';
import { h, html } from '../lib.js';
import { useGet, useLoad } from '../load.js';
import { OwnProblems } from '../problems.js';
import { table } from '../table.js';
import { count, sh, sum } from '../text.js';
import {
  badge, card, command, empty, heading, href, link, loaded, mono, muted, notice, tiles, time,
} from '../ui.js';
import { operationCard, restoreButton, rollbackButton } from './project-operation.js';
import { ProjectTraffic } from './project-traffic.js';
import { ServiceLog } from './service-log.js';

/**
 * @typedef {{name: string, health: string, message: string, hosts: string[], ports: string[],
 *   release: number, commit: string, author: string, deployed?: string, at_risk: string,
 *   copy_of: string, online: boolean, failover: boolean}} Summary
 * @typedef {{name: string, service: string, id: string, image: string, state: string,
 *   running: number, desired: number, tty: boolean}} Member
 * @typedef {{name: string, node: string, state: string, at_risk: string, mounts: string[],
 *   shared_with: string}} Data
 * @typedef {{label: string, author: string, created: string, release: number}} Snapshot
 * @typedef {{number: number, author: string, created: string, commit: string, kept: boolean}} Release
 * @typedef {import('./project-operation.js').Operation} Operation
 * @typedef {Summary & {services: Member[], volumes: Data[], snapshots: Snapshot[],
 *   releases: Release[], shared_paths: string[], operation?: Operation, standby?: string,
 *   failover_refusal?: string}} Project
 */

const HOURS_A_MONTH = 730;

/** @type {Values} */
const TONES = {
  down: 'bad', failing: 'bad', unknown: 'bad', degraded: 'warn', unfinished: 'warn', changing: 'idle',
};

/** @param {Summary} p */
const healthBadge = (p) => badge(p.health, TONES[p.health]);
/** @param {{commit: string}} release */
const commitOf = ({ commit }) => mono(commit.replace(/^([0-9a-f]{12})[0-9a-f]+/, '$1'));

/** @param {Summary} p */
const addressesOf = (p) => p.hosts.length + p.ports.length > 0 && [
  ...p.hosts.map((host) => host.startsWith('*') ? host
    : html`<a href=${`https://${host}`} target="_blank" rel="noreferrer">${host}</a>`),
  ...p.ports.map((port) => port.startsWith(':') ? location.hostname + port : port),
].map((address, i) => [i > 0 && ', ', address]);

function List() {
  /** @type {Load<Summary[]>} */
  const projects = useGet(`${ADMIN}/projects`);
  return [
    heading('Projects', 'Your applications, and what the loss of a server would cost each.'),
    h(OwnProblems, {}),
    card('', loaded(projects, (rows) => table({
      rows,
      columns: [
        ['Name', (p) => p.name, (p) => link(p.name, 'projects', p.name)],
        ['Health', (p) => p.health, healthBadge],
        ['Address', (p) => p.hosts.join(' '), addressesOf],
        ['Release', (p) => p.release],
        ['Commit', (p) => p.commit, commitOf],
        ['Deployed', (p) => p.deployed, (p) => p.deployed && time(p.deployed)],
        ['At risk', (p) => p.at_risk],
        ['Copy of', (p) => p.copy_of],
      ],
      empty: empty('grid', 'No projects yet', 'Run this in the folder of a Compose project:',
        command('triton deploy')),
    }))),
  ];
}

/** What its running containers cost, if there are prices. Volumes have none.
 * @param {string} project @returns {Promise<[string, View, View] | null>} */
async function costTile(project) {
  /** @type {Prices} */
  const prices = await get(`${ADMIN}/prices`);
  if (!prices.prices?.length) return null;
  const running = (await listMachines()).filter((m) =>
    m.state === 'running' && m.tags['docker:label:com.docker.stack.namespace'] === project);
  const amount = HOURS_A_MONTH * sum(running, (m) => Number(priceOf(prices, m.package).now?.running ?? 0));
  return ['Cost a month', `${amount.toFixed(2)} ${prices.currency}`,
    `${count(running.length, 'running container')}, at today’s prices`];
}

/** @param {Project} p */
const servicesCard = (p) => card('Services', table({
  rows: p.services,
  columns: [
    ['Service', (s) => s.name, (s) => link(s.name, 'services', s.id)],
    ['State', (s) => s.state, (s) => badge(s.state.replace('_', ' '))],
    ['Tasks', (s) => s.running, (s) => s.desired > 0 && `${s.running} of ${s.desired}`],
    ['Image', (s) => s.image.replace(/@sha256:.*/, '')],
  ],
  empty: empty('copy', 'No services', 'They have been removed, and the data has stayed.'),
}));

/** @param {Project} p */
const volumesCard = (p) => p.volumes.length > 0 && card('Volumes', table({
  rows: p.volumes,
  columns: [
    ['Volume', (v) => v.name],
    ['State', (v) => v.state, (v) => badge(v.state)],
    ['Node', (v) => v.node],
    ['At risk', (v) => v.at_risk],
    ['Mounted at', (v) => v.mounts.join(', ')],
    ['Shared with', (v) => v.shared_with],
  ],
}));

/** @param {Project} p */
const releasesCard = (p) => p.releases.length > 0 && card('Releases', table({
  rows: p.releases.toReversed(),
  columns: [
    ['Release', (r) => r.number],
    ['State', (r) => Number(r.kept), (r) =>
      r.number === p.release ? badge('current', 'good') : muted(r.kept ? 'kept' : 'given up')],
    ['Deployed', (r) => r.created, (r) => time(r.created)],
    ['By', (r) => r.author],
    ['Commit', (r) => r.commit, commitOf],
  ],
  actions: (r) => r.kept && r.number !== p.release && rollbackButton(p.name, r.number),
}));

/** @param {Project} p */
const snapshotsCard = (p) => card('Snapshots', table({
  rows: p.snapshots.toReversed(),
  columns: [
    ['Snapshot', (s) => s.label],
    ['Taken', (s) => s.created, (s) => time(s.created)],
    ['By', (s) => s.author],
    ['Release', (s) => s.release],
  ],
  actions: (s) => restoreButton(p.name, s.label),
  empty: empty('disk', 'No snapshots', 'This saves its data, and keeps its release:',
    command(sh`triton project snapshot ${p.name}`)),
}));

/** @param {Project} p @param {string} [chosen] */
function logsOf(p, chosen) {
  const shown = p.services.find((s) => s.name === chosen) ?? p.services[0];
  return shown && [
    html`<nav class="tabs" aria-label="Logs">${p.services.map((s) => html`
      <a href=${href('projects', p.name, s.name)} aria-current=${s === shown ? 'page' : null}>
        ${s.name}</a>`)}</nav>`,
    h(ServiceLog, { key: shown.id, id: shown.id, name: shown.service, tty: shown.tty }),
  ];
}

/** @param {{name: string, service?: string}} props */
function Detail({ name, service }) {
  /** @type {Load<Project>} */
  const project = useGet(`${ADMIN}/projects/${segment(name)}`);
  const cost = useLoad(() => costTile(name), name, 15_000).data;
  return loaded(project, (p) => [
    heading([p.name, healthBadge(p)], [link('Projects', 'projects'), ' / ',
      addressesOf(p) || 'no public address']),
    p.message && notice(TONES[p.health] === 'bad' ? 'bad' : 'warn', '', p.message),
    p.copy_of && notice('warn', `A copy of ${p.copy_of}.`, 'It has real data, is in no backup, and ' +
      (p.online ? 'can reach the outside.' : 'reaches nothing outside.')),
    tiles(['Release', p.release || muted('none'), commitOf(p)],
      ['Deployed', p.deployed ? time(p.deployed) : muted('unknown'), p.author && `by ${p.author}`],
      ['At risk', p.at_risk, 'if a server is lost'],
      ['Failover', p.failover ? 'on' : muted('off'), p.failover && p.failover_refusal
        ? `but ${p.failover_refusal}` : p.standby && `its standby is ${p.standby}`],
      ['Data', count(p.volumes.length, 'volume'), count(p.snapshots.length, 'snapshot')],
      ...cost ? [cost] : []),
    p.operation && p.operation.phase !== 'done' && operationCard(p.name, p.operation),
    p.hosts.length > 0 && h(ProjectTraffic, { hosts: p.hosts }),
    servicesCard(p),
    volumesCard(p),
    p.shared_paths.length > 0 && notice('warn', 'In none of its snapshots:',
      `${p.shared_paths.join(', ')}, in the tree that all projects share.`),
    releasesCard(p),
    snapshotsCard(p),
    logsOf(p, service),
  ]);
}

/** @param {PageProps} props */
export default ({ path: [name, service] }) => name ? h(Detail, { name, service }) : h(List, {});
