// What several pages need to know of images, packages and the containers that use things.
import { ADMIN, DOCKER, get, getIfAllowed, jsonLines, request } from './api.js';
import { html } from './lib.js';
import { useLoad } from './load.js';
import { MIB, bytes } from './text.js';
import { badge, link, muted } from './ui.js';

/** @returns {Promise<CloudImage[]>} */
export const listImages = async () => await getIfAllowed('/my/images') ?? [];

/** @param {CloudImage} image */
export const imageName = (image) => `${image.name}:${image.version}`;

/** What is wrong with it, or else CloudAPI's state. @param {Machine} m */
export const stateOf = (m) => m.condition ?? m.state;

/** Empty for a Docker container. @param {Machine} m */
export const kindOf = (m) => m.type === 'virtualmachine' ? 'VM' : m.docker ? '' : 'system';

/** @param {Machine} m */
export const kindBadge = (m) => kindOf(m) && badge(kindOf(m), 'info');

/** @param {string} image @param {Progress} progress @param {Values} [login] for the registry */
export async function pull(image, progress, login = {}) {
  // Without a tag, the API would pull all tags.
  const fromImage = /[:@][^/]*$/.test(image) ? image : `${image}:latest`;
  const auth = btoa(String.fromCharCode(...new TextEncoder().encode(JSON.stringify(login))));
  const response = await request(`${DOCKER}/images/create?${new URLSearchParams({ fromImage })}`, {
    method: 'POST',
    headers: { 'X-Registry-Auth': auth.replaceAll('+', '-').replaceAll('/', '_') },
  });
  for await (const { error, status, progressDetail: part } of jsonLines(response)) {
    if (error) throw new Error(error);
    progress(part?.total ? `${status} ${bytes(part.current)} of ${bytes(part.total)}`
      : status || 'Pulling');
  }
}

/** @param {Prices | null} list @param {string} name of a package */
export function priceOf(list, name) {
  const today = new Date().toISOString().slice(0, 10);
  const history = list?.prices?.filter((price) => price.package === name) ?? [];
  return {
    now: history.findLast((price) => price.from <= today),
    next: history.find((price) => price.from > today),
  };
}

/** @param {string} [current] @returns {Promise<Field>} */
export async function packageField(current) {
  /** @type {[CloudPackage[], Prices | null]} */
  const [all, prices] = await Promise.all([get('/my/packages'), getIfAllowed(`${ADMIN}/prices`)]);
  const options = all.sort((a, b) => a.memory - b.memory).map(({ name, memory, disk }) => {
    const price = priceOf(prices, name).now;
    return [name, `${name} · ${bytes(memory * MIB)} memory, ${bytes(disk * MIB)} disk` +
      (price ? ` · ${price.running} ${prices?.currency} an hour` : '')];
  });
  const value = current ?? all.find((p) => p.default)?.name;
  return { name: 'package', label: 'Package', type: 'select', options, value };
}

/** Its name and page, or those of its service. @param {ListedContainer} c */
export function userOf({ Id, Names, Labels }) {
  const service = Labels?.['com.docker.swarm.service.name'];
  return service ? [service, 'services', service] : [Names[0].slice(1), 'instances', Id];
}

/**
 * The column "Used by", without tasks that have ended.
 * @template T
 * @param {(container: ListedContainer) => (string | undefined)[]} uses keys of what it uses
 * @param {(row: T) => string} key
 * @returns {import('./table.js').Column<T>}
 */
export function useUsedBy(uses, key) {
  const { data } = useLoad(async () => {
    /** @type {Map<string | undefined, Map<string, string[]>>} */
    const index = new Map();
    for (const container of await get(`${DOCKER}/containers/json?all=1`)) {
      const [name, ...path] = userOf(container);
      if (path[0] === 'services' && ['exited', 'dead'].includes(container.State)) continue;
      for (const used of uses(container))
        index.set(used, (index.get(used) ?? new Map()).set(name, path));
    }
    return index;
  }, '', 30_000);
  return ['Used by', (row) => data?.get(key(row))?.size ?? 0, (row) => {
    const users = [...data?.get(key(row)) ?? []];
    return users.length > 0 && html`<span class="links">
      ${users.slice(0, 3).map(([name, path]) => link(name, ...path))}
      ${users.length > 3 && muted(`+${users.length - 3}`)}</span>`;
  }];
}
