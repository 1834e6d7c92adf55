/** A simulated cluster that compacts every few kilobytes, and the steps that directed scenarios take in it. */

import type { Appended, RequestError } from '../../../actors/facade.ts';
import { requestCodec, type StreamRequest } from '../../../database/schema/requests.ts';
import type { Step } from '../../../database/schema/steps.ts';
import { defaultTiming } from '../../../protocol/election/timing.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import { Scenario } from '../../support/scenario.ts';
import type { ClusterOptions } from '../../support/simulatedCluster.ts';
import { rowsOf } from '../../support/streamRows.ts';
import { append, remove } from '../../support/streamWorld.ts';
import { runSteps } from '../library/scheduler.ts';
import { checkGarbage, checkKeys, checkRest } from './checks.ts';
import { TwinReader } from './twinReader.ts';

const streamSizes = {
  checkpointGapBytes: 16 * 1024,
  quietGarbageBytes: 8 * 1024,
  quietMs: 500,
  compactedBatchBytes: 2000,
  fileOverheadBytes: 512,
  followerPatienceMs: 100,
};
/** No leadership is transferred, unless a story asks for it. */
const timing = { ...defaultTiming, stableMs: 600_000 };

/** Plays a script in a new cluster, lets that come to rest, and returns the violations. */
export async function tell(
  options: ClusterOptions,
  script: (story: CompactionStory) => void | Promise<void>,
): Promise<readonly string[]> {
  const story = new CompactionStory(options);
  try {
    story.cluster.start();
    story.cluster.settleLeader();
    story.run(200);
    await script(story);
    return await story.end();
  } catch (error) {
    // After a violation, the script may be unable to go on.
    const failures = story.cluster.failures.map(({ node, reason }) => `node ${node} failed: ${reason}`);
    return [...story.cluster.violations, ...failures, `the story breaks off: ${(error as Error).stack}`];
  }
}

export class CompactionStory extends Scenario {
  readonly reader: TwinReader;
  #writes = 0;

  constructor(options: ClusterOptions) {
    super({
      segmentBytes: 16 * 1024,
      tailBytes: 4096,
      timing,
      ...options,
      streamSizes: { ...streamSizes, ...options.streamSizes },
    });
    this.reader = new TwinReader(this.cluster, this.cluster.random.fork('twin'));
  }

  get leader(): NodeId {
    return this.cluster.settleLeader() ?? 1;
  }
  get followers(): NodeId[] {
    const { leader } = this;
    return this.cluster.voters.filter((id) => id !== leader);
  }
  get rewrites(): number {
    return this.cluster.compaction.counts.rewrites;
  }
  expect(holds: boolean, words: string): void {
    if (!holds) this.cluster.violations.push(`story: ${words}`);
  }

  /** Sends a write with a key of its own to the leader. */
  send(step: Step<StreamRequest>, settle: (outcome: Appended | RequestError) => void): void {
    const key = { key: `write-${++this.#writes}`, bodyHash: Buffer.alloc(16) };
    const request = {
      contents: requestCodec.encode([step]),
      key,
      timeoutMs: 3000,
      isStreams: true as const,
    };
    this.cluster.ask(this.cluster.leader ?? 1, 'ingress', { type: 'write.requested', request, settle });
  }
  /** Makes these writes one after another. Each must succeed. */
  apply(...steps: readonly Step<StreamRequest>[]): void {
    for (const step of steps) {
      const outcomes: (Appended | RequestError)[] = [];
      this.cluster.settleLeader();
      this.send(step, (outcome) => outcomes.push(outcome));
      this.waitFor(() => outcomes.length > 0, 10_000, 'a write is not answered');
      const [outcome] = outcomes;
      if (outcome?.kind !== 'done' || outcome.steps?.[0]?.head.kind === 'refused')
        throw new Error(this.withLogLines(`a write fails: ${JSON.stringify(outcome)}`));
    }
  }
  /** Appends one message of this size, and creates the stream if it is missing. */
  add(stream: string, bytes = 100): void {
    this.apply(append(stream, { ifMissing: { keep: false } }, `${stream} ${this.#writes}`.padEnd(bytes, '.')));
  }
  /** Writes this many streams of 3 KB, and deletes each at once. */
  churn(count: number): void {
    for (let i = 0; i < count; i++) {
      this.add('garbage', 3000);
      this.apply(remove('garbage'));
      this.run(20);
    }
  }
  churnUntil(holds: () => boolean, failure: string): void {
    for (let i = 0; !holds(); i++) {
      if (i === 200) throw new Error(this.withLogLines(failure));
      this.churn(1);
    }
  }
  /** Runs until all that can be compacted is. */
  rest(): void {
    checkRest(this.cluster, 4000);
  }

  /** Runs the cluster until this work of the reader is done. */
  async during(work: Promise<unknown>): Promise<void> {
    const errors: unknown[] = [];
    let isOver = false;
    void work.catch((error) => errors.push(error)).then(() => (isOver = true));
    await runSteps(
      this.cluster.clock,
      () => isOver || errors.length > 0,
      (error) => errors.push(error),
      this.reader.host,
    );
    if (errors.length > 0) throw errors[0];
  }

  /** The node must serve exactly the streams of the twin. */
  checkNames(node: NodeId): void {
    const { twin, invariants } = this.cluster;
    const view = this.cluster.node(node).facade.streams.view();
    if (view.kind !== 'view') return invariants.report('I19', `node ${node} serves no streams: ${view.detail}`);
    const names = rowsOf(view.table).flatMap(({ name, isDeleted }) => (isDeleted ? [] : name));
    const due = [...twin.streams.all.values()].flatMap((each) => (each.existsAt(view.commitIndex) ? each.name : []));
    invariants.check(
      `${names.sort()}` === `${due.sort()}`,
      'I26',
      () => `node ${node} has the streams ${names}, not ${due}`,
    );
  }

  async end(): Promise<readonly string[]> {
    const { cluster } = this;
    this.healAll();
    cluster.settleLeader();
    this.rest();
    for (const node of cluster.voters) {
      this.checkNames(node);
      checkKeys(cluster, node);
      checkGarbage(cluster, node);
    }
    this.reader.backupPauseMs = 0;
    await this.during(this.reader.readEveryKind(cluster.voters));
    return this.verdict();
  }
}
