// Usage: bench.js COUNT. Prints lines of test/bench/run: the bytes of the first page, and the time
// from a reload without a cache until the list shows COUNT instances.
/* global document, sessionStorage */
const { linkFor, withBrowser } = require('./browser.js');

const ROUNDS = 5;
const count = Number(process.argv[2]);

// Runs in the page.
async function sendAll(requests) {
  const headers = { 'X-Auth-Token': sessionStorage.token, 'Content-Type': 'application/json' };
  const queue = requests.values();
  await Promise.all(Array.from({ length: 5 }, async () => {
    for (const [method, path, body] of queue) {
      const response = await fetch(`/--docker/containers/${path}`, { method, headers, body });
      const text = await response.text();
      if (!response.ok) throw new Error(text);
    }
  }));
}

withBrowser({}, async (tab) => {
  const { page } = tab;
  const names = Array.from({ length: count }, (_, i) => `listed-${i}`);
  const config = JSON.stringify({ Image: 'busybox', HostConfig: { Memory: 6 << 20 } });
  await page.goto(linkFor('me'), { waitUntil: 'networkidle' });
  await tab.sees('table, .empty');
  const kb = await page.evaluate(() =>
    performance.getEntries().reduce((sum, entry) => sum + (entry.transferSize ?? 0), 0) / 1000);
  console.log('portal-size triton', kb, kb, 1);

  await tab.go('access'); // which does not follow the changes
  await page.evaluate(sendAll, names.map((name) => ['POST', `create?name=${name}`, config]));
  await tab.go('instances');
  const times = [];
  while (times.length < ROUNDS) {
    await page.reload({ waitUntil: 'commit' });
    const shown = await page.waitForFunction((last) =>
      document.querySelector('tbody')?.innerText.includes(last) && performance.now(), names.at(-1));
    times.push(await shown.jsonValue());
  }
  await tab.sees('footer', `of ${count.toLocaleString('en')}`);
  times.sort((a, b) => a - b);
  console.log('portal-list triton', times[ROUNDS >> 1], times.at(-1), ROUNDS);
  await tab.go('access');
  await page.evaluate(sendAll, names.map((name) => ['DELETE', name]));
});
