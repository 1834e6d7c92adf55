/** Tests of the log in a real folder, for behaviour that needs a real process and a real file system. */
import { spawn, spawnSync } from 'node:child_process';
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { DiskFile } from '../../actors/ports.ts';
import { type RecoverOutcome, SegmentedLog } from '../../actors/store/segments/segments.ts';
import { recoverNode, type StartOutcome } from '../../actors/store/startup.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { noFailpoints, realRandom } from '../../server/node/realPorts.ts';
import { explainDiskError } from '../../storage/diskErrors.ts';
import { fileDisk, makeFolder } from '../../storage/fileDisk.ts';
import { fileSystemOf, spaceOf } from '../../storage/fileSystem.ts';
import { until } from '../support/httpWorld.ts';
import { allowed } from '../support/needs.ts';
import { reasonAgainstTracing } from '../torture/root/tracing.ts';
import { ask } from './asking.ts';

const Real = suite('log in a real folder');
const Traced = allowed(reasonAgainstTracing()) ? Real : Real.skip;

const moduleUrl = (path: string): string => JSON.stringify(new URL(`../../${path}`, import.meta.url).href);
const options = { segmentBytes: 256 * 1024, cacheBytes: 4096 };
/** Opens the log, appends groups as fast as possible, and prints the last durable index after each one. */
const program = `
  const { SegmentedLog } = await import(${moduleUrl('actors/store/segments/segments.ts')});
  const { fileDisk } = await import(${moduleUrl('storage/fileDisk.ts')});
  const { BatchGenerator } = await import(${moduleUrl('test/support/logWorld.ts')});
  const log = new SegmentedLog(fileDisk(process.argv[1]), ${JSON.stringify(options)});
  const author = new BatchGenerator();
  const next = (outcome) => {
    if (outcome.kind !== 'written') throw new Error(JSON.stringify(outcome));
    process.stdout.write(author.end.index + '\\n');
    const commit = author.end.index;
    log.write([...author.group(4, 300), author.next(1, 20_000)], commit, next);
  };
  log.recover({ onBatch: (batch) => author.items.push({ previous: author.end, batch }) }, (recovered) => {
    author.resume(recovered.last);
    next({ kind: 'written' });
  });
`;

/** Ensures that the rounds together fill several segments, however slow the disk is. */
const groupsMin = 5;

/** Runs the program and kills it `afterMs` after its first few groups. Returns the last index that it reported as durable. */
function runAndKill(folder: string, afterMs: number): Promise<number> {
  return new Promise((resolve, reject) => {
    let said = '';
    let isDoomed = false;
    let faults = '';
    const child = spawn(process.execPath, ['--input-type=module', '--eval', program, folder]);
    child.stderr.on('data', (text: Buffer) => {
      faults += text;
    });
    child.stdout.on('data', (text: Buffer) => {
      said += text;
      if (isDoomed || said.split('\n').length <= groupsMin) return;
      isDoomed = true;
      setTimeout(() => child.kill('SIGKILL'), afterMs);
    });
    child.once('close', () => {
      const whole = said.slice(0, said.lastIndexOf('\n')).split('\n');
      if (faults === '') resolve(Number(whole.at(-1)));
      else reject(new Error(faults));
    });
  });
}

function recover(folder: string): Promise<{ readonly outcome: RecoverOutcome; readonly batches: readonly Batch[] }> {
  const batches: Batch[] = [];
  const log = new SegmentedLog(fileDisk(folder), options);
  return new Promise((resolve) => {
    log.recover({ onBatch: (batch) => batches.push(batch) }, (outcome) => resolve({ outcome, batches }));
  });
}

Real('kill -9 at any point loses nothing that was reported as durable', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'log-'));
  try {
    for (let round = 0; round < 8; round++) {
      const durable = await runAndKill(folder, 17 * round);
      const { outcome, batches } = await recover(folder);
      if (outcome.kind === 'failed') throw new Error(outcome.error.message);
      assert.is.not(outcome.verdict.kind, 'damaged');
      assert.ok(outcome.last.index >= durable, `round ${round}: durable ${durable}, found ${outcome.last.index}`);
      assert.ok(batches.every((batch, i) => batch.baseIndex === (batches[i - 1]?.endIndex ?? 0) + 1));
    }
    assert.ok(readdirSync(folder).filter((name) => name.startsWith('segment-')).length > 2);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

Real('a deleted segment is zeroed and recycled, even across processes, but never while it is being read', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'log-'));
  const bytes = 2 * 1024 * 1024;
  const inodeOf = (name: string): number => statSync(join(folder, name)).ino;
  try {
    const disk = fileDisk(folder);
    const first = await ask<DiskFile>((done) => disk.create('segment-1', bytes, done));
    await ask<void>((done) => first.write(0, [Buffer.alloc(bytes, 'x')], done));
    const inode = inodeOf('segment-1');
    first.close();
    await ask<void>((done) => disk.remove('segment-1', done));

    const later = fileDisk(folder);
    assert.equal(await ask<readonly string[]>((done) => later.list(done)), []);
    const next = await ask<DiskFile>((done) => later.create('segment-2', bytes / 2, done));
    assert.is(inodeOf('segment-2'), inode);
    assert.is(next.bytes, bytes / 2);
    assert.ok((await ask<Buffer>((done) => next.read(0, bytes, done))).equals(Buffer.alloc(bytes / 2)));

    await ask<void>((done) => next.write(0, [Buffer.from('still read')], done));
    await ask<void>((done) => later.remove('segment-2', done));
    const third = await ask<DiskFile>((done) => later.create('segment-3', bytes, done));
    assert.is(`${await ask<Buffer>((done) => next.read(0, 10, done))}`, 'still read');
    for (const file of [next, third]) file.close();
    assert.equal(readdirSync(folder), ['segment-3']);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

Real('a replaced segment is recycled once its reader has closed it, but not for a much smaller file', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'log-'));
  const bytes = 4 * 1024 * 1024;
  const inodeOf = (name: string): number => statSync(join(folder, name)).ino;
  try {
    const disk = fileDisk(folder);
    const create = async (name: string, size: number): Promise<number> => {
      (await ask<DiskFile>((done) => disk.create(name, size, done))).close();
      return inodeOf(name);
    };
    const old = await ask<DiskFile>((done) => disk.create('segment-1', bytes, done));
    await ask<void>((done) => old.write(0, [Buffer.from('still read')], done));
    const inode = inodeOf('segment-1');
    const rewritten = await create('rewritten', 100);
    await ask<void>((done) => disk.rename('rewritten', 'segment-1', done));
    assert.is(inodeOf('segment-1'), rewritten);
    assert.is.not(await create('segment-2', bytes), inode);
    assert.is(`${await ask<Buffer>((done) => old.read(0, 10, done))}`, 'still read');

    old.close();
    await until(() => readdirSync(folder).some((name) => name.startsWith('.new-spare-')), 'a spare');
    await create('segment-3', 100);
    assert.is.not(await create('segment-4', bytes / 4), inode);
    assert.is(await create('segment-5', bytes), inode);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

Real('when many segments are deleted, a few are kept as spares and the rest are freed', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'log-'));
  try {
    const disk = fileDisk(folder);
    const names = Array.from({ length: 7 }, (_, i) => `segment-${i}`);
    for (const name of names) {
      const file = await ask<DiskFile>((done) => disk.create(name, 5 * 1024 * 1024, done));
      file.close();
    }
    for (const name of names) await ask<void>((done) => disk.remove(name, done));
    assert.equal(await ask<readonly string[]>((done) => disk.list(done)), []);
    await until(() => readdirSync(folder).length === 4, 'four spares');
  } finally {
    rmSync(folder, { recursive: true });
  }
});

Real('spares that are not needed in time are freed, also those of an earlier process', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'log-'));
  try {
    for (const name of ['.new-spare-1', 'segment-1']) writeFileSync(join(folder, name), Buffer.alloc(2 ** 21, 'x'));
    const disk = fileDisk(folder, undefined, { spareMs: 10 });
    await ask<readonly string[]>((done) => disk.list(done));
    await ask<void>((done) => disk.remove('segment-1', done));
    await until(() => readdirSync(folder).length === 0, 'an empty folder');
  } finally {
    rmSync(folder, { recursive: true });
  }
});

Traced('list syncs the folder before it returns names, because a killed process may not have done so', () => {
  const folder = mkdtempSync(join(tmpdir(), 'log-'));
  try {
    const program = `
      const { fileDisk } = await import(${moduleUrl('storage/fileDisk.ts')});
      fileDisk(process.argv[1]).list(() => process.stdout.write('named'));
    `;
    const node = [process.execPath, '--input-type=module', '--eval', program, folder];
    const { stderr } = spawnSync('strace', ['-f', '-y', '-e', 'trace=fsync,write', ...node], { encoding: 'utf8' });
    const [synced, named] = [stderr.search(`fsync\\(\\d+<${folder}>`), stderr.indexOf('"named"')];
    assert.ok(synced >= 0 && synced < named, stderr);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

/** The open flags and the system calls that a two-part write uses when the disk is configured for `platform`. */
function callsOfWrite(platform: NodeJS.Platform): string {
  const folder = mkdtempSync(join(tmpdir(), 'log-'));
  try {
    const program = `
      const { fileDisk } = await import(${moduleUrl('storage/fileDisk.ts')});
      const { fileSystemOf } = await import(${moduleUrl('storage/fileSystem.ts')});
      fileDisk(process.argv[1], fileSystemOf('${platform}', 0)).create('a', 64, ({ value: file }) => {
        process.stdout.write('made');
        file.write(0, [Buffer.alloc(8, 1), Buffer.alloc(8, 2)], () => process.stdout.write('written'));
      });
    `;
    const node = [process.execPath, '--input-type=module', '--eval', program, folder];
    const calls = 'trace=openat,pwritev,pwrite64,fdatasync,write';
    const { stderr } = spawnSync('strace', ['-f', '-y', '-e', calls, ...node], { encoding: 'utf8' });
    const flags = /openat\(.*\/a", (\S+)\)/.exec(stderr)?.[1];
    const between = stderr.slice(stderr.indexOf('"made"'), stderr.indexOf('"written"'));
    return [flags, ...[...between.matchAll(/(?<=^|\s)(pwritev|fdatasync)\(/gm)].map(([, call]) => call)].join(' ');
  } finally {
    rmSync(folder, { recursive: true });
  }
}

Traced('a write is durable when it calls back: through O_DSYNC on Linux, and fdatasync on macOS and Windows', () => {
  assert.is(callsOfWrite('linux'), 'O_RDWR|O_DSYNC|O_CLOEXEC pwritev');
  assert.is(callsOfWrite('darwin'), 'O_RDWR|O_CLOEXEC pwritev fdatasync');
  assert.is(callsOfWrite('win32'), 'O_RDWR|O_CLOEXEC pwritev fdatasync');
});

Real('space is counted in fragments where Node reports their size, as it must be on virtiofs', () => {
  const counts = { bavail: 10, blocks: 100 };
  const space = { freeBytes: 40_960, totalBytes: 409_600 };
  assert.equal(spaceOf({ ...counts, bsize: 1024 * 1024, frsize: 4096 }), space);
  assert.equal(spaceOf({ ...counts, bsize: 4096 }), space);
});

Real('file systems that may lose synced data are recognized', () => {
  const nine = 0x01021997;
  assert.match(fileSystemOf('linux', nine).forgets ?? '', 'Windows folder under WSL');
  assert.not(fileSystemOf('linux', nine).hasSyncFlag);
  assert.is(fileSystemOf('linux', 0xef53).forgets, null); // ext4.
  assert.is(fileSystemOf('darwin', nine).forgets, null); // The type numbers apply only to Linux.
});

Traced('the name of an existing folder is synced, because a killed process may have created it', () => {
  const folder = mkdtempSync(join(tmpdir(), 'log-'));
  try {
    const program = `
      const { makeFolder } = await import(${moduleUrl('storage/fileDisk.ts')});
      makeFolder(process.argv[1]);
    `;
    const node = [process.execPath, '--input-type=module', '--eval', program, folder];
    const { stderr } = spawnSync('strace', ['-f', '-y', '-e', 'trace=fsync', ...node], { encoding: 'utf8' });
    assert.ok(stderr.includes(`<${dirname(folder)}>`), stderr);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

Real('makeFolder creates missing parents and can be called twice', () => {
  const root = mkdtempSync(join(tmpdir(), 'log-'));
  try {
    const folder = join(root, 'a', 'b', 'c');
    makeFolder(folder);
    makeFolder(folder);
    assert.ok(existsSync(folder));
  } finally {
    rmSync(root, { recursive: true });
  }
});

Real('a failing device aborts startup with an error that names the file and says what to do', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'log-'));
  const failing = '/proc/self/mem'; // Reading at offset 0 fails with EIO.
  try {
    if (!existsSync(failing)) return;
    symlinkSync(failing, join(folder, 'identity'));
    const input = {
      nodeId: 1,
      voters: [1],
      disk: fileDisk(folder),
      random: realRandom,
      log: { write: () => {} },
      failpoints: noFailpoints,
      segmentBytes: options.segmentBytes,
      tailBytes: options.cacheBytes,
      keyMemory: { volumes: 2, marks: 10, lastMs: 1 },
      memory: false,
    };
    const outcome = await new Promise<StartOutcome>((done) => recoverNode(input, done));
    assert.match(
      outcome.kind === 'failed' ? outcome.reason : '',
      /^the identity cannot be read: identity: EIO: .*dmesg.* set DATA_DIR to the copy/,
    );
  } finally {
    rmSync(folder, { recursive: true });
  }
});

Real('common file system errors come with advice', () => {
  for (const code of ['EIO', 'EROFS', 'EACCES', 'EPERM', 'ENOTDIR', 'EEXIST', 'EMFILE']) {
    const said = explainDiskError(Object.assign(new Error(`${code}: some words`), { code }));
    assert.match(said, new RegExp(`^${code}: some words: .{20}`));
  }
  assert.is(explainDiskError(new Error('unheard of')), 'unheard of');
});

Real('a permission error names the owner and the command that fixes it', () => {
  const folder = mkdtempSync(join(tmpdir(), 'log-'));
  try {
    const denied = (path: string) => Object.assign(new Error('EACCES'), { code: 'EACCES', path });
    const user = userInfo().username;
    const closed = explainDiskError(denied(join(folder, 'missing')), folder);
    assert.is(closed, `EACCES: ${folder} is not accessible to its owner: chmod -R u+rwX ${folder}`);
    if (process.getuid?.() === 0) chownSync(folder, 65_534, 65_534);
    const foreign = process.getuid?.() === 0 ? folder : '/etc';
    const mend = `sudo chown -R ${user} ${foreign}`;
    assert.match(
      explainDiskError(denied(foreign), foreign),
      new RegExp(`${foreign} belongs to \\w+, and this process runs as ${user}. To give it to ${user}: ${mend}$`),
    );
    const unmade = join(foreign, 'a b');
    assert.match(explainDiskError(denied(unmade), unmade), `sudo mkdir -p '${unmade}' && sudo chown -R ${user} '`);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

Real.run();
