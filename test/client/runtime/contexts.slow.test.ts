/** The async context in which the library runs an application's code (R120), and makes its requests (R121). */
import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { context, trace } from '@opentelemetry/api';
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-node';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { createMachine, fromPromise } from 'xstate';
import { connect, type Log, type Options } from '../../../client/node.ts';
import { nodeRuntime } from '../../../client/runtime/nodeRuntime.ts';
import { connectIn } from '../../../client/session/full.ts';
import type { Connect } from '../../../client/session/types.ts';
import { workflows } from '../../../client/xstate.ts';
import { openLog } from '../../../server/embedded/openLog.ts';
import { pause, untilTrue } from '../../support/waiting.ts';
import { connectWith } from '../connectWith.ts';
import { queueTests } from '../queues/queues.ts';
import { aGate, numbers } from '../workers/workers.ts';

const Contexts = suite('async contexts');
const test = queueTests(Contexts);
const user = new AsyncLocalStorage<unknown>();
const outside = AsyncLocalStorage.snapshot();
const counter = { initial: 0, reduce: (sum: number, value: number) => sum + value };

/** Records in which contexts each kind of code has run. */
class Witness {
  readonly seen: Record<string, unknown[]> = {};

  /** It also changes the context, which no later code may see. */
  note(what: string): void {
    this.seen[what] = [...new Set(this.seen[what]).add(user.getStore())];
    user.enterWith(`after ${what}`);
  }
}

/** Runs requests one after another, which lets their writes take leases, and then together, which makes batches. */
async function serve(request: (i: number) => Promise<unknown>): Promise<void> {
  const serveOne = (i: number) => user.run(`request ${i}`, request, i);
  for (const i of numbers(6)) await serveOne(i);
  await Promise.all(numbers(6).map((i) => serveOne(6 + i)));
}

async function checkWorkers(log: Log<string>): Promise<void> {
  const witness = new Witness();
  const validate = (value: unknown) => {
    if (!`${user.getStore()}`.startsWith('request')) assert.is(user.getStore(), 'queue');
    return { value: value as number };
  };
  const schema = { '~standard': { version: 1, vendor: 'test', validate } } as const;
  const queue = log.queue('q', { schema });
  const inner = log.queue('inner');
  user.run('inner', () => inner.work(() => witness.note('inner')));
  user.run('queue', () =>
    queue.work(
      async ({ value }) => {
        witness.note('handler');
        await (await inner.add(value)).result();
        if (value === 3) throw new Error('no use');
      },
      {
        tries: 1,
        onDone: () => witness.note('onDone'),
        onFailed: () => witness.note('onFailed'),
        onDead: () => witness.note('onDead'),
      },
    ),
  );
  user.run('consumer', () => log.consume('c', { streams: 'events/*' }, () => witness.note('consume')));
  await serve(async (i) => {
    await log.stream('events/all').append([i, i]);
    await (await queue.add(i)).result().catch((error) => assert.is(error.code, 'JOB_DEAD'));
    assert.is(user.getStore(), `request ${i}`);
  });
  await untilTrue('all callbacks', () => Object.keys(witness.seen).length === 6);
  const own = ['queue'];
  assert.equal(witness.seen, {
    handler: own,
    onDone: own,
    onFailed: own,
    onDead: own,
    inner: ['inner'],
    consume: ['consumer'],
  });
}

/** Connects on a platform that has this `fetch` and no WebSockets. */
const connectOver = (send: typeof fetch): Connect =>
  connectIn({ ...nodeRuntime, fetch: send, openSocket: () => undefined }, () => 'test');

const ignore = (): void => {};
async function using(log: Log<string>, use: (log: Log<string>) => Promise<void>): Promise<void> {
  await use(log).finally(() => log.close({ timeoutMs: 100 }));
}

test('handlers and callbacks run in the context of their worker: in the test kit', checkWorkers);
test('… over a socket', ({ url }) =>
  using(
    user.run('first', () => connect(url, { notice: ignore })),
    checkWorkers,
  ));
test('… over fetch', ({ url }) => using(connect(url, { fetch, notice: ignore }), checkWorkers));
test('… with the portable entry point', ({ url }) => using(connectWith(() => undefined)(url), checkWorkers));

for (const shared of [false, true])
  Contexts(`… with openLog${shared ? ' on a shared folder' : ''}`, async () => {
    const dir = mkdtempSync(join(tmpdir(), 'contexts-'));
    try {
      await using(await user.run('first', () => openLog({ dir, shared })), checkWorkers);
    } finally {
      rmSync(dir, { recursive: true });
    }
  });

test("a handler's signal aborts in the context of its worker, whoever closes the client", async ({ url }) => {
  const log = connect(url, { notice: ignore });
  const witness = new Witness();
  const started = aGate();
  user.run('worker', () =>
    log.queue('q').work(async ({ signal }) => {
      signal.addEventListener('abort', () => witness.note('abort'));
      started.open();
      await once(signal, 'abort');
    }),
  );
  await log.queue('q').add(1);
  await started.opened;
  await user.run('closer', () => log.close({ timeoutMs: 0 }));
  assert.equal(witness.seen, { abort: ['worker'] });
});

test("a workflow's tasks, actions and guards run in the context of work()", async (log) => {
  const witness = new Witness();
  const guarded = new Set<unknown>();
  const task = (name: string, target: string) => ({
    invoke: {
      src: fromPromise(async () => witness.note(name)),
      onDone: { target, guard: () => !!guarded.add(user.getStore()), actions: () => witness.note('action') },
    },
  });
  const states = { a: task('first', 'b'), b: task('second', 'end'), end: { type: 'final' } } as const;
  const flow = workflows(log, 'flow', createMachine({ initial: 'a', states }), { version: 'v1' });
  user.run('worker', () => flow.work());
  await serve(async (i) => {
    await flow.start(`${i}`);
    await user.run('worker', () => flow.result(`${i}`)); // A reader may compute a step too.
  });
  assert.equal(witness.seen, { first: ['worker'], second: ['worker'], action: ['worker'] });
  assert.equal([...guarded], ['worker']);
});

test("a replica's listeners run in the context of subscribe(), whoever sends", async (log) => {
  const witness = new Witness();
  const machine = createMachine({ on: { tick: { actions: ignore } } });
  const flow = workflows(log, 'flow', machine, { version: 'v1' });
  await flow.start('a');
  const instance = await user.run('opener', () => flow.open('a'));
  const sum = await user.run('opener', () => log.state('sum', counter));
  for (const name of ['one', 'two'])
    user.run(name, () => {
      instance.subscribe(() => witness.note(`instance ${name}`));
      sum.subscribe(
        () => witness.note(`sum ${name}`),
        () => witness.note(`failed ${name}`),
      );
    });
  await serve((i) => Promise.all([sum.send(i), instance.send({ type: 'tick' })]));
  await log.stream('sum').delete();
  await user.run('last', () => sum.send(1).catch(ignore));
  await untilTrue('all listeners', () => Object.keys(witness.seen).length === 6);
  for (const [what, seen] of Object.entries(witness.seen)) assert.equal(seen, [what.split(' ')[1]], what);
});

test('notice and auth run in the context of connect()', async ({ url }) => {
  const witness = new Witness();
  let calls = 0;
  const options: Options = {
    notice: () => witness.note('notice'),
    auth: () => {
      witness.note('auth');
      return 'token';
    },
    fetch: (address, init) => (calls++ % 5 === 0 ? Promise.reject(new Error('no route')) : fetch(address, init)),
  };
  await using(
    user.run('client', () => connect(url, options)),
    (log) => serve((i) => log.stream('s').append([i])),
  );
  assert.equal(witness.seen, { notice: ['client'], auth: ['client'] });
});

test('a request that serves one call is made in its context, and one that is shared in none', async ({ url }) => {
  const seen: Record<string, unknown[]> = {};
  const recording: typeof fetch = (address, init) => {
    const line = `${init?.method} ${new URL(`${address}`).pathname}`;
    seen[line] = [...(seen[line] ?? []), user.getStore()];
    return fetch(address, init);
  };
  const urls = [url, `${url}/other`];
  await using(
    user.run('first', () => connectOver(recording)(urls)),
    async (log) => {
      const queue = log.queue('q', { keepFinished: { count: 100 } });
      const together = (call: (name: string) => Promise<unknown>) =>
        Promise.all(['a', 'b', 'c'].map((name) => user.run(name, call, name)));
      await user.run('first', () => queue.add(1, { id: 'first' }));
      await together((id) => queue.add(1, { id }));
      // Each of these waits behind the one before it.
      await together((key) => log.append('alone', { key }));
      await together(() => log.append('joined'));
      await queue.cancel({ ids: ['first', 'a', 'b', 'c'] });
      const resultOf = (id: string) => queue.job(id).result().catch(ignore);
      await user.run('first', resultOf, 'first');
      await together(resultOf);
    },
  );
  assert.equal(seen['GET /health'], [undefined]);
  assert.equal(seen['PUT /v1/queues/q'], [undefined]);
  assert.equal(seen['POST /v1/queues/q/add-many'], ['first', undefined]);
  assert.equal(seen['POST /messages'], ['a', 'b', 'c', undefined]);
  assert.equal(seen['POST /v1/queues/q/outcomes'], ['first', undefined]);
});

test("the option fetch is always called in a caller's context, which it may need", async ({ url }) => {
  const seen = new Set<unknown>();
  const recording: typeof fetch = (address, init) => {
    seen.add(user.getStore());
    return fetch(address, init);
  };
  await using(connect([url, `${url}/other`], { fetch: recording }), (log) =>
    user.run('program', async () => {
      const queue = log.queue('q');
      const jobs = await Promise.all(numbers(3).map((n) => queue.add(n)));
      await Promise.all(numbers(3).map(() => log.append('joined')));
      queue.work(ignore);
      await Promise.all(jobs.map((job) => job.result()));
    }),
  );
  assert.equal([...seen], ['program']);
});

test("no request's store outlives it, not even that of the request which has connected", async ({ url }) => {
  setFlagsFromString('--expose-gc');
  const collect: () => void = runInNewContext('gc');
  const stores: WeakRef<object>[] = [];
  const inRequest = <R>(request: () => R): R => {
    const store = { request: stores.length };
    stores.push(new WeakRef(store));
    return user.run(store, request);
  };
  // The connections of Node's own `fetch` keep the context that has opened them, so the second client hides it from them.
  const detached: typeof fetch = (address, init) => outside(fetch, address, init);
  for (const isOverHttp of [false, true])
    await using(
      inRequest(() => (isOverHttp ? connectOver(detached)([url, `${url}/other`]) : connect(url))),
      async (log) => {
        const queue = log.queue(`q${stores.length}`);
        const flow = workflows(log, 'flow', createMachine({ on: { tick: { actions: ignore } } }), { version: 'v1' });
        await inRequest(async () => void (await queue.add(0)));
        queue.work(ignore);
        const sum = await log.state('sum', counter);
        await flow.start('a');
        const instance = await flow.open('a');
        const request = async (): Promise<void> => {
          await (await queue.add(1)).result();
          await sum.send(1);
          await instance.send({ type: 'tick' });
          if (isOverHttp) await log.append('text');
        };
        await inRequest(request);
        await Promise.all(numbers(3).map(() => inRequest(request))).then(ignore);
        // A WeakRef keeps its target until the turn in which it was read has ended.
        await untilTrue(
          'the stores to be collected',
          async () => {
            await pause(0);
            collect();
            return stores.every((store) => !store.deref());
          },
          5_000,
        );
      },
    );
});

test("with OpenTelemetry, a request's span is the parent only of what it has caused", async ({ url }) => {
  const exporter = new InMemorySpanExporter();
  new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
  const tracer = trace.getTracer('test');
  const traced: typeof fetch = (address, init) => {
    const values = `${init?.body}`.match(/request \d+/g) ?? [];
    const isAdd = `${address}`.includes('/add-many?');
    tracer.startSpan(isAdd ? `add ${values}` : new URL(`${address}`).pathname).end();
    return fetch(address, init);
  };
  try {
    await using(connectOver(traced)(url), async (log) => {
      const queue = log.queue('q');
      queue.work(() => tracer.startSpan('handler').end(), { onDone: () => tracer.startSpan('onDone').end() });
      await serve((i) =>
        tracer.startActiveSpan(`request ${i}`, async (span) => {
          await (await queue.add(`request ${i}`)).result();
          span.end();
        }),
      );
    });
  } finally {
    context.disable();
  }
  const spans = exporter.getFinishedSpans();
  const names = new Map(spans.map((span) => [span.spanContext().spanId, span.name]));
  const children = spans.flatMap(({ name, parentSpanContext }) =>
    parentSpanContext && !name.endsWith('/outcomes') ? `${names.get(parentSpanContext.spanId)} > ${name}` : [],
  );
  assert.is(spans.filter(({ name }) => name === 'handler').length, 12);
  assert.equal(
    children,
    numbers(6).map((i) => `request ${i} > add request ${i}`),
  );
});

Contexts.run();
