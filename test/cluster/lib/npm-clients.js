// Runs npm's triton and smartdc, unmodified. Loading triton takes a second, so its command lines
// all run in this process.
'use strict';
const { execFileSync } = require('child_process');
const { CLI } = require('triton/lib/cli');

const run = (program, args) => execFileSync(program, args, { stdio: 'pipe' }).toString().trim();
const smartdc = (name, args) => run('node',
  ['--require', require.resolve('./removed-util'), require.resolve(`smartdc/bin/${name}`), ...args]);

function sdc(line) {
  const [name, ...args] = line.split(' ');
  return JSON.parse(smartdc(`sdc-${name}`, args) || 'null');
}

async function triton(line, ...more) {
  const write = process.stdout.write;
  let out = '';
  process.stdout.write = text => (out += text, true);
  const error = await new Promise(done => {
    // Some commands never call back: they end when nothing is left to do.
    process.removeAllListeners('beforeExit').once('beforeExit', () => setImmediate(done));
    new CLI().main(['node', 'triton', ...line.split(' '), ...more], done);
  });
  process.stdout.write = write;
  if (error)
    throw new Error(`triton ${line}: ${error.name}: ${error.message}`);
  return out.trim();
}
const rows = async line => (await triton(`${line} -j`)).split('\n').filter(Boolean).map(JSON.parse);
const one = async line => (await rows(line)).pop();

module.exports = { one, rows, run, sdc, smartdc, triton };
