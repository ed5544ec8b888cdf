// Usage: bench.js COUNT. Prints lines of test/bench/run: the bytes of the first page, and the time
// from a reload until the list shows COUNT instances.
/* global document */
const { linkFor, run, withBrowser } = require('./browser.js');

const ROUNDS = 5;
const count = Number(process.argv[2]);

// Not from the page, where the debugger would record each request.
function createAll() {
  const certs = `${process.env.HOME}/.triton/docker/me`;
  run('curl', ['-sSfZ', '--parallel-max', '16', '--fail-early', '--cacert', `${certs}/ca.pem`,
    '--cert', `${certs}/cert.pem`, '--key', `${certs}/key.pem`,
    '--json', JSON.stringify({ Image: 'bb:1', Cmd: ['sh'], HostConfig: { Memory: 6 << 20 } }),
    `https://10.77.0.1:2376/containers/create?name=listed-[1-${count}]`], { maxBuffer: 1 << 26 });
}

withBrowser({}, async (tab) => {
  const { page } = tab;
  await page.goto(linkFor('me'), { waitUntil: 'networkidle' });
  await tab.sees('table, .empty');
  const kb = await page.evaluate(() =>
    performance.getEntries().reduce((sum, entry) => sum + (entry.transferSize ?? 0), 0) / 1000);
  console.log('portal-size triton', kb, kb, 1);

  await tab.go('access'); // which does not follow the changes
  await tab.sees('h1', 'Access');
  createAll();
  await tab.go('instances');
  const times = [];
  while (times.length < ROUNDS) {
    await page.reload({ waitUntil: 'commit' });
    const shown = await page.waitForFunction(() =>
      document.querySelector('tbody')?.offsetHeight && performance.now());
    times.push(await shown.jsonValue());
  }
  await tab.sees('footer', `of ${count.toLocaleString('en')}`);
  times.sort((a, b) => a - b);
  console.log('portal-list triton', times[ROUNDS >> 1], times.at(-1), ROUNDS);
});
