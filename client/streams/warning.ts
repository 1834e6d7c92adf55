import type { StreamSource } from './calls.ts';

/** Tells the application of a likely mistake, through its `notice` or else on stderr. */
export function warnUser({ nodes, runtime }: Pick<StreamSource, 'nodes' | 'runtime'>, text: string): void {
  if (nodes.hasNotice) nodes.notice(text, new Error(text));
  else runtime.warn(`distributed-log: ${text}`);
}
