/** A table that scrolls within its panel. */
import type { ComponentChildren } from 'preact';
import { format, words } from './preferences.ts';

interface TableProps {
  readonly label: string;
  readonly texts: readonly string[];
  /** The headings of the numeric columns, which follow those of `texts`. */
  readonly numbers?: readonly string[];
  /** Classes for the scrolling region. */
  readonly kind?: string;
  readonly children: ComponentChildren;
}

export const Table = ({ label, texts, numbers = [], kind = 'sideways', children }: TableProps) => (
  // biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region must be reachable by keyboard.
  <section class={kind} tabIndex={0} aria-label={label}>
    <table>
      <thead>
        <tr>
          {[...texts, ...numbers].map((name, i) => (
            <th key={name} scope="col" class={i < texts.length ? '' : 'number'}>
              {name}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>{children}</tbody>
    </table>
  </section>
);

/** The length of a list, as in "89" or, if it is cut, "20 of 89". */
export function Count({ shown, of = shown }: { readonly shown: number; readonly of?: number | undefined }) {
  const { count } = format.value;
  return <span class="faint count">{shown < of ? words.value.someOf(count(shown), count(of)) : count(shown)}</span>;
}
