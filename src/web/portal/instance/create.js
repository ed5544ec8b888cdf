// Creating an instance: system containers through CloudAPI, the rest through the Docker API.
import { report } from '../action.js';
import { DOCKER, get, getIfAllowed, hasStatus, post } from '../api.js';
import { imageName, listImages, packageField, pull } from '../catalog.js';
import { flags, items, lines, pairs, portBindings, sh, words } from '../text.js';
import { href } from '../ui.js';

/** @param {Values} v */
const isSystem = (v) => v.kind === 'system';
/** @param {Values} v */
const isDocker = (v) => !isSystem(v);

/** @param {Values} v */
function commandLine(v) {
  const { name, network } = v;
  if (isSystem(v))
    return sh`npx triton instance create ${flags({ name, network, t: lines(v.labels) })}
      ${v.image.replace(/:([^/]*)$/, '@$1') || 'IMAGE'} ${v.package}`;
  return sh`docker run -di ${flags({
    name, network, runtime: v.kind, restart: v.restart, p: items(v.ports), v: items(v.volumes),
    e: lines(v.env), l: [...lines(v.labels), `com.joyent.package=${v.package}`],
  })} ${v.image || 'IMAGE'} ${words(v.command)}`;
}

/** @param {Values} v @param {Progress} progress @returns {Promise<string>} */
async function runContainer(v, progress) {
  const ports = portBindings(items(v.ports));
  const create = () => post(`${DOCKER}/containers/create?name=${encodeURIComponent(v.name)}`, {
    Image: v.image,
    Cmd: v.command ? words(v.command) : undefined,
    Env: lines(v.env),
    OpenStdin: true,
    Labels: { ...pairs(v.labels), 'com.joyent.package': v.package },
    ExposedPorts: Object.fromEntries(Object.keys(ports).map((port) => [port, {}])),
    HostConfig: {
      Runtime: v.kind, NetworkMode: v.network, PortBindings: ports, Binds: items(v.volumes),
      RestartPolicy: { Name: v.restart },
    },
  });
  const { Id } = await create().catch((error) =>
    hasStatus(error, 404) ? pull(v.image, progress).then(create) : Promise.reject(error));
  // It exists now, so a failure to start must not invite a second create.
  const start = post(`${DOCKER}/containers/${Id}/start`);
  await start.catch(() => report('Start the instance', '', start));
  return Id;
}

/** @param {Values} v @param {Progress} progress @returns {Promise<string>} */
async function provision(v, progress) {
  const [name, version = 'latest'] = v.image.split(/:(?=[^/]*$)/);
  const query = new URLSearchParams({ name, version });
  const find = async () => (await get(`/my/images?${query}`))[0]?.id;
  const image = await find() ?? await pull(v.image, progress).then(find) ?? v.image;
  const tags = Object.entries(pairs(v.labels)).map(([key, value]) => [`tag.${key}`, value]);
  const machine = await post('/my/machines', {
    name: v.name, image, package: v.package, networks: items(v.network),
    ...Object.fromEntries(tags),
  });
  return machine.id;
}

/** @returns {Promise<Action>} */
export async function createAction(image = '') {
  /** @type {[CloudImage[], Field, Network[] | null, {Runtimes?: {vm?: object}} | null]} */
  const [images, size, networks, info] = await Promise.all([listImages(), packageField(),
    getIfAllowed(`${DOCKER}/networks`), getIfAllowed(`${DOCKER}/info`)]);
  const kinds = [['', 'Docker container'], ['system', 'System container']];
  if (info?.Runtimes?.vm) kinds.push(['vm', 'Virtual machine']);
  return {
    title: 'Create an instance',
    fields: [
      { name: 'image', label: 'Image', half: true, required: true, value: image,
        placeholder: 'nginx:1.27', options: images.map(imageName) },
      { name: 'name', label: 'Name', half: true, placeholder: 'Automatic' },
      size,
      { name: 'kind', label: 'Kind', half: true, type: 'select', options: kinds },
      { name: 'network', label: 'Network', half: true, type: 'select',
        options: [['', 'Default'], ...(networks ?? []).map((n) => n.Name)] },
      { name: 'command', label: 'Command', half: true, when: isDocker,
        placeholder: 'That of the image' },
      { name: 'restart', label: 'Restart', half: true, when: isDocker, type: 'select',
        options: [['', 'never'], 'on-failure', 'unless-stopped', 'always'] },
      { name: 'ports', label: 'Published ports', half: true, when: isDocker,
        placeholder: '8080:80, 53/udp' },
      { name: 'volumes', label: 'Volumes', half: true, when: isDocker, placeholder: 'data:/data' },
      { name: 'env', label: 'Environment', half: true, when: isDocker, type: 'lines',
        placeholder: 'NAME=value' },
      { name: 'labels', label: 'Labels', half: true, type: 'lines', placeholder: 'role=web' },
    ],
    command: commandLine,
    async run(v, progress) {
      const id = await (isSystem(v) ? provision : runContainer)(v, progress);
      location.hash = href('instances', id);
    },
  };
}
