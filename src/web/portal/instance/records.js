// An instance's tags, metadata, snapshots and audit trail.
import { actionButton, deleteButton } from '../action.js';
import { post, remove, segment } from '../api.js';
import { follow } from '../follow.js';
import { useGet } from '../load.js';
import { loadedTable, table } from '../table.js';
import { flags, sh } from '../text.js';
import { badge, card, empty, mono, muted, time } from '../ui.js';
import { machinePath } from './actions.js';

/** A tag has a type, as in the npm client. @param {string} text */
const typed = (text) => /^(true|false|0|-?[1-9]\d{0,14})$/.test(text) ? JSON.parse(text) : text;

/** @param {Machine} m @param {'tags' | 'metadata'} kind
 * @param {string} title @param {string} use */
function keyValues(m, kind, title, use) {
  const noun = kind === 'tags' ? 'tag' : kind;
  const path = `${machinePath(m)}/${kind}`;
  /** @returns {Action} */
  const set = (key = '', value = '') => ({
    title: `Set ${noun}`,
    needs: kind === 'tags' ? 'addmachinetags' : 'updatemachinemetadata',
    fields: [{ name: 'key', label: 'Key', value: key, required: true },
      { name: 'value', label: 'Value', value, type: kind === 'tags' ? undefined : 'lines' }],
    command: (v) => sh`npx triton instance ${noun} set ${m.name} ${`${v.key || 'KEY'}=${v.value}`}`,
    run: (v) => post(path, { [v.key]: kind === 'tags' ? typed(v.value) : v.value }),
  });
  return card(title, table({
    rows: Object.entries(m[kind]).filter(([key]) => key !== 'sdc_docker'),
    columns: [
      ['Key', ([key]) => key.replace(/^docker:label:/, '')],
      ['Value', ([, value]) => String(value), ([, value]) => mono(String(value))],
    ],
    actions: ([key, value]) => key.startsWith('docker:label:') ? muted('Docker label') : [
      actionButton('Edit', set(key, String(value))),
      deleteButton(`${noun} ${key}`, use, sh`npx triton instance ${noun} delete ${m.name} ${key}`,
        () => remove(`${path}/${segment(key)}`), `deletemachine${noun}`),
    ],
    empty: empty('tag', `No ${kind}`, use),
  }), actionButton(`Add ${noun}`, set()));
}

/** @param {Instance} instance */
export const Tags = ({ machine }) => [
  keyValues(machine, 'tags', 'Tags', 'Firewall rules, DNS and placement follow tags.'),
  keyValues(machine, 'metadata', 'Metadata', 'Metadata holds settings for your own tools.'),
];

/** @param {Instance} instance */
export function Snapshots({ machine: m }) {
  const path = `${machinePath(m)}/snapshots`;
  /** @type {Load<{name: string, state: string, created: string}[]>} */
  const snapshots = useGet(path);
  return card('Snapshots', loadedTable(snapshots, {
    columns: [
      ['Name', (s) => s.name],
      ['State', (s) => s.state, (s) => badge(s.state === 'created' ? 'ready' : s.state)],
      ['Taken', (s) => Date.parse(s.created), (s) => time(s.created)],
    ],
    actions: ({ name }) => [
      actionButton('Restore', {
        title: `Restore ${m.name} to ${name}`,
        needs: 'startmachinefromsnapshot',
        text: 'The instance restarts. What it has written since, outside volumes, is lost.',
        danger: true,
        command: () => sh`npx triton instance start --snapshot ${name} ${m.name}`,
        run: () => post(`${path}/${segment(name)}`),
      }),
      deleteButton(`snapshot ${name}`, 'The instance does not change.',
        sh`npx triton instance snapshot delete ${m.name} ${name}`,
        () => remove(`${path}/${segment(name)}`), 'deletemachinesnapshot'),
    ],
    empty: empty('layers', 'No snapshots', 'A snapshot keeps the files, without volumes.'),
  }), actionButton('Take snapshot', {
    title: `Take a snapshot of ${m.name}`,
    needs: 'createmachinesnapshot',
    fields: [{ name: 'name', label: 'Name', required: true }],
    command: (v) => sh`npx triton instance snapshot create ${flags(v)} ${m.name}`,
    async run(v, progress) {
      await post(path, v);
      const { state } = await follow(`${path}/${segment(v.name)}`, (/** @type {Values} */ s) =>
        ['queued', 'creating'].includes(s.state) && 'Saving its files', progress);
      if (state !== 'created') throw new Error(`the snapshot ${v.name} is ${state}`);
    },
  }));
}

/** @param {Instance} instance */
export function Audit({ machine }) {
  /** @type {Load<{action: string, success: string, time: string, caller: Values}[]>} */
  const audit = useGet(`${machinePath(machine)}/audit`);
  return card('', loadedTable(audit, {
    columns: [
      ['Action', (a) => a.action.replaceAll('_', ' ')],
      ['Result', (a) => a.success, (a) => badge(a.success === 'yes' ? 'done' : 'failed')],
      ['Key', (a) => a.caller.keyId, (a) => mono(a.caller.keyId)],
      ['From', (a) => a.caller.ip],
      ['Time', (a) => Date.parse(a.time), (a) => time(a.time)],
    ],
    empty: empty('pulse', 'No actions yet', 'Those of the portal and CloudAPI appear here.'),
  }));
}
