/**
 * Appends with `ifNew` and `also`. Nodes know neither: `ifNew` goes as `expected: '-1'`, and if that is refused, the write is repeated
 * without the append. All rounds have the same idempotency key, so at most one of them is committed.
 */
import type { LogError } from '../errors.ts';
import type { Append, AppendOptions } from '../types.ts';
import { appendAll, isMissing, type StreamSource } from './calls.ts';
import { readStream } from './reader.ts';

export const isConditional = ({ ifNew, also }: Append): boolean => ifNew === true || also !== undefined;

/**
 * The appends to send, with those of `also` at the end, joined by stream. `taken` holds the streams that are known not to be new, and
 * gets those that the result will create.
 */
export function flatten(appends: readonly Append[], taken: Set<string>): Append[] {
  const own: Append[] = [];
  const others = new Map<string, Append>();
  for (const append of appends) {
    if (append.ifNew && taken.has(append.stream)) continue;
    if (append.ifNew) taken.add(append.stream);
    own.push(append);
    for (const other of append.also ?? []) others.set(other.stream, joined(others.get(other.stream), other));
  }
  return [...own, ...others.values()];
}

function joined(first: Append | undefined, second: Append): Append {
  if (!first) return second;
  const { stream, tenant = first.tenant, priority = first.priority } = second;
  if (tenant !== (first.tenant ?? tenant)) throw new TypeError(`${stream} cannot belong to two tenants`);
  const values = [...(first.values ?? []), ...(second.values ?? [])];
  return { ...first, tenant, priority, values, timers: { ...first.timers, ...second.timers } };
}

export interface Written {
  /** The tail of each stream. */
  readonly tails: ReadonlyMap<string, string>;
  /** The streams that were not new, and so got nothing. */
  readonly known: ReadonlySet<string>;
}

export async function appendIfNew(
  source: StreamSource,
  appends: readonly Append[],
  options: AppendOptions,
): Promise<Written> {
  const { runtime, nodes } = source;
  const { key = nodes.newKey(), timeoutMs = source.timeoutMs } = options;
  const until = runtime.now() + timeoutMs;
  const bounds = (): AppendOptions => ({ ...options, key, timeoutMs: until - runtime.now() });
  const tails = new Map<string, string>();
  for (;;) {
    const known = new Set(tails.keys());
    const left = flatten(appends, new Set(known));
    try {
      const offsets = left.length > 0 ? await appendAll(source, left, bounds()) : [];
      for (const [i, { stream }] of left.entries()) tails.set(stream, offsets[i] as string);
      return { tails, known };
    } catch (error) {
      const { code, stream: refused, tail } = error as LogError;
      for (const { stream, ifNew } of left) {
        if (!ifNew) continue;
        if (code === 'OFFSET_CONFLICT' && stream === refused) tails.set(stream, tail as string);
        // An earlier call with the caller's key may have left this append out, and a repeat must have the same body.
        if (code === 'KEY_REUSED' && !left.every((append) => append.ifNew))
          await noteTail(source, stream, tails, bounds());
      }
      if (tails.size === known.size) throw error;
    }
  }
}

async function noteTail(source: StreamSource, stream: string, tails: Map<string, string>, options: AppendOptions) {
  try {
    for await (const { offset } of readStream(source, stream, { ...options, last: 1 }, false))
      tails.set(stream, offset);
  } catch (error) {
    if (!isMissing(error)) throw error;
  }
}
