// An account's limits, each beside its use.
import { html } from './lib.js';
import { bytes, number } from './text.js';
import { card, meter } from './ui.js';

const OBJECTS_MAX = 2_000_000; // of an account without a limit of its own

export const LIMITS = [
  { name: 'containers', label: 'Instances', format: number },
  { name: 'memory', label: 'Memory', format: bytes },
  { name: 'disk', label: 'Disk', format: bytes },
  { name: 'addresses', label: 'Pool addresses', format: number },
  { name: 'storage', label: 'Object storage', format: bytes },
  { name: 'objects', label: 'Objects', format: number },
];

/** 0: it has none. @param {Limits} limits @param {string} name */
export const limitOf = (limits, name) => limits[name] || (name === 'objects' ? OBJECTS_MAX : 0);

/** @param {Limits} limits @param {Limits} held */
export const limitsCard = (limits, held) => card('Limits', html`<div class="meters">
  ${LIMITS.map(({ name, label, format }) =>
    meter(label, held[name] ?? 0, limitOf(limits, name), format, 'no limit'))}</div>`);
