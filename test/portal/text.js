// Properties of the portal's pure modules, on seeded random input.
const { deepEqual, equal, throws } = require('node:assert/strict');
const { execFileSync } = require('node:child_process');
const { readFileSync } = require('node:fs');

// Node takes a .js file outside a package for CommonJS.
const load = (name) => import('data:text/javascript;base64,' +
  readFileSync(`${__dirname}/../../src/web/portal/${name}`, 'base64'));

let seed = 1;
const random = (n) => (seed = seed * 48271 % 2147483647) % n;
const some = (n, make) => Array.from({ length: n }, make);
const text = (alphabet) =>
  some(random(8), () => [...alphabet][random([...alphabet].length)]).join('');

load('text.js').then(({ sh, words, sizeFlag, portBindings, bytes, ago }) => {
  const special = 'q7 \'"\\$`*~#=!{},\né😀';
  const any = some(500, () => text(`${special}\t\r\x1b`));
  deepEqual(String(execFileSync('bash', ['-c', sh`printf '%s\\0' ${any}`])).split('\0'),
    [...any, '']);
  const printable = some(500, () => text(special));
  deepEqual(words(sh`${printable}`), printable);
  deepEqual(words(' a"b \\" \\n"  c\\ d '), ['ab " \\n', 'c d']);
  throws(() => words('echo "x'), /unmatched/);
  deepEqual([2 ** 30, 1536 * 2 ** 20, 2 ** 20 + 1].map(sizeFlag), ['1g', '1536m', '1048577']);
  equal(ago(new Date(Date.now() + 86399e3)), 'in 24 hours');
  deepEqual(portBindings(['8080:80', '53/udp']),
    { '80/tcp': [{ HostPort: '8080' }], '53/udp': [{ HostPort: '' }] });
  throws(() => portBindings(['http']), /port http/);
  deepEqual([0, 1536, 2 ** 30].map(bytes), ['0 B', '1.5 KiB', '1 GiB']);
  deepEqual([new Date(Date.now() - 3.5 * 86400e3), new Date(2020, 0, 2)].map(ago),
    ['3 days ago', '2020-01-02']);
});

load('instance/log-reader.js').then(({ logReader }) => {
  const time = '2026-11-01T12:00:00.000000000Z';
  for (const framed of [false, true]) {
    const lines = some(300, (_, id) =>
      ({ id, time, text: text('a <é😀'), stderr: framed && !random(2) }));
    const stream = Buffer.concat(lines.flatMap((line) => {
      const payload = Buffer.from(`${time} \x1b[1;31m${line.text}${line.id < 299 ? '\r\n' : ''}`);
      const header = Buffer.of(line.stderr ? 2 : 1, 0, 0, 0, 0, 0, 0, payload.length);
      return framed ? [header, payload] : [payload];
    }));
    const read = [];
    const reader = logReader(framed, (line) => read.push(line));
    for (let at = 0; at < stream.length;) reader.write(stream.subarray(at, at += random(90)));
    reader.end();
    deepEqual(read, lines);
  }
});
