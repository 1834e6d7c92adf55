/** Two programs want one folder, and the lock alone cannot keep them apart (R106). */
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  copyFileSync,
  cpSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
} from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { run } from '../../command/running.ts';
import { allowed } from '../../support/needs.ts';
import { openLog } from '../../support/packaged.ts';
import { heavy, sampled } from '../../support/seeds.ts';
import { type Kind, type Rivals, reasonAgainstOverlays, withRivals } from './rivals.ts';

const Two = sampled(suite('two programs and one folder'), 2);
const testIf =
  (reason: string | undefined) =>
  (title: string, run: (rivals: Rivals) => Promise<void>): void =>
    (allowed(reason) ? Two : Two.skip)(title, () => withRivals(run));
const test = testIf(process.platform === 'linux' ? undefined : 'the other platforms are faked on Linux');
const overlayTest = testIf(reasonAgainstOverlays());
const rootTest = testIf(process.getuid?.() === 0 ? undefined : 'only root can run programs as two users');

const takenOver = /^failed NODE_FAILED: .*another process has taken over the folder/;

test('on macOS, a paused owner keeps its folder when the queue of its socket is full', async ({
  start,
  dir,
  checkLog,
}) => {
  const owner = start({ platform: 'darwin' });
  await owner.append();
  owner.child.kill('SIGSTOP');
  let refusal: unknown;
  while (!refusal) {
    const socket = connect(join(dir, '.lock-1'));
    refusal = await once(socket, 'connect').then(() => undefined, Object);
    socket.destroy();
  }
  assert.match(await start({ platform: 'darwin' }).append(), new RegExp(`FOLDER_IN_USE: .*pid ${owner.child.pid}`));
  owner.child.kill('SIGCONT');
  assert.match(await owner.append(), /^ack 2 /);
  await checkLog();
});

overlayTest('a program and a command on the host are refused while a container has the folder', async (rivals) => {
  const { start, dir, checkLog } = rivals;
  const owner = start({ view: 'overlay' });
  await owner.append();
  const program = start({ platform: 'darwin', env: { SHARED: '1' } });
  assert.match(await program.append(), /FOLDER_IN_USE: .*through another mount/);
  // With `--dir`, the command does not use this address, at which nothing listens.
  const { code, err } = await run(
    ['http://127.0.0.1:1'],
    ['jobs', 'q', '--add', '1', '--dir', dir, '--timeout', '0.1'],
  );
  assert.equal([code, /through another mount/.test(err)], [1, true], err);
  assert.match(await owner.append(), /^ack 2 /);
  await checkLog();
});

overlayTest('a paused container loses its folder to the host, and fails when it resumes', async (rivals) => {
  const owner = rivals.start({ view: 'overlay' });
  await owner.append();
  owner.child.kill('SIGSTOP');
  assert.match(await rivals.start({ platform: 'darwin' }).append(), /^ack 2 /);
  owner.child.kill('SIGCONT');
  assert.match(await owner.append(), takenOver);
  await rivals.checkLog();
});

heavy(overlayTest)('Windows refuses to take a folder whose files a paused container has open', async (rivals) => {
  const owner = rivals.start({ view: 'overlay' });
  await owner.append();
  owner.child.kill('SIGSTOP');
  assert.match(await rivals.start({ platform: 'win32' }).append(), /FOLDER_IN_USE: another process has a file of/);
  await owner.end('SIGKILL');
  assert.match(await rivals.start({ platform: 'win32' }).append(), /^ack 2 /);
  await rivals.checkLog();
});

overlayTest('a program of 0.12.0 that another mount hides loses the folder, and fails', async (rivals) => {
  const old = rivals.start({ view: 'overlay', release: '0.12.0' });
  await old.append();
  assert.match(await rivals.start().append(), /^ack 2 /);
  assert.match(await old.append(), /^failed NODE_FAILED/);
  await rivals.checkLog();
});

overlayTest(
  'a program of 0.12.0 that cannot see the lock fails at the log format, and loses nothing',
  async (rivals) => {
    const owner = rivals.start({ view: 'overlay' });
    await owner.append();
    assert.match(await rivals.start({ release: '0.12.0' }).append(), /^failed NODE_FAILED: .*newer/);
    await owner.append();
    await rivals.checkLog();
  },
);

test('a second program still shares a folder whose lock and `access` were deleted', async (rivals) => {
  const shared = { env: { SHARED: '1' } };
  const owner = rivals.start(shared);
  await owner.append();
  rivals.deleteLock();
  rmSync(join(rivals.dir, 'access'));
  const outcome = await rivals.start(shared).append();
  assert.match(outcome, /^ack 2 /, outcome);
  assert.match(await owner.append(), /^ack 3 /);
});

test('a program warns when its folder is swapped for another, and goes on with its own', async (rivals) => {
  const { start, dir, parent } = rivals;
  const owner = start({ env: { BYTES: '300000' } });
  await owner.append();
  const old = join(parent, 'old');
  renameSync(dir, old);
  assert.match(await start().append(), /^ack 1 /);
  await owner.says(new RegExp(`the folder ${dir} has been moved or replaced .* now at ${old}\\.`));
  // These need new segments.
  for (let id = 2; id <= 6; id++) assert.match(await owner.append(), `ack ${id} `);
});

test('an opening does not join a node whose folder has been swapped', async ({ dir, parent }) => {
  const restored = join(parent, 'restored');
  await (await openLog({ dir })).close();
  cpSync(dir, restored, { recursive: true });
  const first = await openLog({ dir });
  await first.append('only in the old folder');
  renameSync(dir, join(parent, 'old'));
  renameSync(restored, dir);
  const second = await openLog({ dir });
  const { id } = await second.append('first in the restored one');
  await Promise.all([first.close(), second.close()]);
  assert.is(id, 1);
});

test('an opening does not join a node whose files have just been overwritten', async ({ dir, parent }) => {
  const saved = join(parent, 'saved');
  await (await openLog({ dir })).close();
  cpSync(dir, saved, { recursive: true });
  const first = await openLog({ dir, notice: () => {} });
  await first.append('not in the copy');
  for (const name of readdirSync(saved)) copyFileSync(join(saved, name), join(dir, name));
  const second = await openLog({ dir });
  const values = [];
  for await (const { value } of second.read()) values.push(value);
  await Promise.all([first.close(), second.close()]);
  assert.equal(values, []);
});

overlayTest('without room for the copies, only the folder of an earlier release opens', async (rivals) => {
  const { start, dir, parent } = rivals;
  const small = join(parent, 'small');
  mkdirSync(small);
  const copy = `mount -t tmpfs -o size=800k tmpfs ${small} && cp ${dir}/* ${small} && exec "$@"`;
  const onFullDisk = {
    launcher: ['unshare', '--mount', '--map-root-user', 'sh', '-c', copy, 'sh'],
    env: { FOLDER: small },
  };
  const crash = async (kind: Kind): Promise<void> => {
    const owner = start(kind);
    await owner.append();
    await owner.end('SIGKILL');
  };
  await crash({ release: '0.12.0' });
  await start(onFullDisk).says(/^open$/m);
  await crash({});
  assert.match(await start(onFullDisk).append(), /NODE_FAILED: .*must be copied, but the disk is full/);
});

test('a command names an owner that is stopped', async ({ start, dir }) => {
  const owner = start();
  await owner.append();
  owner.child.kill('SIGSTOP');
  const { code, err } = await run(['http://127.0.0.1:1'], ['status', '--dir', dir, '--timeout', '0.1']);
  assert.equal([code, err.includes(`(pid ${owner.child.pid}) does not answer, because it is stopped`)], [3, true], err);
});

rootTest("root gives the files that it creates to the folder's owner", async ({ start, dir, parent }) => {
  const service = 65_534;
  chmodSync(parent, 0o755);
  chownSync(dir, service, service);
  const script = start({ env: { BYTES: '300000', SHARED: '1' } });
  for (let count = 0; count < 4; count++) await script.append();
  const strangers = (): string[] => readdirSync(dir).filter((name) => lstatSync(join(dir, name)).uid !== service);
  // The script has created its next segment by the time it has closed the log.
  await script.end('SIGTERM');
  assert.equal(
    strangers().filter((name) => !name.startsWith('.new-')),
    [],
  );
  const crashed = start();
  await crashed.append();
  await crashed.end('SIGKILL');
  assert.equal(
    strangers().filter((name) => name.startsWith('.lock')),
    [],
  );
});

rootTest('a command of root opens a closed folder of another user', async ({ dir }) => {
  chownSync(dir, 65_534, 65_534);
  await (await openLog({ dir })).close();
  const { code, err } = await run(['http://127.0.0.1:1'], ['jobs', 'q', '--add', '1', '--dir', dir]);
  assert.is(code, 0, err);
  assert.equal(
    readdirSync(dir).filter((name) => lstatSync(join(dir, name)).uid === 0),
    [],
  );
});

rootTest('a root that may not change owners only warns', async ({ start, dir }) => {
  chownSync(dir, 65_534, 65_534);
  const script = start({ launcher: ['setpriv', '--bounding-set=-chown', '--inh-caps=-chown'] });
  assert.match(await script.append(), /^ack 1 /);
  await script.says(/cannot give the files that it creates to the owner of/);
});

overlayTest('a container opens the folder although the host has replaced a stale lock', async ({ start, dir }) => {
  // The mount has seen the first file, and then refuses to remove the second.
  const replace = `touch "$0/.lock-1" && test -e "$FOLDER/.lock-1" && rm "$0/.lock-1" && touch "$0/.lock-1" && exec "$@"`;
  assert.match(await start({ view: 'overlay', launcher: ['sh', '-c', replace, dir] }).append(), /^ack 1 /);
});

Two.run();
