/** Named streams as a single process would keep them, with every message in memory. It shares no code with the log. */
import type { AppendStep, CreateStep, ProducerPosition, Reason, StreamMessage, StreamStep } from './streamHistory.ts';

export interface ModelStream {
  readonly id: number;
  readonly name: string;
  keep: boolean;
  ttlSeconds: number | undefined;
  /** When `keep` last changed, and the offset of the last truncated message. */
  keepChangedAt: number;
  cut: number;
  readonly fork: { readonly source: ModelStream; readonly offset: number } | undefined;
  /** This includes what a fork inherits. */
  readonly messages: StreamMessage[];
  /** The positions of all writes that producers have made, in order. */
  readonly produced: ProducerPosition[];
  tail: number;
  isClosed: boolean;
  isDeleted: boolean;
}

interface Refusal {
  readonly reason: Reason;
  readonly tail: number | undefined;
}

export class StreamModel {
  /** Every stream that has ever existed. */
  readonly all: ModelStream[] = [];

  /** A deleted stream keeps its name until its last fork is gone. */
  named(name: string): ModelStream | undefined {
    const stream = this.all.findLast((each) => each.name === name);
    return stream && this.#isPresent(stream) ? stream : undefined;
  }
  #isPresent(stream: ModelStream): boolean {
    return !stream.isDeleted || this.#hasForks(stream);
  }
  #hasForks(stream: ModelStream): boolean {
    return this.all.some((each) => each.fork?.source === stream && this.#isPresent(each));
  }

  /**
   * Returns why the write must be refused now, or undefined if it must succeed. The model knows nothing of trims in progress, wall
   * times or groups, so it accepts the `given` refusal wherever those could explain it.
   */
  refusalOf(steps: readonly StreamStep[], given?: Partial<Refusal>): Refusal | undefined {
    for (const step of steps) {
      const stream = this.named(step.stream);
      const excuse =
        stream && (given?.tail ?? stream.tail) === stream.tail && this.#excuse(step, stream, given?.reason);
      const reason = this.#obstacle(step, stream) ?? (excuse === given?.reason && excuse);
      if (reason) return { reason, tail: stream?.tail };
    }
    return undefined;
  }

  #excuse(step: StreamStep, stream: ModelStream, given: Reason | undefined): Reason | undefined {
    // Only a log in format 11 refuses this, and a history does not show the format.
    if (given === 'expiryDiffers' && step.kind === 'append') {
      const expected = step.ttlSeconds ?? (step.ifMissing?.keep && !stream.keep ? undefined : stream.ttlSeconds);
      return expected === stream.ttlSeconds ? undefined : given;
    }
    if (step.kind === 'delete') return step.idleSince ? 'notIdle' : undefined;
    const hasMessages = stream.messages.some(({ offset }) => offset > stream.cut);
    return hasMessages && !stream.keep && this.#keepAfter(step, stream) ? 'partlyGone' : undefined;
  }
  #keepAfter(step: StreamStep, { keep }: ModelStream): boolean {
    if (step.kind === 'change') return step.keep;
    return keep || (step.kind === 'append' && !!step.ifMissing?.keep);
  }

  #obstacle(step: StreamStep, stream: ModelStream | undefined): Reason | undefined {
    if (stream?.isDeleted) return 'deleted';
    if (step.kind === 'create') return this.#obstacleToCreate(step, stream);
    if (!stream) return step.kind === 'append' ? obstacleToFirstAppend(step) : 'notFound';
    if (step.kind === 'truncate' && step.id !== stream.id) return 'notFound';
    const affectsForks = step.kind === 'truncate' || this.#keepAfter(step, stream) !== stream.keep;
    const reason = step.kind === 'append' ? obstacleToAppend(step, stream) : undefined;
    return reason ?? (affectsForks && (stream.fork || this.#hasForks(stream)) ? 'hasForks' : undefined);
  }

  #obstacleToCreate(step: CreateStep, stream: ModelStream | undefined): Reason | undefined {
    if (stream) return isCreatedBy(stream, step) ? 'alreadyCreated' : 'settingsDiffer';
    if (!step.fork) return undefined;
    const source = this.named(step.fork.source);
    if (!source || source.isDeleted) return source ? 'sourceDeleted' : 'sourceNotFound';
    return (step.fork.offset ?? 0) > source.tail ? 'forkBeyondTail' : undefined;
  }

  /** Applies a write without checking its conditions, so that one wrong response does not make all later ones look wrong. */
  apply(steps: readonly StreamStep[], firstAt: number): void {
    let at = firstAt;
    for (const step of steps) {
      const stream = this.named(step.stream) ?? this.#create(step, at);
      for (const [i, text] of step.texts.entries()) stream.messages.push({ offset: at + 1 + i, text });
      if (step.texts.length > 0) stream.tail = at + step.texts.length;
      if (step.kind === 'delete') stream.isDeleted = true;
      if (step.kind === 'truncate') stream.cut = Math.max(stream.cut, step.cut.offset);
      if (step.kind === 'change') stream.ttlSeconds = step.ttlSeconds;
      if (this.#keepAfter(step, stream) !== stream.keep) [stream.keep, stream.keepChangedAt] = [!stream.keep, at];
      if (step.kind === 'append' && step.close) stream.isClosed = true;
      if (step.kind === 'append' && step.producer) stream.produced.push(step.producer);
      at += 1 + step.texts.length;
    }
  }

  #create(step: StreamStep, id: number): ModelStream {
    const wanted = { ...step, ...(step.kind === 'append' && step.ifMissing) } as Partial<CreateStep>;
    const source = wanted.fork && this.named(wanted.fork.source);
    const fork = source && { source, offset: wanted.fork?.offset ?? source.tail };
    const stream: ModelStream = {
      id,
      name: step.stream,
      ...settingsOf(wanted, source),
      keepChangedAt: id,
      cut: fork ? Math.min(fork.source.cut, fork.offset) : 0,
      fork,
      messages: fork ? fork.source.messages.filter(({ offset }) => offset <= fork.offset) : [],
      produced: [],
      tail: fork?.offset ?? id,
      isClosed: false,
      isDeleted: false,
    };
    this.all.push(stream);
    return stream;
  }
}

/** A fork inherits `keep`, and also the time to live unless it is given one. */
const settingsOf = ({ keep = false, ttlSeconds }: Partial<CreateStep>, source: ModelStream | undefined) => ({
  keep: source?.keep ?? keep,
  ttlSeconds: ttlSeconds ?? source?.ttlSeconds,
});

function isCreatedBy({ fork, keep, ttlSeconds, isClosed }: ModelStream, step: CreateStep): boolean {
  const wanted = settingsOf(step, fork?.source);
  const isSameFork = step.fork?.source === fork?.source.name && (step.fork?.offset ?? fork?.offset) === fork?.offset;
  return isSameFork && wanted.keep === keep && wanted.ttlSeconds === ttlSeconds && !isClosed;
}

function obstacleToFirstAppend({ ifMissing, expected = -1, producer }: AppendStep): Reason | undefined {
  if (!ifMissing || expected !== -1) return 'notFound';
  return producer && producer.sequence > 0 ? 'sequenceGap' : undefined;
}

function obstacleToAppend({ producer, expected, close, texts }: AppendStep, stream: ModelStream): Reason | undefined {
  const last = stream.produced.findLast(({ id }) => id === producer?.id);
  if (producer && last && producer.epoch < last.epoch) return 'staleEpoch';
  if (producer && producer.epoch === last?.epoch && producer.sequence <= last.sequence) return 'alreadyAppended';
  if (stream.isClosed) return close && texts.length === 0 && !producer ? 'alreadyClosed' : 'closed';
  if (producer && !follows(producer, last))
    return last && producer.epoch > last.epoch ? 'epochNotFromZero' : 'sequenceGap';
  if (expected === undefined) return undefined;
  return (expected === -1 ? stream.messages.length === 0 : expected === stream.tail) ? undefined : 'offsetConflict';
}

/** Whether `next` is the position directly after `last`. */
export const follows = (next: ProducerPosition, last: ProducerPosition | undefined): boolean =>
  next.epoch === last?.epoch
    ? next.sequence === last.sequence + 1
    : next.sequence === 0 && next.epoch > (last?.epoch ?? -1);
