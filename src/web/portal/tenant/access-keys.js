// The S3 access keys of an account or a user.
import { actionButton, deleteButton } from '../action.js';
import { getIfAllowed, post, remove, segment } from '../api.js';
import { html } from '../lib.js';
import { refresh, useGet } from '../load.js';
import { rightFor } from '../rights.js';
import { loadedTable } from '../table.js';
import { sh } from '../text.js';
import { card, command, empty, mono, time } from '../ui.js';

/** @param {string} path @returns {Action} */
const createAction = (path) => ({
  title: 'Create an access key',
  needs: rightFor('create', path, 'accesskey'),
  fields: [{ name: 'description', label: 'Description', placeholder: 'Nightly backup' }],
  command: (v) => sh`npx triton cloudapi -X POST ${path} -d ${JSON.stringify(v)}`,
  async run(v) {
    const services = await getIfAllowed('/my/services');
    return { endpoint: services?.manta, ...await post(path, v).finally(refresh) };
  },
  result: (/** @type {Values} */ k) => html`
    <p>Copy the secret now. It is not shown again.</p>
    ${command(sh`export AWS_ACCESS_KEY_ID=${k.accesskeyid}
      AWS_SECRET_ACCESS_KEY=${k.accesskeysecret}`)}
    ${k.endpoint && html`<p>The endpoint is ${mono(k.endpoint)}, with path-style addresses.</p>`}`,
});

/** @param {{path: string}} props */
export function AccessKeys({ path }) {
  /** @type {Load<{accesskeyid: string, user?: string, description: string, created: string}[]>} */
  const keys = useGet(path);
  return card('S3 access keys', loadedTable(keys, {
    columns: [
      ['ID', (k) => k.accesskeyid, (k) => mono(k.accesskeyid)],
      ['User', (k) => k.user],
      ['Description', (k) => k.description],
      ['Created', (k) => Date.parse(k.created), (k) => time(k.created)],
    ],
    actions: ({ accesskeyid: id }) => deleteButton(`access key ${id}`,
      'Clients that use it stop working at once.', sh`triton accesskey remove ${id}`,
      () => remove(`${path}/${segment(id)}`), rightFor('delete', path, 'accesskey')),
    empty: empty('folder', 'No access keys', 'S3 clients such as rclone and restic need one.'),
  }), actionButton('Create access key', createAction(path)));
}
