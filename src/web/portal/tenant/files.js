// A browser for the object store.
import { actionButton, deleteButton } from '../action.js';
import { hasStatus, jsonLines, refuseTaken, request, upload } from '../api.js';
import { icon } from '../icons.js';
import { useLoad } from '../load.js';
import { downloadButton, objectUrl as url } from '../objects.js';
import { table } from '../table.js';
import { bytes, number, sh } from '../text.js';
import { card, empty, heading, link, loaded, notice, time } from '../ui.js';

const PAGE = 1024;
const ENTRIES_MAX = 10_000;

/**
 * @typedef {{name: string, type: string, mtime: string, size?: number, durability?: number}} Entry
 */

/** @param {string[]} path */
const text = (...path) => `/${path.join('/')}`;

/** @param {string[]} dir */
async function list(dir) {
  /** @type {Entry[]} */
  const entries = [];
  for (let received = PAGE; received === PAGE && entries.length <= ENTRIES_MAX;) {
    const marker = entries.at(-1)?.name ?? ''; // inclusive
    const response =
      await request(`${url(...dir)}?limit=${PAGE}&marker=${encodeURIComponent(marker)}`);
    if (!response.headers.has('Result-Set-Size')) {
      response.body?.cancel();
      throw new Error(`${text(...dir)} is not a folder`);
    }
    received = 0;
    for await (const entry of jsonLines(response)) {
      received++;
      if (entry.name !== marker) entries.push(entry);
    }
  }
  return entries.sort((a, b) => a.type.localeCompare(b.type));
}

/** @param {string[]} dir */
const folderButtons = (dir) => [
  actionButton('New folder', {
    title: 'Create a folder',
    fields: [{ name: 'name', label: 'Name', required: true }],
    command: (v) => sh`mmkdir ${text(...dir, v.name || 'NAME')}`,
    needs: 'putdirectory',
    async run(v) {
      await refuseTaken(v.name, `${url(...dir, v.name)}?limit=1`);
      await request(url(...dir, v.name),
        { method: 'PUT', headers: { 'Content-Type': 'application/json; type=directory' } });
    },
  }),
  actionButton('Upload', {
    title: 'Upload a file',
    needs: 'putobject',
    text: dir[1] === 'public' ? 'Anyone can read what is in this folder.' : '',
    fields: [{ name: 'file', label: 'File', type: 'file', required: true },
      { name: 'replace', label: 'Replace an object of that name', type: 'checkbox' }],
    command: (v) => sh`mput -f ${v.file || 'FILE'} ${text(...dir, v.file)}`,
    run: (v, progress, file) =>
      upload(url(...dir, file.name), file, progress, v.replace ? {} : { 'If-None-Match': '*' })
        .catch((error) => {
          throw hasStatus(error, 412) ? new Error(`${file.name} exists already`) : error;
        }),
  }, 'primary'),
];

/** @param {string[]} dir @param {Entry} entry */
function entryButtons(dir, { name, type }) {
  const isObject = type === 'object', path = text(...dir, name);
  return [
    isObject && downloadButton(path),
    deleteButton(name, isObject ? 'All its copies are removed.' : 'The folder must be empty.',
      sh`${isObject ? 'mrm' : 'mrmdir'} ${path}`,
      () => request(url(...dir, name), { method: 'DELETE' }),
      isObject ? 'deleteobject' : 'deletedirectory'),
  ];
}

/** @param {PageProps} props */
export default function Files({ session, path }) {
  const dir = [session.account, ...path];
  const entries = useLoad(() => list(dir), text(...dir), 15_000);
  const trail = dir.map((name, i) => [i > 0 && '/', link(name, 'files', ...path.slice(0, i))]);
  return [
    heading('Files', 'The object store: “stor” is private, and anyone can read “public”.',
      path.length > 0 && folderButtons(dir)),
    (entries.data?.length ?? 0) > ENTRIES_MAX && notice('warn', 'This folder is large.',
      `Only the first ${number(ENTRIES_MAX)} entries are shown; mls lists all.`),
    card(trail, loaded(entries, (rows) => table({
      rows: rows.slice(0, ENTRIES_MAX),
      columns: [
        ['Name', (e) => e.name, (e) => e.type === 'object' ? [icon('file'), e.name]
          : link([icon('folder'), e.name], 'files', ...path, e.name)],
        ['>Size', (e) => e.size ?? -1, (e) => e.type === 'object' && bytes(e.size ?? 0)],
        ['>Copies', (e) => e.durability ?? 0],
        ['Modified', (e) => Date.parse(e.mtime), (e) => time(e.mtime)],
      ],
      actions: (entry) => path.length > 0 && entryButtons(dir, entry),
      empty: empty('folder', 'This folder is empty', 'Upload a file here, or with mput.'),
    }))),
  ];
}
