// See 25-users.sh. HOME has the SSH keys of the account firm and of its users reader and dev.
'use strict';
const assert = require('assert').strict;
const { execFileSync } = require('child_process');
const crypto = require('crypto');
const { once } = require('events');
const fs = require('fs');
const http2 = require('http2');
const https = require('https');
const { Duplex, PassThrough } = require('stream');
const { text } = require('stream/consumers');
const { setTimeout: sleep } = require('timers/promises');
const { one, rows, run, sdc, triton } = require('../../cluster/lib/npm-clients');

const env = process.env;
const is = assert.deepEqual;
const certs = who => `${env.HOME}/${who}/.triton/docker/firm`;
const md5 = who => /MD5:(\S+)/.exec(run('ssh-keygen', ['-lE', 'md5', '-f', `.ssh/${who}.pub`]))[1];
const runWith = (more, program, line) =>
  execFileSync(program, line.split(' '), { stdio: 'pipe', env: { ...env, ...more } })
    .toString().trim();
const docker = (who, line) =>
  runWith({ DOCKER_CERT_PATH: certs(who), DOCKER_BUILDKIT: '0' }, 'docker', line);
const agents = {};

function setup(who) {
  fs.mkdirSync(who);
  runWith({ HOME: `${env.HOME}/${who}` }, env.TRITON, `setup -y -k .ssh/${who} -a firm`);
  const [key, cert] = ['key', 'cert'].map(name => fs.readFileSync(`${certs(who)}/${name}.pem`));
  agents[who] = new https.Agent({ keepAlive: true, key, cert });
}

const signatures = {};
function signed(who) {
  const date = new Date().toUTCString();
  const signature = signatures[who + date] ??=
    crypto.sign('sha256', `date: ${date}`, fs.readFileSync(`.ssh/${who}`)).toString('base64');
  const id = `/firm${who == 'firm' ? '' : `/users/${who}`}/keys/${who}`;
  return { date, authorization:
    `Signature keyId="${id}",algorithm="rsa-sha256",headers="date",signature="${signature}"` };
}

// Paths below /my go to CloudAPI, the others to the Docker API.
function open(who, line, body, cloud = line.includes(' /my')) {
  const [method, path] = line.split(' ');
  const url = (cloud ? env.SDC_URL : env.DOCKER_HOST.replace('tcp', 'https')) + path;
  const headers = { 'content-type': 'application/json', ...cloud && signed(who) };
  return new Promise((resolve, reject) => {
    const request = https.request(url, { method, headers, agent: agents[who] }, resolve);
    request.on('error', error => // an idle connection may have been closed meanwhile
      request.reusedSocket && !request.res ? resolve(open(who, line, body, cloud)) : reject(error));
    request.end(JSON.stringify(body));
  });
}

async function expect(status, who, line, ...more) {
  const answer = await open(who, line, ...more);
  const body = await text(answer);
  is(answer.statusCode, status, `${who}: ${line}: ${answer.statusCode} ${body}`);
  return body && JSON.parse(body);
}

const setRules = (...rules) => expect(200, 'firm', 'POST /my/policies/read', { rules });
const READ = 'CAN list* and get* *';

async function apply() {
  const role = (name, user, policy) =>
    ({ name, members: [user], default_members: [user], policies: [policy] });
  fs.writeFileSync('rbac.json', JSON.stringify({
    users: ['reader', 'dev'].map(login => ({ login, email: 'a@example.com', keys: '.ssh' })),
    policies: [{ name: 'read', rules: [READ] },
      { name: 'own', rules: ['CAN *machine, *volume, *network, *service, addnic'] }],
    roles: [role('readers', 'reader', 'read'), role('devs', 'dev', 'own')],
  }));
  await triton('rbac apply -y');
  await triton('rbac apply -y');
  assert.match(await triton('rbac info --no-color'), /reader.*: role readers/);
  is((await one('rbac role devs')).members.map(m => [m.login, m.default]), [['dev', true]]);
  is((await rows('rbac keys dev')).map(k => k.fingerprint), [md5('dev')]);
  is(sdc('user get dev --membership').default_roles, ['devs']);
  is(sdc('policy get read').rules, [READ]);
  ['firm', 'reader', 'dev'].forEach(setup);
  docker('firm', 'import rootfs.tar box');
  docker('firm', 'run -d --name db -m 256m -v data:/data box sleep 999');
}

async function readOnly() {
  is(docker('reader', 'ps --format {{.Names}}'), 'db');
  is((await one(`-u reader -k ${md5('reader')} instance get db`)).state, 'running');
  fs.mkdirSync('context');
  fs.writeFileSync('context/Dockerfile', 'FROM box\n');
  assert.throws(() => docker('reader', 'run box true'), /reader may not createmachine/);
  assert.throws(() => docker('reader', 'exec db true'), /execmachine on .firm.machines.db/);
  assert.throws(() => docker('reader', 'build context'), /may not createimage/);

  await setRules('CAN startmachine /my/machines/d* WHEN sourceip = 127.0.0.0/8',
    'CAN stopmachine * WHEN sourceip = 192.0.2.0/24');
  await expect(202, 'reader', 'POST /my/machines/db', { action: 'start' });
  await expect(403, 'reader', 'POST /my/machines/db?action=start', { action: 'stop' });
}

async function roleTags() {
  const create = (status, who, name, HostConfig) => expect(status, who,
    `POST /containers/create?name=${name}`, { Image: 'box', Cmd: ['true'], HostConfig });
  assert.match((await create(403, 'dev', 'mine')).message, /lacks the role's tag/);
  is(sdc('chmod -- +devs /my/machines'), ['devs']);
  for (const collection of ['volumes', 'networks'])
    await expect(200, 'firm', `PUT /my/${collection}`, { 'role-tag': ['devs'] });
  await expect(201, 'dev', 'POST /networks/create', { Name: 'devnet' });
  is(docker('dev', 'run --name mine -m 128m -v work:/w box echo hi'), 'hi');
  is(await triton('rbac instance-role-tags mine'), 'devs');
  await expect(200, 'dev', 'POST /networks/devnet/connect', { Container: 'mine' });
  await expect(404, 'dev', 'GET /containers/absent/json');

  const exec = await expect(201, 'firm', 'POST /containers/db/exec', { Cmd: ['true'] });
  await expect(403, 'dev', `POST /exec/${exec.Id}/start`, { Detach: true });
  await expect(403, 'dev', 'POST /networks/devnet/connect', { Container: 'db' });
  await expect(403, 'dev', 'POST /commit?container=db');
  await expect(403, 'dev', 'POST /triton/v1/forward?name=db&port=1');
  await expect(403, 'dev', 'POST /my/images', { machine: 'db', name: 'x', version: '1' });
  for (const host of [{ VolumesFrom: ['db'] }, { Binds: ['data:/d'] }, { Links: ['db:db'] },
    { PidMode: 'container:db' }, { NetworkMode: 'container:db' }, { PidMode: 'host' },
    { Binds: ['/src:/src'] }])
    await create(403, 'dev', 'other', host);
  await triton('rbac instance-role-tags -a devs db');
  is(docker('dev', 'exec db echo in'), 'in');
  assert.match((await expect(409, 'dev', 'POST /triton/v1/forward?name=db&port=1')).message,
    /accepts no connection/);
  const cut = closed(await shell('dev'));
  await triton('rbac instance-role-tags -d devs -y db');
  assert(await Promise.race([cut.then(() => true), sleep(30000)]), 'a shell outlives its tag');
  await triton('rbac instance-role-tags -a devs db');

  await create(201, 'firm', 'kept', { Memory: 1 << 27 });
  await expect(201, 'firm', 'POST /volumes/create', { Name: 'kept' });
  await expect(201, 'firm', 'POST /networks/create', { Name: 'kept' });
  is((await expect(200, 'dev', 'POST /containers/prune')).ContainersDeleted.length, 1);
  is((await expect(200, 'dev', 'POST /v1.41/volumes/prune')).VolumesDeleted, ['work']);
  is((await expect(200, 'dev', 'POST /networks/prune')).NetworksDeleted, ['devnet']);
  await expect(201, 'firm', 'POST /volumes/create', { Name: 'work' });
  await expect(403, 'dev', 'GET /volumes/work');

  await create(201, 'dev', 'brief', { Memory: 1 << 27 });
  const { id } = await expect(200, 'dev', 'GET /my/machines/brief');
  await expect(204, 'dev', `DELETE /my/machines/${id}`);
  await expect(410, 'dev', `GET /my/machines/${id}`);
}

// A failed task's last lines are for those who may read logs.
async function failedUpdate() {
  await setRules(READ);
  docker('dev', 'service create -d --no-resolve-image --name failing --init --update-monitor 1s box sleep 999');
  docker('firm', 'service scale failing=1'); // waits until it runs
  assert.throws(() => docker('firm', 'service update -q --no-resolve-image --entrypoint echo failing'), /update paused/);
  const message = async who => (await expect(200, who, 'GET /services/failing')).UpdateStatus.Message;
  assert.match(await message('reader'), /its last lines: sleep 999$/);
  assert.doesNotMatch(await message('dev'), /last lines/);
  await expect(403, 'dev', 'GET /services/failing/logs?stdout=1&match=sleep');
  await expect(200, 'dev', 'DELETE /services/failing');
}

async function services() {
  const create = (status, who, Name, more) => expect(status, who, 'POST /services/create',
    { Name, TaskTemplate: { ContainerSpec: { Image: 'box', Args: ['true'], ...more } } });
  await create(403, 'dev', 'mine');
  await expect(200, 'firm', 'PUT /my/services', { 'role-tag': ['devs'] });
  await create(201, 'firm', 'theirs');
  await create(201, 'dev', 'mine');
  for (const Source of ['data', 'dat{{.Task.Slot}}'])
    await create(403, 'dev', 'other', { Mounts: [{ Type: 'volume', Source, Target: '/d' }] });
  await create(403, 'dev', 'other', { CapabilityAdd: ['CAP_SYS_ADMIN'] });
  for (const { ID, Status, ServiceID } of await expect(200, 'firm', 'GET /tasks')) {
    const { Spec } = await expect(200, 'firm', `GET /services/${ServiceID}`);
    const status = Spec.Name == 'mine' ? 200 : 403;
    await expect(status, 'dev', `GET /tasks/${ID}`);
    if (Status.ContainerStatus)
      await expect(status, 'dev', `GET /containers/${Status.ContainerStatus.ContainerID}/json`);
  }
  await failedUpdate();
  await expect(403, 'dev', 'DELETE /services/theirs');
  await expect(200, 'dev', 'DELETE /services/mine');
  await expect(200, 'firm', 'DELETE /services/theirs');
}

async function upgrade(who, path, protocol = 'h2c') {
  const { key, cert } = agents[who].options;
  const headers =
    { connection: 'Upgrade', upgrade: protocol, 'x-docker-expose-session-uuid': 's1' };
  const [, socket, head] = await once(https.request(env.DOCKER_HOST.replace('tcp', 'https') + path,
    { method: 'POST', headers, key, cert, agent: false }).end(), 'upgrade');
  socket.unshift(head);
  return socket;
}

// buildx does not offer this network mode, so the request is encoded here.
async function buildkitNetwork() {
  await setRules('CAN createimage *');
  const field = (tag, value) => String.fromCharCode(tag << 3 | 2, value.length) + value;
  const solve = field(1, 'b1') + field(5, 's1') + field(6, 'dockerfile.v0') +
    field(7, field(1, 'force-network-mode') + field(2, 'container:db'));
  await upgrade('reader', '/session');
  const socket = await upgrade('reader', '/grpc');
  const createConnection = () =>
    Duplex.from({ readable: socket.pipe(new PassThrough()), writable: socket });
  const call = http2.connect('http://builder', { createConnection }).on('error', () => {}).request({
    ':method': 'POST', ':path': '/moby.buildkit.v1.Control/Solve',
    'content-type': 'application/grpc' });
  let message = '';
  for (const event of ['response', 'trailers'])
    call.on(event, headers => message += headers['grpc-message'] ?? '');
  await text(call.end(String.fromCharCode(0, 0, 0, 0, solve.length) + solve));
  assert.match(decodeURIComponent(message), /reader may not execmachine/);
}

async function prunesKeepSharedImages() {
  fs.writeFileSync('context/Dockerfile', '# syntax=docker/dockerfile:1\nFROM box\nENV A=b\n');
  docker('firm', 'build -t shared context');
  const [{ id }] = await expect(200, 'firm', 'GET /my/images?name=shared');
  await expect(200, 'firm', `POST /my/images/${id}?action=update`, { acl: [crypto.randomUUID()] });
  await expect(201, 'firm', 'POST /images/box/tag?repo=shared');
  await expect(200, 'firm', 'POST /build/prune');
  await expect(200, 'firm', 'POST /images/prune');
  await expect(200, 'firm', `GET /my/images/${id}`);
}

async function walk(isClosed) {
  let count = 0;
  for (const line of fs.readFileSync('routes', 'utf8').trim().split('\n')) {
    const [api, methods, pattern, action] = line.split(' ');
    const path = pattern.replace('{account}', 'my').replace(/{.*?}/g, 'db');
    for (const [bit, method] of ['GET', 'POST', 'PUT', 'DELETE', 'HEAD'].entries())
      if (methods & 1 << bit && isClosed(action) && ++count)
        await expect(403, 'reader', `${method} ${path}`, undefined, api == 'cloud');
  }
  return count;
}

async function noRouteIsOpenWithoutARule() {
  await setRules('CAN somethingelse *');
  assert(await walk(action => action != '*') > 250);
  await expect(403, 'reader', 'PUT /my/machines/db', { 'role-tag': ['readers'] });

  is(sdc('role create --name administrator --members reader').members.length, 1);
  await expect(403, 'reader', 'GET /my/users');
  await expect(200, 'reader', 'GET /my/users?as-role=administrator');
  await expect(403, 'dev', 'GET /my/users?as-role=administrator');
  await expect(200, 'firm', 'POST /my/roles/administrator',
    { members: [{ type: 'subuser', login: 'reader', default: true }] });
  await expect(200, 'reader', 'GET /info');
  assert(await walk(action => action == '-') > 40);
  await expect(403, 'reader', 'POST /my/keys');
}

async function refusals() {
  const key = who => ({ name: 'again', key: fs.readFileSync(`.ssh/${who}.pub`, 'utf8') });
  const before = await expect(200, 'firm', 'GET /my/roles');
  for (const [line, body, message] of [
    ['POST /my/users', { login: 'dev' }, /already exists/],
    ['POST /my/users', {}, /login is required/],
    ['POST /my/roles', { name: 'a,"b' }, /letters, digits/],
    ['POST /my/roles/devs', { members: ['nobody'] }, /user nobody/],
    ['POST /my/roles/devs', { members: [], default_members: ['reader'] }, /not among/],
    ['POST /my/policies/own', { rules: ['CAN a', 'CAN a b'] }, /rule 2: column 7/],
    ['POST /my/policies/own', { rules: Array(65).fill('CAN a') }, /at most 64/],
    ['POST /my/users/dev/keys', key('firm'), /already has/],
    ['POST /my/keys', key('dev'), /belongs to a user/],
    ['PUT /my/machines/db', { 'role-tag': ['nothing'] }, /role nothing/],
  ])
    assert.match((await expect(409, 'firm', line, body)).message, message);
  is(await expect(200, 'firm', 'GET /my/roles'), before);
}

// An exec of cat. Resolves to its socket.
async function shell(who) {
  const { Id } = await expect(201, who, 'POST /containers/db/exec',
    { Cmd: ['cat'], AttachStdin: true, AttachStdout: true });
  return upgrade(who, `/exec/${Id}/start`, 'tcp');
}

const closed = stream => new Promise(done => stream.on('error', done).on('close', done).resume());

async function narrowing() {
  const setOwn = (...rules) => expect(200, 'firm', 'POST /my/policies/own', { rules });
  const { rules } = await expect(200, 'firm', 'GET /my/policies/own');
  await setRules(READ, 'CAN execmachine *');
  const [cut, kept] = [closed(await shell('reader')), await shell('dev')];
  await setOwn('CAN listimages', ...rules);
  await setRules(READ);
  assert(await Promise.race([cut.then(() => true), sleep(30000)]), 'a shell outlives its rule');
  kept.end('still here');
  assert.match(await text(kept), /still here/);
  await setOwn(...rules);
}

async function revocation() {
  await expect(201, 'firm', 'POST /my/keys',
    { name: 'spare', key: fs.readFileSync('.ssh/spare.pub', 'utf8') });
  setup('spare');
  const kept = await shell('firm');
  const streams = [await shell('dev'), await shell('spare'),
    await upgrade('reader', '/containers/db/attach?stream=1&stdout=1', 'tcp')];
  for (const path of ['/events', '/containers/db/logs?follow=1&stdout=1', '/containers/db/stats']) {
    streams.push(await open('spare', `GET ${path}`));
    is(streams.at(-1).statusCode, 200);
  }
  const allClosed = Promise.all(streams.map(closed));
  await expect(204, 'firm', 'DELETE /my/keys/spare');

  await expect(204, 'firm', 'DELETE /my/roles/devs');
  await expect(201, 'firm', 'POST /my/roles',
    { name: 'devs', default_members: ['dev'], policies: ['own'] });
  await expect(403, 'dev', 'GET /containers/db/json'); // the old role's tag is not the new one's
  await expect(204, 'firm', 'DELETE /my/users/dev');
  await expect(401, 'dev', 'GET /containers/json');

  const events = await open('reader', 'GET /events');
  is(events.statusCode, 200);
  const ended = text(events).catch(() => {});
  await triton('rbac key -d -y reader reader');
  await ended;
  await expect(401, 'reader', 'GET /my/packages');

  assert(await Promise.race([allClosed, sleep(30000)]), 'a stream outlives its key or user');
  kept.end('still here');
  assert.match(await text(kept), /still here/);
}

async function fabrics() {
  await triton('vlan create -n back 7');
  await expect(202, 'firm', 'PUT /my/fabrics/default/vlans/7', { description: 'storage' });
  is(await one('vlan get back'), { vlan_id: 7, name: 'back', description: 'storage' });
  await triton('network create -n san -s 10.7.0.0/24 -S 10.7.0.10 -E 10.7.0.11 -x -r 10.7.0.5 7');
  is((await rows('vlan networks 7')).map(n => [n.name, n.internet_nat]), [['san', false]]);
  await triton('network ip update san 10.7.0.10 reserved=true');
  await triton('network set-default san');
  assert.match(docker('firm', 'run --name first -m 128m box ip address'), / 10.7.0.11.24/);
  is((await expect(200, 'firm', 'GET /containers/first/json')).HostConfig.Dns, ['10.7.0.5']);
  docker('firm', 'create --name second -m 128m --network san --ip 10.7.0.10 box true');
  is((await rows('network ip list san')).map(x => [x.ip, x.reserved]).sort(),
    [['10.7.0.1', true], ['10.7.0.10', true], ['10.7.0.11', false]]);

  const vlans = '/my/fabrics/default/vlans';
  await expect(409, 'firm', `POST ${vlans}`, { vlan_id: 7, name: 'again' });
  await expect(409, 'firm', `POST ${vlans}`, { vlan_id: 4096, name: 'high' });
  await expect(409, 'firm', `POST ${vlans}/7/networks`, { name: 'x', subnet: '10.8.0.0/24',
    provision_start_ip: '10.8.0.9', provision_end_ip: '10.9.0.1' });
  await expect(409, 'firm', 'PUT /my/networks/san/ips/10.7.0.1', { reserved: false });
  await expect(409, 'firm', `DELETE ${vlans}/7`);
  await expect(409, 'firm', `DELETE ${vlans}/7/networks/san`);
  await expect(200, 'firm', 'PUT /my/config', { default_network: 'bridge' });
  await triton('network delete san');
  await triton('vlan delete 7');
  is((await expect(200, 'firm', `GET ${vlans}`)).map(v => v.vlan_id), [2]);
}

async function statements() {
  is((await expect(200, 'firm', 'GET /my/packages/t4-standard-256M')).price, '0.6');
  const { month } = (await expect(200, 'firm', 'GET /my/statements')).find(s => s.total > 0);
  const { lines } = await expect(200, 'firm', `GET /my/statements/${month}`);
  const line = lines.find(l => l.package == 't4-standard-256M' && l.kind == 'running');
  is(line.amount, (line.minutes / 100).toFixed(2));
  const { created } = await expect(200, 'firm', 'GET /my');
  is((await expect(200, 'firm', 'GET /my/usage')).from, created);
}

(async () => {
  process.exitCode = 1; // also when a client never calls back
  process.chdir(env.HOME);
  env.SDC_KEY_ID = md5('firm');
  let failed = 0;
  for (const step of [apply, readOnly, roleTags, services, buildkitNetwork, prunesKeepSharedImages,
    noRouteIsOpenWithoutARule, refusals, narrowing, revocation, fabrics, statements])
    await step().catch(error => (failed++, console.error(step.name, error.stack.slice(0, 700))));
  for (const { Id } of await expect(200, 'firm', 'GET /containers/json?all=1'))
    await expect(204, 'firm', `DELETE /containers/${Id}?force=1`);
  process.exit(failed);
})();
