// Keys, users, roles and policies.
import { actionButton, deleteButton } from '../action.js';
import { post, remove, segment } from '../api.js';
import { Keys } from '../keys.js';
import { h } from '../lib.js';
import { useGet } from '../load.js';
import { loadedTable } from '../table.js';
import { items, lines, sh } from '../text.js';
import { card, chips, empty, heading, link } from '../ui.js';
import { AccessKeys } from './access-keys.js';

/** @typedef {{id: string, login: string, email: string}} User */
/** @typedef {{id: string, name: string, rules: string[], description?: string}} Policy */
/** @typedef {{type: string, login: string, default: boolean}} Member */
/** @typedef {{id: string, name: string, members: Member[], policies: {name: string}[]}} Role */

const PATHS = { user: '/my/users', role: '/my/roles', policy: '/my/policies' };

/**
 * @param {keyof typeof PATHS} kind @param {{id: string} | undefined} old @param {Field[]} fields
 * @param {(values: Values) => object} body
 */
function saveButton(kind, old, fields, body) {
  const path = old ? `${PATHS[kind]}/${old.id}` : PATHS[kind];
  return actionButton(old ? 'Edit' : `Add ${kind}`, {
    title: old ? `Update the ${kind}` : `Add a ${kind}`,
    needs: `${old ? 'update' : 'create'}${kind}`,
    fields,
    command: (v) => sh`npx triton cloudapi -X POST ${path} -d ${JSON.stringify(body(v))}`,
    run: (v) => post(path, body(v)),
  });
}

/** @param {keyof typeof PATHS} kind @param {string} id @param {string} name */
const removeButton = (kind, id, name) => deleteButton(`${kind} ${name}`,
  'The access that it gives ends at once.', sh`npx triton rbac ${kind} -d ${name}`,
  () => remove(`${PATHS[kind]}/${id}`), `delete${kind}`);

/** @param {User} [old] */
const userButton = (old) => saveButton('user', old, [
  { name: 'login', label: 'Login', required: true, half: true, value: old?.login },
  { name: 'email', label: 'Email', required: true, half: true, value: old?.email },
], (v) => v);

/** @param {Role} role */
const members = (role) => role.members.map((m) => m.login);
/** @param {Role} role */
const policies = (role) => role.policies.map((p) => p.name);

/** @param {Role} [old] */
const roleButton = (old) => saveButton('role', old, [
  { name: 'name', label: 'Name', required: true, value: old?.name,
    help: 'A role named administrator may do everything.' },
  { name: 'members', label: 'Members', value: old && members(old).join(', ') },
  { name: 'policies', label: 'Policies', value: old && policies(old).join(', ') },
], (v) => ({
  name: v.name,
  members: items(v.members).map((login) =>
    old?.members.find((m) => m.login === login) ?? { type: 'subuser', login, default: true }),
  policies: lines(v.policies.replaceAll(',', '\n')).map((name) => ({ name })),
}));

/** @param {Policy} [old] */
const policyButton = (old) => saveButton('policy', old, [
  { name: 'name', label: 'Name', required: true, half: true, value: old?.name },
  { name: 'description', label: 'Description', half: true, value: old?.description },
  { name: 'rules', label: 'Rules', type: 'lines', required: true, value: old?.rules.join('\n'),
    placeholder: 'CAN listmachines, getmachine *',
    help: 'One a line. Without resources, such as *, a rule covers what has the role’s tag.' },
], (v) => ({ ...v, rules: lines(v.rules) }));

function Overview() {
  /** @type {[Load<User[]>, Load<Role[]>, Load<Policy[]>]} */
  const [users, roles, rules] = [useGet(PATHS.user), useGet(PATHS.role), useGet(PATHS.policy)];
  return [
    heading('Access', 'The account’s keys may do everything; a user, what their roles allow.'),
    h(Keys, { path: '/my/keys', add: 'npx triton key add', drop: 'npx triton key delete' }),
    h(AccessKeys, { path: '/my/accesskeys' }),
    card('Users', loadedTable(users, {
      columns: [
        ['Login', (u) => u.login, (u) => link(u.login, 'access', u.login)],
        ['Email', (u) => u.email],
      ],
      actions: (u) => [userButton(u), removeButton('user', u.id, u.login)],
      empty: empty('users', 'No users', 'Give colleagues and scripts keys of their own.'),
    }), userButton()),
    card('Roles', loadedTable(roles, {
      columns: [
        ['Name', (r) => r.name],
        ['Members', (r) => members(r).join(', ')],
        ['Policies', (r) => policies(r).join(', ')],
      ],
      actions: (r) => [roleButton(r), removeButton('role', r.id, r.name)],
      empty: empty('tag', 'No roles', 'A role grants policies to users.'),
    }), roleButton()),
    card('Policies', loadedTable(rules, {
      columns: [
        ['Name', (p) => p.name],
        ['Rules', (p) => p.rules.join(), (p) => chips(p.rules)],
        ['Description', (p) => p.description],
      ],
      actions: (p) => [policyButton(p), removeButton('policy', p.id, p.name)],
      empty: empty('shield', 'No policies', 'A policy lists what is allowed.'),
    }), policyButton()),
  ];
}

/** @param {PageProps} props */
export default ({ path: [login] }) => !login ? h(Overview, {}) : [
  heading(login, [link('Access', 'access'), ' / user']),
  h(Keys, {
    path: `${PATHS.user}/${segment(login)}/keys`,
    add: sh`npx triton rbac key -a ${login}`,
    drop: sh`npx triton rbac key -d ${login}`,
  }),
  h(AccessKeys, { path: `${PATHS.user}/${segment(login)}/accesskeys` }),
];
