// Compute jobs on stored objects.
import { actionButton } from '../action.js';
import { get, hasStatus, post, request } from '../api.js';
import { imageName, listImages } from '../catalog.js';
import { h, useMemo } from '../lib.js';
import { useLoad } from '../load.js';
import { downloadButton, objectUrl } from '../objects.js';
import { loadedTable, table } from '../table.js';
import { flags, lines, number, sh, shortId } from '../text.js';
import { badge, card, empty, heading, href, link, loaded, mono, tiles, time } from '../ui.js';

const JOBS_MAX = 100; // each takes a request

/**
 * @typedef {{id: string, name: string, state: string, cancelled: boolean, timeCreated: string,
 *   timeDone?: string, phases: {type: string, exec: string, image?: string}[],
 *   stats: Record<'tasks' | 'tasksDone' | 'outputs' | 'errors', number>}} Job
 * @typedef {{what: string, input?: string, message: string, stderr?: string}} TaskError
 */

/** @param {string} account @param {string} id */
const liveUrl = (account, id) => objectUrl(account, 'jobs', id, 'live');
/** @param {string} url */
const getLines = async (url) => (await (await request(url)).text()).split('\n').filter(Boolean);
/** @param {string} url */
const getRecords = async (url) => (await getLines(url)).map((line) => JSON.parse(line));

/** @param {Job} job */
const nameOf = (job) => job.name || shortId(job.id);
/** @param {Job} job */
const progressOf = ({ stats }) => `${number(stats.tasksDone)} of ${number(stats.tasks)}`;
/** @param {Job} job */
const stateOf = (job) =>
  job.cancelled ? 'cancelled' : job.timeDone && job.stats.errors ? 'failed' : job.state;

/** @param {Values} v */
const phasesOf = (v) => ['map', 'reduce'].filter((type) => v[type])
  .map((type) => ({ type, exec: v[type], image: v.image }));

/** @param {string} account @returns {Promise<Action>} */
async function createAction(account) {
  /** @param {Values} v */
  const inputs = (v) => lines(v.inputs).map((path) => path.replace(/^~~/, `/${account}`));
  return {
    title: 'Start a job',
    fields: [
      { name: 'name', label: 'Name', half: true },
      { name: 'image', label: 'Image', half: true, placeholder: 'Default',
        options: (await listImages()).map(imageName) },
      { name: 'inputs', label: 'Objects', type: 'lines', required: true, help: 'One a line.',
        placeholder: `/${account}/stor/logs/monday` },
      { name: 'map', label: 'Map', half: true, placeholder: 'cut -f1',
        help: 'Runs on each object.' },
      { name: 'reduce', label: 'Reduce', half: true, placeholder: 'sort | uniq -c',
        help: 'Runs once, on all results.' },
    ],
    command: (v) => sh`printf '%s\\n' ${inputs(v)} | mjob create ${flags({ n: v.name })}
      ${phasesOf(v).flatMap((p) => flags({ image: p.image, [p.type[0]]: p.exec }))}`,
    async run(v) {
      if (!v.map && !v.reduce) throw new Error('give a map command, a reduce command or both');
      const created = await request(objectUrl(account, 'jobs'),
        { method: 'POST', body: JSON.stringify({ name: v.name, phases: phasesOf(v) }) });
      const id = created.headers.get('Location')?.split('/').pop() ?? '';
      const live = liveUrl(account, id);
      try {
        await request(`${live}/in?end=true`, { method: 'POST', body: inputs(v).join('\n') });
      } catch (error) {
        await post(`${live}/cancel`); // or it would wait for inputs forever
        throw error;
      }
      location.hash = href('jobs', id);
    },
  };
}

/** @param {string} account @param {Job} job */
const cancelButton = (account, job) => stateOf(job) === 'running' && actionButton('Stop', {
  title: `Stop job ${nameOf(job)}`,
  needs: 'managejob',
  text: 'It is cancelled and cannot be resumed.',
  danger: true,
  command: () => sh`mjob cancel ${job.id}`,
  run: () => post(`${liveUrl(account, job.id)}/cancel`),
});

/** @param {string} account @param {Map<string, Job>} finished a cache @returns {Promise<Job[]>} */
async function listJobs(account, finished) {
  const newest = (await getRecords(objectUrl(account, 'jobs')))
    .sort((a, b) => Date.parse(b.mtime) - Date.parse(a.mtime)).slice(0, JOBS_MAX);
  const jobs = (await Promise.all(newest.map(({ name }) =>
    finished.get(name) ?? get(`${liveUrl(account, name)}/status`)
      .catch((error) => hasStatus(error, 403, 404) ? [] : Promise.reject(error))))).flat();
  for (const job of jobs) if (job.timeDone) finished.set(job.id, job);
  return jobs;
}

/** @param {{account: string}} props */
function List({ account }) {
  const finished = useMemo(() => new Map(), []);
  return [
    heading('Jobs', `Commands that run where your files are stored. The last ${JOBS_MAX}.`,
      actionButton('Run job', () => createAction(account), 'primary', 'createjob')),
    card('', loadedTable(useLoad(() => listJobs(account, finished)), {
      columns: [
        ['Name', nameOf, (j) => link(nameOf(j), 'jobs', j.id)],
        ['State', stateOf, (j) => badge(stateOf(j))],
        ['Phases', (j) => j.phases.map((p) => p.type).join(' → ')],
        ['>Tasks done', (j) => j.stats.tasksDone, progressOf],
        ['>Errors', (j) => j.stats.errors],
        ['Created', (j) => Date.parse(j.timeCreated), (j) => time(j.timeCreated)],
      ],
      actions: (j) => cancelButton(account, j),
      empty: empty('play', 'No jobs yet', 'Run one here, or with mjob.'),
    })),
  ];
}

/** The status first, so that a finished job has all its results.
 * @param {string} live @returns {Promise<[Job, string[], TaskError[]]>} */
const loadJob = async (live) =>
  Promise.all([await get(`${live}/status`), getLines(`${live}/out`), getRecords(`${live}/err`)]);

/** @param {{account: string, id: string}} props */
const Detail = ({ account, id }) =>
  loaded(useLoad(() => loadJob(liveUrl(account, id)), id, 3000), ([job, outputs, errors]) => [
    heading([nameOf(job), badge(stateOf(job))], [link('Jobs', 'jobs'), ' / ', mono(id)],
      cancelButton(account, job)),
    tiles(['Tasks done', progressOf(job)], ['Outputs', number(job.stats.outputs)],
      ['Errors', number(job.stats.errors)], ['Created', time(job.timeCreated)]),
    card('Phases', table({
      rows: job.phases,
      columns: [['Type', (p) => p.type], ['Command', (p) => p.exec, (p) => mono(p.exec)],
        ['Image', (p) => p.image ?? 'default']],
    })),
    errors.length > 0 && card('Errors', table({
      rows: errors,
      columns: [['Input', (e) => e.input ?? e.what], ['Message', (e) => e.message]],
      actions: (e) => e.stderr && downloadButton(e.stderr, 'Save stderr'),
    })),
    card('Outputs', table({
      rows: outputs,
      columns: [['Object', (path) => path.replace(`/${account}/jobs/${id}/stor/`, '')]],
      actions: (path) => downloadButton(path),
      empty: empty('file', 'No outputs', 'Each task of the last phase that succeeds leaves one.'),
    })),
  ]);

/** @param {PageProps} props */
export default ({ session: { account }, path: [id] }) =>
  id ? h(Detail, { account, id }) : h(List, { account });
