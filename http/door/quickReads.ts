/**
 * Quick reads: for sockets on which many short pieces come. Node allocates 64 KiB for each read, then another buffer of the right size,
 * and takes a tick to ask for more. Its option `onread` does without all that, but only who connects can give it; here it is given to a
 * socket that was accepted.
 *
 * Q1. Who listens to the socket hears the same either way, and may pause it as before.
 * Q2. A socket with TLS, or of a Node that keeps that option elsewhere, stays as it is.
 * Q3. A short piece shares its memory with others. Who may keep very many for long keeps `ownCopyOf` them.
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

/** One for all sockets: a piece is copied out before the next is read. */
const landing = Buffer.allocUnsafeSlow(64 * 1024);

/** False for Q2. */
export function readQuickly(socket: Socket): boolean {
  const inside = socket as unknown as Inside;
  if (!bufferOption || !callbackOption || 'encrypted' in socket || !inside._handle?.useUserBuffer) return false;
  if (inside[bufferOption] === landing) return true;
  inside[bufferOption] = landing;
  inside[callbackOption] = passOn;
  inside._handle.useUserBuffer(landing);
  // Q1: with `onread` a socket's own would start and stop the reading, whatever the stream holds.
  const { pause, resume, read } = Duplex.prototype;
  Object.assign(socket, { pause, resume, read });
  return true;
}

/** False stops the reading until the stream asks for more. */
function passOn(this: Socket, length: number): boolean {
  const piece = Buffer.allocUnsafe(length);
  landing.copy(piece, 0, 0, length);
  const isTaken = this.readableFlowing === true && this.readableLength === 0 && this.emit('data', piece);
  return isTaken || this.push(ownCopyOf(piece));
}

/** Q3. */
export function ownCopyOf(piece: Buffer): Buffer {
  if (piece.length >= Buffer.poolSize / 2) return piece;
  const own = Buffer.allocUnsafeSlow(piece.length);
  own.set(piece);
  return own;
}
