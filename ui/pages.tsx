/** Turns and searches the pages of a list that the node reads forwards. */
import { words } from './consumers/parts.tsx';
import { useRemembered } from './useRemembered.ts';

/** `End` is what the node needs to go on after a page. `contains` is undefined until the user searches. */
export function usePages<End>(name: string, labels = [words.value.previous, words.value.next]) {
  type Place = { readonly contains?: string | undefined; readonly ends: readonly End[] };
  const [{ contains, ends }, setPlace] = useRemembered<Place>(name, { ends: [] });
  const after = ends.at(-1);
  const button = (label: string | undefined, to: readonly End[] | false) => (
    <button type="button" class="small" disabled={!to} onClick={() => to && setPlace({ contains, ends: to })}>
      {label}
    </button>
  );
  /** `end` is that of the page on the screen, if more follow. Until the next page has arrived, it is the same as `after`. */
  const pager = (end: End | false | null | undefined) =>
    (end || after) && (
      <span>
        {button(labels[0], !!after && ends.slice(0, -1))} {words.value.page(ends.length + 1)}{' '}
        {button(labels[1], !!end && JSON.stringify(end) !== JSON.stringify(after) && [...ends, end])}
      </span>
    );
  return { contains, after, pager, search: (text: string) => setPlace({ contains: text.trim(), ends: [] }) };
}
