/**
 * A simulated user of finished streams (R86). It has streams of its own among those that the groups read, adds messages and timers to
 * them, and finishes them whatever the workers are doing. Workers may also finish them with an acknowledgement, as a queue does.
 */

import type { FinishLimits } from '../../../database/schema/finish.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import type { SimulatedCluster } from '../../support/simulatedCluster.ts';
import { append } from '../../support/streamWorld.ts';
import type { GroupCalls, Steps } from './calls.ts';

const folders = ['jobs/f/', 'jobs/g/'];
/** Names fall out of use, so that their streams outlive the grace while faults still happen. */
const namesInUse = 3;
const nameLifeMs = 700;

export class Finisher {
  readonly #cluster: SimulatedCluster;
  readonly #calls: GroupCalls;
  readonly #random: SeededRandom;
  #values = 0;
  #isStopping = false;

  constructor(cluster: SimulatedCluster, calls: GroupCalls, random: SeededRandom) {
    this.#cluster = cluster;
    this.#calls = calls;
    this.#random = random;
  }

  /** Each write is sent once, because the value of a timer must be unique. */
  start(): void {
    const turn = (): void => {
      if (this.#isStopping) return;
      const node: NodeId = this.#random.pick(this.#cluster.nodes);
      if (this.#cluster.serves(node)) this.#calls.write(this.#drawWrite())(node, () => undefined);
      this.start();
    };
    this.#cluster.clock.setTimeout(turn, this.#random.between(0, 200));
  }
  stop(): void {
    this.#isStopping = true;
  }

  /** What a worker adds to the acknowledgement of a lease on this stream. */
  stepsWithAck(stream: string): Steps {
    const isOwn = folders.some((folder) => stream.startsWith(folder));
    if (this.#isStopping || !isOwn || this.#random.chance(0.5)) return [];
    return [append(stream, { finish: this.#drawLimits() })];
  }

  #drawWrite(): Steps {
    const random = this.#random;
    const newest = Math.floor(this.#cluster.clock.now() / nameLifeMs);
    // Now and then it returns to an old stream, which may be just about to be cleaned up.
    const number = Math.max(0, newest - random.int(random.chance(0.1) ? 12 : namesInUse));
    const texts = Array.from({ length: random.pick([0, 1, 1, 3]) }, () => `f${++this.#values}`);
    const finishes = texts.length === 0 || random.chance(0.3);
    const timer = { name: 't', value: `"finisher ${++this.#values}"`, ms: random.pick([300, 7000]), isDelay: true };
    const fields = {
      ifMissing: { keep: random.chance(0.1) },
      ...(finishes && { finish: this.#drawLimits() }),
      ...(random.chance(0.05) && { timers: [timer] }),
    };
    return [append(`${random.pick(folders)}${number}`, fields, ...texts)];
  }
  #drawLimits(): FinishLimits {
    const random = this.#random;
    return { keepSeconds: random.pick([null, null, 0, 7]), keepStreams: random.pick([null, 0, 2, 2]) };
  }
}
