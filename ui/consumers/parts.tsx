/** What the list of groups and the view of one group share. */
import { computed } from '@preact/signals';
import { format, words as sharedWords, wordsOf } from '../preferences.ts';
import type { Polled } from './polling.ts';
import { consumerWords } from './words.ts';

export const words = computed(() => ({ ...sharedWords.value, ...wordsOf(consumerWords) }));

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
