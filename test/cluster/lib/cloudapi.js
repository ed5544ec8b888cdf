// Drives npm's triton and smartdc, unmodified; see 908-cloudapi.sh. Loading triton takes a second,
// so its command lines all run in this process.
// Usage: node cloudapi.js CERTIFICATES-OF-ANOTHER-ACCOUNT BUSYBOX.TAR RUN-DIR
'use strict';
const assert = require('assert').strict;
const { spawn } = require('child_process');
const crypto = require('crypto');
const fs = require('fs');
const { one, rows, run, sdc, smartdc, triton } = require('./npm-clients');

const [stranger, rootfs, runDir] = process.argv.slice(2);
const env = process.env;
const SMALL = 't4-standard-128M';
const is = assert.deepEqual;

const docker = (line, ...more) => run('docker', [...line.split(' '), ...more]);
const inspect = name => JSON.parse(docker(`inspect ${name}`))[0];

const names = async line => (await rows(line)).map(x => x.name);

// Signed as triton-go does it: only the date, which ends in UTC.
async function request(method, path, body) {
  const date = new Date().toUTCString().replace('GMT', 'UTC');
  const key = fs.readFileSync(`${env.HOME}/.ssh/id_rsa`);
  const signature = crypto.sign('sha512', `date: ${date}`, key).toString('base64');
  const authorization = 'Signature keyId="/ann/keys/laptop",algorithm="rsa-sha512",' +
    `headers="date",signature="${signature}"`;
  const answer = await fetch(`${env.SDC_URL}/my${path}`, {
    method, body: JSON.stringify(body), headers: { date, authorization, 'accept-version': '~8' },
  });
  const text = await answer.text();
  return { status: answer.status, headers: answer.headers, body: text && JSON.parse(text) };
}

async function account() {
  assert.match(docker('info'), /SDCAccount: ann/);
  await triton('account update email=ann@example.com city=Oslo');
  const changed = (await request('POST', '', { city: '' })).body;
  is([changed.email, changed.city], ['ann@example.com', undefined]);

  await triton(`key add -n borrowed ${stranger}/line`);
  is((await one('key get borrowed')).key.trim(), run('cat', [`${stranger}/line`]));
  await assert.rejects(triton(`key add -n again ${stranger}/line`), /already has/);
  await triton('key delete -y borrowed');
  is((await rows('key list')).length, 2);
  await triton(`key add ${stranger}/line`);

  const ids = (await rows('package list')).map(p => p.id.slice(0, 8));
  is(new Set(ids).size, 10);
  is((await one(`package get ${ids[3]}`)).id.slice(0, 8), ids[3]);
  const old = await request('GET', '/packages/7b17343c-94af-6266-e0e8-000000000001');
  is([old.body.name, old.headers.get('api-version')], [SMALL, '8.0.0']);
}

async function create() {
  docker('import -c', 'CMD ["sh", "-c", "trap exit TERM; sleep 999 & wait"]', rootfs, 'idle:1');
  docker('run -d --name db -m 128m -l tier=data idle:1');
  const db = await one('instance get db');
  is(db.id.replaceAll('-', ''), inspect('db').Id.slice(0, 32));
  is([db.state, db.package, db.tags['docker:label:tier']], ['running', SMALL, 'data']);

  const web = await one('instance create -w -n web -N net -t role=web -t n=1 -m color=red ' +
    `-a instance!=db idle@1 ${SMALL}`);
  is([web.state, web.tags, web.metadata.color], ['running', { role: 'web', n: 1 }, 'red']);
  assert.notEqual(web.compute_node, db.compute_node);
  is(await triton('instance ip web'), inspect('web').NetworkSettings.Networks.net.IPAddress);
  is(await one('account limits'), [{ type: 'machines', used: 2, limit: 3 }]);
  assert.match(await triton('info'), /instances: 2/);
}

async function lists() {
  assert.match(await triton('instance list'), /web +idle@1 +running/);
  is(await names('instance list name=we'), ['web']);
  is(await names('instance list state=stopped'), []);
  is(sdc('listmachines --tag role=web').map(m => m.name), ['web']);
  is((await request('GET', '/machines?name=web&offset=1')).body, [], 'the offset counts matches');
  for (const [offset, page] of [['db'], ['web'], []].entries()) {
    const { body, headers } = await request('GET', `/machines?limit=1&offset=${offset}`);
    is([body.map(m => m.name), +headers.get('x-resource-count')], [page, page.length]);
  }
}

async function actions() {
  await triton('instance stop -w web');
  is(inspect('web').State.Status, 'exited');
  await triton('instance start -w web');
  const started = inspect('web').State.StartedAt;
  await triton('instance reboot -w web');
  assert.notEqual(inspect('web').State.StartedAt, started);
  await triton('instance rename -w db store');
  await triton('instance resize -w web t4-standard-256M');
  is(inspect('web').HostConfig.Memory, 256 << 20);
  const { id } = await one('instance get web');
  sdc(`resizemachine --package ${SMALL} ${id}`);
  is((await one('instance get web')).memory, 128);
  is((await rows('instance audit web')).map(entry => entry.action),
    ['resize', 'resize', 'reboot', 'start', 'stop', 'provision']);
}

async function tagsAndMetadata() {
  await triton('instance tag set -w store live=true');
  is(docker('ps --filter label=live=true --format {{.Names}}'), 'store');
  await triton('instance tag delete -w store live');
  is(docker('ps -q --filter label=live'), '');
  await triton('instance tag replace-all -w web role=front');
  is(await one('instance tag list web'), { role: 'front' });
  is(await triton('instance tag get web role'), 'front');

  const { id } = await one('instance get web');
  is(sdc(`addmachinetags --tag triton.cns.services=shop ${id}`),
    { role: 'front', 'triton.cns.services': 'shop' });
  const { dns_names: hosts } = await one(`instance get ${id}`);
  is(hosts.map(host => host.split('.')[0]), [id, 'web', 'shop']);
  docker('exec web sh -c', `for host in ${hosts.join(' ')}; do ping -c 1 $host ||` +
    '{ sleep 3; ping -c 1 $host; } || exit; done');
  is(smartdc('sdc-getmachinetag', ['--tag', 'role', id]), 'front');

  await triton('instance metadata set -w web size=big root_pw=secret');
  await triton('instance metadata delete -f -w web color');
  assert.match(await triton('instance metadata get web size'), /big/);
  is(Object.keys((await one('instance get web')).metadata), ['root_authorized_keys', 'size']);
  is((await one('instance get --credentials web')).metadata.credentials, { root: 'secret' });
}

async function networks() {
  is((await names('network list')).sort(), ['bridge', 'net']);
  const net = await one('network get net');
  await triton(`instance nic create -w store ${net.id}`);
  const nic = (await rows('instance nic list store')).find(n => n.network === net.id);
  is([nic.primary, nic.netmask], [false, '255.255.0.0']);
  docker(`exec web ping -c 1 -w 20 ${nic.ip}`);
  is((await one(`network ip get net ${nic.ip}`)).belongs_to_uuid,
    (await one('instance get store')).id);
  await triton(`instance nic delete -f store ${nic.mac}`);
  assert(!docker('exec store ip address').includes(nic.mac));

  await triton('network set-default net');
  is((await one('network get-default')).id, net.id);
  docker('create --name plain -m 128m idle:1');
  is((await one('instance get plain')).networks, [net.id]);
  await assert.rejects(triton(`instance create idle ${SMALL}`), /its limit is 3/);
  await triton('instance delete -f -w plain');
}

async function images() {
  docker('exec web sh -c', 'echo kept >/note');
  const image = await one('image create -w web golden 1.0');
  is([image.state, image.origin], ['active', (await one('image get idle')).id]);
  const copy = sdc(`createmachine --image ${image.id} --package ${SMALL} --tag role=copy`);
  is([copy.name, copy.tags], [copy.id.slice(0, 8), { role: 'copy' }]);
  await triton(`instance wait ${copy.name}`);
  is(docker(`exec ${copy.name} cat /note`), 'kept');
  sdc(`deletemachine ${copy.id}`);
  await triton('image delete -f golden');
  is((await names('image list')).sort(), ['bb', 'idle']);
}

async function firewall() {
  await triton('fwrule create', 'FROM any TO tag role = front ALLOW tcp PORT 80');
  const { id, enabled } = await one('fwrule list');
  assert(enabled);
  is((await one('instance fwrules web')).id, id);
  is(await rows('instance fwrules store'), []);
  is(await names(`fwrule instances ${id}`), ['web']);
  docker('start web');
  await triton('instance enable-firewall -w web');
  is(await names(`fwrule instances ${id}`), ['web']);
  const [[network, { IPAddress }]] = Object.entries(inspect('web').NetworkSettings.Networks);
  const answer = () => docker(`run --rm --network ${network} bb:1 sh -c`,
    `busybox nc -w 1 ${IPAddress} 80 2>&1; true`);
  for (const [role, expected] of [['back', 'timed out'], ['front', 'refused']]) {
    await triton(`instance tag set web role=${role}`);
    assert([...Array(15)].some(() => answer().includes(expected)), `role=${role}: ${expected}`);
  }
  docker('stop -t 0 web');
  await triton('instance disable-firewall -w web');
  await triton(`fwrule disable ${id}`);
  await triton(`fwrule update ${id} description=http`);
  const rule = await one(`fwrule get ${id}`);
  is([rule.enabled, rule.description], [false, 'http']);
  await assert.rejects(triton('fwrule create nonsense'), /nonsense/);
  await triton(`fwrule delete -f ${id}`);
  is(await rows('fwrule list'), []);
}

async function changefeed() {
  const { id } = await one('instance get web');
  const feed = spawn('node', [require.resolve('triton/bin/triton'), 'changefeed', '-j',
    `--instances=${id}`], { stdio: ['ignore', 'pipe', 'inherit'], timeout: 60000 });
  let out = '';
  feed.stdout.on('data', text => (out += text));
  // The client does not tell when it has subscribed.
  while (!out.includes('\n') && feed.exitCode === null && !feed.killed) {
    for (const name of ['store', 'web'])
      await request('POST', `/machines/${name}/tags`, { fed: true });
    await new Promise(resume => setTimeout(resume, 400));
  }
  feed.kill();
  const change = JSON.parse(out.split('\n')[0]);
  is([change.changedResourceId, change.changeKind.subResources, change.resourceObject.tags.fed],
    [id, ['tags'], true]);
}

async function refusals() {
  const foreign = docker(`--tlscert ${stranger}/cert.pem --tlskey ${stranger}/key.pem ` +
    'create -m 128m bb:1 true').replace(/(.{8})(.{4})(.{4})(.{4})(.{12}).*/, '$1-$2-$3-$4-$5');
  const good = { image: 'idle:1', package: SMALL };
  const before = await request('GET', '/machines');
  for (const [status, code, path, body] of [
    [404, 'ResourceNotFound', `/machines/${foreign}`, { action: 'start' }],
    [409, 'MissingParameter', '/machines', {}],
    [409, 'InvalidArgument', '/machines', { ...good, package: 'huge' }],
    [409, 'InvalidArgument', '/machines', { ...good, name: 'web' }],
    [409, 'InvalidArgument', '/machines', { ...good, name: 'a b{{shortId}}' }],
    [409, 'InvalidArgument', '/machines', { ...good, networks: [foreign] }],
    [409, 'InvalidArgument', '/machines/web', { action: 'dance' }],
    [409, 'InvalidArgument', '/machines/web/tags', { fine: 1, nested: {} }],
    [409, 'InvalidArgument', '/machines/web/tags', { 'com.triton.build': 'x' }],
    [409, 'InvalidArgument', '/machines/store/tags', { tier: 'x' }],
    [409, 'InvalidArgument', '/machines/web/metadata', { big: 'x'.repeat(300000) }],
    [409, 'InvalidArgument', '/images', { machine: 'web', name: 'idle', version: '1' }],
    [409, 'InvalidArgument', '/machines/store/metadata', { 'user-script': 'true' }],
    [409, 'InvalidArgument', '/machines/store/snapshots', {}],
    [409, 'InvalidArgument', '/machines/web/snapshots', { name: '../upper' }],
    [404, 'ResourceNotFound', '/machines/web/snapshots/none', {}],
    [409, 'InvalidArgument', '/images/idle:1', { action: 'update', acl: ['bob'] }],
    [409, 'InvalidArgument', '/images/idle:1', { action: 'update', name: 'bb' }],
    [409, 'MissingParameter', '/machines', { ...good, volumes: [{ name: 'v' }] }],
    [409, 'InvalidArgument', '/users', { login: 'a/b' }],
  ]) {
    const answer = await request('POST', path, body);
    is([path, body, answer.status, answer.body.code], [path, body, status, code]);
  }
  is((await request('GET', '/machines')).body, before.body);
}

async function removal() {
  const { id } = await one('instance get web');
  await triton('instance enable-deletion-protection -w web');
  assert.throws(() => docker('rm -f web'), /deletion_protection/);
  is((await request('DELETE', '/machines/web')).body.code, 'CannotDestroyMachineError');
  await triton('instance disable-deletion-protection -w web');
  await triton('instance delete -f -w web store');
  const gone = await request('GET', `/machines/${id}`);
  is([gone.status, gone.body.state, docker('ps -aq')], [410, 'deleted', '']);
  is((await request('GET', '/machines?tombstone=true')).body.length, 4);
}

const admin = line => run(env.TRITON, [...line.split(' '), '--run-dir', runDir]);
const sh = (name, script) => docker(`exec ${name} sh -c`, script);
const state = async name => (await request('GET', `/machines/${name}`)).body.state;
const SSH = ['-i', `${env.HOME}/.ssh/id_rsa`, '-F', 'none', '-o', 'BatchMode=yes',
  '-o', 'StrictHostKeyChecking=no', '-o', 'UserKnownHostsFile=/dev/null'];

async function until(condition) {
  for (const end = Date.now() + 40000; !await condition();) {
    assert(Date.now() < end, `timed out: ${condition}`);
    await new Promise(resume => setTimeout(resume, 300));
  }
}

// The user-script of "box" counts its boots.
const boots = n => until(async () =>
  (await request('GET', '/machines/box/metadata/boots')).body === `${n}`);

async function systemContainer() {
  admin('network add lan --subnet 10.77.0.0/24 --range 10.77.0.100-10.77.0.109');
  admin('image publish sshd:1 base@1.0');
  assert.match(admin('image list'), /base@1.0 +\w{12} +operator/);
  is(await names('image list public=true'), ['base']);
  fs.writeFileSync(`${env.HOME}/script`, '\ufeff#!/bin/sh\r\necho hello from $(hostname)\r\n' +
    'mdata-put boots $(($(mdata-get boots) + 1))\r\n');
  const box = await one(`instance create -w -n box --script ${env.HOME}/script base ${SMALL}`);
  is([box.state, box.docker, box.primaryIp], ['running', false, '10.77.0.100']);
  is(run('node', [require.resolve('triton/bin/triton'), 'ssh', 'box', ...SSH,
    'mdata-get sdc:uuid']), box.id);
  await boots(1);
  assert.match(docker('logs box'), /hello from box/);
  is([await names('instance list docker=false'), await names('instance list docker=true')],
    [['box'], []]);

  is(sh('box', `printf 'ü "1"\n2' | mdata-put 'a b/&'; mdata-get 'a b/&'; mdata-delete 'a b/&'
    mdata-list; mdata-get none; echo $?; mdata-put sdc:uuid x; echo $?; mdata-get; echo $?
    printf '\\377' | mdata-put binary; echo $?`).split('\n'),
  ['ü "1"', '2', 'user-script', 'root_authorized_keys', 'boots', '1', '2', '3', '2']);
  assert.throws(() => docker('exec -u 1000 box mdata-list'), /only root/);

  await request('POST', '/machines/box/metadata', { root_authorized_keys: 'replaced' });
  docker('exec -d box sh -c', 'echo mine >>/root/.ssh/authorized_keys; busybox reboot -n');
  await boots(2);
  is(sh('box', 'grep -v ^# /root/.ssh/authorized_keys'), 'replaced\nmine');
  const node = box.compute_node.replaceAll('-', '');
  admin(`node drain ${node}`); // it stays there through all that follows
  docker('exec -d box busybox poweroff -n');
  await until(async () => await state('box') === 'stopped');
  docker('container prune -f');
  await triton('instance start -w box');
  await boots(3);
  is((await one('instance get box')).compute_node, box.compute_node);
  admin(`node activate ${node}`);
}

async function snapshots() {
  const { id } = await one('instance get box');
  const files = () => sh('box', 'ls /etc/skel /etc/motd; cat /a; du /hole; md5sum /hole; ' +
    'stat -c "%n %a %u %h %s" / /a /hole');
  sh('box', `echo one >/a; chown 70000 /a; chmod 4750 /a; ln /a /b; rm -r /etc/motd /etc/skel
    mkdir /etc/skel; echo x | dd of=/hole bs=1M seek=2; truncate -s 4M /hole`);
  const before = files();
  assert.match(await triton('instance snapshot create -w -n first box'), /Created/);
  await assert.rejects(triton('instance snapshot create -n first box'), /exists/);
  sh('box', 'echo two >/a; touch /etc/motd; rm /hole');
  const second = (await request('POST', `/machines/${id}/snapshots`)).body.name;
  is(await names('instance snapshot list box'), ['first', second]);
  await triton('instance start -w --snapshot=first box');
  is(files(), before);
  sdc(`startmachinefromsnapshot --snapshot ${second} ${id}`);
  is(sh('box', 'cat /b'), 'two');
  await triton(`instance snapshot delete -f -w box first ${second}`);
  is(await rows('instance snapshot list box'), []);
}

async function sharing() {
  const key = `${env.HOME}/.ssh/id_ecdsa`;
  const asBob = `-a bob -k ${run('ssh-keygen', ['-lf', key]).split(' ')[1]}`;
  const bob = (await one(`${asBob} account get`)).id;
  const { id } = await one('image create -w -d first -t n=1 box mine 1');
  await triton('image update mine version=2 homepage=https://example.com');
  await triton('image tag mine default_user=root');
  const image = await one('image get mine@2');
  is([image.description, image.homepage, image.tags],
    ['first', 'https://example.com', { default_user: 'root' }]);
  is(docker('images mine --format {{.Tag}}'), '2');
  is(docker('run --rm mine:2 sh -c', 'find /a /root /etc/dropbear -type f'), '/a');

  await assert.rejects(triton(`${asBob} image clone ${id}`), /No such image|not found/);
  await triton(`image share mine ${bob}`);
  is((await one(`${asBob} image get mine`)).owner, image.owner);
  await assert.rejects(triton(`${asBob} image delete -f mine`), /another account/);
  await assert.rejects(triton(`${asBob} image update mine name=his`), /another account/);
  await assert.rejects(triton(`${asBob} instance create mine ${SMALL}`), /allow-shared-images/);
  await triton(`image unshare mine ${bob}`);
  await assert.rejects(triton(`${asBob} image get ${id}`), /not found/);
  await triton(`image share mine ${bob}`);
  is((await one(`${asBob} image clone mine`)).owner, bob);
  await triton('image delete -f mine');
  const said = await triton(`${asBob} image export -j mine /bob/public`);
  const exported = JSON.parse(said.slice(said.indexOf('{')));
  const archive = `${env.HOME}/exported.tar`;
  run('curl', ['-sSfko', archive, exported.manta_url + exported.image_path]);
  assert.match(docker(`load -i ${archive}`), new RegExp(id.replaceAll('-', '')));
  await assert.rejects(triton(`${asBob} image export mine /ann/stor`), /must be in/);
  const copy = await one(`${asBob} instance create -w mine ${SMALL}`);
  is(run('ssh', [...SSH, '-i', key, `root@${copy.primaryIp}`, 'cat /a']), 'two');
  await triton(`${asBob} instance delete -f -w ${copy.id}`);
  admin('image unpublish base@1.0');
  is(await names('image list public=true'), []);
}

// Those that no step above runs. Each must succeed and print the pattern.
async function otherCommands() {
  if (!env.TEST_LONG)
    return;
  const { id, nics: [{ mac, network }] } = await one('instance get box');
  const image = sdc(`createimagefrommachine --machine ${id} --name other --imageVersion 1`).id;
  const rule = JSON.parse(smartdc('sdc-createfirewallrule',
    ['--rule', 'FROM any TO all vms ALLOW tcp PORT 22'])).id;
  const failures = [];
  for (const row of `sdc-getaccount | ann
    sdc-updateaccount --city Rome | Rome
    sdc-listdatacenters | https
    sdc-createkey --name spare ${env.HOME}/.ssh/id_ecdsa.pub | spare
    sdc-listkeys | spare
    sdc-getkey spare | ecdsa
    sdc-deletekey spare
    sdc-listpackages | ${SMALL}
    sdc-getpackage ${SMALL} | 128
    sdc-listnetworks | bridge
    sdc-getnetwork ${network} | ${network}
    sdc-nics list ${id} | ${mac}
    sdc-nics get ${mac} ${id} | ${mac}
    sdc-updateimage --description fine --tags {"a":"b"} ${image} | fine
    sdc-listimages | other
    sdc-getimage ${image} | "a": "b"
    image wait other | active
    sdc-deleteimage ${image}
    sdc-createmachinesnapshot --name kept ${id} | created
    sdc-listmachinesnapshots ${id} | kept
    sdc-getmachinesnapshot --snapshot kept ${id} | kept
    instance snapshot get box kept | created
    sdc-deletemachinesnapshot --snapshot kept ${id}
    sdc-replacemachinetags --tag a=b --tag c=d ${id} | "a"
    sdc-deletemachinetag --tag a ${id}
    sdc-listmachinetags ${id} | "c"
    instance tag delete -a -w box
    sdc-updatemachinemetadata --metadata size=big ${id} | big
    sdc-listmachinemetadata ${id} | big
    sdc-getmachinemetadata --metadataId size ${id} | big
    sdc-deletemachinemetadata --metadata size ${id}
    instance metadata list box | boots
    instance metadata delete -a -f -w box
    sdc-enablemachinefirewall ${id}
    sdc-enablefirewallrule ${rule} | true
    sdc-listfirewallrules | ${rule}
    sdc-listfirewallrulemachines ${rule} | ${id}
    sdc-listmachinefirewallrules ${id} | ${rule}
    sdc-disablefirewallrule ${rule} | false
    fwrule enable ${rule}
    sdc-getfirewallrule ${rule} | true
    sdc-updatefirewallrule --rule FROM\tany\tTO\tall\tvms\tALLOW\ttcp\tPORT\t23 ${rule} | PORT 23
    sdc-deletefirewallrule ${rule}
    sdc-disablemachinefirewall ${id}
    sdc-stopmachine ${id}
    sdc-getmachine ${id} | stopped
    sdc-startmachine ${id}
    sdc-rebootmachine ${id}
    sdc-renamemachine --name box ${id}
    sdc-getmachineaudit ${id} | rollback_snapshot
    instance nic get box ${mac} | ${mac}
    network ip list ${network} | ${id.slice(0, 8)}
    datacenters | https
    services | docker
    profile list | env
    env -t | TRITON_PROFILE
    cloudapi /my | ann`.split('\n')) {
    const [line, pattern = ''] = row.trim().split(' | ');
    const [name, ...args] = line.split(' ');
    try {
      assert.match(name.startsWith('sdc-') ?
        smartdc(name, args) : await triton(line),
      new RegExp(pattern));
    } catch (error) {
      console.error(line, error.message.slice(0, 400));
      failures.push(line);
    }
  }
  is(failures, []);
}

async function ownInit() {
  sh('box', `mkdir -p /sbin; ln -sf /bin/busybox /sbin/init; rm /usr/sbin/dropbear
    printf '::sysinit:/bin/touch /run/up\n::shutdown:/bin/echo goodbye\n' >/etc/inittab`);
  await triton('instance reboot box');
  await until(() => sh('box', 'ls /run').includes('up'));
  sh('box', 'rm /sbin/init; printf "#!/bin/sh\nexit 3\n" >/sbin/init; chmod +x /sbin/init');
  await triton('instance stop -w box');
  assert.match(docker('logs box'), /goodbye/);
  is(inspect('box').State.ExitCode, 130);

  await triton('image create box broken 1');
  await triton(`instance create -n brief broken ${SMALL}`);
  await until(async () => await state('brief') === 'failed');
  docker('rm brief box');
}

(async () => {
  process.exitCode = 1; // also when a client never calls back
  let failed = 0;
  for (const step of [account, create, lists, actions, tagsAndMetadata, networks, images,
    firewall, changefeed, refusals, removal, systemContainer, snapshots, sharing, otherCommands,
    ownInit])
    await step().catch(error => (failed++, console.error(step.name, error.stack.slice(0, 700))));
  process.exit(failed);
})();
