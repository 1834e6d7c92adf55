/**
 * Counts the messages that this node has committed since the last view, and keeps a sample of them.
 *
 * The sample holds at most `maxShownMessages`. Messages that violate causal order take precedence over all others.
 */

import type { Lamport } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { type MessageView, maxShownBytes, maxShownMessages, type NodeView } from '../observation.ts';
import { HashSample } from './thinned.ts';

export class MessageSample {
  #count = 0;
  #sample = new HashSample<MessageView>(maxShownMessages);
  #violations: MessageView[] = [];
  /** The Lamport time of the newest committed entry, whether or not it is a message. */
  #lamport: Lamport = 0;

  /** Starts a new sample. `lamport` is the time of the last entry committed so far. */
  begin(lamport: Lamport): void {
    this.take();
    this.#lamport = lamport;
  }

  add(batches: readonly Batch[]): void {
    for (const batch of batches) {
      const isWrong = batch.baseLamport <= this.#lamport;
      if (batch.messageCount > 0 && (isWrong || this.#wantsOf(batch))) this.#look(batch);
      this.#count += batch.messageCount;
      this.#lamport = Math.max(this.#lamport, batch.endLamport);
    }
  }

  /** Checks the ids first, because that is much cheaper than decoding the batch. */
  #wantsOf({ firstId, nextId }: Batch): boolean {
    for (let id = firstId; id < nextId; id++) if (this.#sample.wants(id)) return true;
    return false;
  }

  #look(batch: Batch): void {
    for (const { write, firstId, firstLamport } of batch.writes()) {
      for (const [i, content] of write.contents.entries()) {
        const id = firstId + i;
        const lamport = firstLamport + i;
        const violation = lamport <= this.#lamport;
        if (!violation && !this.#sample.wants(id)) continue;
        const message: MessageView = {
          id,
          lamport,
          origin: write.tag.origin,
          seen: write.seen,
          physicalSeconds: write.physicalSeconds,
          content: beginning(content, maxShownBytes),
          bytes: content.length,
          violation,
        };
        if (!violation) this.#sample.add(id, message);
        else if (this.#violations.length < maxShownMessages) this.#violations.push(message);
      }
    }
  }

  take(): NodeView['messages'] {
    const others = this.#sample.take();
    const capacity = maxShownMessages - this.#violations.length;
    const shown = [...this.#violations, ...others.slice(Math.max(0, others.length - capacity))];
    const messages = { count: this.#count, shown: shown.sort((a, b) => a.id - b.id) };
    this.#count = 0;
    this.#violations = [];
    return messages;
  }
}

/** Truncates UTF-8 text to `maxBytes` without splitting a character. */
export function beginning(text: Buffer, maxBytes: number): string {
  let end = Math.min(text.length, maxBytes);
  if (end < text.length) while (end > 0 && ((text[end] as number) & 0xc0) === 0x80) end--;
  return text.toString('utf8', 0, end);
}
