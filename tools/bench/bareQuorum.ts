/**
 * Measures the cost of writing to a majority of disks on this machine, without a real log. It runs a leader and two followers,
 * each in its own process. Client writes are batched while the leader's disk is busy (group commit), written and synced by all
 * three, and acknowledged as soon as two have them. There are no formats, elections or ordering rules. A follower sends readers
 * whatever is on its own disk, without waiting for a commit.
 *
 *   node bareQuorum.js WAY FOLDER          the leader; reports its port and the reader ports over IPC (WAY: see bareWays.ts)
 *   node bareQuorum.js WAY FILE ID PORT    a follower
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { constants, openSync, writev, writevSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { bareWays, portOf, type Send } from './bareWays.ts';

const fileBytes = 64 * 1024 * 1024;

const [, , wayName = '', path = '', id, leaderPort] = process.argv;
const way = bareWays[wayName as keyof typeof bareWays];

/** Makes one synchronous write at a time into a file that was filled with zeros in advance. */
class BareDisk {
  readonly #fd: number;
  #at = 0;

  constructor(path: string) {
    const fd = openSync(path, 'w');
    const zeros = Buffer.alloc(1024 * 1024);
    for (let at = 0; at < fileBytes; at += zeros.length) writevSync(fd, [zeros], at);
    this.#fd = openSync(path, constants.O_RDWR | constants.O_DSYNC);
  }

  write(parts: readonly Buffer[], done: () => void): void {
    const length = parts.reduce((sum, part) => sum + part.length, 0);
    if (this.#at + length > fileBytes) this.#at = 0;
    writev(this.#fd, parts, this.#at, (error) => {
      if (error) throw error;
      done();
    });
    this.#at += length;
  }
}

/** Group commit: everything that arrives while the disk is busy goes into the next write. */
class Group<Item> {
  #waiting: Item[] = [];
  #isBusy = false;
  readonly #write: (items: readonly Item[], done: () => void) => void;

  constructor(write: (items: readonly Item[], done: () => void) => void) {
    this.#write = write;
  }
  add(item: Item): void {
    this.#waiting.push(item);
    this.#next();
  }
  #next(): void {
    if (this.#isBusy || this.#waiting.length === 0) return;
    const items = this.#waiting;
    this.#waiting = [];
    this.#isBusy = true;
    this.#write(items, () => {
      this.#isBusy = false;
      this.#next();
    });
  }
}

async function lead(): Promise<void> {
  const disk = new BareDisk(join(path, 'leader'));
  const followers: Send[] = [];
  /** For each unacknowledged batch, how many disks have it and which clients to answer. */
  const open: { disks: number; readonly items: readonly (readonly [Send, Buffer])[] }[] = [];
  let first = 0;

  const synced = (n: number): void => {
    const batch = open[n - first];
    if (batch) batch.disks++;
    while (open[0] && open[0].disks >= 2) {
      for (const [answer, bytes] of open.shift()?.items ?? []) answer(bytes);
      first++;
    }
  };
  const group = new Group<readonly [Send, Buffer]>((items, done) => {
    const n = first + open.length;
    open.push({ disks: 0, items });
    const parts = items.map(([, bytes]) => bytes);
    const batch = Buffer.concat(parts);
    for (const send of followers) send(batch);
    disk.write(parts, () => {
      synced(n);
      done();
    });
  });

  const port = await way.serveFollowers((send) => {
    followers.push(send);
    let next = 0;
    // The follower sends one byte for each batch that has reached its disk.
    return ({ length }) => {
      for (let i = 0; i < length; i++) synced(next++);
    };
  });
  const readAt = await Promise.all(
    ['2', '3'].map((each) =>
      once(
        fork(fileURLToPath(import.meta.url), [wayName, join(path, each), each, String(port)], { execArgv: [] }),
        'message',
      ),
    ),
  );
  process.send?.([await way.serveClients((bytes, answer) => group.add([answer, bytes])), ...readAt.map(([at]) => at)]);
}

async function follow(): Promise<void> {
  const disk = new BareDisk(path);
  const readers = new Set<Socket>();
  const group = new Group<Buffer>((batches, done) => {
    disk.write(batches, () => {
      for (const reader of readers) reader.write(Buffer.concat(batches));
      acknowledge(Buffer.alloc(batches.length));
      done();
    });
  });
  const acknowledge = await way.dial(Number(id), Number(leaderPort), (batch) => group.add(batch));
  const forReaders = createServer({ noDelay: true }, (reader) => {
    readers.add(reader);
    reader.on('error', () => {}).on('close', () => readers.delete(reader));
    reader.resume().write('\n');
  });
  process.send?.(await portOf(forReaders));
}

process.on('disconnect', () => process.exit(0));
await (id === undefined ? lead() : follow());
