// A service's log: the newest lines of its tasks, or a search through all that is kept.
import { row, useLog } from '../instance/log.js';
import { html, useState } from '../lib.js';
import { sh } from '../text.js';
import { card, command, loaded, muted } from '../ui.js';

/** @param {{id: string, name: string, tty?: boolean}} props */
export function ServiceLog({ id, name, tty }) {
  const [{ match, searches }, setSearch] = useState({ match: '', searches: 0 });
  const query = new URLSearchParams({ match, tail: match ? 'all' : '100' });
  const log = useLog(`services/${id}/logs?${query}`, !tty, searches);
  /** @param {SubmitEvent & {target: HTMLFormElement}} event */
  const submit = (event) => {
    event.preventDefault();
    setSearch({ match: String(new FormData(event.target).get('match')), searches: searches + 1 });
  };
  const read = sh`docker service logs -t ${name}`;
  return [
    card('Log', loaded(log, (lines) => html`<div class="screen log" role="log" tabindex="0">
      ${lines.length ? [...lines].reverse().map(row) : muted('No lines so far.')}</div>`),
    html`<form class="actions" role="search" onSubmit=${submit}>${muted('newest first')}
      <input type="search" name="match" maxlength="64" aria-label="Text to find" />
      <button>Search</button></form>`),
    command(match ? `${read} 2>&1 | ${sh`grep -iF -e ${match}`}` : read),
  ];
}
