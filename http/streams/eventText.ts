/** Decodes a text stream for server-sent events. Streams are bytes, so a character or a CRLF may be split over several appends. */
import { StringDecoder } from 'node:string_decoder';

/** How many earlier bytes can belong to the same character as the next one. */
export const maxCarriedBytes = 3;

/** Whether these bytes may complete something that an earlier append began. */
export const mayContinue = ([first = 0]: Buffer): boolean => first === 0x0a || (first & 0xc0) === 0x80;

export class EventText {
  readonly #decoder = new StringDecoder('utf8');
  #endsInCr = false;

  /** Holds an incomplete character back until its last byte arrives, or the stream ends. */
  next(bytes: Buffer, isLast = false): string {
    const text = isLast ? this.#decoder.end(bytes) : this.#decoder.write(bytes);
    const repeatsBreak = this.#endsInCr && text.startsWith('\n');
    if (text !== '') this.#endsInCr = text.endsWith('\r');
    return repeatsBreak ? text.slice(1) : text;
  }
}
