/** R106 for a folder and its disk. test/server/embedded/rivals.real.test.ts tries it with whole programs. */
import { execFileSync, spawn } from 'node:child_process';
import {
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Disk, DiskFile } from '../../actors/ports.ts';
import { unfinishedRewriteName } from '../../protocol/formats/fileNames.ts';
import { fileDisk } from '../../storage/fileDisk.ts';
import { type HeldFolder, type HoldOptions, holdFolder } from '../../storage/lock/heldFolder.ts';
import { captureOutput, type ScriptProcess } from '../support/clusterScript.ts';
import { heavy } from '../support/seeds.ts';
import { pause, untilTrue } from '../support/waiting.ts';
import { ask, fileBytes } from './asking.ts';

const Held = suite('a held folder');

class World {
  readonly parent = mkdtempSync(join(tmpdir(), 'held-'));
  readonly dir = join(this.parent, 'data');
  readonly events: string[] = [];
  readonly #held: HeldFolder[] = [];
  readonly #holders: ScriptProcess[] = [];

  constructor() {
    mkdirSync(this.dir);
    writeFileSync(this.path('identity'), Buffer.alloc(8192));
    for (const name of ['segment-1', 'segment-2', 'index-1']) writeFileSync(this.path(name), Buffer.alloc(fileBytes));
    writeFileSync(this.path('small'), Buffer.alloc(100));
  }

  path = (name: string): string => join(this.dir, name);
  inodes = (): number[] => ['identity', 'segment-1', 'segment-2'].map((name) => statSync(this.path(name)).ino);
  textOf = (name: string, dir = this.dir): string => readFileSync(join(dir, name), 'latin1').replaceAll('\0', '');

  hold = async (options: HoldOptions = {}, dir = this.dir): Promise<{ held: HeldFolder; disk: Disk }> => {
    const held = await holdFolder(dir, { log: { write: (_, event) => void this.events.push(event) }, ...options });
    this.#held.push(held);
    return { held, disk: fileDisk(dir, undefined, { fence: held.fence }) };
  };

  /** Resolves once the process has stopped itself. */
  lateHolder = async (change: string): Promise<ScriptProcess> => {
    const script = join(import.meta.dirname, 'lateHolder.ts');
    const holder = captureOutput(spawn(process.execPath, [script, this.dir, change]));
    this.#holders.push(holder);
    await holder.says(/stopped/);
    await untilTrue('the holder to stop', () => /\) T /.test(readFileSync(`/proc/${holder.child.pid}/stat`, 'utf8')));
    return holder;
  };

  deleteLock = (): void => {
    for (const name of readdirSync(this.dir)) if (name.startsWith('.lock')) rmSync(this.path(name));
  };

  async end(): Promise<void> {
    for (const { child } of this.#holders) child.kill('SIGKILL');
    await Promise.all([...this.#holders.map((each) => each.ends()), ...this.#held.map((each) => each.release())]);
    rmSync(this.parent, { recursive: true });
  }
}

function inWorld(test: (world: World) => Promise<void>): Promise<void> {
  const world = new World();
  return test(world).finally(() => world.end());
}
const test = (title: string, run: (world: World) => Promise<void>): void => Held(title, () => inWorld(run));

async function write(disk: Disk, name: string, text: string): Promise<void> {
  const file = await ask<DiskFile>((done) => disk.open(name, done));
  await ask<void>((done) => file.write(0, [Buffer.from(text)], done)).finally(() => file.close());
}
const createIn = async (disk: Disk, name: string): Promise<void> =>
  (await ask<DiskFile>((done) => disk.create(name, fileBytes, done))).close();
const errorOf = (work: Promise<unknown>): Promise<string> => work.then(() => 'no error', String);

const changes = [
  ...['write the identity', 'write a segment', 'write an index'],
  ...['create', 'rename', 'recycle', 'remove', 'shorten', 'take over'],
];

heavy(Held)('a change that a paused holder makes after a takeover fails, and harms nothing', async () => {
  const tryLate = (change: string): Promise<void> =>
    inWorld(async ({ dir, hold, lateHolder, deleteLock, textOf }) => {
      const holder = await lateHolder(change);
      deleteLock();
      const { disk } = await hold();
      await ask<void>((done) => disk.remove('index-1', done));
      await createIn(disk, 'segment-3');
      const names = ['identity', 'segment-1', 'segment-2', 'segment-3', 'small'];
      for (const name of names) await write(disk, name, 'kept');
      holder.child.kill('SIGCONT');
      await holder.ends();

      assert.match(holder.text(), `another process has taken over the folder ${dir} `, change);
      assert.equal(await ask((done) => disk.list(done)), names, change);
      for (const name of names) assert.is(textOf(name), 'kept', `${change}: ${name}`);
      await write(disk, 'segment-3', 'it goes on');
    });
  await Promise.all(changes.map(tryLate));
});

test('after kill -9 or a clean stop, the next holder copies nothing', async ({ hold, lateHolder, inodes, events }) => {
  const holder = await lateHolder('write a segment');
  holder.child.kill('SIGKILL');
  await holder.ends();
  const before = inodes();
  await (await hold()).held.release();
  await hold();
  assert.equal([inodes(), events], [before, []]);
});

test('unfinished files and tickets are deleted, and spares are kept', async ({ hold, dir, path }) => {
  await (await hold()).held.release();
  for (const name of ['.new-segment-3', '.new-spare-1']) writeFileSync(path(name), 'half');
  mkdirSync(path('.new-ticket-1'));
  await hold();
  assert.equal(
    readdirSync(dir).filter((name) => name.startsWith('.new-')),
    ['.new-spare-1'],
  );
});

test('a holder whose lock is deleted goes on, and keeps the folder', async ({ hold, deleteLock }) => {
  const { disk } = await hold();
  deleteLock();
  await write(disk, 'segment-1', 'before');
  assert.match(await errorOf(hold()), `is in use by another process (pid ${process.pid} `);
  await write(disk, 'segment-1', 'after');
});

test('a stale copy of the lock files proves nothing', async ({ hold, lateHolder, deleteLock, parent, dir, events }) => {
  await (await hold()).held.release();
  execFileSync('cp', ['-a', dir, join(parent, 'backup')]);
  await lateHolder('write a segment');
  deleteLock();
  execFileSync('sh', ['-c', 'cp -a backup/.lock* data/'], { cwd: parent });
  events.length = 0;
  await hold();
  assert.equal(events, ['folder_taken_over']);
});

test('a released socket proves nothing in a folder that Windows uses too', async ({ hold, path, events }) => {
  await (await hold()).held.release();
  writeFileSync(path('.lock'), '');
  events.length = 0;
  await hold();
  assert.equal(events, ['folder_taken_over']);
});

test('a takeover deletes an unfinished rewrite, to which the last holder may still write', async ({ hold, path }) => {
  await (await hold()).held.release();
  writeFileSync(path('.lock'), '');
  writeFileSync(path(unfinishedRewriteName), Buffer.alloc(fileBytes));
  await hold();
  assert.not.ok(readdirSync(path('.')).includes(unfinishedRewriteName));
});

test('the holder of a new folder does not use a log that another process has begun there', async ({ hold, path }) => {
  rmSync(path('identity'));
  const { disk } = await hold();
  writeFileSync(path('identity'), Buffer.alloc(8192));
  assert.match(await errorOf(write(disk, 'identity', 'second')), 'another process has taken over the folder');
});

test('an idle holder learns that its folder was deleted', async ({ hold, dir }) => {
  const losses: string[] = [];
  await hold({ onLost: ({ kind }) => losses.push(kind) });
  rmSync(dir, { recursive: true });
  await untilTrue('the loss', () => losses.length > 0);
  assert.equal(losses, ['deleted']);
});

test('a write to a segment that was deleted or replaced fails', async ({ hold, path }) => {
  const { disk } = await hold();
  const file = await ask<DiskFile>((done) => disk.open('segment-1', done));
  renameSync(path('segment-2'), path('segment-1'));
  const error = await errorOf(ask<void>((done) => file.write(0, [Buffer.from('lost')], done)));
  file.close();
  assert.match(error, /segment-1: this file in .* has been deleted or replaced while it was open/);
});

test('a write fails if the file has been overwritten since the last one', async ({ hold, path }) => {
  const { disk } = await hold();
  const file = await ask<DiskFile>((done) => disk.open('segment-1', done));
  await ask<void>((done) => file.write(0, [Buffer.from('first')], done));
  writeFileSync(path('segment-1'), Buffer.alloc(fileBytes));
  await pause(100); // A busy file is not inspected before every write.
  const error = await errorOf(ask<void>((done) => file.write(5, [Buffer.from('second')], done)));
  file.close();
  assert.match(error, 'segment-1: the file has been overwritten while it was open');
});

test('a holder follows its folder when that is moved, and says so', async ({ hold, dir, parent, events, textOf }) => {
  const { disk } = await hold();
  const moved = join(parent, 'old');
  renameSync(dir, moved);
  mkdirSync(dir);
  await createIn(disk, 'segment-3');
  await write(disk, 'segment-3', 'kept');
  await ask<void>((done) => disk.remove('segment-1', done));
  await untilTrue('the warning', () => events.includes('folder_moved'));
  assert.equal([textOf('segment-3', moved), readdirSync(dir)], ['kept', []]);
  assert.match(await errorOf(write(disk, 'missing', '')), `'${moved}/missing'`);
});

test('a takeover writes through a symbolic link', async ({ hold, path, parent, textOf }) => {
  renameSync(path('segment-2'), join(parent, 'segment-2'));
  symlinkSync(join(parent, 'segment-2'), path('segment-2'));
  await write((await hold()).disk, 'segment-2', 'kept');
  assert.is(textOf('segment-2', parent), 'kept');
});

test('a snapshot of hard links keeps its contents', async ({ hold, path, parent, textOf }) => {
  const { held, disk: first } = await hold();
  for (const name of ['segment-3', 'segment-4', 'segment-5']) await createIn(first, name);
  const names = ['identity', 'segment-1', 'segment-2', 'segment-5'];
  for (const name of names) await write(first, name, 'old');
  await held.release();
  for (const name of names) linkSync(path(name), join(parent, name));

  const { disk } = await hold();
  await ask<void>((done) => disk.remove('segment-1', done));
  await createIn(disk, 'segment-6');
  for (const name of ['identity', 'segment-2', 'segment-5', 'segment-6']) {
    await write(disk, name, 'new');
    assert.is(textOf(name), 'new');
  }
  for (const name of names) assert.is(textOf(name, parent), 'old', name);
});

Held.run();
