// `triton instance migration` of the npm client; see 600-volumes.sh. Instance "anchor" is on n3.
'use strict';
const assert = require('assert').strict;
const { execFileSync } = require('child_process');
const { promisify } = require('util');
const { CLI } = require('triton/lib/cli');

const docker = (...args) => execFileSync('docker', args).toString().trim();
const place = () => docker('inspect', '-f', '{{.Node.Name}} {{.State.Status}}', 'app');

async function migration(line) {
  const argv = ['node', 'triton', 'instance', 'migration', ...line.split(' ')];
  const write = process.stdout.write;
  let out = '';
  process.stdout.write = text => (out += text, true);
  const error = await new Promise(done => new CLI().main(argv, done));
  process.stdout.write = write;
  return error ? `error: ${error.message}` : out;
}

async function main() {
  const api = (await promisify(require('triton').createClient)({ profileName: 'env' })).cloudapi;
  const call = (method, options) => promisify(api[method]).call(api, options);
  const { id } = await call('createMachine', {
    name: 'app',
    image: (await call('listImages', { name: 'system' }))[0].id,
    package: (await call('listPackages', { name: 't4-standard-128M' }))[0].id,
    affinity: ['instance!=~anchor'],
  });
  while ((await call('getMachine', { id })).state !== 'running');
  docker('exec', 'app', 'sh', '-c', 'echo early >/etc/late');
  await call('createMachineSnapshot', { id, name: 'early' });

  assert.match(await migration('sync app'), /no move of .* is on record/);
  // The command line accepts --affinity but does not send it.
  await call('machineMigration', { id, action: 'begin', affinity: ['instance==anchor'] });
  while (/running/.test(await migration('list')));
  assert.match(await migration('begin app'), /already moving to node n3/);
  assert.match(await migration('finalize app'), /cannot finalize .* it is paused/);
  assert.match(await migration('sync -w app'), /Done - sync/);
  assert.match(await migration('list'), /sync +paused/);
  assert.match(place(), /n[12] running/);
  docker('exec', 'app', 'sh', '-c', 'echo late >/etc/late');
  assert.match(await migration('switch -w app'), /Done - switch/);
  assert.equal(place(), 'n3 running');
  assert.match(await migration('get app'), /begin +success[^]*finished successfully/);
  assert.match(await migration('abort app'), /has switched/);
  assert.match(await migration('finalize app'), /finalized/);
  assert.match(await migration('begin -w app'), /Done - begin/);
  assert.match(await migration('abort -w app'), /Done - abort/);
  assert.match(await migration('automatic -w app'), /Done - switch/);
  assert.match(place(), /n[12] running/);
  assert.equal(docker('exec', 'app', 'cat', '/etc/late'), 'late');
  docker('kill', 'app');
  await call('startMachineFromSnapshot', { id, name: 'early' });
  assert.equal(docker('exec', 'app', 'cat', '/etc/late'), 'early');
  process.exit(0);
}
process.exitCode = 1;
main();
