// Volumes.
import { actionButton, deleteButton } from '../action.js';
import { DOCKER, post, remove, segment } from '../api.js';
import { useUsedBy } from '../catalog.js';
import { useGet } from '../load.js';
import { table } from '../table.js';
import { flags, lines, pairs, sh } from '../text.js';
import { card, empty, heading, loaded, time } from '../ui.js';

/** @typedef {{Name: string, Driver: string, CreatedAt: string}} Volume */

/** @type {Action} */
const CREATE = {
  title: 'Create a volume',
  fields: [
    { name: 'name', label: 'Name', required: true },
    { name: 'options', label: 'Options', type: 'lines', placeholder: 'size=10g' },
  ],
  command: (v) => sh`docker volume create ${flags({ o: lines(v.options) })} ${v.name || 'NAME'}`,
  run: (v) => post(`${DOCKER}/volumes/create`, { Name: v.name, DriverOpts: pairs(v.options) }),
};

export default function Volumes() {
  /** @type {Load<{Volumes: Volume[] | null}>} */
  const volumes = useGet(`${DOCKER}/volumes`);
  const usedBy = useUsedBy((c) => (c.Mounts ?? []).map((m) => m.Name),
    (/** @type {Volume} */ v) => v.Name);
  return [
    heading('Volumes', 'Directories that outlive instances. Each is stored on one node.',
      actionButton('Create volume', CREATE, 'primary')),
    card('', loaded(volumes, (list) => table({
      rows: list.Volumes ?? [],
      columns: [
        ['Name', (v) => v.Name],
        ['Driver', (v) => v.Driver],
        usedBy,
        ['Created', (v) => Date.parse(v.CreatedAt), (v) => time(v.CreatedAt)],
      ],
      actions: ({ Name }) => [
        deleteButton(`volume ${Name}`, 'Its files are lost.', sh`docker volume rm ${Name}`,
          () => remove(`${DOCKER}/volumes/${segment(Name)}`)),
      ],
      empty: empty('disk', 'No volumes yet', 'Create one for data that must stay.'),
    }))),
  ];
}
