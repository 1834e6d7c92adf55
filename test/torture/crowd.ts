/** Starts and stops all clients and applications of a torture run. */
import type { SeededRandom } from '../support/seededRandom.ts';
import { Bank } from './applications/bank.ts';
import { Churn } from './applications/churn.ts';
import { JobQueue } from './applications/jobQueue.ts';
import { Client, type SharedClientState } from './clients.ts';
import { LibraryClient } from './library.ts';
import { countOf, sickMsOf, type TortureOptions } from './options.ts';
import type { Recorder } from './recorder.ts';
import { Shops } from './shops/shops.ts';
import { StreamUser } from './streamUser.ts';
import { TailClient } from './tails.ts';

export interface Crowd {
  readonly jobs: JobQueue | undefined;
  readonly bank: Bank | undefined;
  readonly churn: Churn | undefined;
  readonly shops: Shops | undefined;
  stop(): Promise<void>;
}

/** One in this many clients follows the live tail instead of making requests. */
const clientsPerTail = 5;

function shopsOf({ faults, release }: TortureOptions, shared: SharedClientState): Shops | undefined {
  const sickMs = sickMsOf(faults);
  if (sickMs === 0) return undefined;
  // A long fault gets the default lease, which outlasts the time between two crashes of a node.
  const leaseMs = Math.round(Math.min(30_000, Math.max(1_000, sickMs / 4)));
  return new Shops(shared, { leaseMs, release: release?.version });
}

export function startCrowd(
  options: TortureOptions,
  targets: SharedClientState['targets'],
  recorder: Recorder,
  seeded: SeededRandom,
): Crowd {
  const { clients, library = 0, thinkMs = 20 } = options;
  const shared: SharedClientState = { targets, recorder, thinkMs, stopping: false, tokens: [] };
  const clientOf = (number: number): { run(): Promise<void> } => {
    const random = seeded.fork(`client ${number}`);
    if (number >= clients + library) return new StreamUser(number - clients - library, shared, random);
    if (number >= clients) return new LibraryClient([number, number + library], shared, random);
    const isTail = number % clientsPerTail === clientsPerTail - 1;
    return isTail ? new TailClient(number, shared, random) : new Client(number, shared, random);
  };
  const [workers, tellers] = [countOf('workers', options), countOf('tellers', options)];
  const jobs = workers > 0 ? new JobQueue(workers, shared, seeded.fork('jobs')) : undefined;
  const bank = tellers > 0 ? new Bank(tellers, shared, seeded.fork('bank')) : undefined;
  const churn = options.churn ? new Churn(shared, seeded.fork('churn')) : undefined;
  const shops = shopsOf(options, shared);
  const users = Array.from({ length: clients + library + countOf('streams', options) }, (_, number) =>
    clientOf(number),
  );
  const running = [...users, jobs, bank, churn, shops].map(async (client, number) => {
    try {
      await client?.run();
    } catch (error) {
      recorder.complain(`client ${number} crashed: ${error instanceof Error ? error.stack : error}`);
    }
  });
  const stop = async (): Promise<void> => {
    shared.stopping = true;
    await Promise.all(running);
  };
  return { jobs, bank, churn, shops, stop };
}
