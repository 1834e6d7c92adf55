/**
 * Tells the programs that run workers when deleted data is filling the disk, because nobody may be looking at `status` or the dashboard.
 * The text is sent with the responses to claims, in the header `Log-Warning`.
 *
 * It has no timer. A claim gets what was last found, and starts the next look if that is due.
 */
import type { NodeFacade } from '../../actors/facade.ts';
import type { LogLines } from '../../actors/ports.ts';
import { deletedAdviceAt } from '../../diagnosis/cluster/space/facts.ts';
import { warningOfDeleted } from '../../diagnosis/cluster/space/words.ts';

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
    // A worker that starts right after the limit was set must not be advised to set it.
    const { keep } = this.#node.cluster();
    if (keep.bytes + keep.seconds > 0) this.#text = undefined;
    return this.#text;
  }

  #look(): void {
    this.#lookedAt = performance.now();
    const { commitIndex } = this.#node.status();
    if (commitIndex === this.#commitIndex) return;
    this.#commitIndex = commitIndex;
    deletedAdviceAt(this.#node)
      .then((deleted) => {
        this.#text = deleted ? warningOfDeleted(deleted, this.#isEmbedded) : undefined;
      })
      .catch((error) => this.#log.write('error', 'http_bug', `cannot estimate the deleted data: ${error}`));
  }
}
