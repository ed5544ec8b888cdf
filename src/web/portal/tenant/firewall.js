// Firewall rules, and the instances that they apply to.
import { actionButton, deleteButton } from '../action.js';
import { post, remove } from '../api.js';
import { settingButton } from '../instance/actions.js';
import { useMachines } from '../instance/feed.js';
import { useGet } from '../load.js';
import { loadedTable } from '../table.js';
import { lines, sh } from '../text.js';
import { badge, card, empty, heading, link, mono } from '../ui.js';

/** @typedef {{id: string, rule: string, enabled: boolean, log: boolean,
 *   description?: string}} Rule */

const EXAMPLE = 'FROM tag role = web TO tag role = db ALLOW tcp PORT 5432';

/** @param {Rule} [old] @returns {Action} */
const ruleAction = (old) => ({
  title: old ? 'Update the rule' : 'Add a rule',
  needs: old ? 'updatefirewallrule' : 'createfirewallrule',
  fields: [
    { name: 'rule', label: 'Rule', required: true, value: old?.rule, placeholder: EXAMPLE,
      help: 'Targets: any, all vms, tag KEY = VALUE, ip ADDRESS, subnet CIDR.' },
    { name: 'description', label: 'Description', value: old?.description },
  ],
  command: (v) => old
    ? sh`npx triton fwrule update ${old.id} rule=${v.rule} description=${v.description}`
    : sh`triton fwrule add ${v.rule || 'RULE'} ${lines(v.description)}`,
  run: (v) => post(`/my/fwrules/${old?.id ?? ''}`, { ...v, enabled: old?.enabled ?? true }),
});

/** @param {Rule} r */
function ruleButtons(r) {
  const verb = r.enabled ? 'Disable' : 'Enable';
  return [
    actionButton('Edit', ruleAction(r)),
    actionButton(verb, {
      title: `${verb} the rule`,
      needs: `${verb.toLowerCase()}firewallrule`,
      text: r.rule,
      command: () => sh`triton fwrule ${verb.toLowerCase()} ${r.id}`,
      run: () => post(`/my/fwrules/${r.id}/${verb.toLowerCase()}`),
    }),
    deleteButton('the rule', r.rule, sh`triton fwrule remove ${r.id}`,
      () => remove(`/my/fwrules/${r.id}`), 'deletefirewallrule'),
  ];
}

/** @param {boolean} on */
const state = (on) => on ? 'enabled' : 'disabled';

export default function Firewall() {
  /** @type {Load<Rule[]>} */
  const rules = useGet('/my/fwrules');
  return [
    heading('Firewall',
      'With its firewall on, an instance accepts only ping, published ports and what rules allow.',
      actionButton('Add rule', ruleAction(), 'primary')),
    card('Rules', loadedTable(rules, {
      columns: [
        ['Rule', (r) => r.rule, (r) => mono(r.rule)],
        ['Description', (r) => r.description],
        ['Log', (r) => r.log ? 'yes' : 'no'],
        ['State', (r) => state(r.enabled), (r) => badge(state(r.enabled))],
      ],
      actions: ruleButtons,
      empty: empty('shield', 'No rules yet', ['For example: ', mono(EXAMPLE)]),
    })),
    card('Instances', loadedTable(useMachines(), {
      columns: [
        ['Name', (m) => m.name, (m) => link(m.name, 'instances', m.id)],
        ['Firewall', (m) => state(m.firewall_enabled), (m) => badge(state(m.firewall_enabled))],
      ],
      actions: (m) => settingButton(m, 'firewall', m.firewall_enabled),
      empty: empty('box', 'No instances yet', 'Rules also apply to those that you create later.'),
    })),
  ];
}
