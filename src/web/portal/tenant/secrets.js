// Secrets and configs. Their bytes are sent, and never shown.
import { actionButton, deleteButton } from '../action.js';
import { DOCKER, get, getIfAllowed, post, remove, segment } from '../api.js';
import { h } from '../lib.js';
import { useLoad } from '../load.js';
import { table } from '../table.js';
import { sh } from '../text.js';
import { card, empty, heading, link, loaded, time } from '../ui.js';

/**
 * @typedef {'secret' | 'config'} Kind
 * @typedef {{ID: string, UpdatedAt: string, Spec: {Name: string}}} Secret
 */

const NOUNS = { secret: 'secret', config: 'serviceconfig' }; // in access rules
const BYTES_MAX = 500 * 1024;

/** @param {File} file */
async function base64(file) {
  if (file.size > BYTES_MAX) throw new Error(`${file.name} is larger than 500 KiB`);
  const bytes = new Uint8Array(await file.arrayBuffer());
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));
}

/** @param {Kind} kind @returns {Action} */
const createAction = (kind) => ({
  title: `Create a ${kind}`,
  needs: `create${NOUNS[kind]}`,
  fields: [{ name: 'name', label: 'Name', required: true },
    { name: 'file', label: 'File', type: 'file', required: true }],
  command: (v) => sh`docker ${kind} create ${v.name || 'NAME'} ${v.file || 'FILE'}`,
  run: async (v, _, file) =>
    post(`${DOCKER}/${kind}s/create`, { Name: v.name, Data: await base64(file) }),
});

/** @param {Service[]} services @param {Secret} secret */
const usersOf = (services, { ID }) => services.filter((s) => {
  const { Secrets, Configs } = s.Spec.TaskTemplate.ContainerSpec;
  return Secrets?.some((r) => r.SecretID === ID) || Configs?.some((r) => r.ConfigID === ID);
});

/** @param {{kind: Kind, services: Service[]}} props */
function List({ kind, services }) {
  /** @type {Load<Secret[]>} */
  const load = useLoad(() => get(`${DOCKER}/${kind}s`), kind, 15_000);
  return loaded(load, (rows) => table({
    rows: rows.toSorted((a, b) => a.Spec.Name.localeCompare(b.Spec.Name)),
    columns: [
      ['Name', (s) => s.Spec.Name],
      ['Used by', (s) => usersOf(services, s).map((u) => u.Spec.Name).join(' '),
        (s) => usersOf(services, s).length > 0 && usersOf(services, s)
          .map((u, i) => [i > 0 && ', ', link(u.Spec.Name, 'services', u.ID)])],
      ['Updated', (s) => Date.parse(s.UpdatedAt), (s) => time(s.UpdatedAt)],
    ],
    actions: ({ ID, Spec: { Name } }) => deleteButton(`${kind} ${Name}`, 'Its data is lost.',
      sh`docker ${kind} rm ${Name}`, () => remove(`${DOCKER}/${kind}s/${segment(ID)}`),
      `delete${NOUNS[kind]}`),
    empty: empty('lock', `No ${kind}s yet`, `Create one, or name it under ${kind}s: in a stack file.`),
  }));
}

export default function SecretsPage() {
  const services = useLoad(() => getIfAllowed(`${DOCKER}/services`)).data ?? [];
  return [
    heading('Secrets', 'Files for the tasks of services. Only a task can read a secret back.',
      actionButton('Create secret', createAction('secret'), 'primary')),
    card('', h(List, { kind: 'secret', services })),
    card('Configs', h(List, { kind: 'config', services }),
      actionButton('Create config', createAction('config'))),
  ];
}
