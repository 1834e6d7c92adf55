/**
 * The messages of `jobs/QUEUE/output/ID` (R173). The library and the nodes share this module. Pure.
 *
 *   {"path":["answer"],"output":VALUE}   a value that a handler or a step has emitted
 *   {"path":["answer"],"reset":true}     a try has failed, so the earlier values whose path begins with this one no longer count
 *   {"path":[],"truncated":true}         the output has reached its limit
 *
 * The path is empty for a plain handler, and has the name of the step otherwise. A relayed entry has the name of its call before that.
 */

export const outputLimits = {
  /** One value as JSON. */
  valueBytes: 256 * 1024,
  /** What one write may have. The leader copies it for each relay, and all of that must fit into a batch. */
  writeEntries: 500,
  writeBytes: 300 * 1024,
  /** The write that reaches one of these is the last with values. */
  entries: 100_000,
  bytes: 16 * 1024 * 1024,
  /** Resets can go on filling an output up to this multiple of those limits. */
  shareWithResets: 1.25,
  /** How many calls in a row can relay. */
  relays: 3,
} as const;

/** Before log format 11, a program could add a job under such a name. This type tells the two apart, also in a backup. */
export const outputType = 'application/json; profile=job-output';

const pathStart = '{"path":[';
const beginningOf = (step: string | undefined): string => `${pathStart}${JSON.stringify(step) ?? ''}]`;

/** `value` is JSON. */
export const formatOutput = (step: string | undefined, value: string): string =>
  `${beginningOf(step)},"output":${value}}`;
export const formatReset = (step?: string): string => `${beginningOf(step)},"reset":true}`;
/** No JSON value ends like this, so an entry with a value cannot. */
export const isReset = (entry: string): boolean => entry.endsWith(',"reset":true}');
export const truncatedEntry = '{"path":[],"truncated":true}';

/** The same entry as the parent has it, whose call has this name. */
export function formatRelayed(call: string, entry: string): string {
  const rest = entry.slice(pathStart.length);
  return `${pathStart}${JSON.stringify(call)}${rest.startsWith(']') ? '' : ','}${rest}`;
}
