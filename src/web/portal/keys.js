// The SSH keys of an account or a user.
import { actionButton, deleteButton } from './action.js';
import { get, post, remove, segment } from './api.js';
import { useLoad } from './load.js';
import { rightFor } from './rights.js';
import { loadedTable } from './table.js';
import { fingerprint, sh } from './text.js';
import { card, empty, mono, time } from './ui.js';

/** @type {Field} */
export const KEY_FIELD =
  { name: 'key', label: 'SSH public key', type: 'lines', placeholder: 'ssh-ed25519 AAAA… laptop' };

/** CloudAPI names a key by its MD5. @param {string} path */
async function listKeys(path) {
  /** @type {{name: string, fingerprint: string, key: string, created: string}[]} */
  const keys = await get(path);
  return Promise.all(keys.map(async (k) => ({ ...k, sha256: await fingerprint(k.key) })));
}

/** @param {{path: string, add: string, drop: string}} props `add` and `drop` begin commands */
export function Keys({ path, add, drop }) {
  const keys = useLoad(() => listKeys(path), path);
  return card('SSH keys', loadedTable(keys, {
    columns: [
      ['Name', (k) => k.name],
      ['Type', (k) => k.key.split(' ')[0]],
      ['Fingerprint', (k) => k.sha256, (k) => mono(k.sha256)],
      ['Added', (k) => Date.parse(k.created), (k) => time(k.created)],
    ],
    actions: (k) => deleteButton(`key ${k.name}`,
      'Its Docker certificates and portal sessions stop working at once.',
      `${drop} ${sh`${k.fingerprint}`}`, () => remove(`${path}/${segment(k.fingerprint)}`),
      rightFor('delete', path, 'key')),
    empty: empty('key', 'No keys', 'Signing in from another machine needs one.'),
  }), actionButton('Add key', {
    title: 'Add an SSH key',
    needs: rightFor('create', path, 'key'),
    fields: [{ ...KEY_FIELD, required: true }],
    command: () => `${add} KEY.pub`,
    run: (v) => post(path, { key: v.key.trim() }),
  }));
}
