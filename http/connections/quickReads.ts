/**
 * A fast path for reading sockets that receive many short chunks. For each read, Node allocates 64 KiB, then another buffer of
 * the right size, and takes a tick to ask for more. Its `onread` option avoids all that, but is only available for outgoing
 * connections. This module sets it on an accepted socket.
 *
 * - Listeners receive the same data either way, and can still pause the socket.
 * - The socket is left unchanged if it uses TLS, or if this version of Node stores the option differently.
 * - Short chunks share pooled memory. Code that may keep many of them for long should keep `ownCopyOf` each.
 */
import { Socket } from 'node:net';
import { Duplex } from 'node:stream';

interface Inside {
  readonly _handle: { useUserBuffer?(buffer: Buffer): void } | null;
  [option: symbol]: unknown;
}

const options = Object.getOwnPropertySymbols(new Socket());
const bufferOption = options.find(({ description }) => description === 'kBuffer');
const callbackOption = options.find(({ description }) => description === 'kBufferCb');

/** All sockets share this buffer. Each chunk is copied out before the next read. */
const readBuffer = Buffer.allocUnsafeSlow(64 * 1024);

/** Returns false if the socket is left unchanged, because it uses TLS or Node's internals differ. */
export function readQuickly(socket: Socket): boolean {
  const inside = socket as unknown as Inside;
  if (!bufferOption || !callbackOption || 'encrypted' in socket || !inside._handle?.useUserBuffer) return false;
  if (inside[bufferOption] === readBuffer) return true;
  inside[bufferOption] = readBuffer;
  inside[callbackOption] = passOn;
  inside._handle.useUserBuffer(readBuffer);
  // With `onread`, the socket's own methods would start and stop reading regardless of what the stream has buffered.
  const { pause, resume, read } = Duplex.prototype;
  Object.assign(socket, { pause, resume, read });
  return true;
}

/** Returning false stops reading until the stream asks for more. */
function passOn(this: Socket, length: number): boolean {
  const piece = Buffer.allocUnsafe(length);
  readBuffer.copy(piece, 0, 0, length);
  const isTaken = this.readableFlowing === true && this.readableLength === 0 && this.emit('data', piece);
  return isTaken || this.push(ownCopyOf(piece));
}

/** Copies a short chunk out of Node's buffer pool, so that keeping it does not pin the whole pool. */
export function ownCopyOf(piece: Buffer): Buffer {
  if (piece.length >= Buffer.poolSize / 2) return piece;
  const own = Buffer.allocUnsafeSlow(piece.length);
  own.set(piece);
  return own;
}
