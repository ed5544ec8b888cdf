// Graphs of `docker stats` since the page was opened. They poll, because a stream would hold one of
// the six connections that all tabs share.
import { DOCKER, get } from '../api.js';
import { h, html, useEffect, useRef, useState } from '../lib.js';
import { useLoad } from '../load.js';
import { bytes, number, sum } from '../text.js';
import { card, loaded, muted } from '../ui.js';

const SAMPLES = 300;
const HEIGHT = 130;
const COLORS = ['#3b82f6', '#d9820b'];
const CLOCK = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' });
const AXIS = {
  font: '11px Inter, system-ui', gap: 8, stroke: '#7d8899', ticks: { show: false },
  grid: { stroke: '#7d889928', width: 1 },
};

/** @typedef {import('/--portal/lib/uplot.js')} Plot */
/**
 * @typedef {object} ChartProps
 * @property {string} title
 * @property {number[]} times
 * @property {Record<string, number[]>} series
 * @property {(n: number) => string} format
 * @property {number} least the axis reaches at least this value
 */

/** @param {string} id */
async function sample(id) {
  const s = await get(`${DOCKER}/containers/${id}/stats?stream=0&one-shot=1`);
  /** @type {{rx_bytes: number, tx_bytes: number}[]} */
  const links = Object.values(s.networks);
  /** @type {{op: string, value: number}[]} */
  const io = s.blkio_stats.io_service_bytes_recursive;
  const { usage, stats } = s.memory_stats;
  return {
    time: Date.parse(s.read) / 1000,
    cpu: s.cpu_stats.cpu_usage.total_usage / 1e7,
    memory: usage - (stats.total_inactive_file ?? stats.inactive_file ?? 0),
    received: sum(links, (l) => l.rx_bytes),
    sent: sum(links, (l) => l.tx_bytes),
    read: sum(io, (d) => d.op === 'read' ? d.value : 0),
    written: sum(io, (d) => d.op === 'write' ? d.value : 0),
  };
}

/** @typedef {Awaited<ReturnType<typeof sample>>} Sample */

/** @param {HTMLElement} box @param {ChartProps} props @param {(i?: number | null) => void} hover */
async function createPlot(box, { series, format, least }, hover) {
  const { default: uPlot } = await import('/--portal/lib/uplot.js');
  /** @param {number} max */
  const top = (max) => least * 2 ** Math.max(0, Math.ceil(Math.log2(1.1 * max / least)));
  return new uPlot({
    width: box.clientWidth,
    height: HEIGHT,
    legend: { show: false },
    cursor: { y: false, drag: { x: false } },
    hooks: { setCursor: [(plot) => hover(plot.cursor.idx)] },
    scales: {
      x: { range: (_, min, max) => [Math.min(min, max - 20), max] },
      y: { range: (_, __, max) => [0, top(max)] },
    },
    axes: [
      { ...AXIS, size: 26, space: 90, values: (plot, splits) =>
        splits.map((s) => plot.data[0]?.length ? CLOCK.format(s * 1000) : '') },
      { ...AXIS, size: 72, splits: (_, __, min, max) => [min, max / 2, max],
        values: (_, splits) => splits.map(format) },
    ],
    series: [{}, ...Object.keys(series).map((_, i) =>
      ({ stroke: COLORS[i], fill: `${COLORS[i]}20`, width: 2, points: { show: false } }))],
  }, undefined, box);
}

/** @param {ChartProps} props */
export function Chart(props) {
  const box = useRef(/** @type {HTMLElement | null} */ (null));
  const [plot, setPlot] = useState(/** @type {Plot | null} */ (null));
  const [hovered, setHovered] = useState(-1);
  useEffect(() => {
    if (!box.current) return undefined;
    const created = createPlot(box.current, props, (i) => setHovered(i ?? -1));
    const observer = new ResizeObserver(async ([{ contentRect: { width } }]) =>
      (await created).setSize({ width, height: HEIGHT }));
    observer.observe(box.current);
    created.then(setPlot);
    return () => {
      observer.disconnect();
      created.then((p) => p.destroy());
    };
  }, []);
  useEffect(() => plot?.setData([props.times, ...Object.values(props.series)]),
    [plot, props.times]);
  return card(props.title, html`<div class="chart" ref=${box} />`,
    Object.entries(props.series).map(([name, values], i) => values.length > 0 && html`
      <span class="legend">
        <i style=${{ background: COLORS[i] }} />
          ${props.format(values.at(hovered) ?? 0)} ${muted(name)}
      </span>`));
}

/** @param {{id: string}} props */
export function Graphs({ id }) {
  const history = useRef(/** @type {Sample[]} */ ([]));
  const samples = useLoad(async () =>
    history.current = [...history.current.slice(-SAMPLES), await sample(id)], id, 1000);
  return loaded(samples, (all) => {
    const later = all.slice(1), times = later.map((s) => s.time);
    /** @param {keyof Sample} key */
    const rate = (key) =>
      later.map((s, i) => Math.max(0, s[key] - all[i][key]) / (s.time - all[i].time));
    const traffic = { times, least: 1024, format: (/** @type {number} */ n) => `${bytes(n)}/s` };
    /** @type {ChartProps[]} */
    const charts = [
      { title: 'CPU', times, least: 10, format: (n) => `${number(n)}%`,
        series: { 'of a core': rate('cpu') } },
      { title: 'Memory', times, least: 1024, format: bytes,
        series: { used: later.map((s) => s.memory) } },
      { title: 'Traffic', ...traffic, series: { in: rate('received'), out: rate('sent') } },
      { title: 'Disk', ...traffic, series: { read: rate('read'), written: rate('written') } },
    ];
    return html`<div class="columns">${charts.map((chart) => h(Chart, chart))}</div>`;
  });
}
