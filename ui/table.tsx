/** A table that scrolls within its panel. */
import type { ComponentChildren } from 'preact';

interface TableProps {
  readonly label: string;
  readonly texts: readonly string[];
  /** The headings of the numeric columns, which follow those of `texts`. */
  readonly numbers?: readonly string[];
  readonly children: ComponentChildren;
}

export const Table = ({ label, texts, numbers = [], children }: TableProps) => (
  // biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region must be reachable by keyboard.
  <section class="sideways" tabIndex={0} aria-label={label}>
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
