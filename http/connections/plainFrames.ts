/**
 * A fast path for WebSocket frames: a short message that arrives within one chunk is sliced directly out of that chunk. ws would
 * use a stream write and three buffer views, which is at least a fifth of what such a message costs a leader.
 *
 * - Only final, masked text or binary frames below 64 KiB take this path (RFC 6455 §5.2), and only while ws holds no partial
 *   message. Everything else goes to ws in order; nothing is refused here. If such a frame spans several chunks, we only unmask
 *   it, because ws does that byte by byte.
 * - The consumer gets the same messages on either path. The WebSocket emits 'message' only for those that ws has parsed.
 * - This reads private fields of ws, so package.json pins its version. If they are missing, ws parses everything.
 */
import type { Writable } from 'node:stream';
import type { WebSocket } from 'ws';

/** The private state of ws about a partly received message. */
interface Receiver extends Writable {
  readonly _state: number;
  readonly _fragmented: number;
  readonly _bufferedBytes: number;
  readonly _messageLength: number;
  readonly _maxPayload: number;
}
const receiverOf = (webSocket: WebSocket): Receiver =>
  (webSocket as unknown as { readonly _receiver: Receiver })._receiver;

const privateFields = ['_state', '_fragmented', '_bufferedBytes', '_messageLength', '_maxPayload'] as const;
const hasKnownReceiver = (webSocket: WebSocket): boolean =>
  privateFields.every((field) => typeof receiverOf(webSocket)?.[field] === 'number');

/** The bytes received of the current message, or undefined between messages. */
export function bytesUnderWay(webSocket: WebSocket): number | undefined {
  return hasKnownReceiver(webSocket) ? partialBytes(receiverOf(webSocket)) : undefined;
}
function partialBytes(receiver: Receiver): number | undefined {
  const { _state, _fragmented, _bufferedBytes, _messageLength } = receiver;
  const isBetween = _state === 0 && _fragmented === 0 && _bufferedBytes === 0;
  return isBetween ? undefined : _messageLength + _bufferedBytes;
}

const finalText = 0x81;
const finalBinary = 0x82;
const masked = 0x80;
/** This value in the length field means that the next two bytes hold the length. */
const wide = 126;
/** From this size on, unmasking 32-bit words is worth creating a DataView. */
const wordsFrom = 64;

/** `isLast` is true if the message is known to be the last data in its chunk. */
export type TakeMessage = (message: Buffer, isLast: boolean) => void;

/** Installs the fast path on a server's WebSocket. `take` must validate UTF-8 itself. */
export function takePlainFrames(webSocket: WebSocket, take: TakeMessage): void {
  webSocket.on('message', (message) => take(message as Buffer, false));
  if (!hasKnownReceiver(webSocket)) return;
  const receiver = receiverOf(webSocket);
  const write = receiver.write.bind(receiver);
  /** For a frame that began in an earlier chunk: how many bytes are still to come, and their mask. */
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
    const hasRoom = at === 0 || write(piece.subarray(0, at));
    if (receiver.writable && partialBytes(receiver) === undefined) at = takeFrom(piece, at);
    return at === piece.length ? hasRoom : write(piece.subarray(at));
  };
}

/** The payload length of the frame at `at`, or -1 if it does not qualify or too little of it has arrived to know. */
function plainLengthAt(piece: Buffer, at: number): number {
  if (piece.length - at < 4 || (piece[at] !== finalText && piece[at] !== finalBinary)) return -1;
  const length = (piece[at + 1] as number) - masked;
  if (length < 0 || length > wide) return -1;
  return length === wide ? piece.readUInt16BE(at + 2) : length;
}

/** Unmasks in place (RFC 6455 §5.3). Returns the mask, rotated for the next byte. */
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
