/** Clients leave a node whose disk is slow or hangs, on simulated links and in virtual time. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { heavy } from '../../support/seeds.ts';
import { withReplaced } from '../bugs/mutant.ts';
import { loadOldLibrary } from './oldLibrary.ts';
import { hangMs, onlySickNode, type Story, sickDisk } from './sickNode.ts';

const Sick = suite('clients at a sick node');

const brief = { victim: 1, forMs: 19_000 };
/** This outlasts the minute for which a client remembers a failure. */
const long = { victim: 1, forMs: 70_000 };
const link = { socketRefusal: 'forbids' } as const;

const moves = (story: Story, writeMs: number) => async (): Promise<void> => {
  const { wrong, notices } = await sickDisk(story, writeMs);
  assert.equal(wrong, []);
  assert.match(notices.join('\n'), /the disk of node \d .+; switching to another node/);
  assert.not.match(notices.join('\n'), 'Lamport');
};
Sick('leave a follower whose disk takes 700 ms', moves(brief, 700));
heavy(Sick)('leave a follower whose disk hangs, also without sockets', moves({ ...brief, link }, hangMs));
heavy(Sick)('leave a leader whose disk takes 200 ms', moves({ ...brief, victim: 3 }, 200));
heavy(Sick)('leave a leader whose disk hangs', moves({ ...brief, victim: 3 }, hangMs));
heavy(Sick)('stay away from a disk that hangs', moves(long, hangMs));
heavy(Sick)('stay away from a disk that hangs, without sockets', moves({ ...long, link }, hangMs));
heavy(Sick)('stay away from a slow disk, without sockets', moves({ ...long, link }, 700));

heavy(Sick)('leave a disk that hangs with the library of the last release', async () => {
  assert.equal((await sickDisk({ ...brief, library: await loadOldLibrary() }, hangMs)).wrong, []);
});

heavy(Sick)('wait for a disk that hangs for a while, if they know no other node', async () => {
  assert.equal((await onlySickNode({ victim: 1 }, 6_000, 1_000)).wrong, []);
});
heavy(Sick)('go on using a slow disk, if they know no other node', async () => {
  assert.equal(await onlySickNode({ victim: 1 }, 200, 15_000), { wrong: [], notices: [] });
});

heavy(Sick)('are found out by the simulation if they stay', async () => {
  const folder = 'test/simulation/library/bugs';
  const replacements = new Map([['client/connection/sickNodes.ts', `${folder}/staysAtSickNode.ts`]]);
  const mutant = withReplaced(replacements, `${folder}/sickHunt.ts`);
  const { stdout } = await promisify(execFile)(process.execPath, ['--no-turbo-inlining', ...mutant]);
  assert.match(stdout, /^a job takes \d+ ms/m);
});

Sick.run();
