// Data that keeps itself current.
import { get, hasStatus } from './api.js';
import { useLayoutEffect, useState } from './lib.js';

/** In place of a period: it is loaded once for each key. */
export const ONCE = 0;

const changes = new EventTarget();

/** Reloads everything on the page. */
export function refresh() {
  changes.dispatchEvent(new Event('change'));
}
document.addEventListener('visibilitychange', () => document.hidden || refresh());

/**
 * Loads now, after each action, and periodically while the tab is visible; one load at a time.
 * During an outage the last data stays, beside the error.
 * @template T
 * @param {() => Promise<T>} load
 * @param {string} key what is loaded: another key starts afresh
 * @returns {Load<T>}
 */
export function useLoad(load, key = '', periodMs = 5000) {
  const [state, setState] = useState(/** @type {Load<T> & {key?: string}} */ ({}));
  useLayoutEffect(() => { // useEffect would wait for the next frame
    let timer = 0, busy = false, again = false, mounted = true;
    async function run() {
      clearTimeout(timer);
      again = busy;
      if (busy) return;
      busy = true;
      const next = await load().then((data) => ({ data }), (error) => ({ error }));
      busy = false;
      if (!mounted) return;
      const outage = 'error' in next && hasStatus(next.error, 0, 500, 503, 504);
      setState((old) => ({ key, data: outage && old.key === key ? old.data : undefined, ...next }));
      if (periodMs !== ONCE) timer = setTimeout(() => document.hidden || run(), again ? 0 : periodMs);
    }
    run();
    if (periodMs !== ONCE) changes.addEventListener('change', run);
    return () => {
      mounted = false;
      clearTimeout(timer);
      changes.removeEventListener('change', run);
    };
  }, [key]);
  return state.key === key ? state : {};
}

/** @template T @param {string} path @returns {Load<T>} */
export const useGet = (path) => useLoad(() => get(path), path);
