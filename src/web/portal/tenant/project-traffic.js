// A project's requests and errors, from the doors' access log.
import { Chart } from '../instance/graphs.js';
import { h } from '../lib.js';
import { useLoad } from '../load.js';
import { number } from '../text.js';
import { card, loaded } from '../ui.js';
import { LOG_PERIOD_MS, loadLog } from './routes.js';

const POINTS = 30;
const SPAN_MAX_MS = 3_600_000;

/** A busy account's log covers less than an hour, and so does the graph.
 * @param {string[]} hosts */
async function loadRates(hosts) {
  const log = await loadLog();
  const end = Math.max(Date.now(), Date.parse(log[0]?.time ?? '') || 0) + 1;
  const span = Math.min(end - (Date.parse(log.at(-1)?.time ?? '') || 0), SPAN_MAX_MS);
  const step = Math.ceil(span / POINTS), start = end - POINTS * step;
  const times = Array.from({ length: POINTS }, (_, i) => (start + (i + 1) * step) / 1000);
  const requests = times.map(() => 0), errors = times.map(() => 0);
  for (const { time, route, status } of log) {
    const i = Math.floor((Date.parse(time) - start) / step);
    if (i < 0 || !hosts.includes(route.split('/')[0])) continue;
    requests[i] += 60_000 / step;
    if (status >= 500) errors[i] += 60_000 / step;
  }
  return { times, series: { requests, errors } };
}

/** @param {{hosts: string[]}} props */
export function ProjectTraffic({ hosts }) {
  const title = 'Requests a minute';
  const rates = useLoad(() => loadRates(hosts), hosts.join(), LOG_PERIOD_MS);
  return rates.data
    ? h(Chart, { title, least: 10, format: (n) => number(Math.round(n)), ...rates.data })
    : card(title, loaded(rates, () => null));
}
