/** Helpers for tests that wait in real time, either for a duration or for a condition. */

export { pause } from '../../command/localCluster/waiting.ts';
export { until, untilTrue } from '../../tools/harness/waiting.ts';

/** Blocks this whole process, as if it were starved of CPU time. */
export function blockEventLoop(ms: number): void {
  for (const end = performance.now() + ms; performance.now() < end;);
}
