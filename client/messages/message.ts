/** Messages in their wire format, and as the objects that the caller receives. */

import { asRecord } from '../../protocol/unknown.ts';
import { InvalidAnswer, LogError } from '../common/errors.ts';
import type { Codec, Message } from '../types.ts';
import type { WireMessage } from '../wire.ts';

export function checkedMessage(value: unknown): WireMessage {
  const { id, content, lamport_timestamp: lamport } = asRecord(value);
  if (Number.isInteger(id) && Number.isInteger(lamport) && typeof content === 'string') return value as WireMessage;
  throw new InvalidAnswer('a message');
}

export class Received<T> implements Message<T> {
  declare readonly id: number;
  declare readonly lamport: number;
  declare readonly nodeId: number;
  declare readonly seen: number;
  declare readonly text: string;
  readonly #seconds: number;
  readonly #codec: Codec<T>;
  #value: { readonly is: T } | undefined;

  constructor(raw: WireMessage, codec: Codec<T>) {
    this.id = raw.id;
    this.lamport = raw.lamport_timestamp;
    this.nodeId = raw.node_id;
    this.seen = raw.seen;
    this.text = raw.content;
    this.#seconds = raw.physical_timestamp;
    this.#codec = codec;
  }

  get value(): T {
    this.#value ??= { is: this.#codec.decode(this.text) };
    return this.#value.is;
  }
  /** A message may be written to a stream, or be a job's result. */
  toJSON(): object {
    return { ...this };
  }
  get time(): Date {
    return new Date(this.#seconds * 1000);
  }
}

/**
 * Parses lines of NDJSON or of server-sent events. Returns the messages, and a number for each position marker, which is the id
 * after which the stream continues. If any line is corrupt, it throws and returns none of them.
 */
export function parseLines(lines: string): readonly (WireMessage | number)[] {
  // Parsing all lines as one array is much faster than parsing them one by one.
  if (lines.startsWith('{')) return JSON.parse(`[${lines.trimEnd().replaceAll('\n', ',')}]`).map(checkedMessage);
  return lines.split('\n').flatMap((line) => {
    if (line.startsWith('data: ')) {
      const said = JSON.parse(line.slice(6));
      if (typeof said?.code !== 'string') return checkedMessage(said);
      throw new LogError(said.code, said.detail ? `${said.error}: ${said.detail}` : said.error, {
        hint: said.hint,
        firstId: said.first_id,
      });
    }
    // A position marker is an event without data, whose id also names the log.
    const [, id] = /^id: (\d+)@/.exec(line) ?? [];
    return id === undefined ? [] : Number(id);
  });
}
