/** What all views of groups share. */
import { computed } from '@preact/signals';
import { linkTo } from '../messages/address.ts';
import { oneLine } from '../messages/rowWindow.ts';
import { format, words as sharedWords, wordsOf } from '../preferences.ts';
import type { Polled } from '../usePolled.ts';
import { consumerWords } from './words.ts';

export const words = computed(() => ({ ...sharedWords.value, ...wordsOf(consumerWords) }));

export const StreamLink = ({ name, id }: { readonly name: string; readonly id?: number | undefined }) => (
  <a href={linkTo(name, id)}>{oneLine(name)}</a>
);

/** Says that a response is pending, or why the latest call failed and how old the data is. */
export function Progress({ atMs, error }: Polled<unknown>) {
  const w = words.value;
  if (!error) return atMs ? null : <p class="loading">{w.loading}</p>;
  return (
    <p class="banner warn">
      ◌ {w.cannotRead} {atMs && w.oldSince(format.value.clock(atMs))} <small lang="en">{error.message}</small>
    </p>
  );
}
