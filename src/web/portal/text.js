// Formatting and parsing. Pure, so that it can be tested without a browser.

export const MIB = 2 ** 20;

/** @param {number} n */
export function bytes(n) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  const i = Math.min(Math.floor(Math.log2(Math.max(n, 1)) / 10), units.length - 1);
  const value = n / 1024 ** i;
  return `${Number(value.toFixed(value < 100 ? 1 : 0))} ${units[i]}`;
}

/** Exactly, as a flag takes it. @param {number} n */
export function sizeFlag(n) {
  const i = [4, 3, 2, 1].find((power) => n % 1024 ** power === 0);
  return i ? `${n / 1024 ** i}${' kmgt'[i]}` : String(n);
}

const decimal = new Intl.NumberFormat('en', { maximumFractionDigits: 2 });
/** @param {number} n */
export const number = (n) => decimal.format(n);

/** @param {number} n @param {string} noun */
export const count = (n, noun) => `${number(n)} ${noun}${n === 1 ? '' : 's'}`;

/** Such as 2026-11-28 17:05:00, in local time. */
export const timestamp =
  new Intl.DateTimeFormat('sv', { dateStyle: 'short', timeStyle: 'medium' }).format;

/** @param {Date} time */
export function ago(time) {
  const past = (Date.now() - time.getTime()) / 60_000, minutes = Math.abs(past);
  if (minutes < 1) return 'just now';
  if (minutes >= 30 * 1440) return time.toLocaleDateString('sv'); // 2026-11-28
  const whole = past > 0 ? Math.floor : Math.round;
  const span = minutes < 60 ? `${whole(minutes)} min`
    : minutes < 2880 ? count(whole(minutes / 60), 'hour') : count(whole(minutes / 1440), 'day');
  return past > 0 ? `${span} ago` : `in ${span}`;
}

/** As `ssh-keygen -l` prints it. @param {string} line an OpenSSH public key */
export async function fingerprint(line) {
  const blob = Uint8Array.from(atob(line.split(' ')[1]), (c) => c.charCodeAt(0));
  const digest = new Uint8Array(await crypto.subtle.digest('SHA-256', blob));
  return `SHA256:${btoa(String.fromCharCode(...digest)).replace(/=+$/, '')}`;
}

/** @template T @param {T[]} items @param {(item: T) => number} value */
export const sum = (items, value) => items.reduce((total, item) => total + value(item), 0);

/** @param {string} id a UUID or a Docker id */
export const shortId = (id) => id.replace(/^sha256:|-/g, '').slice(0, 12);

/** @param {unknown} error */
export const messageOf = (error) => error instanceof Error ? error.message : String(error);

/** @param {string} text */
export const lines = (text) => text.split('\n').map((line) => line.trim()).filter(Boolean);

/** @param {string} text separated by commas or spaces */
export const items = (text) => text.split(/[\s,]+/).filter(Boolean);

/** @param {string} text KEY=VALUE on each line @returns {Values} */
export const pairs = (text) => Object.fromEntries(lines(text).map((line) => {
  const [key, ...value] = line.split('=');
  return [key, value.join('=')];
}));

/** A control character would act when it is pasted into a terminal. @param {string} word */
function quote(word) {
  if (/^[\w@%+:,./-][\w@%+=:,./-]*$/.test(word)) return word;
  const quoted = word.replaceAll("'", "'\\''").replace(/[^\n -~\x80-\uffff]/g,
    (c) => `'$'\\${c.charCodeAt(0).toString(8)}''`);
  return `'${quoted}'`;
}

/**
 * A command line. Each value becomes one quoted word, and an array any number of them.
 * @param {TemplateStringsArray} parts @param {(string | string[])[]} values
 */
export function sh(parts, ...values) {
  return parts.map((part) => part.replace(/\s+/g, ' ')).reduce((line, part, i) => {
    const quoted = [values[i - 1]].flat().map(quote).join(' ');
    return (quoted ? line + quoted : line.trimEnd()) + part;
  });
}

/** @param {Record<string, string | string[] | boolean>} options empty ones are left out */
export const flags = (options) => Object.entries(options).flatMap(([name, value]) => {
  const flag = (name.length > 1 ? '--' : '-') + name;
  return [value].flat().flatMap((one) => one === true ? [flag] : one ? [flag, one] : []);
});

/** Splits at spaces as a shell does, but expands nothing. @param {string} line */
export function words(line) {
  const result = [];
  let open = false;
  for (const [piece] of line.matchAll(/\s+|'[^']*'|"(?:\\.|[^"\\])*"|\\.|./gs)) {
    if (/^['"\\]$/.test(piece)) throw new Error(`the command has an unmatched ${piece}`);
    if (!open && piece.trim()) result.push('');
    open = piece.trim() !== '';
    if (!open) continue;
    result[result.length - 1] += piece[0] === "'" ? piece.slice(1, -1)
      : piece[0] === '"' ? piece.slice(1, -1).replace(/\\(["\\$`])/g, '$1') : piece.slice(-1);
  }
  return result;
}

/** @param {string[]} specs as for docker run -p */
export function portBindings(specs) {
  /** @type {Record<string, {HostPort: string}[]>} */
  const bindings = {};
  for (const spec of specs) {
    const match = /^(?:(\d+):)?(\d+)(?:\/(tcp|udp))?$/.exec(spec);
    if (!match) throw new Error(`port ${spec}: write it as 80, 8080:80 or 53:53/udp`);
    (bindings[`${match[2]}/${match[3] ?? 'tcp'}`] ??= []).push({ HostPort: match[1] ?? '' });
  }
  return bindings;
}
