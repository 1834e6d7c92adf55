/** `distributed-log bench`: measures a cluster's latency and throughput as seen from this machine. */

import { LogError, type Session } from '../../client/node.ts';
import { type CommandContext, clientCommand } from '../shared/clientCommand.ts';
import { ClosedLoop, type LoopClient } from '../shared/closedLoop.ts';
import { firstLocalId } from '../shared/clusterCalls.ts';
import { ExitError } from '../shared/exitError.ts';
import { askNodes } from '../shared/nodes.ts';
import { aligned } from '../shared/table.ts';

/** The duration of each measurement, except for writes, which run to a count. */
const spanMs = 1_000;
const listedMax = 100_000;
const content = 'x'.repeat(100);

interface Row {
  readonly what: string;
  readonly clients: number;
  readonly count: number;
  readonly per_second: number;
  /** How long a call took, in milliseconds. */
  readonly p50_ms: number;
  readonly p99_ms: number;
  readonly max_ms: number;
}

export const bench = clientCommand({
  word: 'bench',
  summary: 'measure round trips and reads, and optionally writes',
  usage: '[--clients N] [--write N]',
  help: `Measures latency and throughput from this machine. Takes a few seconds.

  --clients N           number of concurrent clients, each making one call at a time (default: 1)
  --write N             also append N messages of ${content.length} bytes, which stay in the log
  --json                print JSON`,
  flags: [],
  values: ['clients', 'write'],
  plan: (given) => {
    const clients = given.integer('clients', { min: 1, max: 1_000 }) ?? 1;
    const writes = given.integer('write', { min: 1, max: 10_000_000 }) ?? 0;
    return async (context) => {
      const rows = await measured(context, clients, writes);
      await context.out.say(context.isJson ? `${JSON.stringify({ rows })}\n` : tableOf(rows));
    };
  },
});

/** Resolves with the number of messages that the call read or wrote. */
type Call = (session: Session<string>) => Promise<number>;

async function measured(
  { log, target, progress, warn, signal }: CommandContext,
  clients: number,
  writes: number,
): Promise<Row[]> {
  const rows: Row[] = [];
  const measure = async (what: string, call: Call, calls?: number): Promise<void> => {
    const loop = new ClosedLoop<number>();
    const beganAt = performance.now();
    let [begun, count] = [0, 0];
    const client = (session: Session<string>): LoopClient => ({
      isDone: () => (calls === undefined ? performance.now() - beganAt > spanMs : begun >= calls),
      call: async () => {
        signal.throwIfAborted();
        begun++;
        const at = performance.now();
        const more = await call(session);
        count += more;
        loop.record(performance.now() - at);
        progress.tell(() => `${what}: ${count}`);
      },
    });
    await loop.start(Array.from({ length: clients }, () => client(log.session()))).finished();
    const seconds = (performance.now() - beganAt) / 1000;
    const times = loop.records.sort((a, b) => a - b);
    const rank = (share: number): number => Number((times[Math.ceil(share * times.length) - 1] ?? 0).toFixed(3));
    const spread = { p50_ms: rank(0.5), p99_ms: rank(0.99), max_ms: rank(1) };
    rows.push({ what, clients, count, per_second: Math.round(count / seconds), ...spread });
  };

  let lastId = 0;
  const readLast: Call = async (session) => {
    for await (const { id } of session.read({ last: 1, linearizable: true, signal })) lastId = id;
    return 1;
  };
  await readLast(log); // Fail early if there is no leader.
  for (const { url, health } of await askNodes(target)) {
    if (health === undefined) warn(`${url} does not answer\n`);
    else await measure(`round trip to ${health.node_id}`, () => roundTrip(url, target));
  }
  if (lastId > 0) {
    let firstId = await firstLocalId(target);
    lastId = Math.max(lastId, firstId);
    // A trim or a rescue leaves ids without a message. The error says where the log continues, so later calls start there.
    const skippingGaps =
      (call: Call): Call =>
      (session) =>
        call(session).catch((error: unknown) => {
          if (!(error instanceof LogError) || error.firstId === undefined) throw error;
          firstId = Math.max(firstId, error.firstId);
          lastId = Math.max(lastId, firstId);
          return 0;
        });
    const readOne: Call = async (session) => {
      const id = firstId + Math.floor(Math.random() * (lastId - firstId + 1));
      return (await session.get(id, { signal })) ? 1 : 0;
    };
    const readList: Call = async (session) => {
      let count = 0;
      for await (const _ of session.read({ last: Math.min(listedMax, lastId - firstId + 1), signal })) count++;
      return count;
    };
    await measure('read one message', skippingGaps(readOne));
    await measure('read lists', skippingGaps(readList));
  }
  await measure('read the last, linearizable', readLast);
  if (writes > 0) {
    warn(`writing ${writes} messages of ${content.length} bytes: they will stay in the log\n`);
    const write: Call = async (session) => ((await session.append(content, { signal })) ? 1 : 0);
    await measure('write', write, writes);
  }
  return rows;
}

async function roundTrip(url: string, { fetch }: CommandContext['target']): Promise<number> {
  const { health, reason } = (await askNodes({ urls: [url], ...(fetch && { fetch }) }))[0] ?? {};
  if (health === undefined) throw new ExitError('failed', `${url} failed while it was measured: ${reason}`);
  return 1;
}

const tableOf = (rows: readonly Row[]): string =>
  aligned([
    ['', 'clients', 'count', 'per second', 'median ms', 'p99 ms', 'slowest ms'],
    ...rows.map(({ what, ...results }) => [what, ...Object.values(results).map(String)]),
  ]);
