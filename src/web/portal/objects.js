// Objects of the store. They are strangers' bytes: saved to disk and never displayed.
import { report } from './action.js';
import { download, request, segment } from './api.js';
import { ifAllowed } from './rights.js';
import { sh } from './text.js';
import { button } from './ui.js';

/** @param {string[]} path from the account on */
export const objectUrl = (...path) => `/--manta/${path.map(segment).join('/')}`;

/** @param {string} path such as /ann/stor/notes */
export function downloadButton(path, label = 'Download') {
  const names = path.split('/').slice(1), name = names[names.length - 1];
  const save = async () => download(name, await (await request(objectUrl(...names))).blob());
  return ifAllowed('getobject',
    button(label, () => report(`Download ${name}`, sh`mget -O ${path}`, save())));
}
