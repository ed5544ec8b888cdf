// `triton volume` and `triton instance create -v` of the npm client; see 600-volumes.sh.
'use strict';
const assert = require('assert').strict;
const { execFileSync } = require('child_process');
const { promisify } = require('util');
const { CLI } = require('triton/lib/cli');

const docker = (...args) => execFileSync('docker', args).toString().trim();

async function triton(line) {
  const write = process.stdout.write;
  let out = '';
  process.stdout.write = text => (out += text, true);
  const error = await new Promise(done => new CLI().main(`node triton ${line}`.split(' '), done));
  process.stdout.write = write;
  return error ? `error: ${error.message}` : out.trim();
}

async function aVolumeHasANetworkAndAHome() {
  const write = ['-v', 'near:/v', 'bb:1', 'sh', '-c', 'echo x >/v/f; grep " /v " /proc/mounts'];
  docker('network', 'create', 'back');
  const back = JSON.parse(await triton('network get back')).id;
  assert.match(await triton('volume create -n near -a instance==nobody'), /meets the affinities/);
  assert.match(await triton('volume create -n near -a nonsense'), /nonsense/);
  const made = JSON.parse(await triton('volume create -wj -n near -N back -a instance==anchor'));
  assert.deepEqual(made.networks, [back]);
  assert.throws(() => execFileSync('docker', ['create', ...write], { stdio: 'pipe' }),
    /volume near is for network back/);
  assert.match(docker('run', '--rm', '--network', 'back', '-e', 'constraint:node==n1', ...write),
    /fuse.triton/);
  docker('network', 'rm', 'back');
  assert.doesNotMatch(docker('run', '--rm', '-e', 'constraint:node==n3', ...write), /fuse/);
  docker('volume', 'rm', 'near');
}

async function main() {
  const api = (await promisify(require('triton').createClient)({ profileName: 'env' })).cloudapi;
  const list = async predicate => (await promisify(api.listVolumes)
    .call(api, { predicate: JSON.stringify(predicate) })).map(v => v.name);

  assert.match(await triton('volume sizes'), /tritonnfs +10G/);
  assert.match(await triton('volume create -w -n web --size 20G --tag tier=1'), /Created volume web/);
  assert.match(await triton('volume create -n web'), /already exists/);
  docker('run', '--rm', '-e', 'constraint:node==n1', '-v', 'web:/v', 'bb:1',
    'sh', '-c', 'echo page >/v/f');
  assert.match(await triton('instance create -w -n far -a instance==anchor -v web:/srv:ro ' +
    '-v fresh:/new system t4-standard-128M'), /Created instance far/);
  assert.equal(docker('exec', 'far', 'sh', '-c', 'echo >/srv/f; cat /srv/f'), 'page');
  const web = JSON.parse(await triton('volume get web'));
  assert.deepEqual([web.size, web.tags, web.refs.length], [20480, { tier: '1' }, 1]);
  assert.match(await triton('volume list -H name=web state=ready'), /^\w+ +web +20G .*$/);
  assert.deepEqual(await list({ or: [{ ne: ['name', 'web'] }, { eq: ['size', 1] }] }), ['fresh']);
  for (const bad of [5, {}, { and: [] }, { eq: ['x', 1] }, { eq: ['name'] },
    { or: Array(32).fill({ eq: ['id', 1] }) }])
    await assert.rejects(list(bad), /a predicate/);
  assert.match(await triton('volume delete -f web'), /in use/);
  docker('rm', '-f', 'far');
  assert.match(await triton(`volume delete -f -w ${web.id} fresh`), /Deleted volume/);
  assert.deepEqual(await list({ ne: ['state', 'failed'] }), []);
  await aVolumeHasANetworkAndAHome();
}

main().then(() => process.exit(0), error => {
  console.error(error);
  process.exit(1);
});
