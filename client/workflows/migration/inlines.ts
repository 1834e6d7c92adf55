/** Finds inline code that 0.10.0 has recorded. Such a record has only the function's own text, and the length of its list. Pure. */
import type { InlineSource } from '../instance.ts';
import { isDistinctive } from '../matching/texts.ts';

export function codeByOwnText(
  all: readonly { readonly code: object; readonly source: InlineSource }[],
  { state, list, index, length, hash, rank }: InlineSource,
): object | undefined {
  const inList = all.filter(({ source }) => source.state === state && source.list === list);
  const inPlace = inList.find(({ source }) => source.index === index && source.length === length);
  if (inPlace?.source.hash === hash) return inPlace.code;
  const alike = all.filter(({ source }) => source.hash === hash);
  if (alike.length === 0) return inPlace?.code;
  const found = alike.find((each) => each.source.rank === rank && inList.includes(each));
  return found && isDistinctive(found.code) ? found.code : undefined;
}
