/** Corner cases of the library's connection and workers, on simulated links and in virtual time. */

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { assign, createMachine, fromPromise } from 'xstate';
import { firstTryMs, handshakeWaitMs } from '../../../client/common/limits.ts';
import type { Consumer, Log, WorkerOptions } from '../../../client/types.ts';
import { workflows } from '../../../client/xstate.ts';
import { newestFormat } from '../../../protocol/formats/logFormats.ts';
import { all } from '../../client/outcomes.ts';
import { heavy, sampled } from '../../support/seeds.ts';
import { refusingProxy } from './aimedFaults.ts';
import type { AppProcess } from './machine.ts';
import { noLimits } from './queues/queues.ts';
import { runLibrary } from './run.ts';
import { play, type Scenario } from './scenario.ts';

const Scenarios = sampled(suite('the library in virtual time'), 5);

const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i);
const never = new Promise<never>(() => {});
const isDone = (log: Log<string>, group: string) => async (): Promise<boolean> =>
  (await log.listGroups()).some((each) => each.group === group && each.lag === 0);
const lettersOf = async (log: Log<string>, group: string): Promise<unknown[]> =>
  (await all(log.group(group).deadLetters())).map(({ value }) => value);

heavy(Scenarios)('a seed replays exactly', async () => {
  const adjust = {
    faultyMs: 3000,
    faultEveryMs: 700,
    hasReplicas: true,
    hasWorkflows: true,
    hasLimits: true,
    hasQueue: false,
    hasShop: false,
    hasGeneratedWorkflows: true,
    arrivals: ['trickle'],
  } as const;
  const run = (seed: number) =>
    runLibrary({
      seed,
      faults: ['kill', 'nodeKill', 'silence', 'operator'],
      adjust: (plan) => ({ ...plan, ...adjust }),
    });
  const [first, other, again] = [await run(1), await run(2), await run(1)];
  assert.equal([first.broken, again], [[], first]);
  assert.is.not(other.hash, first.hash);
});

Scenarios('a queue keeps its promises with workAll and maxWaitMs', async () => {
  const queue = { hasWideSkew: false, isSlow: false, longJobs: 0, holdingJobs: 0, batching: { max: 5, waitMs: 30 } };
  const others = { hasReplicas: false, hasWorkflows: false, hasGeneratedWorkflows: false, hasLimits: false };
  const own = { hasQueue: true, hasMaxWaits: true, hasOldLibrary: false, format: newestFormat, faultyMs: 6000, queue };
  const { broken, counts } = await runLibrary({
    seed: 1,
    faults: ['deploy'],
    adjust: (plan) => ({ ...plan, ...others, ...own, hasJointWrites: false }),
  });
  assert.equal(
    [broken, counts.queueSharedBatches > 0, counts.queueDelaysShortened > 0, counts.queueTurnsKept > 0],
    [[], true, true, true],
  );
});

Scenarios(
  'a queue agrees with its model beside the library of the last release, sends batches, and that run replays',
  async () => {
    const quick = { hasWideSkew: false, isSlow: false, longJobs: 0, holdingJobs: 0, hasPauses: false };
    const queue = { ...quick, ...noLimits, concurrency: 10, keepFinished: {} };
    const mixed = {
      hasQueue: true,
      hasOldLibrary: true,
      hasBursts: true,
      workers: 3,
      faultyMs: 2500,
      faultEveryMs: 500,
    } as const;
    const run = () =>
      runLibrary({ seed: 4, faults: [], adjust: (plan) => ({ ...plan, ...mixed, hasJointWrites: false, queue }) });
    const first = await run();
    const { queueRuns, queueOldRuns, queueListed, addBatches, completionBatches } = first.counts;
    assert.equal(first.broken, []);
    assert.ok(queueOldRuns > 0 && queueOldRuns < queueRuns, 'only one of the libraries has run jobs');
    assert.ok(queueListed > 0, 'no job was listed');
    assert.ok(addBatches > 0, 'no jobs were added in a batch');
    assert.ok(completionBatches > 0, 'no jobs were completed in a batch');
    assert.equal(await run(), first);
  },
);

Scenarios('a worker that has just finished its last job stops within a few round trips', () =>
  play(async ({ own, journal }) => {
    const mails = own.log.queue('mails');
    const worker = mails.work(() => 'sent');
    await (await mails.add('ann')).result();
    const stoppedAt = journal.now;
    await worker.stop();
    assert.ok(journal.now - stoppedAt < 200, `it took ${journal.now - stoppedAt} ms of virtual time`);
  }),
);

Scenarios('a worker without a socket that stops while its claim is being granted gives the lease back at once', () =>
  play(async ({ own, start, until, journal }) => {
    let worker: Consumer;
    let stopMs: number | undefined;
    const { host } = start(({ log }) => (worker = log.consume('g', { streams: 'a', leaseMs: 2000 }, () => {})), {
      socketRefusal: 'forbids',
      latencyMs: 50,
    });
    await own.host.sleep(3000);
    await own.log.stream('a').append([1]);
    host.soon(async () => {
      const stoppedAt = journal.now;
      await worker.stop();
      stopMs = journal.now - stoppedAt;
    });
    await until('the stop', () => stopMs !== undefined);
    await own.host.sleep(3000);
    assert.equal([journal.counts.leases, journal.counts.leasesRunOut], [1, 0]);
    assert.ok(Number(stopMs) < 500, `it took ${stopMs} ms of virtual time`);
  }),
);

Scenarios('a small append and a large claim both succeed on a slow link', () =>
  play(async ({ own, start, until, journal }) => {
    await own.log.stream('large').append(['x'.repeat(1_000_000)]);
    let runs = 0;
    let appended: unknown;
    start(
      async ({ log, host }) => {
        log.consume('large', { streams: 'large', tries: 2 }, () => void runs++);
        await host.sleep(500);
        appended = await log.stream('small').append([1]);
      },
      { bytesPerSecond: 200_000 },
    );
    await until('the job', isDone(own.log, 'large'));
    assert.equal([runs, typeof appended, journal.counts.leases], [1, 'string', 1]);
  }),
);

for (const small of [['small'], ['small', 'small']])
  Scenarios(
    `a message that cannot arrive within its lease neither dies nor holds up ${small.length} that it was claimed with`,
    () =>
      play(async ({ own, start, until }) => {
        const values = ['x'.repeat(500_000), ...small];
        await own.log.appendAll(values.map((value, i) => ({ stream: `mixed/${i}`, values: [value] })));
        const settings = { streams: 'mixed/*', concurrency: 4, tries: 1, leaseMs: 1000, backoffMs: 0 };
        start(({ log }) => log.consume('mixed', settings, () => {}), { bytesPerSecond: 200_000 });
        await until('the small ones', async () => (await own.log.listGroups())[0]?.lag === 1);
        assert.equal(await lettersOf(own.log, 'mixed'), []);
      }),
  );

Scenarios('behind a gateway that limits messages, calls go over HTTP, and the socket is tried again later', () =>
  play(async ({ own, start, until }) => {
    await own.log.stream('many').append(numbers(600).map((i) => `${i}`.padEnd(40)));
    let read = 0;
    const process = start(
      async ({ log }) => {
        read = (await all(log.stream('many').read())).length;
      },
      { maxMessageBytes: 64 * 1024 },
    );
    const { connections } = process.machine.link;
    await until('the read', () => read === 600 && connections.size === 0);
    await own.host.sleep(31_000);
    process.host.soon(() => void process.log.stream('many').append(['one more']));
    await own.host.sleep(1000);
    assert.is(connections.size, 1);
  }),
);

Scenarios('appends that are seconds apart share a socket, and close() ends it although the node is silent', () =>
  play(async ({ own }) => {
    const { log, host, machine } = own;
    const seen = new Set<unknown>();
    for (const value of numbers(4)) {
      await log.stream('rare').append([value]);
      await host.sleep(4500);
      assert.is(machine.link.connections.size, 1);
      for (const connection of machine.link.connections) seen.add(connection);
    }
    assert.is(seen.size, 1);
    machine.link.silence(true);
    void log.listGroups().catch(() => {});
    await own.close(100);
  }),
);

for (const isWaiting of [false, true])
  Scenarios(`a call avoids a socket that died half a minute ago, ${isWaiting ? 'during a wait' : 'while idle'}`, () =>
    play(async ({ own: { log, host, machine }, journal }) => {
      const job = await log.queue('unattended').add(1);
      if (isWaiting) job.result().catch(() => {});
      await host.sleep(1000);
      for (const connection of machine.link.connections) connection.forget();
      await host.sleep(30_000);
      const beganAt = journal.now;
      await log.stream('later').append([1]);
      assert.ok(journal.now - beganAt < firstTryMs, 'the first attempt timed out');
    }),
  );

Scenarios('behind a gateway that ignores sockets, only the first node costs the wait for a handshake', () =>
  play(async ({ start, until, journal }) => {
    const waits: number[] = [];
    const main = async ({ log, host, machine }: AppProcess): Promise<void> => {
      for (const killed of [undefined, 1, 2, 3]) {
        if (killed) machine.world.nodes.cluster.kill(killed);
        const beganAt = journal.now;
        await log.stream('gated').append([0]);
        waits.push(journal.now - beganAt);
        if (killed) machine.world.nodes.cluster.start(killed);
        await host.sleep(5000);
      }
    };
    start(main, { socketRefusal: 'ignores' });
    await until('all appends', () => waits.length === 4);
    assert.equal(
      waits.map((ms) => ms >= handshakeWaitMs),
      [true, false, false, false],
    );
  }),
);

Scenarios('behind proxies that refuse batches, jobs are added and completed although a node is down', () =>
  play(async ({ own, start, until }) => {
    own.machine.world.nodes.cluster.kill(1);
    let done = 0;
    start(async ({ log }) => {
      const queue = log.queue('proxied');
      await queue.add(0);
      await Promise.all(numbers(9).map((n) => queue.add(n)));
      queue.work(() => {}, { onDone: () => void done++ });
    }, refusingProxy);
    await until('all jobs', () => done === 10);
  }),
);

Scenarios('`close()` ends a `result()` that waits for work in its own process, and leaves no timer behind', () =>
  play(async ({ own }) => {
    const mails = own.log.queue('mails');
    let isQuick = true;
    const run = async ({ signal }: { signal: AbortSignal }): Promise<void> => {
      if (!isQuick) await new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
    };
    const machine = createMachine({
      initial: 'running',
      states: { running: { invoke: { src: fromPromise(run), onDone: 'done' } }, done: { type: 'final' } },
    });
    const orders = workflows(own.log, 'orders', machine, { version: 'v1' });
    mails.work(run);
    orders.work();
    // A worker takes its own process's work only once it has seen that such work is quick.
    for (const n of numbers(20)) {
      await (await mails.add(n)).result();
      await orders.start(`quick-${n}`).then(() => orders.result(`quick-${n}`));
    }
    isQuick = false;
    const [job] = await Promise.all([mails.add('ann'), orders.start('1')]);
    const codes: string[] = [];
    for (const result of [job.result(), orders.result('1')]) result.catch(({ code }) => codes.push(code));
    await own.close(10);
    assert.equal(codes, ['CLOSED', 'CLOSED']);
  }),
);

Scenarios('a job that `close()` abandons leaves no timer behind', () =>
  play(async ({ own, until }) => {
    const queue = own.log.queue('endless');
    let hasBegun = false;
    queue.work(({ signal }) => {
      hasBegun = !signal.aborted;
      return new Promise(() => {});
    });
    await queue.add(0);
    await until('the job', () => hasBegun);
    await own.close(100);
  }),
);

const fill = async (log: Log<string>, prefix: string, count: number): Promise<void> => {
  for (let from = 0; from < count; from += 100)
    await log.appendAll(numbers(100).map((i) => ({ stream: `${prefix}/${from + i}`, values: [from + i] })));
};

Scenarios('within a second, a backlog makes way for another stream, and a pause takes effect', () =>
  play(async ({ own: { log, host }, journal, until }) => {
    await log.stream('tenants/busy').append(numbers(300));
    const beganAt = new Map<string, number>();
    log.consume('tenants', { streams: 'tenants/*' }, ({ stream }) => {
      beganAt.set(stream, journal.now);
      return host.sleep(150);
    });
    await host.sleep(200);
    await log.stream('tenants/quiet').append([0]);
    const addedAt = journal.now;
    await until('the quiet tenant', () => beganAt.has('tenants/quiet'));
    await host.sleep(200);
    await log.group('tenants').pause();
    const pausedAt = journal.now;
    await host.sleep(5000);
    assert.ok(beganAt.get('tenants/quiet')! - addedAt < 1000);
    assert.ok(Math.abs(beganAt.get('tenants/busy')! - pausedAt) < 1000);
  }),
);

Scenarios('a handler counts against a rate even if its results are dropped with those before it', () =>
  play(async ({ own: { log, host } }) => {
    const max = 64; // A lease then has two messages.
    await log.stream('paced').append(numbers(100));
    let starts = 0;
    log.consume('paced', { streams: 'paced', backoffMs: 0, limit: { rate: { max, perMs: 60_000 } } }, () =>
      ++starts === 1 ? [{ stream: 'paced', values: [0], expected: '-1' }] : [],
    );
    await host.sleep(5000);
    assert.is(starts, max);
  }),
);

Scenarios('jobs that were claimed ahead of a slow one keep their place', () =>
  play(async ({ own: { log, host }, until, journal }) => {
    await fill(log, 'line', 300);
    const order: number[] = [];
    log.consume<number>('line', { streams: 'line/*' }, ({ value }) => host.sleep(order.push(value) === 50 ? 2000 : 0));
    await until('all jobs', isDone(log, 'line'));
    // The responses to claims that are in flight together may overtake each other.
    const displaced = order.filter((value, place) => Math.abs(value - place) > 10);
    assert.equal([order.length, displaced, journal.counts.leases > 300], [300, [], true]);
  }),
);

Scenarios('a crash costs the jobs that were claimed ahead no try', () =>
  play(async ({ own: { log }, start, until, journal }) => {
    await fill(log, 'crowd', 200);
    const settings = { streams: 'crowd/*', leaseMs: 1000, backoffMs: 0 };
    const first = start((process) =>
      process.log.consume<number>('crowd', settings, ({ value }) => (value === 100 ? process.kill() : undefined)),
    );
    await until('the crash', () => !first.isAlive);
    const failures = new Set<number>();
    log.consume('crowd', settings, (job) => void failures.add(job.failures));
    await until('all jobs', isDone(log, 'crowd'));
    assert.equal([[...failures], journal.counts.leasesRunOut > 10], [[0], true]);
  }),
);

Scenarios('a healthy job survives two different jobs that each crash its worker once', () =>
  play(async ({ own: { log }, start, until }) => {
    const crashed = new Set<string>();
    let healthyRuns = 0;
    const main = (process: AppProcess): unknown =>
      process.log.consume<string>(
        'mixed',
        { streams: 'mixed/*', tries: 2, concurrency: 4, leaseMs: 1000, backoffMs: 0 },
        async ({ value }) => {
          if (value === 'healthy') healthyRuns++;
          // The second crash comes when the healthy job is back.
          await process.host.sleep(value === 'first' ? 200 : 2000);
          if (value === 'healthy' || crashed.has(value)) return;
          crashed.add(value);
          process.kill();
          start(
            value === 'first'
              ? (next) =>
                  next.log
                    .stream('mixed/second')
                    .append(['second'])
                    .then(() => main(next))
              : main,
          );
        },
      );
    await log.appendAll(['healthy', 'first'].map((value) => ({ stream: `mixed/${value}`, values: [value] })));
    start(main);
    await until('both crashes', () => crashed.size === 2);
    await until('all jobs', isDone(log, 'mixed'));
    assert.equal([healthyRuns, await lettersOf(log, 'mixed')], [3, []]);
  }),
);

Scenarios('a worker goes on claiming while a suspect runs in its share', () =>
  play(async ({ own: { log }, start, until }) => {
    const runs: string[] = [];
    const main = (process: AppProcess): unknown =>
      process.log.consume<string>('mixed', { streams: 'mixed/*', concurrency: 4, leaseMs: 1000 }, async ({ value }) => {
        if (runs.push(value) > 2) await never;
        process.kill();
        start(main);
      });
    await log.stream('mixed/suspect').append(['suspect']);
    start(main);
    await until('the third run', () => runs.length === 3);
    await log.stream('mixed/other').append(['other']);
    await until('the other job', () => runs.includes('other'));
    assert.equal(runs, ['suspect', 'suspect', 'suspect', 'other']);
  }),
);

Scenarios('a suspect runs while no other worker of its process does, so only the culprit dies', () =>
  play(async ({ own, start, until }) => {
    await own.log.appendAll([
      { stream: 'mail/1', values: ['healthy'] },
      { stream: 'images/1', values: ['deadly'] },
    ]);
    let crashes = 0;
    const main = (process: AppProcess): void => {
      const settings = { tries: 1, leaseMs: 1000, backoffMs: 0 };
      process.log.consume('mail', { ...settings, streams: 'mail/*' }, () => process.host.sleep(2000));
      process.log.consume('images', { ...settings, streams: 'images/*' }, async () => {
        await process.host.sleep(500);
        crashes++;
        process.kill();
        start(main);
        return never;
      });
    };
    start(main);
    for (const group of ['mail', 'images']) await until(group, isDone(own.log, group));
    assert.equal([await lettersOf(own.log, 'mail'), await lettersOf(own.log, 'images'), crashes], [[], ['deadly'], 5]);
  }),
);

/** Crashes four workers, so that the next message runs alone. */
async function makeSuspect(
  { start, until }: Pick<Scenario, 'start' | 'until'>,
  group: string,
  settings: WorkerOptions,
): Promise<void> {
  for (let crashes = 0; crashes < 4; crashes++) {
    const worker = start((process) => process.log.consume(group, settings, () => process.kill()));
    await until('a crash', () => !worker.isAlive);
  }
}

Scenarios('a suspect that is still running when close() stops waiting is given back, and does not die', () =>
  play(async ({ own, start, until }) => {
    await own.log.stream('long').append([1]);
    const settings = { streams: 'long', tries: 1, leaseMs: 1000, backoffMs: 0 };
    await makeSuspect({ start, until }, 'long', settings);
    let signal: AbortSignal | undefined;
    start((process) =>
      process.log.consume('long', settings, (job) => {
        signal = job.signal;
        process.host.soon(() => void process.close(400));
        return never;
      }),
    );
    await own.host.sleep(3000);
    own.log.consume('long', settings, () => {});
    await until('the job', isDone(own.log, 'long'));
    assert.equal([signal?.reason.code, await lettersOf(own.log, 'long')], ['ABORTED', []]);
  }),
);

Scenarios('a suspect that ignores its timeout holds no other job back once it is dead', () =>
  play(async ({ own, start, until, journal }) => {
    const queue = own.log.queue('stuck');
    const suspect = await queue.add('suspect');
    const settings = { tries: 1, backoffMs: 0 };
    for (let crashes = 0; crashes < 4; crashes++) {
      const worker = start((process) =>
        process.log.queue('stuck').work(() => process.kill(), { ...settings, leaseMs: 1000 }),
      );
      await until('a crash', () => !worker.isAlive);
    }
    await until('the last lease to run out', async () => (await suspect.status()).state === 'waiting');
    const long = { ...settings, leaseMs: 30_000, handlerMs: 1000 };
    start(({ log }) => log.queue('stuck').work(({ value }) => (value === 'suspect' ? never : value), long));
    await until('the death', async () => (await suspect.status()).state === 'dead');
    const diedAt = journal.now;
    await (await queue.add('healthy')).result();
    assert.ok(journal.now - diedAt < 2500, `the healthy job took ${journal.now - diedAt} ms of virtual time`);
  }),
);

Scenarios('a suspect that waits for another worker of its process is not kept waiting for ever', () =>
  play(async ({ own, start, until }) => {
    await own.log.stream('questions').append([1]);
    const settings = { streams: 'questions', tries: 1, leaseMs: 1000, backoffMs: 0 };
    await makeSuspect({ start, until }, 'asking', settings);
    start(({ log }) => {
      const { promise: answered, resolve: answer } = Promise.withResolvers<void>();
      log.consume('answering', { streams: 'asked' }, () => answer());
      log.consume('asking', settings, () =>
        log
          .stream('asked')
          .append([1])
          .then(() => answered),
      );
    });
    await until('the answer', isDone(own.log, 'asking'));
    assert.equal(await lettersOf(own.log, 'asking'), []);
  }),
);

Scenarios('an assignment that always crashes its worker fails its instance, which can be retried', () =>
  play(async ({ own, start, until }) => {
    let crashes = 0;
    const flowOf = (log: Log<string>, crash = (): void => {}) => {
      const actions = assign(() => {
        crash();
        return {};
      });
      const states = { waiting: { after: { 10: { target: 'over', actions } } }, over: { type: 'final' as const } };
      return workflows(log, 'risky', createMachine({ initial: 'waiting', states }), { version: '1' });
    };
    const main = (process: AppProcess): unknown =>
      flowOf(process.log, () => {
        if (!process.isAlive) return;
        crashes++;
        process.kill();
        start(main);
      }).work({ leaseMs: 1000 });
    const flow = flowOf(own.log);
    start(main);
    await flow.start('1');
    await until('the failure', async () => (await own.log.listGroups()).some(({ dead }) => dead > 0));
    assert.equal([crashes, (await flow.describe('1')).error], [5, 'a step of the machine has crashed its workers']);
    await flow.retry('1');
    await flow.result('1');
  }),
);

Scenarios.run();
