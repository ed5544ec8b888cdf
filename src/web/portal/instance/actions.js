// What can be done to instances.
import { actionButton, deleteButton, report } from '../action.js';
import { post, remove } from '../api.js';
import { packageField } from '../catalog.js';
import { ifAllowed } from '../rights.js';
import { count, messageOf, sh } from '../text.js';
import { button, href } from '../ui.js';

const AT_ONCE = 4; // of the browser's six connections

/** @param {Machine} m */
export const machinePath = (m) => `/my/machines/${m.id}`;

/** Tries all, then fails if any did.
 * @param {Machine[]} machines @param {(path: string) => Promise<unknown>} act */
async function forAll(machines, act) {
  const queue = machines.values();
  /** @type {string[]} */
  const failures = [];
  await Promise.all(Array.from({ length: AT_ONCE }, async () => {
    for (const m of queue)
      await act(machinePath(m)).catch((error) => failures.push(`${m.name}: ${messageOf(error)}`));
  }));
  if (failures.length) throw new Error(failures.join('; '));
}

/** @param {Machine[]} machines */
export function lifecycleButtons(machines) {
  const names = machines.map((m) => m.name);
  const what = names.length > 1 ? count(names.length, 'instance') : names[0];
  const running =
    machines.filter((m) => m.state === 'running' || m.condition === 'restarting').length;
  /** @param {string} action */
  const send = (action) => forAll(machines, (path) => post(path, { action }));
  /** @param {string} verb @param {string} action */
  const interrupt = (verb, action) => running > 0 && actionButton(verb, {
    title: `${verb} ${what}`,
    needs: `${action}machine`,
    text: 'Processes get the stop signal, and are killed if they do not exit in time.',
    command: () => sh`docker ${verb.toLowerCase()} ${names}`,
    run: () => send(action),
  });
  return [
    running < machines.length && ifAllowed('startmachine',
      button('Start', () => report(`Start ${what}`, sh`docker start ${names}`, send('start')))),
    interrupt('Stop', 'stop'),
    interrupt('Restart', 'reboot'),
    deleteButton(what, 'Files, logs and anonymous volumes are lost. Named volumes stay.',
      sh`docker rm -f -v ${names}`,
      () => forAll(machines, remove).then(() => location.assign(href('instances'))), 'deletemachine'),
  ];
}

/** @param {Machine} m */
export const editButtons = (m) => [
  actionButton('Resize', async () => ({
    title: `Resize ${m.name}`,
    fields: [await packageField(m.package)],
    command: (v) => sh`npx triton instance resize ${m.name} ${v.package}`,
    run: (v) => post(machinePath(m), { action: 'resize', ...v }),
  }), '', 'resizemachine'),
  actionButton('Rename', {
    title: `Rename ${m.name}`,
    needs: 'renamemachine',
    fields: [{ name: 'name', label: 'Name', value: m.name, required: true }],
    command: (v) => sh`docker rename ${m.name} ${v.name}`,
    run: (v) => post(machinePath(m), { action: 'rename', ...v }),
  }),
];

/** @param {Machine} m @param {'firewall' | 'deletion protection'} setting @param {boolean} on */
export function settingButton(m, setting, on) {
  const verb = on ? 'Disable' : 'Enable';
  const action = `${verb} ${setting}`.toLowerCase();
  return actionButton(verb, {
    title: `${verb} ${setting} for ${m.name}`,
    needs: `${verb}machine${setting}`.toLowerCase().replace(' ', ''),
    command: () => sh`npx triton instance ${action.replaceAll(' ', '-')} ${m.name}`,
    run: () => post(machinePath(m), { action: action.replaceAll(' ', '_') }),
  });
}
