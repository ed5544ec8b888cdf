// Steps of journey.js in which an operator drains nodes, adds accounts, and loses a node.
const { equal, match, ok } = require('node:assert/strict');
const { readFileSync } = require('node:fs');
const { asRoot, docker, killNode, run, until } = require('./browser.js');

const ann = (...args) => docker('ann', ...args);
const nodeOf = (name) => ann('inspect', '-f', '{{.Node.Name}}', name);
const problems = () => JSON.parse(run('curl', ['-sf', '--unix-socket',
  `${process.env.RUN}/1/docker.sock`, 'http://d/triton/v1/status'])).problems;
const others = (verb) => ['n1', 'n2'].forEach((node) => asRoot('node', verb, node));

async function changeRole(tab) {
  await tab.go('rack/n3');
  for (const [verb, role] of [['Demote', 'worker'], ['Promote', 'manager']]) {
    await tab.act(verb);
    equal(JSON.parse(asRoot('node', 'list', '--json')).find((n) => n.node.name === 'n3').role, role);
  }
}

async function drainLastNode(tab) {
  others('drain');
  ann('run', '-d', '--name', 'ledger', '--stop-timeout', '2', '-v', 'books:/books', 'bb:1',
    'sh', '-c', 'echo kept >>/books/line; exec sleep 999');
  ann('run', '-d', '--name', 'fragile', '--stop-timeout', '0', 'bb:1',
    'sh', '-c', 'busybox rm /bin/sh; exec sleep 999');
  await tab.go('rack/n3');
  await tab.open('Drain');
  await tab.sees('dialog .notice', 'last active node');
  await tab.shoot('drain-last');
  await tab.confirm();
  await tab.sees('dialog', 'but not empty', 'volume books stays', 'container ledger stays');
  await tab.shoot('drain-without-data');
  await tab.dismiss();
  await tab.sees('h1', 'drained, not empty');
  await tab.sees('.notice.bad', 'every new container is refused');
  ok(problems().some((p) => p.type === 'drained'));
  await tab.sees('tr', 'books', 'stays', 'its files are there');
  await tab.shoot('node-not-empty');
  others('activate');
}

async function drainWithData(tab) {
  equal(await tab.submit('Move the rest'), 'triton node drain n3 --move-data');
  await tab.sees('dialog footer', /\d of 2: /);
  await tab.dismiss();
  await tab.sees('#toasts .card', 'Move the rest');
  await tab.sees('#toasts .card', 'failed', 'fragile has moved, but did not start');
  ok(nodeOf('ledger') !== 'n3', 'it has ended when it says so');
  equal(ann('exec', 'ledger', 'cat', '/books/line'), 'kept\nkept');
  await tab.misses('.card', 'Still on this node');
  await tab.shoot('drain-failed');
  await tab.go('rack');
  await tab.sees('.notice', 'ann/fragile', 'could not be started again');
  ann('rm', '-f', 'fragile', 'ledger');
  await tab.go('rack/n3');
  await tab.act('Activate');
}

async function addAccounts(tab) {
  asRoot('account', 'limit', '--default', '--memory', '3g', '--containers', '7');
  await tab.go('accounts');
  await tab.open('Add account', {
    'Login': 'cleo', 'SSH public key': readFileSync(`${process.env.HOME}/cleo.pub`, 'utf8') });
  const field = (label) => tab.page.locator('dialog').getByLabel(label, { exact: true });
  equal(await field('Memory').inputValue(), '3g');
  await field('Memory').fill('8g');
  await tab.shoot('add-account');
  await tab.confirm();
  await tab.sees('dialog code', /triton setup -k PRIVATE_KEY -a cleo '?https:\/\/10.77.0.1:8443,/);
  await tab.shoot('account-added');
  await tab.dismiss();
  await tab.sees('tr', 'cleo', '0 of 7', '8 GiB');
}

// Two invitations would be the sign of a click that counted twice.
async function clickTwice(tab) {
  await tab.find('button', 'Invite').dblclick();
  await tab.sees('dialog .primary');
  equal(await tab.page.locator('dialog').count(), 1);
  await tab.shoot('invite');
  await tab.find('dialog .primary').dblclick();
  await tab.sees('dialog code', /--invite [0-9a-f]{32} /);
  await tab.shoot('invited');
  await tab.dismiss();
  equal(JSON.parse(asRoot('account', 'invitations', '--json')).length, 1);
}

async function useKeyboardAlone(tab) {
  const { keyboard } = tab.page;
  async function tabTo(label) {
    for (let left = 80; await tab.page.locator(`button:focus:text-is("${label}")`).count() === 0;) {
      ok(left--, `Tab does not reach ${label}`);
      await keyboard.press('Tab');
    }
    await keyboard.press('Enter');
  }
  await keyboard.type('gp');
  await tab.sees('tr', 't4-standard-1G');
  await tabTo('Add package');
  await tab.sees('dialog input:focus');
  await keyboard.type('a/b');
  await keyboard.press('Tab');
  await keyboard.type('1g\n');
  await tab.sees('dialog .notice', 'invalid package name: use 1 to 64');
  await tab.sees('dialog :focus');
  await tab.dismiss();
  await tab.sees('button:focus', 'Add package');
  await keyboard.type('ga');
  await tab.sees('tr', '0 of 1', 'active');
  await tabTo('Revoke');
  await tabTo('Revoke');
  await tab.misses('.card', 'Invitations');
}

async function sortAccounts(tab) {
  const size = tab.page.viewportSize(), first = 'tbody tr:first-child';
  for (let i = 0; i < 60; i++) asRoot('account', 'add', `a${i}`);
  await tab.open('Next');
  await tab.open('Memory');
  await tab.sees(first, 'bob', '1 GiB');
  await tab.sees('footer', '1–50 of');
  // Its only running container sleeps.
  const cpus = await tab.find('tr', 'ann').locator('[data-title=CPUs]').innerText();
  ok(Number(cpus) < 1, cpus);
  await tab.shoot('accounts');
  await tab.find('td a', 'ann').click();
  await tab.sees('.card', 'Instances', 'web', 'running');
  await tab.sees('.card', 'Bill of this month', 't4-standard');
  await tab.shoot('account');
  await tab.page.goBack();
  await tab.sees('th[aria-sort=descending]', 'Memory');
  await tab.page.setViewportSize({ width: 390, height: 400 });
  await tab.page.getByLabel('Sort by').selectOption('Login');
  await tab.sees(first, /^\s*a0/);
  await tab.page.setViewportSize(size);
  for (let i = 0; i < 60; i++) asRoot('account', 'rm', `a${i}`);
}

async function usePool(tab) {
  await tab.go('pools');
  await tab.submit('Add pool', { Name: 'far', Subnet: '192.0.2.0/24', Range: '192.0.2.5-192.0.2.9' });
  await tab.sees('dialog .notice', 'far was not added', 'no node can serve it');
  await tab.dismiss();
  await tab.submit('Add pool',
    { Name: 'lan', Subnet: '10.77.0.0/24', Range: '10.77.0.50-10.77.0.59' });
  await tab.sees('dialog', 'lan has 10 free addresses');
  await tab.dismiss();
  await tab.sees('.card', 'lan', '0 of 10');
  ann('run', '-d', '--name', 'public', '-p', '80:80', 'bb:1', 'sleep', '999');
  await tab.sees('tr', '10.77.0.5', 'public');
  await tab.shoot('pools');
  await tab.submit('Delete');
  await tab.sees('dialog .notice', 'lan');
  await tab.dismiss();
  ann('rm', '-f', 'public');
  await tab.act('Delete');
  await tab.sees('h3', 'No pools');
}

function cutNode2(cut) {
  for (const ends of [['2', '*'], ['*', '2']])
    run(process.env.LINK, [process.env.LINK_SOCKET, 'set', ...ends, `cut=${Number(cut)}`]);
}

async function loseQuorum(tab) {
  others('drain');
  ann('run', '--name', 'scribe', '-v', 'only:/only', 'bb:1', 'sh', '-c', 'echo >/only/file');
  others('activate');
  await tab.go('rack');
  await until(() => JSON.parse(asRoot('status', '--json')).state.voters === 3);
  killNode(3);
  await tab.sees('.nodes .card', 'n3', /unreachable|lost/);
  cutNode2(true);
  await tab.sees('.notice', 'No quorum');
  await tab.sees('.tiles', '1 of 3');
  await tab.shoot('no-quorum');
  const other = await tab.another('rack');
  await other.sees('.tiles');
  await tab.submit('Add node');
  await tab.sees('dialog .notice', /quorum|majority|leader/);
  await tab.dismiss();
  await tab.page.getByLabel('Sign out').press('Enter');
  await tab.sees('h1', 'Sign in');
  await other.sees('h1', 'Sign in');
  await other.page.close();
  cutNode2(false);
}

async function removeLostNode(tab) {
  await until(() => problems().some((p) => /it is lost/.test(p.text)));
  await tab.page.goto(asRoot('portal', '--no-open', '--seconds=600'));
  await tab.find('.nodes a', 'n3').click();
  await tab.open('Remove');
  await tab.sees('dialog .notice', '--force');
  await tab.page.getByLabel('--force').check();
  await tab.sees('dialog pre', 'Volume ann/only will be deleted', /Container \S*scribe will be deleted/);
  await tab.shoot('remove-node');
  await tab.confirm();
  await tab.sees('dialog', 'Node n3 is gone', 'Volume ann/only is deleted');
  await tab.dismiss();
  match(await tab.find('.losses').innerText(), /Volume ann\/only/);
  await tab.shoot('losses');
}

module.exports = {
  addAccounts, changeRole, clickTwice, drainLastNode, drainWithData, loseQuorum, removeLostNode,
  sortAccounts, useKeyboardAlone, usePool,
};
