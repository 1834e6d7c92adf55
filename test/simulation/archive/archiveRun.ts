/** The archive's part of a random run: faults of the bucket, an operator, readers of old history, restores, and the checks after healing. */

import { ArchiveError } from '../../../actors/archive/tasks.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import { formatOfBases } from '../../../protocol/formats/logFormats.ts';
import type { Change } from '../../../protocol/membership/changes.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import type { SimulatedCluster } from '../../support/simulatedCluster.ts';
import type { StreamCalls, Surroundings } from '../streams/calls.ts';
import { ArchiveAudit } from './audit.ts';
import { checkBucketSize } from './bucketSize.ts';
import { type ArchivePlan, bucketFaults } from './plan.ts';
import { HistoryReaders } from './readers.ts';
import { Restores } from './restores.ts';

export const noArchiveCounts = {
  timelines: 0,
  chunks: 0,
  deltas: 0,
  expiredChunks: 0,
  parts: 0,
  usedBases: 0,
  bucketFaults: 0,
  downloads: 0,
  historyReads: 0,
  readsUnavailable: 0,
  restores: 0,
};
export type ArchiveCounts = typeof noArchiveCounts;

const readEveryMs = 40;
const orderEveryMs = 1500;
const restoreEveryMs = 8000;
/** A segment must hold the largest batch of any run. */
const segmentBytes = 512 * 1024;
const retentionSeconds = 10;
/** An uploader waits up to 30 s after a failure. */
const catchUpMsMax = 60_000;

export class ArchiveRun {
  readonly audit: ArchiveAudit;
  readonly #cluster: SimulatedCluster;
  readonly #note: Surroundings['note'];
  readonly #random: SeededRandom;
  readonly #plan: ArchivePlan;
  readonly #readers: HistoryReaders;
  readonly #restores: Restores;
  readonly #counts = { ...noArchiveCounts };
  #isHealed = false;

  constructor(surroundings: Surroundings, random: SeededRandom, plan: ArchivePlan, streams: StreamCalls | undefined) {
    this.#cluster = surroundings.cluster;
    this.#note = surroundings.note;
    this.#random = random;
    this.#plan = plan;
    this.audit = new ArchiveAudit(this.#cluster);
    this.#readers = new HistoryReaders(surroundings, random.fork('readers'), streams);
    this.#restores = new Restores(this.#cluster, this.audit, random.fork('restores'));
    if (plan.rollsOut) for (const id of this.#cluster.nodes) this.#cluster.withoutArchive.add(id);
  }

  get counts(): ArchiveCounts {
    return {
      ...this.#counts,
      ...this.audit.counts,
      ...this.#readers.counts,
      downloads: this.#cluster.bucket.calls.get,
      restores: this.#restores.count,
    };
  }

  /** `rotten` are the nodes that may fail to read their own disk. */
  start(rotten: ReadonlySet<NodeId>): void {
    const { faults, faultEveryMs, rollsOut } = this.#plan;
    this.#repeat(readEveryMs, (node) => rotten.has(node) || this.#readers.read(node));
    this.#repeat(orderEveryMs, (node) => this.#operate(node));
    // A restore may fail while the bucket does, or if the running cluster expires what it needs.
    this.#repeat(restoreEveryMs, () => this.#restore(({ kind }) => kind === 'unavailable' || this.#plan.expires));
    if (faults.length > 0) this.#repeat(faultEveryMs, () => this.#breakBucket());
    if (rollsOut) this.#repeat(orderEveryMs, (node) => this.#restart(node, this.#random.chance(0.8)));
  }
  #repeat(everyMs: number, act: (node: NodeId) => void): void {
    const cluster = this.#cluster;
    const turn = (): void => {
      if (this.#isHealed) return;
      const node = this.#random.pick(cluster.nodes);
      if (cluster.serves(node)) act(node);
      this.#repeat(everyMs, act);
    };
    cluster.clock.setTimeout(turn, this.#random.between(0, 2 * everyMs));
  }

  #breakBucket(): void {
    const { bucket, clock } = this.#cluster;
    const random = this.#random;
    const name = random.pick(this.#plan.faults);
    const before = bucket.faults[name];
    if (before) return;
    Object.assign(bucket.faults, { [name]: random.pick<number | boolean>(bucketFaults[name]) });
    clock.setTimeout(
      () => Object.assign(bucket.faults, { [name]: before }),
      random.between(50, random.pick([1500, 6000])),
    );
    this.#counts.bucketFaults++;
    this.#note(this.#cluster.leader ?? 1, `the bucket's fault ${name} is ${bucket.faults[name]}`);
  }

  #operate(node: NodeId): void {
    if (this.#plan.expires)
      this.#order(node, { archive: { seconds: this.#random.chance(0.9) ? retentionSeconds : 0 } });
  }
  #order(node: NodeId, change: Change): void {
    const order = { revision: null, change };
    this.#cluster.ask(node, 'council', { type: 'order.given', order, settle: () => undefined });
  }

  /** Restores a random timeline to a random point. Returns a function that tells whether that has ended. */
  #restore(isExcused: (error: ArchiveError) => boolean): () => boolean {
    const random = this.#random;
    const timelines = [...this.audit.timelines.values()].filter(({ chunks }) => chunks.size > 0);
    if (timelines.length === 0) return () => true;
    const timeline = random.pick(timelines);
    const beforeId = random.chance(0.3) ? null : random.pick([...timeline.log.values()]).nextId + random.int(2);
    let hasEnded = false;
    this.#restores.run({ timeline, beforeId, nodeId: 1, segmentBytes }, (outcome) => {
      hasEnded = true;
      if (outcome instanceof ArchiveError && !isExcused(outcome))
        this.#cluster.invariants.report('I35', `a restore of ${timeline.name} fails: ${outcome.message}`);
    });
    return () => hasEnded;
  }

  /** The run starts a killed node again. */
  #restart(node: NodeId, hasUrl: boolean): void {
    const { withoutArchive } = this.#cluster;
    if (hasUrl !== withoutArchive.has(node)) return;
    withoutArchive[hasUrl ? 'delete' : 'add'](node);
    this.#note(node, `restarts ${hasUrl ? 'with' : 'without'} ARCHIVE_URL`);
    this.#cluster.kill(node);
  }

  heal(): void {
    this.#isHealed = true;
    this.#cluster.bucket.heal();
    for (const node of [...this.#cluster.withoutArchive]) this.#restart(node, true);
  }

  /** Waits until the bucket has all that is committed now, and returns whether it has. Admin requests may be queued until then. */
  catchUp(): boolean {
    const cluster = this.#cluster;
    const { invariants } = cluster;
    const commit = invariants.committedLog.at(-1)?.endIndex ?? 0;
    const hasCaughtUp = (): boolean => {
      const { leader } = cluster;
      if (leader === null) return false;
      return cluster.node(leader).facade.status().archive?.error === null && (this.audit.current?.end ?? 0) >= commit;
    };
    for (let ms = 0; ms < catchUpMsMax && !hasCaughtUp(); ms += 100) cluster.run(100);
    return hasCaughtUp();
  }

  /** The checks at the end of the liveness phase. It also stops the archive's start, because the final logs are read next. */
  finish(): void {
    const cluster = this.#cluster;
    const { invariants, leader } = cluster;
    if (leader === null) return;
    const status = (): string => JSON.stringify(cluster.isUp(leader) && cluster.node(leader).facade.status().archive);
    invariants.check(
      this.catchUp(),
      'I33',
      () => `after healing, the archive ends at ${this.audit.current?.end}: ${status()}`,
    );
    const timeline = this.audit.current;
    const { archive, horizon = 0, format = 0 } = timeline?.configuration ?? {};
    if (timeline && archive?.seconds && horizon > 0 && format >= formatOfBases)
      checkBucketSize(cluster, timeline, archive.seconds);
    if (this.#plan.expires && cluster.serves(leader)) this.#order(leader, { archive: { seconds: 0 } });
    cluster.run(2000);
    const hasEnded = this.#restore(() => false);
    invariants.check(cluster.runUntil(hasEnded, catchUpMsMax), 'I35', () => 'a restore does not end');
  }
}
