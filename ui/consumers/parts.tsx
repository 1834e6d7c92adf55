/** What the list of groups and the view of one group share. */
import { computed } from '@preact/signals';
import type { CallOptions } from '../../client/index.ts';
import { format, words as sharedWords, wordsOf } from '../preferences.ts';
import { type Polled, usePolled } from '../usePolled.ts';
import { consumerWords } from './words.ts';

export const words = computed(() => ({ ...sharedWords.value, ...wordsOf(consumerWords) }));

export const useEverySecond = <T,>(ask: (options: CallOptions, before: T | undefined) => Promise<T>): Polled<T> =>
  usePolled<T>((signal, before) => ask({ signal, timeoutMs: 4000 }, before), { pauseMs: () => 1000, retryMs: 1000 });

/** Says that an answer is awaited, or why the latest call failed and how old the data is. */
export function Progress({ atMs, error }: Polled<unknown>) {
  const w = words.value;
  if (!error) return atMs ? null : <p class="loading">{w.loading}</p>;
  if (error.code === 'FORMAT_TOO_OLD') return <p class="banner warn">{w.tooOld}</p>;
  return (
    <p class="banner warn">
      ◌ {w.cannotRead} {atMs && w.oldSince(format.value.clock(atMs))} <small lang="en">{error.message}</small>
    </p>
  );
}

/** Table cells with counts. The `alarming` ones stand out unless they are 0. */
export const Counts = ({ plain, alarming }: Readonly<Record<'plain' | 'alarming', readonly number[]>>) =>
  [...plain, ...alarming].map((count, i) => (
    <td key={i} class={`number ${count === 0 ? 'faint' : i < plain.length ? '' : 'bad'}`}>
      {format.value.count(count)}
    </td>
  ));
