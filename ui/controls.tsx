/** The small parts that many pages have. The first page does not load this file. */
import type { ComponentChildren } from 'preact';

interface SelectProps<T> {
  readonly label: string;
  /** The label is then only for screen readers. */
  readonly hidesLabel?: boolean;
  readonly value: T;
  readonly choices: readonly T[];
  readonly textOf?: (choice: T) => string;
  readonly onChoose: (choice: T) => void;
}

export function Select<T>({ label, hidesLabel, value, choices, textOf = String, onChoose }: SelectProps<T>) {
  const select = (
    <select
      aria-label={hidesLabel ? label : undefined}
      value={`${value}`}
      onChange={({ currentTarget }) => onChoose(choices[currentTarget.selectedIndex] as T)}
    >
      {choices.map((choice) => (
        <option key={choice} value={`${choice}`}>
          {textOf(choice)}
        </option>
      ))}
    </select>
  );
  if (hidesLabel) return select;
  return (
    // biome-ignore lint/a11y/noLabelWithoutControl: the control is in the variable.
    <label>
      {label} {select}
    </label>
  );
}

interface SearchProps {
  readonly label: string;
  readonly initial?: string | undefined;
  readonly onSearch: (text: string) => void;
}

export const SearchBox = ({ label, initial, onSearch }: SearchProps) => (
  <input
    type="search"
    aria-label={label}
    placeholder={label}
    maxLength={255}
    autocapitalize="off"
    spellcheck={false}
    defaultValue={initial}
    onInput={({ currentTarget }) => onSearch(currentTarget.value)}
  />
);

/** An entry of a description list. */
export const Fact = ({ label, children }: { readonly label: string; readonly children: ComponentChildren }) => (
  <div>
    <dt>{label}</dt>
    <dd>{children}</dd>
  </div>
);
