// Accounts, with their limits and keys.
import { actionButton, deleteButton } from '../action.js';
import { ADMIN, post, put, remove, segment } from '../api.js';
import { KEY_FIELD, Keys } from '../keys.js';
import { h } from '../lib.js';
import { useGet } from '../load.js';
import { loadedTable } from '../table.js';
import { bytes, flags, number, sh } from '../text.js';
import { badge, card, heading, href, link, loaded, muted, tiles, time } from '../ui.js';

/**
 * @typedef {Record<string, number>} Limits
 * @typedef {{login: string, operator: boolean, disabled: boolean, created: string,
 *   limits: Limits}} Account
 */

const LIMITS = [
  { name: 'containers', label: 'Instances', format: number },
  { name: 'memory', label: 'Memory', format: bytes },
  { name: 'disk', label: 'Disk', format: bytes },
  { name: 'addresses', label: 'Pool addresses', format: number },
];

/** @param {Limits} now @returns {Field[]} */
const limitFields = (now) => LIMITS.map(({ name, label, format }) =>
  ({ name, label, half: true, placeholder: now[name] ? format(now[name]) : 'No limit' }));

/** @type {Action} */
const ADD = {
  title: 'Add an account',
  text: 'Write sizes as 512m, 64g or 2t.',
  fields: [
    { name: 'login', label: 'Login', required: true }, KEY_FIELD, ...limitFields({}),
    { name: 'operator', label: 'Operator: has root’s power on all nodes', type: 'checkbox' },
  ],
  command: ({ login, key, operator, ...limits }) => sh`triton account add ${login || 'LOGIN'}
    ${flags({ key: key && 'KEY.pub', operator: !!operator, ...limits })}`,
  run: ({ login, key, operator, ...limits }) =>
    post(`${ADMIN}/accounts`, { login, key, operator: !!operator, limits }),
};

/** @param {Account} a */
const badges = (a) =>
  [badge(a.disabled ? 'disabled' : 'active'), ' ', a.operator && badge('operator', 'info')];

/** @param {Account} account @param {string} path */
function accountButtons({ login, limits, disabled, operator }, path) {
  const toggle = disabled ? 'Enable' : 'Disable', rank = operator ? 'Demote' : 'Promote';
  return [
    actionButton('Set limits', {
      title: `Set the limits of ${login}`,
      text: 'Write sizes as 512m, 64g or 2t. An empty field keeps its limit; “none” lifts it.',
      fields: limitFields(limits),
      command: (v) => sh`triton account limit ${login} ${flags(v)}`,
      run: (v) => post(`${path}/limits`, v),
    }),
    actionButton(rank, {
      title: `${rank} ${login}`,
      text: 'An operator administers the data center and has root’s power on all nodes.',
      command: () => sh`triton account operator ${login} ${operator ? 'off' : 'on'}`,
      run: () => (operator ? remove : put)(`${path}/operator`),
    }),
    actionButton(toggle, {
      title: `${toggle} ${login}`,
      text: 'The keys of a disabled account are rejected. Its containers keep running.',
      command: () => sh`triton account ${toggle.toLowerCase()} ${login}`,
      run: () => post(`${path}/${toggle.toLowerCase()}`),
    }),
    deleteButton(`account ${login}`, 'All that it stores is lost. It must have no instances.',
      sh`triton account rm ${login}`,
      () => remove(path).then(() => location.assign(href('accounts')))),
  ];
}

/** @param {{login: string}} props */
function Detail({ login }) {
  const path = `${ADMIN}/accounts/${segment(login)}`;
  /** @type {Load<{account: Account, held: Limits}>} */
  const detail = useGet(path);
  return loaded(detail, ({ account, held }) => [
    heading([login, badges(account)], [link('Accounts', 'accounts'), ` / ${login}`],
      accountButtons(account, path)),
    tiles(...LIMITS.map(/** @returns {[string, View, View]} */ ({ name, label, format }) => [
      label, format(held[name]),
      account.limits[name] ? `of ${format(account.limits[name])}` : 'no limit'])),
    h(Keys, { path: `${path}/keys`, add: sh`triton key add ${login}`,
      drop: sh`triton key rm ${login}` }),
  ]);
}

function List() {
  /** @type {Load<Account[]>} */
  const accounts = useGet(`${ADMIN}/accounts`);
  /** @type {import('../table.js').Column<Account>[]} */
  const limits = LIMITS.map(({ name, label, format }) => [
    `>Max ${label.toLowerCase()}`, (a) => a.limits[name],
    (a) => a.limits[name] ? format(a.limits[name]) : muted('no limit')]);
  return [
    heading('Accounts', 'Tenants and their limits. Each sees only what it owns.',
      actionButton('Add account', ADD, 'primary')),
    card('', loadedTable(accounts, {
      columns: [
        ['Login', (a) => a.login, (a) => link(a.login, 'accounts', a.login)],
        ['State', (a) => a.disabled ? 'disabled' : a.operator ? 'operator' : 'active', badges],
        ...limits,
        ['Created', (a) => Date.parse(a.created), (a) => time(a.created)],
      ],
    })),
  ];
}

/** @param {PageProps} props */
export default ({ path: [login] }) => login ? h(Detail, { login }) : h(List, {});
