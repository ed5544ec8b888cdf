// Drives the portal in Chromium as a user does: by labels and visible text.
const { ok } = require('node:assert/strict');
const { execFileSync } = require('node:child_process');
const { readFileSync } = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { chromium } = require('playwright-core');

const { TRITON, RUN, HOME, PORTAL_PICTURES } = process.env;
const run = (program, args, options) =>
  execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe', ...options }).trim();

const triton = (...args) => run(TRITON, args);
const asRoot = (...args) => triton(...args, '--run-dir', `${RUN}/1`);
const docker = (login, ...args) => run('docker', ['--tlsverify', '-H', '10.77.0.1:2376', ...args],
  { env: { ...process.env, DOCKER_CERT_PATH: `${HOME}/.triton/docker/${login}` } });
const linkFor = (login) => triton('portal', '--no-open', '--seconds=600', '--as', login);
const killNode = (n) => process.kill(Number(readFileSync(`${RUN}/${n}/serve.pid`)), 'SIGKILL');

async function until(holds) {
  for (let tries = 240; !holds(); await sleep(500)) ok(tries--, `not in time: ${holds}`);
}

class Tab {
  constructor(page) {
    this.page = page;
  }

  go(path) {
    return this.page.goto(`${this.page.url().split('#')[0]}#/${path}`);
  }

  // As a link opened in a new tab, which does not inherit sessionStorage.
  async another(path) {
    const tab = new Tab(await this.page.context().newPage());
    await tab.page.goto(`${this.page.url().split('#')[0]}#/${path}`);
    return tab;
  }

  find(selector, ...texts) {
    return texts.reduce((found, hasText) => found.filter({ hasText }), this.page.locator(selector))
      .first();
  }

  sees(selector, ...texts) {
    return this.find(selector, ...texts).waitFor();
  }

  misses(selector, ...texts) {
    return this.find(selector, ...texts).waitFor({ state: 'detached' });
  }

  // By keyboard. `button` is a label, or [text of its row, label].
  async open(button, fields = {}) {
    const [row, label] = Array.isArray(button) ? button : [null, button];
    await (row ? this.find('tr', row) : this.page).locator(`button:text-is("${label}")`).first()
      .press('Enter');
    for (const [name, value] of Object.entries(fields)) {
      const field = this.page.locator('dialog').getByLabel(name, { exact: true });
      if (Array.isArray(value)) await field.selectOption(value);
      else if (value === true) await field.check();
      else await (value.buffer ? field.setInputFiles(value) : field.fill(value));
    }
  }

  // Returns the command line that the dialog showed.
  async submit(button, fields) {
    await this.open(button, fields);
    const command = await this.find('dialog code').textContent();
    await this.confirm();
    return command;
  }

  confirm() {
    return this.find('dialog .primary:enabled').press('Enter');
  }

  // Only with PORTAL_PICTURES=DIRECTORY: on a desktop and a phone, light and dark.
  async shoot(name) {
    if (!PORTAL_PICTURES) return;
    const { page } = this, size = page.viewportSize();
    const fullPage = !await page.locator('dialog').count();
    if (fullPage) await page.evaluate(() => globalThis.scrollTo(0, 0));
    for (const width of [1280, 390]) {
      await page.setViewportSize({ width, height: 800 });
      for (const colorScheme of ['dark', 'light']) {
        await page.emulateMedia({ colorScheme });
        await page.screenshot({ path: `${PORTAL_PICTURES}/${name}-${width}-${colorScheme}.png`, fullPage });
      }
    }
    await page.setViewportSize(size);
  }

  async act(button, fields) {
    const command = await this.submit(button, fields);
    await this.misses('dialog:not(:has(.notice))');
    const [error] = await this.page.locator('dialog .notice').allTextContents();
    if (error) throw new Error(`${command}: ${error}`);
    return command;
  }

  async dismiss() {
    await this.page.keyboard.press('Escape');
    await this.misses('dialog');
  }
}

// Fails on any exception in the page, and on whatever its Content Security Policy blocks.
async function withBrowser(options, use) {
  const browser = await chromium.launch({
    executablePath: run('sh', ['-c', 'command -v chromium']),
    args: ['--disable-gpu', '--disable-quic', '--disable-sync', '--no-proxy-server',
      '--disable-background-networking', '--disable-component-update',
      '--disable-software-rasterizer', '--disable-smooth-scrolling',
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 10.77.0.1, EXCLUDE 127.0.0.1,' +
        'EXCLUDE 198.51.100.*'],
  });
  const context =
    await browser.newContext({ ignoreHTTPSErrors: true, reducedMotion: 'reduce', ...options });
  const page = await context.newPage();
  const errors = [];
  context.setDefaultTimeout(Number(process.env.PORTAL_TIMEOUT ?? 120) * 1000);
  page.on('pageerror', (error) => errors.push(error.stack));
  page.on('console', (m) => /Security Policy|Trusted/.test(m.text()) && errors.push(m.text()));
  try {
    await use(new Tab(page));
  } catch (error) {
    const shown = await page.innerText('body').catch(String);
    errors.push(error.stack, `${page.url()}: ${shown.replace(/\s+/g, ' ').slice(0, 1500)}`);
  }
  await browser.close();
  for (const error of errors) console.error(error);
  process.exitCode = errors.length ? 1 : 0;
}

module.exports = { asRoot, docker, killNode, linkFor, run, triton, until, withBrowser };
