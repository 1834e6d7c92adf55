/**
 * Records what the torture clients observe: the history for the checkers, and every call for the metrics.
 *
 * - A message that is read many times is stored once. A message that differs in any way from the first copy is stored separately.
 * - Long texts are abbreviated: `name:length:` followed by dots is stored as `name:length`. Any other text is stored in full.
 */
import type { Event, ShownMessage } from '../history/history.ts';
import type { StreamRead, StreamWrite } from '../history/streamHistory.ts';
import { now } from '../support/loadClient.ts';
import type { SeededRandom } from '../support/seededRandom.ts';

export const streamWriteKinds = ['streamAppend', 'conditional', 'transaction', 'producer'] as const;
export const streamCallKinds = [...streamWriteKinds, 'streamRead', 'streamFollow'] as const;
/** A call through the library includes its retries. Of the stream calls, only `producer` does not use the library. */
export const callKinds = [
  'append',
  'batch',
  'read',
  'linearizable',
  'tail',
  'libraryWrite',
  'libraryRead',
  ...streamCallKinds,
  'job',
  'transfer',
] as const;
export type CallKind = (typeof callKinds)[number];
/** `unsent` means that the connection was refused. */
export type CallOutcome = 'acknowledged' | 'refused' | 'unknown' | 'unsent';

export interface CallRecord {
  readonly kind: CallKind;
  readonly node: number;
  readonly endedAt: number;
  readonly ms: number;
  readonly outcome: CallOutcome;
  /** Why it was not acknowledged. */
  readonly code: string;
  /** The call's deadline, if it must meet one. */
  readonly withinMs?: number;
}

/** Messages that were acknowledged without their position in the log. */
export interface AcknowledgedTexts {
  readonly by: string;
  /** In the order in which they were sent. */
  readonly texts: readonly string[];
  /** Set for a stream in which a write failed, because the API allows later frames to overtake that write. */
  readonly mayBeReordered?: boolean;
}

export const longText = (name: string, length: number): string => `${name}:${length}:`.padEnd(length, '.');
export const shortText = (name: string, length: number): string => `${name}:${length}`;

/** Draws a random message text. Most are short, some are longer than a packet, and a few exceed a socket's buffers. */
export function drawnText(random: SeededRandom, name: string): { readonly sent: string; readonly kept: string } {
  const luck = random.next();
  if (luck > 0.03) return { sent: name, kept: name };
  const length = 64 + random.int(luck < 0.002 ? 300_000 : 8_000);
  return { sent: longText(name, length), kept: shortText(name, length) };
}

export function shortened(text: string): string {
  if (text.length < 64) return text;
  const [, name = '', length = ''] = /^([^:]+):(\d+):/.exec(text) ?? [];
  return text === longText(name, Number(length)) ? shortText(name, Number(length)) : text;
}

export class Recorder {
  readonly events: Event[] = [];
  readonly streams = { writes: [] as StreamWrite[], reads: [] as StreamRead[] };
  readonly calls: CallRecord[] = [];
  /** Responses that the API does not allow. */
  readonly complaints: string[] = [];
  readonly promises: AcknowledgedTexts[] = [];
  readonly #shown = new Map<number, ShownMessage>();

  event(event: Event): void {
    this.events.push(event);
  }
  call(kind: CallKind, node: number, beganAt: number, outcome: CallOutcome, code = '', withinMs?: number): void {
    const endedAt = now();
    const deadline = withinMs !== undefined && { withinMs };
    this.calls.push({ kind, node, endedAt, ms: endedAt - beganAt, outcome, code, ...deadline });
  }
  complain(words: string): void {
    if (this.complaints.length < 1_000) this.complaints.push(words);
  }

  /** Records one message in a node's JSON format. */
  message(json: unknown): ShownMessage {
    const { id, content, lamport_timestamp: lamport, node_id: origin, seen } = json as Record<string, unknown>;
    const numbers = [id, lamport, origin, seen];
    if (typeof content !== 'string' || !numbers.every((number) => Number.isSafeInteger(number))) {
      this.complain(`malformed message: ${JSON.stringify(json).slice(0, 200)}`);
    }
    const text = shortened(String(content));
    const known = this.#shown.get(id as number);
    if (known?.text === text && known.lamport === lamport && known.origin === origin && known.seen === seen)
      return known;
    const message = { id, text, lamport, origin, seen } as ShownMessage;
    if (known === undefined) this.#shown.set(message.id, message);
    return message;
  }
  ndjson(body: Buffer): ShownMessage[] {
    return body
      .toString('utf8')
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => this.message(JSON.parse(line)));
  }
}
