/** All calls of the API, in the order in which `/docs` shows them and their examples can be sent. Pure. */
import type { Call } from './call.ts';
import { streamCalls } from './streams.ts';

export const calls: readonly Call[] = [
  // Plain messages.
  // Named streams.
  ...streamCalls,
  // Consumer groups.
  // Job queues.
  // The node.
];

/** The calls that a node serves with chaos enabled or disabled. */
export const callsOf = (hasChaos: boolean): readonly Call[] =>
  calls.filter(({ topic }) => hasChaos || topic !== 'chaos');
