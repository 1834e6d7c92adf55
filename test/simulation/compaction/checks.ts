/** What must hold of compaction once a healthy cluster has no more clients (I43, I46). */

import type { Pipeline } from '../../../actors/replication/pipeline.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import { frameBytes } from '../../../protocol/formats/record.ts';
import type { SimulatedCluster } from '../../support/simulatedCluster.ts';
import { batchesIn } from '../../support/twin/compactionAudit.ts';

const maxRestlessRounds = 12;
/** What a compacted batch needs for a message or a key, besides its text. */
const overheadBytes = 100;
/** What a compacted batch needs for its header and its frame. */
const emptyBatchBytes = 200;

const sumOf = <T>(list: readonly T[], numberOf: (each: T) => number): number =>
  list.reduce((sum, each) => sum + numberOf(each), 0);

const coreOf = (cluster: SimulatedCluster, node: NodeId): Pipeline['core'] =>
  cluster.node(node).root.system.get('pipeline').getSnapshot().context.core;

/** Runs until no node rewrites a file and the leader writes no checkpoint for `restMs`. */
export function checkRest(cluster: SimulatedCluster, restMs = 8000): void {
  const { invariants, compaction } = cluster;
  const activity = (): string =>
    `${compaction.counts.rewrites} rewrites and a checkpoint at ${invariants.configurations.at(-1)?.tableFrom}`;
  for (let round = 1, before = activity(); ; round++, before = activity()) {
    cluster.run(restMs);
    if (activity() === before || invariants.broken.length > 0) return;
    if (round === maxRestlessRounds)
      return invariants.report('I46', `the idle log does not come to rest: ${before}, and then ${activity()}`);
  }
}

export function checkKeys(cluster: SimulatedCluster, node: NodeId): void {
  const { keys, log, applier } = coreOf(cluster, node);
  if (applier.hasAllStreams) cluster.compaction.checkKeys(node, keys, log.commit);
}

/** The size of the batches in a node's files. */
export function storedBytesAt(cluster: SimulatedCluster, node: NodeId): number {
  const disk = cluster.disk(node);
  const names = disk.names.filter((name) => /^segment-\d{10}$/.test(name));
  return sumOf(
    names.flatMap((name) => batchesIn(name, disk.content(name))),
    ({ bytes }) => frameBytes(bytes.length),
  );
}

/** A generous estimate of what the log must keep from this index on: other batches, live messages, copies, replies and keys. */
function liveBytesFrom({ twin }: SimulatedCluster, baseIndex: number, compactedBatchBytes: number): number {
  const { commit, streams } = twin;
  // With the smallest size that the simulator draws, every original becomes a compacted batch of its own.
  const ownBatchBytes = compactedBatchBytes < emptyBatchBytes ? emptyBatchBytes : 0;
  return sumOf(twin.originalsIn({ baseIndex, endIndex: commit }), ({ batch, messages, attachments }) => {
    if (batch.type !== 'streams') return frameBytes(batch.bytes.length) + emptyBatchBytes;
    // A deleted stream with forks keeps all its messages.
    const live = messages.filter(({ stream, offset }) => offset > stream.cutAt(commit) && stream.isHeldAt(commit));
    const needed = attachments.filter(({ head, at }) => head.kind === 'reply' || streams.needsPart(at, commit));
    const contents = [...live.map(({ value }) => value), ...needed.flatMap((each) => each.messages)];
    const keyBytes = batch.keys().length * overheadBytes;
    return sumOf(contents, ({ length }) => length + overheadBytes) + keyBytes + ownBatchBytes;
  });
}

/** At rest, the files hold at most twice the live data, besides a few checkpoints and the garbage that is too little to care about. */
export function checkGarbage(cluster: SimulatedCluster, node: NodeId): void {
  const { log, applier, configuration } = coreOf(cluster, node);
  if (configuration.archive || configuration.horizonHold) return;
  const { quietGarbageBytes, fileOverheadBytes, compactedBatchBytes } = applier.streamSizes;
  const checkpoints = cluster.twin.originalsIn({
    baseIndex: configuration.horizon || configuration.tableFrom,
    endIndex: log.commit,
  });
  const checkpointBytes = sumOf(checkpoints, ({ batch, messages }) =>
    messages.length > 0 ? 0 : frameBytes(batch.bytes.length),
  );
  const live = liveBytesFrom(cluster, log.beginning.index + 1, compactedBatchBytes);
  const files = cluster.disk(node).names.length;
  const allowed = 2 * (live + checkpointBytes + quietGarbageBytes) + files * fileOverheadBytes + cluster.segmentBytes;
  const stored = storedBytesAt(cluster, node);
  cluster.invariants.check(
    stored <= allowed,
    'I46',
    () => `at rest, node ${node} stores ${stored} bytes for ${live} live ones, where ${allowed} would be enough`,
  );
}
