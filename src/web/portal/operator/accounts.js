// Accounts, with what they use and owe, their limits and their keys.
import { actionButton, deleteButton } from '../action.js';
import { ADMIN, actAs, get, post, put, remove, segment } from '../api.js';
import { KEY_FIELD, Keys } from '../keys.js';
import { h } from '../lib.js';
import { LIMITS, limitOf, limitsCard } from '../limits.js';
import { useGet, useLoad } from '../load.js';
import { loadedTable } from '../table.js';
import { billTable } from '../tenant/billing.js';
import { bytes, count, flags, sh, sizeFlag } from '../text.js';
import {
  badge, button, card, command, heading, href, link, loaded, mono, muted, sentences, time,
} from '../ui.js';
import { placementTable } from './node.js';

/**
 * @typedef {{login: string, id: string, operator: boolean, disabled: boolean, suspended?: boolean,
 *   invitation?: string, group?: string, limits: Limits}} Account
 * @typedef {{id: string, by: string, expires: string, uses: number, used: number}} Invitation
 * @typedef {Account & {held: Limits, running: number, cpu_percent: number}} Row
 * @typedef {{currency: string, lines: {account_id: string, amount: string}[] | null}} Bill
 */

const BILL_MS = 60_000; // between two readings, each of which adds up all containers

const LIMITS_TEXT = 'Write sizes as 512m, 64g or 2t. “none” lifts a limit.';

/** @param {Limits} now @returns {Field[]} */
const limitFields = (now) => LIMITS.map(({ name, label, format }) => ({
  name, label, half: true, placeholder: limitOf(now, name) ? format(limitOf(now, name)) : 'No limit',
}));

/** Filled in with the limits of new accounts. @returns {Promise<Field[]>} */
async function newLimitFields() {
  /** @type {Limits} */
  const defaults = (await get(`${ADMIN}/datacenter`)).default_limits ?? {};
  return limitFields(defaults).map((field, i) => ({ ...field,
    value: defaults[field.name] ? (LIMITS[i].format === bytes ? sizeFlag : String)(defaults[field.name]) : '' }));
}

/** @type {Field} */
const GROUP_FIELD = { name: 'group', label: 'Group of nodes', placeholder: 'default' };

/** @param {string} lines */
const toSend = (lines) => h('div', { class: 'lines' }, command(lines.trimEnd()));

/** @returns {Promise<Action>} */
const addAction = async () => ({
  title: 'Add an account',
  text: LIMITS_TEXT,
  fields: [
    { name: 'login', label: 'Login', required: true }, KEY_FIELD, ...await newLimitFields(),
    GROUP_FIELD,
    { name: 'operator', label: 'Operator: has root’s power on all nodes', type: 'checkbox' },
  ],
  command: ({ login, key, operator, ...limits }) => sh`triton account add ${login || 'LOGIN'}
    ${flags({ key: key && 'KEY.pub', operator: !!operator, ...limits })}`,
  run: ({ login, key, operator, group, ...limits }) =>
    post(`${ADMIN}/accounts`, { login, key, operator: !!operator, group, limits }),
  result: (/** @type {Values & {keys: unknown[] | null}} */ { login, keys, domain, lines }) => [
    sentences([`Account ${login} is there.${domain ? ` Its sites may use ${domain} and the names below it.` : ''}
      ${keys?.length ? 'Send its owner this:' : 'Add a key on its page, and then send its owner this:'}`]),
    toSend(lines),
  ],
});

/** @returns {Promise<Action>} */
const inviteAction = async () => ({
  title: 'Invite people',
  text: `Whoever has the invitation creates an account with these limits. ${LIMITS_TEXT}`,
  warning: (await get(`${ADMIN}/datacenter`)).tenants === 'on' ? ''
    : 'This data center is not set up for strangers; run `triton datacenter set tenants on`.',
  fields: [
    { name: 'uses', label: 'Accounts', half: true, type: 'number', value: '1', required: true },
    { name: 'expires', label: 'Valid for', half: true, value: '7d', required: true },
    ...await newLimitFields(),
    GROUP_FIELD,
  ],
  command: (v) => sh`triton account invite ${flags(v)}`,
  run: ({ uses, expires, group, ...limits }) =>
    post(`${ADMIN}/invitations`, { uses, expires, group, limits }),
  result: (/** @type {Invitation & {lines: string}} */ it) => [
    sentences([`Invitation ${it.id} is good for ${count(it.uses, 'account')}. Its code is shown only
      now. Send this:`]),
    toSend(it.lines),
  ],
});

/** @param {Account} a */
const stateOf = (a) => a.suspended ? 'suspended' : a.disabled ? 'disabled' : 'active';

/** @param {Account} a */
const badges = (a) => [badge(stateOf(a)), ' ', a.operator && badge('operator', 'info'),
  a.group && [' ', badge(`group ${a.group}`)]];

/** @param {Account} account */
function suspensionButton({ login, suspended }) {
  const label = suspended ? 'Resume' : 'Suspend', verb = label.toLowerCase();
  return login !== 'operator' && actionButton(label, {
    title: `${label} ${login}`,
    text: suspended ? 'Its keys work again, and what ran before the suspension starts.'
      : `All that it runs or serves stops, and its keys are rejected. It keeps its data and its
        addresses.`,
    danger: !suspended,
    command: () => sh`triton account ${verb} ${login}`,
    async run() {
      const { failed } = await post(`${ADMIN}/accounts/${segment(login)}/${verb}`);
      const reasons = Object.entries(failed ?? {}).map((entry) => entry.join(': ')).join('; ');
      if (reasons) throw new Error(`The account is ${suspended ? 'resumed' : 'suspended'}, but not ` +
        `all of its containers have followed. ${reasons}`);
    },
  });
}

/** @param {Account} account @param {string} path */
function accountButtons(account, path) {
  const { login, limits, disabled, operator } = account;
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
    suspensionButton(account),
    deleteButton(`account ${login}`, 'All that it stores is lost. It must have no instances.',
      sh`triton account rm ${login}`,
      () => remove(path).then(() => location.assign(href('accounts')))),
  ];
}

/** @param {{login: string, session: Session}} props */
function Detail({ login, session }) {
  const path = `${ADMIN}/accounts/${segment(login)}`;
  /** @type {Load<{account: Account, held: Limits}>} */
  const detail = useGet(path);
  /** @type {[Load<import('../tenant/billing.js').Bill>, Load<[Status, Placement[]]>]} */
  const [bill, placed] = [useLoad(() => get(`${ADMIN}/bill?account=${segment(login)}`), login, BILL_MS),
    useLoad(() => Promise.all([get(`${ADMIN}/status`), get(`${ADMIN}/containers`)]))];
  return loaded(detail, ({ account, held }) => [
    heading([login, badges(account)], [link('Accounts', 'accounts'), ` / ${login}`],
      // Root on a node signs in to the account "operator", and has no key to act with.
      session.account !== login && session.account !== 'operator' &&
        button('Act as', () => actAs(login)),
      accountButtons(account, path)),
    account.invitation && muted(`It was created with invitation ${account.invitation}.`),
    limitsCard(account.limits, held),
    card('Instances', loaded(placed, ([status, all]) =>
      placementTable(session, status, all.filter((p) => p.account === login)))),
    card('Bill of this month', loaded(bill, billTable),
      bill.data && `${bill.data.total} ${bill.data.currency} so far`),
    h(Keys, { path: `${path}/keys`, add: sh`triton key add ${login}`,
      drop: sh`triton key rm ${login}` }),
  ]);
}

/** Adds up each account's lines in the currency's smallest unit, which is exact.
 * @param {Bill} [bill] @returns {Map<string, string>} by account id */
function totals(bill) {
  const lines = bill?.lines ?? [], units = new Map();
  const decimals = lines[0]?.amount.split('.')[1]?.length ?? 0;
  for (const { account_id: id, amount } of lines)
    units.set(id, (units.get(id) ?? 0) + Number(amount.replace('.', '')));
  return new Map([...units].map(([id, n]) => [id, (n / 10 ** decimals).toFixed(decimals)]));
}

/** @param {Invitation} it */
const invitationState = (it) =>
  it.used >= it.uses ? 'used up' : Date.parse(it.expires) < Date.now() ? 'expired' : 'active';

function Invitations() {
  /** @type {Load<Invitation[]>} */
  const all = useGet(`${ADMIN}/invitations`);
  /** @param {Invitation} it */
  const revoke = ({ id }) => actionButton('Revoke', {
    title: `Revoke invitation ${id}`,
    text: 'Nobody can use it any more. The accounts that it has created stay.',
    danger: true,
    command: () => sh`triton account revoke ${id}`,
    run: () => remove(`${ADMIN}/invitations/${segment(id)}`),
  });
  return !!all.data?.length && card('Invitations', loadedTable(all, {
    columns: [
      ['Invitation', (it) => it.id, (it) => mono(it.id)],
      ['State', invitationState, (it) => badge(invitationState(it))],
      ['>Used', (it) => it.used, (it) => `${it.used} of ${it.uses}`],
      ['Expires', (it) => it.expires, (it) => time(it.expires)],
      ['By', (it) => it.by],
    ],
    actions: revoke,
  }));
}

function List() {
  /** @type {[Load<Row[]>, Load<Bill>]} */
  const [accounts, bill] =
    [useGet(`${ADMIN}/accounts`), useLoad(() => get(`${ADMIN}/bill`), '', BILL_MS)];
  const owed = totals(bill.data);
  /** @type {import('../table.js').Column<Row>[]} */
  const [instances, memory, ...others] = LIMITS.slice(0, 4).map(({ name, label, format }) => [
    `>${label}`, (a) => a.held[name],
    (a) => [format(a.held[name]), a.limits[name] > 0 && muted(` of ${format(a.limits[name])}`)]]);
  return [
    heading('Accounts', 'What each tenant uses, its limits, and its bill for this month. CPUs are ' +
      'the mean of the last hour or two.',
      actionButton('Invite', inviteAction), actionButton('Add account', addAction, 'primary')),
    card('', loadedTable(accounts, {
      columns: [
        ['Login', (a) => a.login, (a) => link(a.login, 'accounts', a.login)],
        ['State', (a) => `${stateOf(a)}${a.operator ? ' operator' : ''} ${a.group ?? ''}`, badges],
        instances, memory,
        ['>CPUs', (a) => a.cpu_percent, (a) => String(a.cpu_percent / 100)],
        ...others,
        ['>Bill so far', (a) => Number(owed.get(a.id) ?? 0),
          (a) => owed.has(a.id) && `${owed.get(a.id)} ${bill.data?.currency}`],
      ],
      actions: suspensionButton,
    })),
    h(Invitations, {}),
  ];
}

/** @param {PageProps} props */
export default ({ path: [login], session }) => login ? h(Detail, { login, session }) : h(List, {});
