/** A job queue: jobs go to a few streams, and a consumer group of worker processes writes a result for each. */
import { connect } from '../../../client/node.ts';
import type { Violation } from '../../history/history.ts';
import { call } from '../../support/httpCall.ts';
import type { Target } from '../../support/loadClient.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import { pause, until, untilTrue } from '../../support/waiting.ts';
import type { SharedClientState } from '../clients.ts';
import { usualMs } from '../libraryUser.ts';
import { readAt, recorded, urlsOf } from './calls.ts';
import { judgeJobs, longestStall, redeliveries, waitMsMax } from './checks.ts';
import {
  type DeadLetter,
  group,
  groupSettings,
  type Job,
  type JobHistory,
  type JobResult,
  type Sent,
} from './records.ts';
import { WorkerPool } from './workerPool.ts';

/** There are fewer submitters than workers' loops, so that the workers keep up on a busy machine. */
const submitters = 3;
const streamsPerSubmitter = 3;
const poisonChance = 0.01;
/** Submitters pause this many times longer than plain clients. */
const thinkTimeFactor = 4;

export interface JobCounts {
  readonly jobs: number;
  readonly results: number;
  readonly deadLetters: number;
  readonly redeliveries: number;
  readonly workerKills: number;
  readonly workerPauses: number;
  readonly longestStallMs: number;
}

export class JobQueue {
  /** Set by the final checks. */
  counts: JobCounts | undefined;
  readonly #crowd: SharedClientState;
  readonly #random: SeededRandom;
  readonly #pool: WorkerPool;
  readonly #sent: Sent[] = [];
  #isSubmitting = true;

  constructor(workers: number, crowd: SharedClientState, random: SeededRandom) {
    this.#crowd = crowd;
    this.#random = random;
    this.#pool = new WorkerPool(workers, crowd, random.fork('workers'));
  }

  async run(): Promise<void> {
    try {
      await Promise.all([
        this.#pool.torment().finally(() => {
          this.#isSubmitting = false;
        }),
        ...Array.from({ length: submitters }, (_, number) => this.#submit(number)),
      ]);
      const [target] = this.#crowd.targets as [Target];
      // If the lag stays, the final checks report it.
      await untilTrue('the lag to reach 0', async () => (await lagAt(target)) === 0, waitMsMax).catch(() => {});
    } finally {
      await this.#pool.stop();
    }
  }

  /** Checks what one node serves after the run. */
  async judgeAt(target: Target): Promise<Violation[]> {
    const { deliveries, kills, pauses } = this.#pool;
    const history: JobHistory = { sent: this.#sent, deliveries, kills, pauses };
    const jobs = await readAt<Job>(target, 'jobs/*');
    const results = await readAt<JobResult>(target, 'results/*');
    const letters = await readAt<DeadLetter>(target, 'dead/*');
    const lag = await until(`the lag at node ${target.id}`, () => lagAt(target));
    this.counts = {
      jobs: jobs.length,
      results: results.length,
      deadLetters: letters.length,
      redeliveries: redeliveries(history),
      workerKills: kills,
      workerPauses: pauses,
      longestStallMs: Math.round(longestStall(history).ms),
    };
    return judgeJobs(history, { jobs, results, letters, lag });
  }

  async #submit(number: number): Promise<void> {
    const { targets, recorder, thinkMs } = this.#crowd;
    const random = this.#random.fork(`submitter ${number}`);
    const log = connect(urlsOf(random.shuffle(targets)));
    for (let count = 0; this.#isSubmitting; count++) {
      const id = `job ${number}-${count}`;
      // One early job is always poison, so that even the shortest run has a dead letter.
      const isPoison = random.chance(poisonChance) || (number === 0 && count === 1);
      // A rare job takes longer than the lease, which the worker then has to renew.
      const workMs = random.chance(0.003) ? 1.25 * groupSettings.leaseMs : 5 + random.int(25);
      const job: Job = { id, workMs: isPoison ? 0 : workMs, isPoison };
      const stream = log.stream<Job>(`jobs/${number}-${random.int(streamsPerSubmitter)}`);
      this.#sent.push(
        await recorded(recorder, { kind: 'job', id, timeoutMs: usualMs }, (options) => stream.append([job], options)),
      );
      await pause(random.between(0, 2 * thinkTimeFactor * thinkMs));
    }
    await log.close();
  }
}

/** Returns undefined if the node cannot say. */
async function lagAt({ port }: Target): Promise<number | undefined> {
  const answer = await call(port, `/v1/groups/${group}`, { withinMs: usualMs }).catch(() => undefined);
  return answer?.status === 200 ? (answer.json.lag as number) : undefined;
}
