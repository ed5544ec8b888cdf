// A tenant and an operator use the portal. Nodes 1 and 2 serve; node 3 waits to be accepted.
const { equal, match, ok } = require('node:assert/strict');
const { readFileSync } = require('node:fs');
const { asRoot, docker, linkFor, run, triton, until, withBrowser } = require('./browser.js');
const operator = require('./operator.js');

const HTML = '<img id=injected src=x onerror=alert(1)>';
const ann = (...args) => docker('ann', ...args);

async function staysText(tab, selector) {
  await tab.sees(selector, HTML);
  equal(await tab.page.locator('#injected').count(), 0);
}

async function missScript(tab) {
  await tab.page.route('**/ui.js', (request) => request.abort());
  await tab.page.goto('https://10.77.0.1:8443/--portal/');
  await tab.sees('h1', 'The portal has not loaded');
  await tab.shoot('not-loaded');
  await tab.page.unrouteAll();
  await tab.page.goto('about:blank');
}

async function signIn(tab) {
  const link = linkFor('ann');
  await tab.page.goto(link);
  await tab.sees('h3', 'No instances yet');
  ok(!tab.page.url().includes('login'));
  equal((await tab.page.context().cookies()).length, 0);
  await tab.page.goto(link);
  await tab.sees('.welcome', 'already used');
  await tab.go('instances');
}

// The frame appears before the portal knows which page to open on.
async function keepFocus(tab) {
  const focusIsOn = (selector) => tab.page.locator(`${selector}:focus`).count();
  const projects = '**/triton/v1/projects';
  let answer;
  const answered = new Promise((resolve) => { answer = resolve; });
  await tab.page.route(projects, (request) => answered.then(() => request.continue()));
  await tab.go('');
  await tab.page.reload();
  await tab.find('footer button').focus();
  answer();
  await tab.page.waitForFunction(() => globalThis.document.title.startsWith('Instances'));
  await tab.page.unrouteAll({ behavior: 'wait' });
  equal(await focusIsOn('footer button'), 1, 'a page that loads takes no focus');
  await tab.find('nav a', 'Images').press('Enter');
  await tab.sees('nav a[aria-current]', 'Images');
  equal(await focusIsOn('main'), 1, 'a page that is chosen has it at once');
  await tab.go('instances');
}

async function runInstance(tab) {
  const script = `echo "${HTML}"; trap exit TERM; sleep 9999 & wait`;
  equal(await tab.act('Create instance', {
    Image: 'bb:1', Name: 'web', Command: `sh -c '${script}'`, Labels: `note=${HTML}`,
  }), `docker run -di --name web -l 'note=${HTML}' -l com.joyent.package=t4-standard-1G bb:1 ` +
    `sh -c '${script}'`);
  await tab.sees('h1', 'web', 'running');
  await tab.sees('.card:has(canvas)', /Memory[\d.]+ [KM]iB/);
  await tab.find('.tabs a', 'Log').click();
  await staysText(tab, '.log');
  await tab.go('instances/web/terminal');
  await tab.sees('.xterm-rows', '#');
  await tab.page.keyboard.insertText('echo =$((6 * 7))= >/tmp/typed; cat /tmp/typed');
  await tab.page.keyboard.press('Enter');
  await tab.sees('.xterm-rows', '=42=');
  await tab.go('instances/web/tags');
  await staysText(tab, 'td');
  await until(() => !/ sh$/m.test(ann('top', 'web')));
  await tab.act('Resize', { Package: ['t4-standard-256M'] });
  match(ann('exec', 'web', 'cat', '/tmp/typed', '/proc/meminfo'), /^=42=\nMemTotal: +262144/);
  equal(await tab.act('Stop'), 'docker stop web');
  await tab.sees('h1', 'stopped');
  await tab.open('Start');
  await tab.sees('h1', 'running');
}

async function followList(tab) {
  await tab.page.keyboard.type('gi');
  await tab.sees('tr', 'web', 'bb:1');
  ann('create', '--name', 'db', '-l', `com.docker.compose.project=${HTML}`, 'bb:1', 'true');
  await staysText(tab, 'td');
  await tab.page.getByLabel('Select this page').check();
  await tab.page.keyboard.press('/');
  await tab.page.keyboard.insertText('stopped');
  equal(await tab.act('Delete'), 'docker rm -f -v db', 'not what the filter hides');
  equal(ann('ps', '-a', '--format', '{{.Names}}'), 'web');
}

async function seeWhatIsWrong(tab) {
  const start = (name, script, ...flags) =>
    ann('run', '-d', '--name', name, ...flags, 'bb:1', 'sh', '-c', script);
  const shows = (name, tone, state) => tab.sees(`tr:has(.badge.${tone}:text-is("${state}"))`, name);
  await tab.page.getByLabel('Filter').fill('');
  start('hog', 'exec dd if=/dev/zero of=/dev/null bs=600M', '-m', '128m');
  start('crash', 'exit 3', '-v', 'pgdata:/data');
  start('loop', 'exit 1', '--restart', 'always');
  start('sick', 'sleep 999', '-p', '8080:80', '--health-cmd', 'false', '--health-interval', '100ms');
  await shows('hog', 'bad', 'out of memory');
  await shows('crash', 'bad', 'exited 3');
  await shows('loop', 'warn', 'restarting');
  await shows('sick', 'warn', 'unhealthy');
  await tab.sees('tr', 'sick', /8080:80.*n[12]/);
  await tab.sees('.tiles .card', 'Failed or offline2');
  ann('pause', 'sick');
  await shows('sick', 'warn', 'paused');
  ann('kill', 'sick');
  await shows('sick', 'idle', 'stopped');
  const other = await tab.another('instances/loop');
  await other.sees('main:has(h1 .badge:text-is("restarting")) button', 'Stop');
  await other.page.close();
  await tab.go('volumes');
  await tab.submit(['pgdata', 'Delete']);
  await tab.sees('dialog .notice', 'pgdata is used by crash. Delete that instance first.');
  await tab.dismiss();
  ann('rm', '-f', 'hog', 'crash', 'loop', 'sick');
  await tab.act(['pgdata', 'Delete']);
  await tab.sees('tr', 'pgdata', 'kept');
  await tab.act(['pgdata', 'Undelete'], { 'New name': 'rescued' });
  await tab.sees('tr', 'rescued', 'ready');
  await tab.act(['rescued', 'Delete']);
  await tab.sees('tr', 'rescued', 'kept');
  const [home] = (await tab.find('tr', 'rescued').textContent()).match(/n[12]/);
  ann('run', '--rm', '-e', `constraint:node==${home}`, '-v', 'rescued:/d', 'bb:1', 'sh', '-c', 'echo new >/d/newer');
  await tab.act(['kept', 'Undelete'], { 'Put it in place of the present volume of that name': true });
  await tab.sees('tr', 'rescued', 'replaced');
  ann('run', '--rm', '-v', 'rescued:/d', 'bb:1', 'sh', '-c', '[ ! -e /d/newer ]');
  await tab.act(['replaced', 'Purge']);
  await tab.misses('tr', 'replaced');
  await tab.act(['rescued', 'Delete']);
  await tab.sees('tr', 'rescued', 'kept');
  await tab.act(['rescued', 'Purge']);
  await tab.misses('tr', 'rescued');
}

async function leaveFailures(tab) {
  ann('create', '--name', 'typo', 'bb:1', 'ngnix');
  await tab.go('instances/typo');
  await tab.open('Start');
  await tab.sees('#toasts .card', 'failed');
  await tab.go('images');
  await tab.misses('#toasts .card', 'failed');
  ann('rm', 'typo');
}

async function provisionSystem(tab) {
  ann('tag', 'bb:1', 'os');
  await tab.go('instances');
  await tab.act('Create instance',
    { Image: 'os', Name: 'box', Kind: ['system'], Network: ['net'] });
  await tab.sees('h1', 'box', 'running', 'system');
  await tab.find('.tabs a', 'Snapshots').press('Enter');
  await tab.act('Take snapshot', { Name: 'clean' });
  await tab.sees('tr', 'clean', 'ready');
  await tab.act('Delete');
  await tab.sees('h1', 'Instances');
}

async function seeNothingOfOthers(tab) {
  await tab.go(`instances/${docker('bob', 'create', '--name', 'bobs', 'bb:1', 'true')}/log`);
  await tab.sees('h3', 'Not found');
  await tab.go('rack');
  await tab.sees('h3', 'Not allowed');
  equal(await tab.page.locator('main button').count(), 0);
}

async function manageResources(tab) {
  await tab.go('images');
  await tab.sees('tr', 'bb:1', 'web');
  await tab.go('networks');
  await tab.act('Create network', { Name: 'back', Subnet: '10.99.0.0/24' });
  await tab.sees('tr', 'back', '10.99.0.0/24');
  await tab.go('firewall');
  await tab.act('Add rule', { Rule: 'FROM any TO all vms ALLOW tcp PORT 22', Description: HTML });
  await staysText(tab, 'td');
  match(triton('fwrule', 'list', '--as', 'ann'), /PORT 22/);
  await tab.go('volumes');
  await tab.act('Create volume', { Name: 'data' });
  await tab.sees('tr', 'data');
  await tab.go('audit');
  await tab.sees('tr', 'POST /volumes/create', 'data', 'ann', 'portal');
  await tab.misses('tr, .notice', /bob|missing/);
  await tab.go('billing');
  await tab.sees('tr', 'ann', 'no price');
  await tab.misses('.loading');
  await tab.misses('tr, h3', /bob|Not |Could not/);
}

async function pullImage(tab) {
  const Image = '127.0.0.1:5000/app';
  ann('tag', 'bb:1', Image);
  ann('push', Image);
  await tab.go('images');
  await tab.act([Image, 'Delete']);
  await tab.misses('tr', Image);
  await tab.act('Pull image', { Image });
  await tab.sees('tr', `${Image}:latest`, 'web');
}

async function copyVolume(tab) {
  await tab.go('volumes');
  ann('run', '--rm', '-v', 'data:/data', 'bb:1', 'true');
  await tab.sees('tr', 'data', 'everything');
  await tab.act('Snapshot', { Label: 'first' });
  await tab.act(['data@first', 'Copy'], { 'New volume': 'copy' });
  await tab.sees('tr', 'copy', 'ready');
  await tab.sees('tr', 'data', /ready\s*n\d\s*\d+ (second|minute)/);
  await tab.act(['data', 'Move']);
  await tab.sees('tr', 'data', /n. → n./);
}

async function storeFiles(tab) {
  const File = { name: `${HTML} 100%#?.html`, mimeType: 'text/html', buffer: Buffer.from(HTML) };
  await tab.go('files/public');
  await tab.act('Upload', { File });
  await staysText(tab, 'td');
  await tab.submit('Upload', { File: { ...File, buffer: Buffer.from('other') } });
  await tab.sees('dialog .notice', 'exists already');
  await tab.dismiss();
  const [saved] = await Promise.all([tab.page.waitForEvent('download'), tab.open('Download')]);
  equal(readFileSync(await saved.path(), 'utf8'), HTML);
  await tab.act('New folder', { Name: 'twice' });
  await tab.submit('New folder', { Name: 'twice' });
  await tab.sees('dialog .notice', 'twice exists already');
  await tab.dismiss();
  const path = `/--manta/ann/public/${encodeURIComponent(File.name)}`;
  equal(await tab.page.evaluate(async (url) => (await fetch(url)).status, path), 401);
}

async function runJob(tab) {
  const Objects = `~~/public/${HTML} 100%#?.html\n/ann/stor/missing`;
  await tab.go('jobs');
  match(await tab.act('Run job', { Name: HTML, Image: 'bb:1', Objects, Map: 'busybox wc -c' }),
    /^printf '%s\\n' '\/ann\/public.* \| mjob create -n .* --image bb:1 -m 'busybox wc -c'$/);
  await tab.sees('tr', '/ann/stor/missing');
  const [saved] = await Promise.all([tab.page.waitForEvent('download'), tab.open('Download')]);
  equal(Number(readFileSync(await saved.path(), 'utf8')), HTML.length);
  await tab.go('jobs');
  await tab.sees('tr', 'failed', '2 of 2');
  await staysText(tab, 'td');
}

async function cancelJob(tab) {
  await tab.act('Run job',
    { Image: 'bb:1', Objects: `~~/public/${HTML} 100%#?.html`, Reduce: 'sleep 999' });
  await tab.sees('h1', 'running');
  await tab.act('Stop');
  await tab.sees('h1', 'cancelled');
}

async function operateService(tab) {
  await tab.go('secrets');
  const File = { name: 'pw', mimeType: 'text/plain', buffer: Buffer.from('sécret') };
  equal(await tab.act('Create secret', { Name: 'pw', File }), 'docker secret create pw pw');
  ann('service', 'create', '-d', '--no-resolve-image', '--name', 'api', '--secret', 'pw', '--init',
    '--label', `com.docker.stack.namespace=${HTML}`, '--update-monitor', '1ms',
    'bb:1', 'sh', '-c', 'cat /run/secrets/pw; echo; exec sleep 999');
  await tab.go('services');
  await staysText(tab, 'td');
  equal(await tab.act('Scale', { Replicas: '2' }), 'docker service scale api=2');
  await tab.find('td a', 'api').click();
  await tab.sees('.tiles', '2 of 2');
  await tab.act('Update');
  await tab.sees('.tiles', 'updated');
  await tab.sees('tr', 'shutdown');
  match(ann('service', 'logs', '--raw', 'api'), /^sécret$/m);
  await tab.find('input[name=match]').fill('CRET');
  await tab.find('button', 'Search').click();
  await tab.sees('.log', 'sécret');
  await tab.find('input[name=match]').fill('never written');
  await tab.find('button', 'Search').click();
  await tab.sees('.log', 'No line matches');
  await tab.go('instances');
  await tab.sees('tr', 'api.1.', 'running');
  equal(await tab.page.locator('tr', { hasText: 'api.1.' }).count(), 1, 'only the running task');
  await tab.go('services');
  await tab.find('td a', 'api').click();
  await tab.sees('.tiles', '2 of 2');
  await tab.act('Delete');
  await tab.sees('h3', 'No services yet');
  await tab.go('secrets');
  await tab.act(['pw', 'Delete']);
  await tab.sees('h3', 'No secrets yet');
}

async function manageAccessKeys(tab) {
  await tab.go('access');
  await tab.submit('Create access key', { Description: 'backup' });
  const shown = await tab.find('dialog code', /SECRET_ACCESS_KEY=\S{20}/).textContent();
  await tab.dismiss();
  equal(await tab.act(['backup', 'Delete']), `triton accesskey remove ${/=(\S+)/.exec(shown)[1]}`);
  await tab.sees('h3', 'No access keys');
}

async function manageUsers(tab) {
  await tab.act('Add user', { Login: 'dev', Email: 'dev@example.com' });
  await tab.act('Add policy', { Name: 'read', Rules: 'CAN listmachines, getmachine, rebootmachine *' });
  await tab.act('Add role', { Name: 'viewer', Members: 'dev', Policies: 'read' });
  await tab.sees('tr', 'viewer', 'dev', 'read');
  await tab.go('access/dev');
  await tab.sees('h3', 'No keys');
  const key = `${process.env.HOME}/dev`;
  await tab.act('Add key', { 'SSH public key': readFileSync(`${key}.pub`, 'utf8') });
  await tab.sees('td', run('ssh-keygen', ['-lf', key]).split(' ')[1]);
  triton('setup', '-y', '-a', 'ann', '-k', key, 'https://10.77.0.1:8443');
  await tab.page.goto(linkFor('ann'));
  await tab.sees('aside', 'ann/dev');
  await tab.go('instances/web/terminal');
  await tab.sees('.notice', 'dev may not execmachine');
  await tab.sees('button', 'Restart');
  await tab.misses('button', /Stop|Delete|Resize|Rename|Reconnect/);
  await tab.shoot('user');
  triton('setup', '-y', '-a', 'ann', '-k', `${process.env.HOME}/../clients/ann/key.pem`,
    'https://10.77.0.1:8443');
}

async function administer(tab) {
  await tab.page.goto(asRoot('portal', '--no-open', '--seconds=600'));
  await tab.sees('tr', 'bobs', /n[12]/);
  await tab.act(['n3', 'Accept']);
  await tab.sees('.tiles', '3 of 3');
  await tab.submit('Add node');
  await tab.sees('dialog code', /--join 10.77.0.1:2377 --token \S+/);
  await tab.dismiss();
  await tab.go('packages');
  await tab.act(['t4-standard-1G', 'Set price'], { 'Per hour running': '0.026', From: 'Today' });
  await tab.sees('tr', 't4-standard-1G', '0.026');
  await tab.go('events');
  await tab.page.getByLabel('Filter').fill('web');
  await tab.sees('tr', 'web', 'exec_start', 'ann');
  await tab.page.getByLabel('Filter').fill('sick');
  await tab.sees('tr', 'sick', 'unhealthy');
  await tab.misses('tr', 'exec_');
  await tab.open('Show health probes');
  await tab.page.getByLabel('Filter').fill('sick exec_die');
  await tab.sees('tr', 'sick', 'exec_die');
}

async function manageAccounts(tab) {
  const running = () => JSON.parse(asRoot('account', 'show', 'ann', '--json')).running;
  asRoot('account', 'operator', 'bob', 'on');
  await tab.page.goto(linkFor('bob'));
  await tab.sees('aside', 'bob');
  await tab.go('accounts');
  await tab.sees('tr', 'ann', 'active', /\d\.\d\d/);
  equal(await tab.act(['ann', 'Suspend']), 'triton account suspend ann');
  await tab.sees('tr', 'ann', 'suspended');
  equal(running(), 0);
  await tab.go('accounts/ann');
  await tab.open('Act as');
  await tab.sees('.notice', 'You act as ann', 'bob');
  await tab.sees('tr', 'web', 'stopped');
  await tab.misses('nav a', 'Rack');
  const other = await tab.another('instances');
  await other.sees('.notice', 'You act as ann');
  await other.page.close();
  await tab.open('Back to bob');
  await tab.act(['ann', 'Resume']);
  await tab.sees('tr', 'ann', 'active');
  ok(running() > 0);
  await tab.page.goto(triton('portal', '--no-open', '--as', 'bob', '--act-as', 'cleo'));
  await tab.sees('.notice', 'You act as cleo');
  await tab.open('Back to bob');
  await tab.sees('tr', 'cleo');
}

const long = (...steps) => process.env.TEST_LONG ? steps : [];
const STEPS = [missScript, signIn, keepFocus, runInstance, followList, seeWhatIsWrong, leaveFailures,
  seeNothingOfOthers, manageResources,
  ...long(provisionSystem, pullImage, copyVolume), storeFiles, runJob, ...long(cancelJob),
  operateService, manageAccessKeys, manageUsers, administer,
  operator.changeRole, operator.drainLastNode, operator.drainWithData, operator.addAccounts,
  operator.clickTwice, operator.useKeyboardAlone, operator.sortAccounts, operator.usePool, manageAccounts,
  operator.loseQuorum, operator.removeLostNode];

// Few pixels, because they are drawn in software.
withBrowser({ viewport: { width: 870, height: 400 } }, async (tab) => {
  for (const step of STEPS) await step(tab);
});
