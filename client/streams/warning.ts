import type { StreamSource } from './calls.ts';

/** Warns the application of a likely mistake, through its `notice` or else on stderr. */
export function warnUser(
  { nodes, runtime }: Pick<StreamSource, 'nodes' | 'runtime'>,
  text: string,
  cause?: unknown,
): void {
  if (nodes.options.notice) nodes.notice(text, cause ?? new Error(text));
  else runtime.warn(`distributed-log: ${nodes.escape(text)}`);
}

const givenWarnings = /* @__PURE__ */ new WeakMap<StreamSource['nodes'], Set<string>>();

/** Warns unless the client has already had a warning on this topic. */
export function warnOnce(source: Pick<StreamSource, 'nodes' | 'runtime'>, topic: string, text: string): void {
  const given = givenWarnings.get(source.nodes) ?? new Set<string>();
  if (given.has(topic)) return;
  givenWarnings.set(source.nodes, given.add(topic));
  warnUser(source, text);
}
