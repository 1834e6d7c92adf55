/** The text form of an offset. The protocol compares offsets as text, so the Lamport time is padded to a fixed width. */
import type { Lamport } from '../../actors/protocol/epoch.ts';

const digits = 16;
const suffix = `_${'0'.repeat(digits)}`;

export const offsetText = (offset: Lamport): string => String(offset).padStart(digits, '0') + suffix;

/** Returns undefined unless the text has the form of `offsetText`. Requests encode `offset + 1`, which must be a safe integer. */
export function parseOffset(text: string): Lamport | undefined {
  const offset = /^\d{16}_0{16}$/.test(text) ? Number(text.slice(0, digits)) : Number.NaN;
  return Number.isSafeInteger(offset + 1) ? offset : undefined;
}

/**
 * Parses the position after which a read or a fork continues. Some clients, such as the protocol's Yjs server, add 1 to the second
 * half of an offset to say "after this". No message lies between the two, so both mean the same position.
 */
export const parsePosition = (text: string): Lamport | undefined => parseOffset(text.replace(/1$/, '0'));
