/**
 * Plain frames: a short message that has come in one piece is taken out of that piece here. The library would make a write to a
 * stream and three views for it, which is a fifth or more of all that such a message costs a leader.
 *
 * F1. Only a final, masked text or binary frame below 64 KiB is taken (RFC 6455 §5.2), and only while the library holds no part of
 *     a message. All else goes to the library, in its order: nothing is refused here.
 *     Such a frame in several pieces is only unmasked here, which the library does byte by byte.
 * F2. Who takes the messages gets the same either way. The WebSocket tells only of those that the library has read.
 */
import type { Writable } from 'node:stream';
import type { WebSocket } from 'ws';
import { ownCopyOf } from './quickReads.ts';

/** What the library knows of a message that has not come whole; it does not tell. */
interface Receiver extends Writable {
  readonly _state: number;
  readonly _fragmented: number;
  readonly _bufferedBytes: number;
  readonly _messageLength: number;
  readonly _maxPayload: number;
}
const receiverOf = (webSocket: WebSocket): Receiver =>
  (webSocket as unknown as { readonly _receiver: Receiver })._receiver;

/** Bytes of a message under way; undefined between messages. */
export function bytesUnderWay(webSocket: WebSocket): number | undefined {
  const { _state, _fragmented, _bufferedBytes, _messageLength } = receiverOf(webSocket);
  const isBetween = _state === 0 && _fragmented === 0 && _bufferedBytes === 0;
  return isBetween ? undefined : _messageLength + _bufferedBytes;
}

const finalText = 0x81;
const finalBinary = 0x82;
const masked = 0x80;
/** In place of a length: two more bytes have it. */
const wide = 126;
/** So many bytes pay for a view of their words. */
const wordsFrom = 64;

/** `isLast`: it is known that nothing came behind it in its piece. */
export type TakeMessage = (message: Buffer, isLast: boolean) => void;

/** For a server's WebSocket that leaves it to `take` to check UTF-8. */
export function takePlainFrames(webSocket: WebSocket, take: TakeMessage): void {
  webSocket.on('message', (message) => take(message as Buffer, false));
  const receiver = receiverOf(webSocket);
  const write = receiver.write.bind(receiver);
  const toLibrary = (part: Buffer): boolean => write(ownCopyOf(part));
  /** Of a frame that began in an earlier piece: the bytes to come, and their mask. */
  let owed = 0;
  let mask = 0;

  const takeFrom = (piece: Buffer, from: number): number => {
    for (let at = from; ; ) {
      const length = plainLengthAt(piece, at);
      if (length < 0 || length > receiver._maxPayload) return at;
      const begin = at + (piece[at + 1] === masked + wide ? 8 : 6);
      const end = begin + length;
      if (begin > piece.length) return at;
      owed = Math.max(0, end - piece.length);
      mask = unmask(piece, begin, end - owed, piece.readInt32BE(begin - 4));
      if (owed > 0) {
        piece.writeInt32BE(0, begin - 4);
        return at;
      }
      take(piece.subarray(begin, end), end === piece.length);
      at = end;
    }
  };

  receiver.write = (piece: Buffer): boolean => {
    let at = Math.min(owed, piece.length);
    owed -= at;
    mask = unmask(piece, 0, at, mask);
    const hasRoom = at === 0 || toLibrary(piece.subarray(0, at));
    if (receiver.writable && bytesUnderWay(webSocket) === undefined) at = takeFrom(piece, at);
    return at === piece.length ? hasRoom : toLibrary(piece.subarray(at));
  };
}

/** Of the message; -1 where no plain frame begins, or too little of it is there to tell. */
function plainLengthAt(piece: Buffer, at: number): number {
  if (piece.length - at < 4 || (piece[at] !== finalText && piece[at] !== finalBinary)) return -1;
  const length = (piece[at + 1] as number) - masked;
  if (length < 0 || length > wide) return -1;
  return length === wide ? piece.readUInt16BE(at + 2) : length;
}

/** In place (§5.3). Gives the mask as it stands for the next byte. */
function unmask(piece: Buffer, begin: number, end: number, mask: number): number {
  let at = begin;
  if (end - begin >= wordsFrom) {
    const words = new DataView(piece.buffer, piece.byteOffset, piece.length);
    for (; at + 4 <= end; at += 4) words.setInt32(at, words.getInt32(at) ^ mask);
  }
  let turned = mask;
  for (; at < end; at++) {
    turned = (turned << 8) | (turned >>> 24);
    piece[at] = (piece[at] as number) ^ (turned & 0xff);
  }
  return turned;
}
