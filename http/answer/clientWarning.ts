/**
 * Tells the programs that run workers when compaction is off and deleted data is filling the disk, because nobody may be looking at
 * `status` or the dashboard. The text is sent with the responses to claims, in the header `Log-Warning`.
 *
 * It has no timer. A claim gets what was last found, and starts the next look if that is due.
 */
import type { NodeFacade } from '../../actors/facade.ts';
import type { LogLines } from '../../actors/ports.ts';
import { compactionViewOf, isTurnedOff } from '../../diagnosis/cluster/space/compaction.ts';
import { deletedWarningAt } from '../../diagnosis/cluster/space/facts.ts';

const lookEveryMs = 60_000;

export class ClientWarning {
  readonly #node: NodeFacade;
  readonly #log: LogLines;
  readonly #isEmbedded: boolean;
  #text: string | undefined;
  #lookedAt = Number.NEGATIVE_INFINITY;
  #commitIndex = 0;

  constructor(node: NodeFacade, log: LogLines, isEmbedded: boolean) {
    this.#node = node;
    this.#log = log;
    this.#isEmbedded = isEmbedded;
  }

  get text(): string | undefined {
    if (performance.now() >= this.#lookedAt + lookEveryMs) this.#look();
    if (this.#text === undefined) return undefined;
    // A worker that starts right after the advice was followed must not get it again.
    const cluster = this.#node.cluster();
    const hold = compactionViewOf(this.#node.status())?.held_back;
    if (cluster.keep.bytes + cluster.keep.seconds > 0 || !isTurnedOff(hold)) this.#text = undefined;
    return this.#text;
  }

  #look(): void {
    this.#lookedAt = performance.now();
    const { commitIndex } = this.#node.status();
    if (commitIndex === this.#commitIndex) return;
    this.#commitIndex = commitIndex;
    deletedWarningAt(this.#node, this.#isEmbedded)
      .then((text) => {
        this.#text = text;
      })
      .catch((error) => this.#log.write('error', 'http_bug', `cannot estimate the deleted data: ${error}`));
  }
}
