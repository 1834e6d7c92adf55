/**
 * The contents of a stream write are a series of steps. Each step is a head, followed by its messages:
 *
 *   head: kind u8 | number of messages varint | the fields of that kind
 *
 * On its way to the leader, a write has requests as its heads (requests.ts). In the log, it has operations (operations.ts).
 * Every content takes one Lamport time, so the messages of a head at time t have the offsets t + 1, t + 2 and so on.
 */
import { ByteReader, ByteWriter } from '../../protocol/formats/bytes.ts';

export interface Step<Head> {
  readonly head: Head;
  readonly messages: readonly Buffer[];
}

type Kinded = { readonly kind: string };
export type HeadCodecs<Head extends Kinded> = {
  readonly [K in Head['kind']]: HeadCodec<Extract<Head, { readonly kind: K }>>;
};
interface HeadCodec<Head> {
  readonly code: number;
  readonly hasMessages?: true;
  write(out: ByteWriter, head: Head): void;
  read(from: ByteReader): Head;
  /** Checks the contents after a head that says what they must be. */
  fits?(head: Head, messages: readonly Buffer[]): boolean;
}

export class StepCodec<Head extends Kinded> {
  readonly #byKind: Readonly<Record<string, HeadCodec<Head>>>;
  readonly #byCode: ReadonlyMap<number, HeadCodec<Head>>;

  constructor(codecs: HeadCodecs<Head>) {
    this.#byKind = codecs;
    this.#byCode = new Map(Object.values(this.#byKind).map((codec) => [codec.code, codec]));
  }

  readonly #writeHead = (out: ByteWriter, { head, messages }: Step<Head>): void => {
    const codec = this.#byKind[head.kind] as HeadCodec<Head>;
    codec.write(out.u8(codec.code).varint(messages.length), head);
  };

  encode(steps: readonly Step<Head>[]): Buffer[] {
    const contents: Buffer[] = [];
    for (const step of steps) {
      const out = new ByteWriter(96);
      this.#writeHead(out, step);
      contents.push(out.finish());
      for (const message of step.messages) contents.push(message);
    }
    return contents;
  }
  /** Writes the same contents as they stand in a write, each after its length. */
  write(out: ByteWriter, steps: readonly Step<Head>[]): void {
    for (const step of steps) {
      out.prefixed(this.#writeHead, step);
      for (const message of step.messages) out.bytes(message);
    }
  }

  /** Decodes one head, without checking its messages. */
  decodeHead(content: Buffer): Head | 'malformed' {
    const from = new ByteReader(content);
    const codec = this.#byCode.get(from.u8());
    from.varint();
    const head = codec?.read(from);
    return head && from.done ? head : 'malformed';
  }

  decode(contents: readonly Buffer[]): Step<Head>[] | 'malformed' {
    const steps: Step<Head>[] = [];
    for (let at = 0; at < contents.length;) {
      const from = new ByteReader(contents[at++] as Buffer);
      const codec = this.#byCode.get(from.u8());
      const count = from.varint();
      if (!codec || count > (codec.hasMessages ? contents.length - at : 0)) return 'malformed';
      const head = codec.read(from);
      const messages = contents.slice(at, at + count);
      if (!from.done || codec.fits?.(head, messages) === false) return 'malformed';
      steps.push({ head, messages });
      at += count;
    }
    return steps;
  }
}

/** The number of messages that follow an encoded head. */
export const messageCountIn = (head: Buffer): number => new ByteReader(head, 1).varint();

/** Splits contents that each follow their length. They are views of `bytes`. Returns none if those are malformed. */
export function contentsIn(bytes: Buffer): Buffer[] {
  const from = new ByteReader(bytes);
  const contents: Buffer[] = [];
  while (from.left > 0) contents.push(from.bytes());
  return from.ok ? contents : [];
}

export const bytesOf = (messages: readonly Buffer[]): number => messages.reduce((sum, { length }) => sum + length, 0);
