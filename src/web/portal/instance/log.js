// The end of an instance's log, followed.
import { DOCKER, chunks, download, request } from '../api.js';
import { html, useEffect, useLayoutEffect, useRef, useState } from '../lib.js';
import { sh, timestamp } from '../text.js';
import { button, card, command, filterBox, loaded, muted } from '../ui.js';
import { logReader } from './log-reader.js';

export const LINES = 1000;
const RENDER_MS = 100;
const RETRY_MS = 3000;

/** @typedef {import('./log-reader.js').Line} Line */

/** Holds the newest lines of a log, which is read again when `version` changes.
 * @param {string} path @param {boolean} framed @param {unknown} version @returns {Load<Line[]>} */
function useLog(path, framed, version) {
  const [log, setLog] = useState(/** @type {Load<Line[]>} */ ({}));
  const [attempt, setAttempt] = useState(0);
  useEffect(() => {
    const abort = new AbortController();
    /** @type {Line[]} */
    const lines = [];
    let timer = 0;
    const show = () => {
      timer = 0;
      lines.splice(0, lines.length - LINES);
      setLog({ data: [...lines] });
    };
    const reader = logReader(framed, (line) => {
      lines.push(line);
      timer ||= setTimeout(show, RENDER_MS);
    });
    request(`${DOCKER}/${path}&stdout=1&stderr=1&timestamps=1`, { signal: abort.signal })
      .then(async (response) => {
        setLog({ data: [] });
        for await (const chunk of chunks(response)) reader.write(chunk);
        reader.end();
      }).catch((error) => {
        if (abort.signal.aborted) return;
        setLog((old) => ({ ...old, error }));
        timer = setTimeout(setAttempt, RETRY_MS, attempt + 1);
      });
    return () => {
      abort.abort();
      clearTimeout(timer);
    };
  }, [path, version, attempt]);
  return log;
}

/** @param {Line} line */
export function row({ id, time, text, stderr }) {
  const at = Date.parse(time);
  return html`<div key=${id} class=${stderr ? 'stderr' : ''}>
    <time>${at > 0 && timestamp(at)}</time><span>${text}</span></div>`;
}

/** @param {Instance} instance */
export function Log({ machine, container: { Id, Config, State } }) {
  const log = useLog(`containers/${Id}/logs?follow=1&tail=${LINES}`, !Config.Tty, State.StartedAt);
  const [filter, setFilter] = useState('');
  const screen = useRef(/** @type {HTMLElement | null} */ (null));
  const box = screen.current;
  const atEnd = !box || box.scrollHeight - box.scrollTop - box.clientHeight < 20;
  useLayoutEffect(() => {
    if (atEnd) screen.current?.scrollTo(0, screen.current.scrollHeight);
  });
  const shown = log.data?.filter((l) => l.text.toLowerCase().includes(filter.toLowerCase())) ?? [];
  const save = () =>
    download(`${machine.name}.log`, shown.map((l) => `${l.time} ${l.text}\n`).join(''));
  return [
    card('', loaded(log, () => html`
      <div class="toolbar">${filterBox(filter, setFilter)}${button('Save these lines', save)}</div>
      <div class="screen log" role="log" tabindex="0" ref=${screen}>
        ${shown.length ? shown.map(row) : muted(filter ? 'No line matches.' : 'No output yet.')}
      </div>`)),
    command(sh`docker logs -ft --tail ${String(LINES)} ${machine.name}`),
  ];
}
