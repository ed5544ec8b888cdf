// A service's log: the newest lines of its tasks, or a search through all that is kept.
import { DOCKER, chunks, request } from '../api.js';
import { logReader } from '../instance/log-reader.js';
import { LINES, row } from '../instance/log.js';
import { html, useState } from '../lib.js';
import { ONCE, useLoad } from '../load.js';
import { sh } from '../text.js';
import { card, command, loaded, muted } from '../ui.js';

// A stream would not have the tasks that a deploy starts later.
const PERIOD_MS = 3000;

/** The newest first. @param {string} path @param {boolean} framed */
async function read(path, framed) {
  /** @type {import('../instance/log-reader.js').Line[]} */
  const lines = [];
  const reader = logReader(framed, (line) => lines.push(line));
  const newest = () =>
    lines.sort((a, b) => +(a.time > b.time) - +(a.time < b.time)).splice(0, lines.length - LINES);
  for await (const chunk of chunks(await request(`${DOCKER}/${path}&stdout=1&stderr=1&timestamps=1`))) {
    reader.write(chunk);
    if (lines.length > 2 * LINES) newest();
  }
  reader.end();
  newest();
  return lines.reverse();
}

/** @param {{id: string, name: string, tty?: boolean}} props */
export function ServiceLog({ id, name, tty }) {
  const [{ match, searches }, setSearch] = useState({ match: '', searches: 0 });
  const query = new URLSearchParams({ match, tail: match ? 'all' : '100' });
  const log = useLoad(() => read(`services/${id}/logs?${query}`, !tty), `${id} ${searches}`,
    match ? ONCE : PERIOD_MS);
  /** @param {SubmitEvent & {target: HTMLFormElement}} event */
  const submit = (event) => {
    event.preventDefault();
    setSearch({ match: String(new FormData(event.target).get('match')), searches: searches + 1 });
  };
  const line = sh`docker service logs -t ${name}`;
  return [
    card('Log', loaded(log, (lines) => html`<div class="screen log" role="log" tabindex="0">
      ${lines.length ? lines.map(row) : muted(match ? 'No line matches.' : 'No lines so far.')}</div>`),
    html`<form class="actions" role="search" onSubmit=${submit}>${muted('newest first')}
      <input type="search" name="match" maxlength="64" aria-label="Text to find" />
      <button>Search</button></form>`),
    command(match ? `${line} 2>&1 | ${sh`grep -iF -e ${match}`}` : line),
  ];
}
