/**
 * Writes large messages to streams of its own, and soon deletes most of them. The other clients alone would seldom fill a segment.
 * It waits for no response, and only the twin knows what has become of its writes.
 */
import { requestCodec } from '../../../database/schema/requests.ts';
import { bodyHashOf } from '../../../protocol/dedup/keys.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import type { SimulatedCluster } from '../../support/simulatedCluster.ts';
import { append, remove } from '../../support/streamWorld.ts';

const everyMs = 100;
const maxMessageBytes = 5000;
/** A leader that was held up puts all waiting writes into one batch, which must fit into one of the simulator's small segments. */
const maxBacklogBytes = 16_000;

export class GarbageWriter {
  readonly #cluster: SimulatedCluster;
  readonly #random: SeededRandom;
  #writes = 0;
  /** The size of all messages so far, and of those up to the last one that was committed. The rest may still wait at the leader. */
  #sentBytes = 0;
  #settledBytes = 0;
  /** The streams that are still to be deleted, oldest first. Those whose deletion fails stay. */
  readonly #doomed: string[] = [];

  constructor(cluster: SimulatedCluster, random: SeededRandom) {
    this.#cluster = cluster;
    this.#random = random;
  }

  writeWhile(goesOn: () => boolean, later: (ms: number, act: () => void) => unknown): void {
    later(this.#random.between(0, 2 * everyMs), () => {
      if (!goesOn()) return;
      this.#write();
      this.writeWhile(goesOn, later);
    });
  }

  #write(): void {
    const cluster = this.#cluster;
    const random = this.#random;
    const node = cluster.leader;
    if (node === null || !cluster.serves(node) || cluster.isPaused(node)) return;
    const number = ++this.#writes;
    const name = `garbage/${number}`;
    const bytes = Math.min(random.int(maxMessageBytes), maxBacklogBytes - (this.#sentBytes - this.#settledBytes));
    this.#sentBytes += bytes;
    const sentBytes = this.#sentBytes;
    const steps = [append(name, { ifMissing: { keep: false } }, `g${number}`.padEnd(bytes, '.'))];
    if (random.chance(0.3)) steps.push(append('garbage/lasting', { ifMissing: { keep: true } }, `l${number}`));
    for (const doomed of this.#doomed.splice(0, Math.max(0, this.#doomed.length - 2))) steps.push(remove(doomed));
    const contents = requestCodec.encode(steps);
    const key = { key: `${random.pick(['~1~garbage:', 'garbage '])}${number}`, bodyHash: bodyHashOf(contents) };
    const keySince = cluster.invariants.committedLog.at(-1)?.endLamport ?? 0;
    const keyed = random.chance(0.5) && { key, keySince };
    const request = { contents, timeoutMs: 1000, isStreams: true as const, ...keyed };
    const settle = ({ kind }: { readonly kind: string }): void => {
      if (kind !== 'done') return;
      this.#doomed.push(name);
      this.#settledBytes = Math.max(this.#settledBytes, sentBytes);
    };
    cluster.ask(node, 'ingress', { type: 'write.requested', request, settle });
  }
}
