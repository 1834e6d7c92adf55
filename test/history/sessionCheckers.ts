/**
 * Checks the session guarantees that Lamport tokens provide. checkers.ts lists the H numbers.
 *
 * The guarantees apply only to calls that send a token, and cover only what the client learned up to that token: an older token
 * asks for less. What a client has learned follows from its earlier calls and from the tokens that other clients passed to it.
 */
import { type Facts, firstIdOf, type Known, Newest, named, newestOf, reachOf } from './facts.ts';
import type { Append, List, Told } from './history.ts';

type Source = Append | List | Told;

/** The highest ids that a client has read, written or been notified of, by the token that covers them. */
interface Memory {
  readonly shown: Newest<Source>;
  readonly written: Newest<Source>;
  readonly told: Newest<Source>;
}
type Part = keyof Memory;

interface BoundCall {
  readonly call: Append | List;
  readonly token: number;
  readonly knew: Readonly<Record<Part, Known<Source> | undefined>>;
}

function learn(facts: Facts, { shown, written }: Memory, call: Append | List): void {
  const { tokenAfter } = call;
  if (tokenAfter === undefined) return;
  if (call.kind === 'append') {
    const firstId = call.outcome.kind === 'done' ? firstIdOf(facts, call) : undefined;
    if (firstId !== undefined) written.learn(tokenAfter, firstId + call.texts.length - 1, call);
    return;
  }
  const newest = call.shown.at(-1);
  if (newest === undefined) return;
  // A live tail's token is issued before its messages arrive, so use the Lamport times of the messages.
  shown.learn(call.kind === 'tail' ? Math.max(tokenAfter, newest.lamport) : tokenAfter, newest.id, call);
}

/** Yields the calls that sent a token, each with what its client knew up to that token. */
function* boundCalls(facts: Facts): Generator<BoundCall> {
  const memories = new Map<number, Memory>();
  const memoryOf = (client: number): Memory => {
    const memory = memories.get(client) ?? { shown: new Newest(), written: new Newest(), told: new Newest() };
    memories.set(client, memory);
    return memory;
  };
  const recall = ({ shown, written, told }: Memory, token: number): BoundCall['knew'] => ({
    shown: shown.upTo(token),
    written: written.upTo(token),
    told: told.upTo(token),
  });
  for (const event of facts.events) {
    const memory = memoryOf(event.client);
    if (event.kind === 'told') {
      const { shown, written, told } = recall(memoryOf(event.by), event.token);
      const newest = newestOf(shown, written, told);
      if (newest) memory.told.learn(event.token, newest.id, event);
      continue;
    }
    const { token } = event;
    if (token !== undefined) yield { call: event, token, knew: recall(memory, token) };
    learn(facts, memory, event);
  }
}

const sourceOf = ({ by }: Known<Source>): string =>
  by.kind === 'told' ? `client ${by.by}, which passed it on at ${by.at.toFixed(1)} ms` : named(by);

/** Finds complete reads with a token that miss a message in this part of their client's memory. */
function forgetful(facts: Facts, part: Part): string[] {
  const wrong: string[] = [];
  for (const { call, token, knew } of boundCalls(facts)) {
    const known = knew[part];
    if (call.kind !== 'read' || !call.complete || known === undefined) continue;
    const reach = reachOf(call);
    if (reach < known.id)
      wrong.push(
        `${named(call)} with token ${token} ends at ${reach}; its client knew ${known.id} from ${sourceOf(known)}`,
      );
  }
  return wrong;
}

/** H13: monotonic reads. */
export const nonMonotonicReads = (facts: Facts): string[] => forgetful(facts, 'shown');
/** H14: read your writes. */
export const unreadWrites = (facts: Facts): string[] => forgetful(facts, 'written');
/** H15: causal consistency between clients that pass tokens to each other. */
export const causalDisorder = (facts: Facts): string[] => forgetful(facts, 'told');

/** H16: writes follow reads. */
export function writesBeforeReads(facts: Facts): string[] {
  const wrong: string[] = [];
  const { byText, log, writerOf } = facts;
  for (const message of log) {
    const { id, text, seen } = message;
    // A second occurrence of a text does not belong to its batch.
    const batch = byText.get(text) === message ? writerOf.get(text) : undefined;
    const firstId = byText.get(batch?.texts[0] ?? '')?.id ?? id;
    if (seen < 0 || seen >= Math.min(id, firstId)) wrong.push(`message ${id} (${text}) had seen ${seen}`);
  }
  for (const { call, knew } of boundCalls(facts)) {
    if (call.kind !== 'append') continue;
    const firstId = firstIdOf(facts, call);
    const known = newestOf(knew.shown, knew.written, knew.told);
    if (firstId === undefined || known === undefined) continue;
    const seen = byText.get(call.texts[0] ?? '')?.seen ?? known.id;
    if (firstId > known.id && seen >= known.id) continue;
    wrong.push(
      `${named(call)} is message ${firstId} and had seen ${seen}; its client knew ${known.id} from ${sourceOf(known)}`,
    );
  }
  return wrong;
}

/** The newest Lamport time that a response must cover. */
function newestLamportIn(call: Append | List): number {
  if (call.kind === 'tail') return 0;
  if (call.kind === 'read') return call.shown.at(-1)?.lamport ?? 0;
  return call.outcome.kind === 'done' ? call.outcome.firstLamport + call.texts.length - 1 : 0;
}

/** The highest token that this response may carry. It is unbounded if the read point is unknown, as for a truncated read. */
function highestToken({ byId }: Facts, call: Append | List): number {
  const token = call.token ?? 0;
  if (call.kind === 'append') return Math.max(token, newestLamportIn(call));
  if (call.kind === 'tail' || !call.complete) return Number.POSITIVE_INFINITY;
  const reach = reachOf(call);
  const end = call.shown.at(-1)?.id === reach ? call.shown.at(-1) : byId.get(reach);
  return end === undefined ? Number.POSITIVE_INFINITY : Math.max(token, end.lamport);
}

/** H19: a returned token covers the token sent and the response's messages, but nothing that has not been written. */
export function dishonestTokens(facts: Facts): string[] {
  const wrong: string[] = [];
  const writtenAt = new Map(facts.log.map(({ lamport, text }) => [lamport, facts.writerOf.get(text)?.beganAt ?? 0]));
  for (const call of facts.events) {
    if (call.kind === 'told' || call.tokenAfter === undefined) continue;
    const { token = 0, tokenAfter } = call;
    const newest = newestLamportIn(call);
    const highest = highestToken(facts, call);
    let why: string | undefined;
    if (tokenAfter < token) why = `${token} was sent`;
    else if (tokenAfter < newest) why = `it has a message of Lamport time ${newest}`;
    else if (tokenAfter > highest) why = `it has nothing above ${highest}`;
    else if (tokenAfter > token && tokenAfter > newest) {
      const beganAt = writtenAt.get(tokenAfter);
      if (beganAt === undefined) why = 'no message has that Lamport time';
      else if (beganAt > call.endedAt) why = 'the message of that Lamport time was not written yet';
    }
    if (why) wrong.push(`the answer has token ${tokenAfter}, but ${why}: ${named(call)}`);
  }
  return wrong;
}

/** H20: a read with a token returns, and an append with one has seen, all messages up to that Lamport time. */
export function brokenTokens(facts: Facts): string[] {
  const wrong: string[] = [];
  const { log, byText } = facts;
  const upTo = new Newest<null>();
  for (const { lamport, id } of log) upTo.learn(lamport, id, null);
  for (const call of facts.events) {
    if (call.kind === 'told' || call.kind === 'tail' || call.token === undefined) continue;
    const asked = upTo.upTo(call.token)?.id ?? 0;
    const message = call.kind === 'append' ? byText.get(call.texts[0] ?? '') : undefined;
    if (call.kind === 'read' && call.complete && reachOf(call) < asked)
      wrong.push(`${named(call)} ends at ${reachOf(call)}; token ${call.token} requires ${asked}`);
    if (message && (message.id <= asked || message.seen < asked))
      wrong.push(
        `${named(call)} is message ${message.id} and had seen ${message.seen}; token ${call.token} requires ${asked}`,
      );
  }
  return wrong;
}
