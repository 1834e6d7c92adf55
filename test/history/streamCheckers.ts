/**
 * The history checkers for named streams. They continue the numbers of checkers.ts.
 *
 * Every response names a Lamport time, so there is no need to search for a linearization. We check that this order respects real
 * time, replay it in a sequential model (streamModel.ts), and compare each response with the model's.
 */
import { violationsOf } from './checkers.ts';
import type { Violation } from './history.ts';
import type { Attempt, Expiry, StreamHistory, StreamMessage, StreamRead, StreamWrite } from './streamHistory.ts';
import { follows, type ModelStream, StreamModel } from './streamModel.ts';

export const streamInvariants = {
  H22: 'answers to stream calls, refusals included, are linearizable, and a write to several streams is whole or absent',
  H23: "a reader gets every message once and in order, or 410, but none that was truncated before it began, and a producer's messages stand once and in order",
} as const;

/** Returns the first few violations of H22 and H23, and a count of the rest. */
export function judgeStreams(history: StreamHistory): readonly Violation[] {
  const effects = effectsOf(history);
  const decisions = history.writes.flatMap((write) => decisionsOf(write, effects.get(write) ?? []));
  const replay = new Replay(history, decisions);
  return [
    ...violationsOf('H22', [
      ...history.writes.flatMap((write) => unexplainedEffects(write, effects.get(write) ?? [])),
      ...realTimeDisorder(history, decisions),
      ...replay.wrongAnswers,
    ]),
    ...violationsOf('H23', [
      ...history.reads.flatMap((read) => wrongMessages(read, replay.model, replay.found.get(read), history)),
      ...replay.wrongReads,
      ...replay.model.all.flatMap(producerDisorder),
    ]),
  ];
}

/** Clients pad their texts with dots. */
const short = (text: string): string => text.replace(/\.+$/, '');
const nameOfWrite = ({ steps }: StreamWrite): string =>
  `the write [${steps.map(({ kind, stream, texts }) => `${kind} ${stream} ${short(texts[0] ?? '')}`.trim()).join(', ')}]`;
const nameOfRead = ({ stream, after, node, asOf }: StreamRead): string =>
  `the read of ${stream} after ${after} at node ${node} as of ${asOf}`;
const shownBy = ({ outcome }: StreamRead): readonly StreamMessage[] =>
  outcome.kind === 'messages' ? outcome.shown : [];

// ---------------------------------------------------------------------------------------- when writes took effect

/** A write took effect, or was refused, at the Lamport time `at`. That cannot have been before `beganAt`. */
interface Decision {
  readonly write: StreamWrite;
  readonly at: number;
  readonly beganAt: number;
  readonly refusal?: Extract<Attempt['outcome'], { kind: 'refused' }>;
}

const acknowledgedAt = ({ attempts }: StreamWrite): number[] =>
  attempts.flatMap(({ outcome }) => (outcome.kind === 'done' ? [outcome.at] : []));

/** Returns the times at which each write took effect, according to its responses, the log and all reads. */
function effectsOf({ writes, reads }: StreamHistory): Map<StreamWrite, number[]> {
  const effects = new Map(writes.map((write) => [write, [...acknowledgedAt(write), ...(write.loggedAt ?? [])]]));
  const places = new Map<string, { readonly write: StreamWrite; readonly place: number }>();
  for (const write of writes) {
    const contents = write.steps.flatMap(({ texts }) => [null, ...texts]);
    for (const [place, text] of contents.entries()) if (text !== null) places.set(text, { write, place });
  }
  for (const { offset, text } of reads.flatMap(shownBy)) {
    const found = places.get(text);
    if (found) effects.get(found.write)?.push(offset - found.place);
  }
  return new Map([...effects].map(([write, times]) => [write, [...new Set(times)]]));
}

function decisionsOf(write: StreamWrite, effects: readonly number[]): Decision[] {
  const { attempts, key } = write;
  const firstBeganAt = Math.min(...attempts.map(({ beganAt }) => beganAt));
  const applied = effects.map((at) => {
    // With a key, an attempt may be answered with the effect of an earlier one.
    const own = key === undefined && attempts.find(({ outcome }) => outcome.kind === 'done' && outcome.at === at);
    return { write, at, beganAt: own ? own.beganAt : firstBeganAt };
  });
  const refused = attempts.flatMap(({ outcome, beganAt }) =>
    outcome.kind === 'refused' ? [{ write, at: outcome.at, beganAt, refusal: outcome }] : [],
  );
  return [...applied, ...refused];
}

/** Each effect needs an attempt that may have succeeded. A write with a key has one effect, whose result all later attempts get. */
function unexplainedEffects(write: StreamWrite, effects: readonly number[]): string[] {
  const { attempts, key } = write;
  const possible = attempts.filter(({ outcome }) => outcome.kind === 'done' || outcome.kind === 'unknown').length;
  if (effects.length > (key === undefined ? possible : Math.min(1, possible))) {
    const outcomes = attempts.map(({ outcome }) => outcome.kind).join(', ');
    return [`${nameOfWrite(write)} took effect at ${effects.join(' and ')}, but its outcomes were: ${outcomes}`];
  }
  const [at] = effects;
  if (key === undefined || at === undefined) return [];
  return attempts.flatMap(({ outcome }) =>
    outcome.kind === 'refused' && outcome.at > at
      ? [`${nameOfWrite(write)} took effect at ${at}, but a repeat of its key was refused as ${outcome.reason}`]
      : [],
  );
}

// --------------------------------------------------------------------------------------------------------- real time

/** A write comes after, and a linearizable read includes, every time that any client had received before it began. */
function realTimeDisorder({ writes, reads }: StreamHistory, decisions: readonly Decision[]): string[] {
  const told = [
    ...writes.flatMap(({ attempts }) =>
      attempts.map(({ outcome, endedAt }) => ({ endedAt, at: 'at' in outcome ? outcome.at : 0 })),
    ),
    ...reads.map((read) => ({ endedAt: read.endedAt, at: Math.max(read.asOf, shownBy(read).at(-1)?.offset ?? 0) })),
  ].sort((a, b) => a.endedAt - b.endedAt);
  const calls = [
    ...decisions.map(({ write, at, beganAt }) => ({ beganAt, covers: at - 1, name: () => nameOfWrite(write) })),
    ...reads
      .filter(({ linearizable }) => linearizable)
      .map((read) => ({ beganAt: read.beganAt, covers: read.asOf, name: () => nameOfRead(read) })),
  ].sort((a, b) => a.beganAt - b.beganAt);
  let known = 0;
  let next = 0;
  return calls.flatMap(({ beganAt, covers, name }) => {
    for (let each = told[next]; each && each.endedAt < beganAt; each = told[++next]) known = Math.max(known, each.at);
    return covers < known ? [`${name()} follows the time ${covers}, but ${known} was known before it began`] : [];
  });
}

// ------------------------------------------------------------------------------------------------------------ replay

class Replay {
  readonly model = new StreamModel();
  readonly wrongAnswers: string[] = [];
  /** The stream that had the name when each read began. */
  readonly found = new Map<StreamRead, ModelStream | undefined>();
  /** The reads that returned a message that had been truncated before they began. */
  readonly wrongReads: string[] = [];
  /** When the newest write to each stream began, in milliseconds. */
  readonly #writtenAt = new Map<ModelStream | undefined, number>();
  /** The last Lamport time that a write has taken. */
  #taken = 0;

  constructor({ reads, expiries = [] }: StreamHistory, decisions: readonly Decision[]) {
    const turns = [
      ...decisions.map((decision) => ({ at: decision.at, play: () => this.#decide(decision) })),
      ...expiries.map((expiry) => ({ at: expiry.at, play: () => this.#expire(expiry) })),
      ...reads.map((read) => ({ at: read.asOf + 0.5, play: () => this.#read(read) })),
    ];
    for (const { play } of turns.sort((a, b) => a.at - b.at)) play();
  }

  #decide({ write, at, beganAt, refusal }: Decision): void {
    const { model } = this;
    const wrong = (words: string): void => void this.wrongAnswers.push(`${nameOfWrite(write)} at ${at} ${words}`);
    if (at <= this.#taken) wrong('has the time of another write');
    const due = model.refusalOf(write.steps, refusal);
    if (refusal?.reason !== due?.reason)
      wrong(`was ${refusal?.reason ?? 'done'}, but should have been ${due?.reason ?? 'done'}`);
    else if (refusal?.tail !== undefined && refusal.tail !== due?.tail)
      wrong(`was refused with the tail ${refusal.tail}, but the tail was ${due?.tail}`);
    this.#taken = refusal ? at : write.steps.reduce((last, { texts }) => last + 1 + texts.length, at - 1);
    if (refusal) return;
    model.apply(write.steps, at);
    for (const { kind, stream } of write.steps)
      if (kind !== 'truncate') this.#writtenAt.set(model.named(stream), beganAt);
  }

  #expire({ id, at, noticedAt }: Expiry): void {
    const stream = this.model.all.find((each) => each.id === id);
    const idleMs = noticedAt - (this.#writtenAt.get(stream) ?? 0);
    if (stream?.ttlSeconds === undefined || idleMs < stream.ttlSeconds * 1000)
      this.wrongAnswers.push(`stream ${id} expired at ${at}, ${idleMs} ms after a write, before its time was up`);
    if (stream) stream.isDeleted = true;
  }

  #read(read: StreamRead): void {
    if (read.stream.endsWith('*')) return;
    const { outcome } = read;
    const stream = this.model.named(read.stream);
    this.found.set(read, stream);
    const truncated = shownBy(read).find(({ offset }) => offset <= (stream?.cut ?? 0));
    if (truncated) this.wrongReads.push(`${nameOfRead(read)} returned ${truncated.offset}, which had been truncated`);
    const due = !stream ? 'notFound' : stream.isDeleted ? 'deleted' : 'messages';
    const wrong = (words: string): void => void this.wrongAnswers.push(`${nameOfRead(read)} ${words}`);
    if ((outcome.kind === 'gone' ? 'messages' : outcome.kind) !== due) wrong(`returned ${outcome.kind}, not ${due}`);
    else if (stream && outcome.kind === 'messages') {
      if (outcome.id !== stream.id) wrong(`returned stream ${outcome.id}, not ${stream.id}`);
      else if (outcome.isUpToDate && outcome.next < stream.tail)
        wrong(`was up to date at ${outcome.next}, but the tail was ${stream.tail}`);
    }
  }
}

// --------------------------------------------------------------------------------------------- readers and producers

/** `model` is in its final state, because a live read also returns messages that were written after it began. */
function wrongMessages(
  read: StreamRead,
  model: StreamModel,
  stream: ModelStream | undefined,
  { trimmedBefore = 0 }: StreamHistory,
): string[] {
  const { outcome, after } = read;
  const wrong = (words: string): string[] => [`${nameOfRead(read)} ${words}`];
  if (outcome.kind === 'gone') {
    if (after < (stream?.cut ?? 0)) return [];
    if (stream?.keep && stream.keepChangedAt <= read.asOf)
      return wrong('was told that messages of a kept stream are gone');
    // Only a stream's own writes name their predecessors. Elsewhere, a node cannot tell whether a trimmed range was empty.
    const isInOwnPart = stream && after >= (stream.fork?.offset ?? 0);
    const wanted = isInOwnPart ? stream.messages.find(({ offset }) => offset > after)?.offset : after + 1;
    return wanted !== undefined && wanted < trimmedBefore ? [] : wrong('was told 410, but had missed nothing');
  }
  if (outcome.kind !== 'messages') return [];
  const { shown, next } = outcome;
  const all = read.stream.endsWith('*') ? messagesBelow(read.stream.slice(0, -1), model, shown) : stream?.messages;
  if (!all) return [];
  const due = all.filter(({ offset }) => offset > after && offset <= next);
  const words = (message: StreamMessage | undefined): string =>
    message ? `"${short(message.text)}" at ${message.offset}` : 'nothing';
  for (let i = 0; i < Math.max(due.length, shown.length); i++)
    if (shown[i]?.offset !== due[i]?.offset || shown[i]?.text !== due[i]?.text)
      return wrong(`returned ${words(shown[i])} instead of ${words(due[i])}`);
  const isAtEnd = stream?.isClosed && next >= stream.tail;
  return outcome.isClosed && !isAtEnd ? wrong('was told that the stream had ended, but it had not') : [];
}

/** A prefix read leaves out what forks inherit. It may leave out the messages of a stream that is deleted at some point. */
function messagesBelow(prefix: string, model: StreamModel, shown: readonly StreamMessage[]): StreamMessage[] {
  const offsets = new Set(shown.map(({ offset }) => offset));
  return model.all
    .filter(({ name }) => name.startsWith(prefix))
    .flatMap(({ id, messages, isDeleted }) =>
      messages.filter(({ offset }) => offset > id && (!isDeleted || offsets.has(offset))),
    )
    .sort((a, b) => a.offset - b.offset);
}

function producerDisorder({ name, produced }: ModelStream): string[] {
  const newest = new Map<string, (typeof produced)[number]>();
  return produced.flatMap((position) => {
    const last = newest.get(position.id);
    newest.set(position.id, position);
    if (follows(position, last)) return [];
    const before = last ? `${last.epoch}.${last.sequence}` : 'nothing';
    return [`in ${name}, write ${position.epoch}.${position.sequence} of producer ${position.id} follows ${before}`];
  });
}
