/** Tests what `npm run torture` prints before it starts any node. */

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { allFaults } from './faults.ts';

const script = join(import.meta.dirname, 'torture.ts');
const command = (...args: readonly string[]) =>
  spawnSync(process.execPath, [script, ...args], { encoding: 'utf8', timeout: 100_000 });

const Line = suite('the torture command line');

Line('lists every option in its help', () => {
  const { status, stdout } = command('--help');
  assert.is(status, 0);
  for (const name of [
    'minutes',
    'nodes',
    'clients',
    'library',
    'streams',
    'workers',
    'tellers',
    'releases',
    'no-trim',
    'faults',
    'list',
    'seed',
    'out',
    'keep',
    'node',
    'seconds',
    'release',
    'release-at',
  ])
    assert.match(stdout, new RegExp(`^  --${name}\\b`, 'm'));
});
Line('lists every fault, with the reason if it is unavailable', () => {
  const { status, stdout } = command('--list');
  assert.is(status, 0);
  const listed = stdout.trimEnd().split('\n');
  assert.equal(
    listed.map((line) => line.replace(/ {2}\(not here: .+\)$/, '')),
    allFaults.map(({ name }) => name),
  );
});
Line('rejects invalid arguments without starting anything', () => {
  for (const [args, words] of [
    [['--minuts', '1'], /minuts/],
    [['--nodes', '4'], /--nodes: 4; accepted: 1, 3, 5 or 7/],
    [['--minutes', '0'], /--minutes: 0; accepted: a number above 0/],
    [['--faults', 'sick', '--streams', '2'], /--streams: 2; accepted: 0 with a sick node/],
    [['--faults', 'sick', '--workers', '2'], /--workers: 2; accepted: 0 with a sick node/],
    [['--faults', 'flood'], /--faults: flood; accepted: the faults that --list shows/],
    [['--faults', 'cut,packets'], /either packet faults or cable faults/],
    [['--node', '3'], /--node needs a fault of a sick node/],
    [['--faults', 'sick', '--node', '4', '--release-at', '1'], /--node: 4; accepted: integer 1..3\n.*needs --release/],
  ] as const) {
    const { status, stderr, stdout } = command(...args);
    assert.is(status, 2, args.join(' '));
    assert.match(stderr, words);
    assert.is(stdout, '');
  }
});
Line.run();
