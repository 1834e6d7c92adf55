/**
 * The oracle of compaction: every stream that has ever existed, with all its messages, and when each ceased to be readable.
 *
 * It works from what a reader is promised, and shares nothing with the stream table or with the nodes' judgement of what is live.
 * Every question names a commit index, so that a node is judged by what it could know.
 */
import type { StreamChunk } from '../../../database/schema/chunks.ts';
import type { GroupId } from '../../../database/schema/groupRows.ts';
import { noStream } from '../../../database/schema/letters.ts';
import type { Operation } from '../../../database/schema/operations.ts';
import type { CopyPart, StreamId } from '../../../database/schema/rows.ts';
import type { Step } from '../../../database/schema/steps.ts';
import type { Index, Lamport } from '../../../protocol/epoch.ts';

export interface TwinMessage {
  readonly stream: StreamLife;
  readonly offset: Lamport;
  readonly value: Buffer;
  readonly time: number;
  /** The write that appended it, and the end of that write's batch. */
  readonly chunk: StreamChunk;
  readonly index: Index;
}

export class StreamLife {
  readonly id: StreamId;
  readonly name: string;
  readonly createdAt: Index;
  deletedAt: Index = Number.POSITIVE_INFINITY;
  isKept = false;
  readonly messages: TwinMessage[] = [];
  source: { readonly stream: StreamLife; readonly upTo: Lamport } | undefined;
  readonly forks: StreamLife[] = [];
  readonly cuts: { readonly index: Index; readonly offset: Lamport }[] = [];
  /** Each copy replaces the one before. A stream that is no longer kept has one without parts. */
  readonly copies: { readonly index: Index; readonly parts: readonly CopyPart[] }[] = [];
  /** In a stream of dead letters, the index at which each was discarded or its replay ended, by offset. */
  readonly finishedLetters = new Map<Lamport, Index>();

  constructor(id: StreamId, name: string, createdAt: Index) {
    this.id = id;
    this.name = name;
    this.createdAt = createdAt;
  }

  existsAt(commit: Index): boolean {
    return this.createdAt <= commit && commit < this.deletedAt;
  }
  /** The offset of its last truncated message. */
  cutAt(commit: Index): Lamport {
    return this.cuts.findLast(({ index }) => index <= commit)?.offset ?? 0;
  }
  /** Whether a read of this stream, or of any fork of it, can reach this offset. */
  isReadable(offset: Lamport, commit: Index): boolean {
    if (offset <= this.cutAt(commit)) return false;
    const inherits = (fork: StreamLife): boolean =>
      offset <= (fork.source?.upTo ?? 0) && fork.isReadable(offset, commit);
    return this.existsAt(commit) || this.forks.some(inherits);
  }
  /** Whether it or any fork of it exists. */
  isHeldAt(commit: Index): boolean {
    return this.existsAt(commit) || this.forks.some((fork) => fork.isHeldAt(commit));
  }
  /** Whether this message is a dead letter that has been copied since it was finished. Such a copy holds a stub instead (R78). */
  mayBeErased(offset: Lamport, commit: Index): boolean {
    const finishedAt = this.finishedLetters.get(offset) ?? Number.POSITIVE_INFINITY;
    const holdsIt = ({ last }: CopyPart): boolean => offset <= last;
    return this.copies.some(({ index, parts }) => finishedAt < index && index <= commit && parts.some(holdsIt));
  }
  /** Its own messages that are not truncated. */
  ownAt(commit: Index): TwinMessage[] {
    const cut = this.cutAt(commit);
    return this.messages.filter(({ index, offset }) => index <= commit && offset > cut);
  }
  /** What a read of the whole stream returns, including the messages that it inherits. */
  wholeAt(commit: Index): TwinMessage[] {
    const { source } = this;
    const after = this.cutAt(commit);
    const inherited = source?.stream.wholeAt(commit).filter(({ offset }) => offset > after && offset <= source.upTo);
    return [...(inherited ?? []), ...this.ownAt(commit)];
  }
}

export class StreamLives {
  readonly all = new Map<StreamId, StreamLife>();
  /** The stream of each part of a copy, once a `copied` has named it. */
  readonly #owners = new Map<Lamport, StreamLife>();
  /** The stream of each group's dead letters. */
  readonly #letters = new Map<GroupId, StreamLife | undefined>();

  /** Notes one operation of the batch that ends at `index`, and returns the messages that it appends. */
  note({ head, messages }: Step<Operation>, at: Lamport, index: Index): readonly TwinMessage[] {
    if (head.kind === 'append' && head.settings) {
      const created = new StreamLife(head.id, head.name, index);
      this.all.set(head.id, created);
      const { fork } = head.settings;
      const source = fork && this.all.get(fork.source);
      if (source) created.source = { stream: source, upTo: fork.upTo };
      source?.forks.push(created);
    }
    this.#noteLetters(head, index);
    const stream = 'id' in head && this.all.get(head.id);
    if (!stream) return [];
    if (head.kind === 'delete') stream.deletedAt = Math.min(stream.deletedAt, index);
    if (head.kind === 'truncate') stream.cuts.push({ index, offset: head.cut.offset });
    if ((head.kind === 'append' || head.kind === 'change') && head.settings) stream.isKept = head.settings.keep;
    if (head.kind === 'change' && !stream.isKept) stream.copies.push({ index, parts: [] });
    // A copy has no effect if its stream has ceased to be kept while it was being made.
    if (head.kind === 'copied' && stream.isKept) {
      stream.copies.push({ index, parts: head.copy.parts });
      for (const part of head.copy.parts) this.#owners.set(part.at, stream);
    }
    if (head.kind !== 'append') return [];
    const { previous, earlier, time, due } = head;
    const chunk = { at, previous, earlier, messages, time, due };
    const appended = messages.map((value, i) => ({ stream, offset: at + 1 + i, value, time, chunk, index }));
    for (const message of appended) stream.messages.push(message);
    return appended;
  }

  #noteLetters(head: Operation, index: Index): void {
    if (head.kind === 'position' && head.finished)
      this.#letters.get(head.position.group)?.finishedLetters.set(head.finished.offset, index);
    if (head.kind !== 'letters') return;
    const stream = this.all.get(head.stream);
    this.#letters.set(head.group, stream);
    for (const { offset, waitsIn } of head.taken) if (waitsIn === noStream) stream?.finishedLetters.set(offset, index);
  }

  /** Whether a reader needs this part of a copy at this commit, or once a copy that was still being made then is complete. */
  needsPart(at: Lamport, commit: Index): boolean {
    const stream = this.#owners.get(at);
    if (!stream) return false;
    return stream.copies.some(({ index, parts }, i) => {
      const from = Math.max(index, commit);
      const part = parts.find((each) => each.at === at);
      const isInForce = from < (stream.copies[i + 1]?.index ?? Number.POSITIVE_INFINITY);
      return part !== undefined && isInForce && stream.isReadable(part.last, from);
    });
  }
}
