/** An update of the package: folders of earlier releases, and processes of two releases that share one folder. */
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { floorFormat } from '../../../protocol/formats/logFormats.ts';
import { accessFileIn } from '../../../server/embedded/access.ts';
import { freePort } from '../../../tools/harness/ports.ts';
import { lastRelease } from '../../../tools/harness/releases.ts';
import { failureOf } from '../../client/outcomes.ts';
import { type Ran, run } from '../../command/running.ts';
import { filesIn, unpackFolder } from '../../formats/folders.ts';
import { openLog } from '../../support/packaged.ts';
import { heavy, sampled } from '../../support/seeds.ts';
import { untilTrue } from '../../support/waiting.ts';
import { type Rival, type Rivals, withRivals } from './rivals.ts';
import { headers, token } from './world.ts';

const Releases = sampled(suite('a folder and two releases'), 2);
const test = (title: string, body: (rivals: Rivals) => Promise<void>): void => Releases(title, () => withRivals(body));

/** The last release that cannot run the floor. It writes log format 9. */
const tooOld = '0.12.0';
const wayForward = /Stop all processes of earlier releases .* raised to format 10/;

/** Resolves with a process that shares the folder, once it has appended a message. */
async function sharer(rivals: Rivals, release?: string): Promise<Rival> {
  const rival = rivals.start({ env: { SHARED: '1' }, ...(release && { release }) });
  assert.match(await rival.append(), /^ack /);
  return rival;
}

/** `--dir` wins over the address in the environment. */
const command = async ({ dir }: Rivals, ...words: string[]): Promise<Ran> =>
  run([`http://127.0.0.1:${await freePort()}`], [...words, '--dir', dir]);

/** Opens the folder, and resolves with the format that its log has directly after that. */
async function formatAfterOpening(dir: string): Promise<number> {
  const port = await freePort();
  const log = await openLog({ dir, port, token });
  try {
    const response = await fetch(`http://127.0.0.1:${port}/cluster`, { headers });
    const { format } = (await response.json()) as { format: { agreed: number } };
    await log.queue('q').add(1);
    assert.is((await log.queue('q').counts()).waiting, 1);
    return format.agreed;
  } finally {
    await log.close();
  }
}

test('the first `openLog` of an old folder resolves once its log is raised', async (rivals) => {
  await (await sharer(rivals, tooOld)).end('SIGKILL');
  assert.is(await formatAfterOpening(rivals.dir), floorFormat);
  assert.is(await rivals.checkLog(), 1);
});

// A node of 0.1.0 has left this folder. One that was killed before it had agreed on its format leaves the same.
test('so does that of an empty folder in the first log format', async ({ dir }) => {
  unpackFolder(join(import.meta.dirname, '../../../test/server/embedded/emptyFormat1'), dir);
  assert.is(await formatAfterOpening(dir), floorFormat);
});

for (const [release, reason] of [
  [tooOld, 'runs a release before 0.13.0'],
  ['0.13.0', 'runs it in log format 9'],
] as const)
  heavy(test)(
    `a program waits for the end of an owner that ${reason}, and a command names the way forward`,
    async (rivals) => {
      await (await sharer(rivals, tooOld)).end('SIGTERM');
      const owner = await sharer(rivals, release);
      const program = rivals.start({ env: { SHARED: '1' } });
      await untilTrue('the notice', () => program.text().includes(reason));
      assert.match(program.text(), wayForward);

      const { code, err } = await command(rivals, 'status', '--timeout', '1');
      assert.is(code, 1, err);
      assert.match(err, reason);
      assert.match(err, wayForward);

      assert.match(await owner.append(), /^ack 3 /);
      await owner.end('SIGTERM');
      assert.match(await program.append(), /^ack 4 /);
      assert.is((await command(rivals, 'status')).code, 0);
      await rivals.checkLog();
    },
  );

test('an owner whose `access` names neither its folder nor its sharing is too old as well', async (rivals) => {
  await sharer(rivals, tooOld);
  const file = accessFileIn(rivals.dir);
  // This is all that 0.11.0 writes.
  const { host, url, token, logId } = JSON.parse(readFileSync(file, 'utf8'));
  writeFileSync(file, JSON.stringify({ host, url, token, logId }));
  assert.match((await command(rivals, 'status', '--timeout', '1')).err, wayForward);
});

heavy(test)('`openLog` rejects if such an owner has not ended after 30 seconds', async (rivals) => {
  const owner = await sharer(rivals, tooOld);
  const began = performance.now();
  const { code, message, hint } = await failureOf(openLog({ dir: rivals.dir, shared: true, notice: () => {} }));
  assert.ok(performance.now() - began >= 30_000);
  assert.is(code, 'FOLDER_IN_USE');
  assert.match(message, 'runs a release before 0.13.0');
  assert.match(`${hint}`, wayForward);
  assert.match(await owner.append(), /^ack 2 /);
});

test('the processes of the last release are replaced one by one, and the way back is open', async (rivals) => {
  const owner = await sharer(rivals, lastRelease);
  const updated = await sharer(rivals);
  assert.is((await command(rivals, 'status')).code, 0);
  await owner.end('SIGTERM');
  assert.match(await updated.append(), /^ack 3 /);

  const rolledBack = await sharer(rivals, lastRelease);
  await updated.end('SIGKILL');
  assert.match(await rolledBack.append(), /^ack 5 /);
  assert.is(await rivals.checkLog(), 5);
});

/** Each process that opens the folder writes `access`, and notes its start in `diary`. */
const dataIn = (dir: string): string[] =>
  filesIn(dir)
    .filter((name) => name !== 'access' && name !== 'diary')
    .sort()
    .map(
      (name) =>
        `${name} ${createHash('sha256')
          .update(readFileSync(join(dir, name)))
          .digest('hex')}`,
    );

test('a guest that is too old goes on with a new owner, but fails when it takes over, and changes no data', async (rivals) => {
  await (await sharer(rivals, tooOld)).end('SIGTERM');
  const owner = await sharer(rivals);
  const guest = await sharer(rivals, tooOld);
  guest.child.kill('SIGSTOP');
  await owner.end('SIGTERM');
  const before = dataIn(rivals.dir);
  guest.child.kill('SIGCONT');
  assert.match(await guest.append(), /^failed NODE_FAILED: .*newer/);
  await guest.ends();
  assert.equal(dataIn(rivals.dir), before);
  assert.is(await rivals.checkLog(), 3);
});

Releases.run();
