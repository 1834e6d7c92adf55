/** Parses the offsets in requests. */

import { parseOffset } from '../../database/schema/envelopes.ts';
import type { Lamport } from '../../protocol/epoch.ts';

/**
 * Parses the position after which a read or a fork continues. Some clients, such as the protocol's Yjs server, add 1 to the second
 * half of an offset to say "after this". No message lies between the two, so both mean the same position.
 */
export const parsePosition = (text: string): Lamport | undefined => parseOffset(text.replace(/1$/, '0'));
