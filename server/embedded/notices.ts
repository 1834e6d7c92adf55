/** Spares a program the notices of its client that only matter across a network. */
import type { Options } from '../../client/node.ts';
import { errorCode } from '../../protocol/unknown.ts';

/** An attempt fails with these while the node pauses or moves to another process. If the call fails in the end, it rejects. */
const passingCodes: readonly string[] = [
  '', // An error of the connection has no code.
  'UNREACHABLE',
  'TIMEOUT',
  'NO_LEADER',
  'OUTCOME_UNKNOWN',
  'NOT_LINEARIZABLE',
  'STARTING',
  'STOPPING',
];

/** The client begins each notice about a node with its `url`. */
export const withoutRetries =
  (notice: NonNullable<Options['notice']>, url: string): typeof notice =>
  (text, error) => {
    if (!text.startsWith(`${url}: `) || !passingCodes.includes(errorCode(error))) notice(text, error);
  };
