// The account's instances, kept current by CloudAPI's changefeed.
import { get, socket } from '../api.js';
import { useEffect, useMemo, useState } from '../lib.js';
import { useLoad } from '../load.js';

const PAGE = 1000;
const PAGES_AT_ONCE = 5;
const RECONNECT_MS = 3000;
const RENDER_MS = 100;
const RELOAD_MS = 15_000; // the feed has no event for a lost node

/** @param {(id: string, machine?: Machine) => void} changed no machine: it was deleted */
export function useChangefeed(changed) {
  const [attempt, setAttempt] = useState(0);
  useEffect(() => {
    const subResources =
      ['state', 'condition', 'alias', 'tags', 'nics', 'server_uuid', 'destroyed'];
    const feed = socket('/my/changefeed');
    let timer = 0;
    feed.onopen = () => feed.send(JSON.stringify({ resource: 'vm', subResources }));
    feed.onmessage = ({ data }) => {
      const change = JSON.parse(data);
      changed(change.changedResourceId, change.resourceObject);
    };
    feed.onclose = () => { timer = setTimeout(() => setAttempt(attempt + 1), RECONNECT_MS); };
    return () => {
      clearTimeout(timer);
      feed.onclose = null;
      feed.close();
    };
  }, [attempt]);
}

export async function listMachines() {
  /** @type {Machine[][]} */
  const pages = [await get('/my/machines')];
  while (pages.at(-1)?.length === PAGE)
    pages.push(...await Promise.all(Array.from({ length: PAGES_AT_ONCE },
      (_, i) => get(`/my/machines?offset=${(pages.length + i) * PAGE}`))));
  return pages.flat();
}

/** Newest first. @returns {Load<Machine[]>} */
export function useMachines() {
  /** Changes that the list may be older than. @type {Map<string, [number, Machine?]>} */
  const changes = useMemo(() => new Map(), []);
  const [batch, setBatch] = useState(0);
  useChangefeed((id, machine) => {
    changes.set(id, [performance.now(), machine]);
    setTimeout(setBatch, RENDER_MS, Math.floor(performance.now() / RENDER_MS));
  });
  const list = useLoad(
    async () => ({ began: performance.now(), machines: await listMachines() }), '', RELOAD_MS);
  const data = useMemo(() => {
    if (!list.data) return undefined;
    const byId = new Map(list.data.machines.map((m) => [m.id, m]));
    for (const [id, [at, machine]] of changes) {
      if (at < list.data.began) changes.delete(id);
      else if (machine) byId.set(id, machine);
      else byId.delete(id);
    }
    return [...byId.values()].reverse();
  }, [list.data, batch]);
  return { data, error: list.error };
}
