// Usage: screenshots.js DIRECTORY PATTERN. Run by ./screenshots.
const { docker, killNode, linkFor, withBrowser } = require('./browser.js');

const [directory, pattern] = process.argv.slice(2);
const DESKTOP = { width: 1280, height: 800 };
const LOOKS = [['light', 'light', DESKTOP], ['dark', 'dark', DESKTOP],
  ['phone', 'light', { width: 390, height: 800 }]];
const WEB = 'instances/shop-web-1';
const JOB = { Name: 'count-requests', Image: 'bb:1', Map: 'busybox wc -l', Reduce: 'cat',
  Objects: '/acme/stor/monday.log\n/acme/stor/tuesday.log' };
const TRAFFIC = `for i in $(busybox seq 100); do
  ping -qc1 -s $((RANDOM % 9000)) shop-db-1 >/dev/null
  dd if=/dev/urandom of=/tmp/cart bs=8k count=$((RANDOM % 200)) conv=fsync 2>/dev/null
  echo "GET /products/$RANDOM 200 $((RANDOM % 40)) ms"; sleep 0.7
done >/proc/1/fd/1`;

withBrowser({ viewport: DESKTOP }, async (tab) => {
  const { page } = tab;
  async function shoot(name, path = name, prepare = () => {}) {
    const looks = LOOKS.filter(([look]) => new RegExp(pattern).test(`${name}-${look}`));
    if (!looks.length) return;
    await page.setViewportSize(DESKTOP);
    await tab.go(path);
    await page.waitForTimeout(300);
    await prepare();
    await tab.misses('.loading');
    for (const [look, colorScheme, viewport] of looks) {
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize(viewport);
      await page.screenshot({ path: `${directory}/${name}-${look}.png` });
    }
    await tab.dismiss();
  }

  const link = linkFor('acme');
  await page.goto(link.split('#')[0]);
  await shoot('sign-in');
  await page.goto(linkFor('newcomer'));
  await tab.sees('aside');
  for (const name of ['instances', 'services', 'firewall', 'volumes', 'jobs', 'billing'])
    await shoot(`empty-${name}`, name);
  await shoot('not-allowed', 'rack');
  await shoot('not-found', WEB);
  await shoot('failed', 'instances', async () => {
    await tab.act('Create instance', { Image: 'bb:1', Name: 'typo', Command: 'ngnix' });
    await tab.sees('.notice');
    await tab.find('#toasts .card', 'failed').getByLabel('Dismiss').click();
  });
  docker('newcomer', 'rm', '-f', 'typo');
  await page.goto(link);
  await tab.sees('aside', 'acme');
  docker('acme', 'exec', '-d', 'shop-web-1', 'sh', '-c', TRAFFIC);
  await shoot('instance', WEB, () => page.waitForTimeout(21_000));
  await shoot('terminal', `${WEB}/terminal`, async () => {
    await tab.sees('.xterm-rows', '#');
    await page.keyboard.insertText('busybox ls /; busybox free -m');
    await page.keyboard.press('Enter');
    await tab.sees('.xterm-rows', 'Swap');
  });
  for (const name of ['log', 'tags', 'snapshots', 'audit']) await shoot(name, `${WEB}/${name}`);
  await shoot('create', 'instances', () =>
    tab.open('Create instance', { 'Image': 'shop/web:2.4', 'Published ports': '80' }));
  await shoot('folder', 'files/stor', () => tab.act('Upload',
    { File: { name: 'monday.log', mimeType: 'text/plain', buffer: Buffer.from('GET /\n') } }));
  await shoot('run-job', 'jobs', () => tab.open('Run job', JOB));
  await shoot('job', 'jobs', () => tab.act('Run job', JOB).then(() => tab.sees('h1', 'failed')));
  await shoot('access-key', 'access', () =>
    tab.submit('Create access key').then(() => tab.sees('dialog', 'secret')));
  await tab.misses('#toasts .card');
  for (const name of ['instances', 'images', 'networks', 'firewall', 'volumes', 'files', 'access',
    'jobs', 'audit', 'billing', 'rack', 'accounts', 'packages', 'pools', 'events'])
    await shoot(name);
  for (const name of ['services', 'secrets']) await shoot(name);
  await shoot('service', 'services/blog_web');
  await shoot('service-paused', 'services/blog_search');
  await shoot('node', 'rack/n2');
  await shoot('account', 'accounts/research');
  killNode(3);
  await shoot('node-down', 'rack', () => tab.sees('.notice', 'Node n3'));
  killNode(2);
  await shoot('no-quorum', 'instances', () => tab.sees('.notice', 'No quorum'));
  await shoot('no-quorum-rack', 'rack');
});
