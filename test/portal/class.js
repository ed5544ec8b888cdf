// The browser's part of test/cluster/148-class.sh, in which ada and ben have deployed "notes".
const { equal, match, ok, throws } = require('node:assert/strict');
const { readFileSync, writeFileSync } = require('node:fs');
const { asRoot, run, withBrowser } = require('./browser.js');

const homeOf = (student) => `${process.env.HOME}/${student}`;
const at = (student, ...args) => run(process.env.TRITON, args,
  { cwd: `${homeOf(student)}/notes`, env: { ...process.env, HOME: homeOf(student) } });
const inApp = (student, script) => at(student, 'service', 'exec', 'notes_app', '--', 'sh', '-c', script);
const write = (path, text) => writeFileSync(`${homeOf('ada')}/notes/${path}`, text);

async function signIn(tab, student) {
  await tab.page.goto(at(student, 'portal', '--no-open'));
  await tab.sees('aside footer', student);
}

async function seeLimitsAndCost(tab) {
  for (const student of ['ben', 'ada']) {
    await signIn(tab, student);
    await tab.go('projects/notes');
    await tab.sees('.tiles .card', 'Cost a month', '7.30 EUR', '1 running container');
    await tab.go('billing');
    for (const [limit, text] of Object.entries({
      'Instances': '1 of 5', 'Memory': '128 MiB of 1 GiB', 'Disk': 'of 2 GiB',
      'Pool addresses': '0 of 1', 'Object storage': 'of 500 MiB', 'Objects': 'of 1,000',
    })) await tab.sees('.meter', limit, text);
  }
  await tab.sees('tr', 'ada');
  await tab.shoot('billing');
  const [saved] = await Promise.all([tab.page.waitForEvent('download'), tab.open('Save as CSV')]);
  const withoutSums = (csv) => csv.trim().replace(/,\d+,([\d.]*),[\d.]+,/g, ',$1,');
  equal(withoutSums(readFileSync(await saved.path(), 'utf8')), withoutSums(at('ada', 'bill', '--csv')));
}

async function restoreProject(tab) {
  inApp('ada', 'echo thesis >/data/work');
  at('ada', 'project', 'snapshot', 'notes', 'good');
  inApp('ada', 'echo garbage >/data/work');
  await tab.go('projects/notes');
  await tab.open(['good', 'Restore']);
  equal((await tab.find('dialog pre', 'Plan for').textContent()).trim(),
    at('ada', 'project', 'restore', 'notes', 'good', '--dry-run'));
  await tab.shoot('restore-plan');
  await tab.find('dialog .primary').dblclick();
  await tab.sees('dialog', 'notes is back at good', 'To undo this');
  equal(inApp('ada', 'cat /data/work'), 'thesis');
  equal(JSON.parse(at('ada', 'project', 'show', '--json')).operation.number, 3, 'one restore');
  await tab.shoot('restored');
  await tab.dismiss();
}

async function watchDeploys(tab) {
  write('site/page', 'second\n');
  at('ada', 'deploy', '--yes');
  await tab.sees('.log', 'it serves second');
  write('.env', 'FIRST=echo it is broken; exit 3;\n');
  throws(() => at('ada', 'deploy', '--yes'), /back at the version before/);
  await tab.sees('.card:has(.badge.bad)', 'failed, and went back');
  await tab.sees('tr:has(.badge.bad)', 'app', 'update', 'failed');
  await tab.sees('.output', 'it is broken');
  match(at('ada', 'project', 'show'), /^app +update +failed .*\n.*app \| it is broken/m);
  await tab.shoot('failed-deploy');
}

async function rollBack(tab) {
  const button = 'section:has(h2:text-is("Releases")) tbody tr:last-child button';
  await tab.find(button).press('Enter');
  equal((await tab.find('dialog pre', 'Plan for').textContent()).trim(),
    at('ada', 'deploy', '--rollback', '--to', '1', '--dry-run'));
  await tab.shoot('rollback-plan');
  write('.env', 'FIRST=true;\n');
  at('ada', 'deploy', '--yes');
  await tab.confirm();
  await tab.sees('dialog .notice', 'the plan for notes has changed');
  await tab.sees('dialog pre', 'command');
  await tab.confirm();
  await tab.sees('dialog', 'notes runs release');
  equal(inApp('ada', 'cat /site/page /data/work'), 'first\nthesis');
  await tab.dismiss();
}

async function useVolumes(tab) {
  inApp('ada', 'echo garbage >/data/work');
  await tab.go('volumes');
  await tab.sees('tr:has(a:text-is("notes_app"))', 'notes_data');
  equal(await tab.page.locator('td a', { hasText: 'notes_app.' }).count(), 0, 'no tasks');
  ok(await tab.page.locator('.scroll').evaluateAll((all) =>
    all.every((box) => box.scrollWidth <= box.clientWidth)), 'names and buttons fit');
  await tab.submit('Create volume', { Name: 'notes_data' });
  await tab.sees('dialog .notice', 'exists already');
  await tab.dismiss();
  equal(await tab.submit(['notes_data@good', 'Restore']), 'triton volume restore notes_data good');
  await tab.sees('dialog', 'notes_data is back at good');
  await tab.dismiss();
  at('ada', 'service', 'wait', 'notes_app');
  equal(inApp('ada', 'cat /data/work'), 'thesis');
  await tab.sees('tr', 'notes_data', 'in 24 hours');
  await tab.shoot('volumes');
}

async function signInAsUser(tab, name, role) {
  const key = `${homeOf(name)}/.ssh/id_ed25519`;
  at('ada', 'user', 'add', name, '--role', role, '--key', `${key}.pub`);
  at(name, 'setup', '-y', '-a', 'ada', '-k', key, 'https://10.77.0.1:8443');
  await signIn(tab, name);
}

// Asks for a restore without the button, and with the right plan. Returns the refusal.
function restoreAnyway(tab) {
  const plan = `${at('ada', 'project', 'restore', 'notes', 'good', '--dry-run')}\n`;
  return tab.page.evaluate(async (body) => {
    const headers = { 'Content-Type': 'application/json',
      'X-Auth-Token': globalThis.sessionStorage.getItem('token') };
    return (await fetch('/--docker/triton/v1/projects/notes/return?snapshot=good',
      { headers, method: 'POST', body })).text();
  }, JSON.stringify({ plan }));
}

async function onlyDeploy(tab) {
  await signInAsUser(tab, 'robot', 'deploy');
  match(await restoreAnyway(tab), /needs a key of account ada itself/);
  await tab.go('projects/notes');
  await tab.submit('Roll back');
  await tab.sees('dialog', 'notes runs release 3');
  await tab.dismiss();
  await tab.misses('button', 'Restore');
  equal(JSON.parse(at('ada', 'project', 'show', '--json')).operation.author, 'robot');
}

async function onlyRead(tab) {
  await signInAsUser(tab, 'tutor', 'read-only');
  for (const [page, row] of [['projects/notes', 'good'], ['volumes', 'notes_data@good'],
    ['services/notes_app', 'running'], ['instances', 'notes_app'], ['networks', 'notes_default']]) {
    await tab.go(page);
    await tab.sees('tr', row);
    await tab.page.waitForTimeout(300); // for buttons that must not come
    equal(String(await tab.page.locator('main .actions > button[type]').allTextContents()), '', page);
  }
  await tab.shoot('read-only');
  match(await restoreAnyway(tab), /tutor may not createservice/);
  await tab.go('billing');
  await tab.sees('.meter', 'Object storage', 'of 500 MiB');
}

async function revoke(tab) {
  await tab.page.goto(asRoot('portal', '--no-open'));
  await tab.sees('aside footer', 'operator');
  await tab.go('accounts');
  await tab.sees('tr', '2 of 30', 'in 7 days');
  await tab.shoot('invitations');
  await tab.act(['2 of 30', 'Revoke']);
  await tab.misses('.card', 'Invitations');
}

withBrowser({ viewport: { width: 1280, height: 400 } }, async (tab) => {
  for (const step of [seeLimitsAndCost, restoreProject, watchDeploys, rollBack, useVolumes, onlyRead,
    onlyDeploy, revoke]) await step(tab);
});
