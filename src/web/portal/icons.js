// Line icons on a grid of 24.
import { html } from './lib.js';

const PATHS = {
  alert: 'M12 4 2.5 20h19zM12 10v4M12 17v.1',
  bill: 'M6 3h12v18l-3-2-3 2-3-2-3 2zM9 8h6M9 12h6',
  box: 'm12 3 8 4.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9',
  check: 'm5 13 4 4L19 7',
  close: 'm6 6 12 12M18 6 6 18',
  copy: 'M9 9h11v11H9zM5 15H4V4h11v1',
  disk: 'M5 6c0-4 14-4 14 0s-14 4-14 0v12c0 4 14 4 14 0V6M5 12c0 4 14 4 14 0',
  exit: 'M10 4H5v16h5M10 12h10m-4-4 4 4-4 4',
  file: 'M6 3h8l4 4v14H6zM13 3v5h5',
  folder: 'M3 5h6l2 3h10v11H3z',
  globe: 'M3 12a9 9 0 0 0 18 0 9 9 0 0 0-18 0h18M12 3c-5 5-5 13 0 18 5-5 5-13 0-18',
  grid: 'M4 4h7v7H4zM13 4h7v7h-7zM4 13h7v7H4zM13 13h7v7h-7z',
  key: 'M4 16a4 4 0 0 0 8 0 4 4 0 0 0-8 0m7-3 9-9m-3 3 3 3',
  layers: 'm12 3 9 5-9 5-9-5zM3 12l9 5 9-5M3 16l9 5 9-5',
  lock: 'M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4M12 15v2',
  menu: 'M4 6h16M4 12h16M4 18h16',
  moon: 'M20 14A8 8 0 1 1 10 4a7 7 0 0 0 10 10',
  network: 'M9 3h6v5H9zM3 16h6v5H3zM15 16h6v5h-6zM12 8v4M6 16v-4h12v4',
  play: 'm7 4 13 8-13 8z',
  pulse: 'M3 12h4l3-8 4 16 3-8h4',
  rack: 'M4 4h16v7H4zM4 13h16v7H4zM7 7.5h1M7 16.5h1',
  shield: 'm12 3 8 3c0 8-2 12-8 15-6-3-8-7-8-15z',
  tag: 'M4 4h8l9 9-8 8-9-9zM8.5 8.5h.1',
  users: 'M5 8a4 4 0 0 0 8 0 4 4 0 0 0-8 0M2 20c1-7 13-7 14 0M16 4c4 1 4 7 0 8m2 3q3 1 4 5',
};

/** @typedef {keyof typeof PATHS} IconName */

/** @param {IconName} name */
export const icon = (name) =>
  html`<svg class="icon" viewBox="0 0 24 24" aria-hidden="true"><path d=${PATHS[name]} /></svg>`;
