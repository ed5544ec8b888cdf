// Images: pull, run, delete.
import { actionButton, deleteButton } from '../action.js';
import { DOCKER, remove, segment } from '../api.js';
import { pull, useUsedBy } from '../catalog.js';
import { createAction } from '../instance/create.js';
import { useGet } from '../load.js';
import { table } from '../table.js';
import { bytes, sh, shortId } from '../text.js';
import { card, command, empty, heading, loaded, mono, time } from '../ui.js';

/** @typedef {{Id: string, RepoTags: string[] | null, Size: number, Created: number}} Image */

/** @type {Action} */
const PULL = {
  title: 'Pull an image',
  needs: 'createimage',
  text: 'A private registry needs a login, which is used for this pull only.',
  fields: [
    { name: 'image', label: 'Image', required: true, placeholder: 'nginx:1.27' },
    { name: 'username', label: 'Registry user', half: true },
    { name: 'password', label: 'Password or token', half: true, type: 'password' },
  ],
  command: (v) => sh`docker pull ${v.image || 'IMAGE'}`,
  run: ({ image, ...login }, progress) => pull(image, progress, login),
};

/** @param {Image} image */
const rowPerTag = (image) => (image.RepoTags?.length ? image.RepoTags : [shortId(image.Id)])
  .map((name) => ({ ...image, name }));

export default function Images() {
  /** @type {Load<Image[]>} */
  const images = useGet(`${DOCKER}/images/json`);
  const usedBy = useUsedBy((c) => [c.ImageID], (/** @type {Image} */ i) => i.Id);
  return [
    heading('Images', 'Pulled, built or loaded once; usable on every node.',
      actionButton('Pull image', PULL, 'primary')),
    card('', loaded(images, (all) => table({
      rows: all.flatMap(rowPerTag),
      columns: [
        ['Name', (i) => i.name],
        ['ID', (i) => shortId(i.Id), (i) => mono(shortId(i.Id))],
        ['>Size', (i) => i.Size, (i) => bytes(i.Size)],
        usedBy,
        ['Created', (i) => i.Created, (i) => time(i.Created * 1000)],
      ],
      actions: ({ name }) => [
        actionButton('Run', () => createAction(name), '', 'createmachine'),
        deleteButton(name, 'The image goes with its last tag.', sh`docker rmi ${name}`,
          () => remove(`${DOCKER}/images/${segment(name)}`), 'deleteimage'),
      ],
      empty: empty('layers', 'No images yet', 'Pull one, or build your own:',
        command('docker build -t app .')),
    }))),
  ];
}
