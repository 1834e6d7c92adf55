/**
 * Holds a folder, and stops itself with SIGSTOP at the worst moment of one change: after every check, just before the system call.
 *
 *   node lateHolder.js DIR CHANGE
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import type { Disk, DiskFile } from '../../actors/ports.ts';
import { fileDisk } from '../../storage/fileDisk.ts';
import { holdFolder } from '../../storage/lock/heldFolder.ts';
import { ask, fileBytes } from './asking.ts';

const [dir = '', change = ''] = process.argv.slice(2);
const say = (text: string): number => fs.writeSync(1, `${text}\n`);

function stopBefore(owner: object, name: string): void {
  const real = Reflect.get(owner, name);
  Reflect.set(owner, name, (...args: unknown[]) => {
    Reflect.set(owner, name, real);
    syncBuiltinESMExports();
    say('stopped');
    process.kill(process.pid, 'SIGSTOP');
    return real(...args);
  });
  syncBuiltinESMExports();
}

async function hold(): Promise<Disk> {
  return fileDisk(dir, undefined, { fence: (await holdFolder(dir)).fence });
}

async function write(name: string): Promise<void> {
  const disk = await hold();
  const file = await ask<DiskFile>((done) => disk.open(name, done));
  stopBefore(fs, 'writev');
  await ask<void>((done) => file.write(0, [Buffer.from('late')], done));
}

async function changeNames(call: string, act: (disk: Disk) => Promise<unknown>): Promise<void> {
  const disk = await hold();
  stopBefore(fs.promises, call);
  await act(disk);
}

const changes: Readonly<Record<string, () => Promise<unknown>>> = {
  'write the identity': () => write('identity'),
  'write a segment': () => write('segment-1'),
  'write an index': () => write('index-1'),
  create: () => changeNames('rename', (disk) => ask((done) => disk.create('segment-3', fileBytes, done))),
  rename: () => changeNames('rename', (disk) => ask<void>((done) => disk.rename('segment-2', 'aside', done))),
  recycle: () => changeNames('rename', (disk) => ask<void>((done) => disk.remove('segment-2', done))),
  remove: () => changeNames('unlink', (disk) => ask<void>((done) => disk.remove('small', done))),
  shorten: () => changeNames('truncate', (disk) => ask<void>((done) => disk.shorten('segment-2', 0, done))),
  'take over': () => {
    stopBefore(fs, 'renameSync');
    return hold();
  },
};

say(await (changes[change] as () => Promise<unknown>)().then(() => 'succeeded', String));
