// The SSH keys of an account or a user.
import { actionButton, deleteButton } from './action.js';
import { post, remove, segment } from './api.js';
import { useGet } from './load.js';
import { table } from './table.js';
import { sh } from './text.js';
import { card, empty, loaded, mono, time } from './ui.js';

/** @type {Field} */
export const KEY_FIELD =
  { name: 'key', label: 'SSH public key', type: 'lines', placeholder: 'ssh-ed25519 AAAA… laptop' };

/** @param {{path: string, add: string, drop: string}} props `add` and `drop` begin commands */
export function Keys({ path, add, drop }) {
  /** @type {Load<{name: string, fingerprint: string, key: string, created: string}[]>} */
  const keys = useGet(path);
  return card('SSH keys', loaded(keys, (rows) => table({
    rows,
    columns: [
      ['Name', (k) => k.name],
      ['Type', (k) => k.key.split(' ')[0]],
      ['Fingerprint', (k) => k.fingerprint, (k) => mono(k.fingerprint)],
      ['Added', (k) => Date.parse(k.created), (k) => time(k.created)],
    ],
    actions: (k) => deleteButton(`key ${k.name}`,
      'Its Docker certificates and portal sessions stop working at once.',
      `${drop} ${sh`${k.fingerprint}`}`, () => remove(`${path}/${segment(k.fingerprint)}`)),
    empty: empty('key', 'No keys', 'Signing in from another machine needs one.'),
  })), actionButton('Add key', {
    title: 'Add an SSH key',
    fields: [{ ...KEY_FIELD, required: true }],
    command: () => `${add} KEY.pub`,
    run: (v) => post(path, { key: v.key.trim() }),
  }));
}
