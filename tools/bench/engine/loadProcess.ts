/**
 * The load generator. It runs in its own process, so that the benchmark's timers and file I/O do not delay it. It takes commands
 * from load.ts, and exits with its parent.
 */

import { systemOf } from '../systems/registry.ts';
import { Engine, type LoadStats } from './engine.ts';
import { Histogram, type Percentiles } from './histogram.ts';
import type { DeliveryJob, LoadCommand, LoadReply } from './loadMessages.ts';

/** A meaningful result needs this many messages. */
const least = 100;
/** The first messages on a new connection are not counted. */
const skipped = 10;

let engine: Engine | undefined;

const wayOf = (system: string, name: string) => {
  const way = systemOf(system).ways.find((each) => each.name === name);
  if (!way) throw new Error(`${system} has no write path called ${name}`);
  return way;
};
const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Measures the time from sending each message at one node to its arrival at a reader on another. */
async function deliver(system: string, way: string, job: DeliveryJob): Promise<Percentiles> {
  const latency = new Histogram();
  const sentAt = new Map<number, number>();
  let arrived: () => void = () => undefined;
  const tail = await systemOf(system).tail?.(job.readAt, (n) => {
    const at = sentAt.get(n);
    if (at === undefined) return;
    sentAt.delete(n);
    latency.add(performance.now() - at);
    arrived();
  });
  if (!tail) throw new Error(`${system} does not support live reads`);
  let broken: string | undefined;
  const shape = { bytes: job.bytes, batch: 1, numbered: true };
  const client = await new Promise<ReturnType<ReturnType<typeof wayOf>['connect']>>((resolve) => {
    const made = wayOf(system, way).connect(job.writeAt, shape, {
      ready: () => setImmediate(() => resolve(made)),
      done: () => undefined,
      refused: (_, why) => {
        broken = why;
      },
      closed: (why) => {
        broken = why;
      },
    });
  });
  const beganAt = performance.now();
  const until = beganAt + job.ms;
  const isLast = (n: number): boolean => performance.now() >= until && n >= skipped + least;
  for (let n = 0; !isLast(n); n++) {
    if (n === skipped) latency.clear();
    const here = new Promise<void>((resolve) => {
      arrived = resolve;
    });
    sentAt.set(n, performance.now());
    client.send(n);
    if (job.rate) {
      const earlyMs = beganAt + ((n + 1) * 1000) / job.rate - performance.now();
      if (earlyMs > 0) await pause(earlyMs);
    } else await Promise.race([here, pause(5_000)]);
    if (broken !== undefined) throw new Error(`the write failed: ${broken}`);
    if (!job.rate && sentAt.size > 0) throw new Error('a message did not arrive within 5 s');
    if (job.pauseMs > 0) await pause(job.pauseMs);
  }
  for (let waitedMs = 0; sentAt.size > 0 && waitedMs < 5_000; waitedMs += 5) await pause(5);
  if (sentAt.size > 0) throw new Error(`${sentAt.size} messages did not arrive within 5 s`);
  client.close();
  tail.close();
  return latency.percentiles();
}

async function obey(order: LoadCommand): Promise<LoadReply> {
  switch (order.type) {
    case 'load':
      engine = new Engine(wayOf(order.system, order.way), order.job);
      await engine.start();
      return { type: 'ok' };
    case 'mark':
      engine?.mark();
      return { type: 'ok' };
    case 'stop':
      engine?.stop();
      return { type: 'ok' };
    case 'look':
      return { type: 'seen', seen: seen() };
    case 'finish':
      await engine?.finished;
      return { type: 'seen', seen: seen() };
    case 'deliver':
      return { type: 'delivered', latencyMs: await deliver(order.system, order.way, order.job) };
    case 'read': {
      const beganAt = performance.now();
      const messages = (await systemOf(order.system).readAll?.(order.at)) ?? 0;
      return { type: 'read', messages, ms: performance.now() - beganAt };
    }
  }
}
function seen(): LoadStats {
  if (!engine) throw new Error('no load is running');
  return engine.look();
}

process.on('disconnect', () => process.exit(0));
process.on('message', (order: LoadCommand) => {
  obey(order)
    .catch((error: Error): LoadReply => ({ type: 'failed', words: error.message }))
    .then((told) => process.send?.(told));
});
