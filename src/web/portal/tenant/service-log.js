// A service's log: its newest lines, or a search through all that is kept.
import { DOCKER, chunks, request, segment } from '../api.js';
import { logReader } from '../instance/log-reader.js';
import { row } from '../instance/log.js';
import { html, useEffect, useLayoutEffect, useRef, useState } from '../lib.js';
import { number, sh, shortId } from '../text.js';
import { card, command, loaded, muted } from '../ui.js';

const LINES = 1000;
const TAIL = 100; // of each task
/** @type {Record<string, number>} */
const HOURS = { 'last hour': 1, 'last 24 hours': 24, 'last 7 days': 168 };
const DETAILS = /^\S*task\.id=(?:\w+\.\d+\.)?(\w+) /;

/**
 * @typedef {import('../instance/log-reader.js').Line} Line
 * @typedef {{match: string, hours: number}} Search
 * @typedef {{lines: Line[], count: number}} Found
 */

/** Keeps the newest lines, however many match.
 * @param {Service} s @param {Search} search @param {AbortSignal} signal @returns {Promise<Found>} */
async function find(s, { match, hours }, signal) {
  /** @type {Line[]} */
  let lines = [];
  let count = 0;
  const trim = () => { lines = lines.sort((a, b) => +(a.time > b.time) - +(a.time < b.time)).slice(-LINES); };
  const reader = logReader(!s.Spec.TaskTemplate.ContainerSpec.TTY, (line) => {
    count++;
    if (lines.push(line) > 4 * LINES) trim();
  });
  const query = new URLSearchParams({ stdout: '1', stderr: '1', timestamps: '1', details: '1', match,
    since: String(Math.floor(Date.now() / 1000) - hours * 3600), tail: match ? 'all' : String(TAIL) });
  const response = await request(`${DOCKER}/services/${segment(s.ID)}/logs?${query}`, { signal });
  for await (const chunk of chunks(response)) reader.write(chunk);
  reader.end();
  trim();
  return { lines, count };
}

/** @param {Line} line */
function taskRow(line) {
  const [details = '', task = ''] = DETAILS.exec(line.text) ?? [];
  return row({ ...line, task: shortId(task), text: line.text.slice(details.length) });
}

/** @param {Found} found @param {string} match */
function summary({ lines, count }, match) {
  if (!count) return match ? 'No line matches.' : 'No output in this period.';
  if (!match) return `The last ${TAIL} lines of each task. Search to read further back.`;
  return `Matching lines: ${number(count)}${count > lines.length ? `, of which these are the newest` : ''}.`;
}

/** @param {{service: Service}} props */
export function ServiceLog({ service }) {
  const [search, setSearch] = useState({ match: '', hours: 168 });
  const [found, setFound] = useState(/** @type {Load<Found>} */ ({}));
  const screen = useRef(/** @type {HTMLElement | null} */ (null));
  useEffect(() => {
    const abort = new AbortController();
    setFound({});
    find(service, search, abort.signal).then((data) => setFound({ data }),
      (error) => abort.signal.aborted || setFound({ error }));
    return () => abort.abort();
  }, [service.ID, search]);
  useLayoutEffect(() => { screen.current?.scrollTo(0, screen.current.scrollHeight); }, [found]);
  /** @param {SubmitEvent} event */
  const submit = (event) => {
    event.preventDefault();
    const form = new FormData(/** @type {HTMLFormElement} */ (event.target));
    setSearch({ match: String(form.get('match')), hours: HOURS[String(form.get('period'))] });
  };
  const read = sh`docker service logs -t --since ${`${search.hours}h`} ${service.Spec.Name}`;
  return [
    card('Log', loaded(found, (data) => html`<div class="toolbar">${muted(summary(data, search.match))}</div>
      ${data.count > 0 &&
        html`<div class="screen log" role="log" tabindex="0" ref=${screen}>${data.lines.map(taskRow)}</div>`}`),
    html`<form class="actions" role="search" onSubmit=${submit}>
      <input type="search" name="match" maxlength="64" placeholder="Text to find" aria-label="Text to find" />
      <select name="period" aria-label="Period">
        ${Object.keys(HOURS).reverse().map((name) => html`<option>${name}</option>`)}</select>
      <button>Search</button></form>`),
    command(search.match ? `${read} 2>&1 | ${sh`grep -iF -e ${search.match}`}` : read),
  ];
}
