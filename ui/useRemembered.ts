/** Keeps the page and the filter of a list in the browser's history, so that Back and a reload return to them. */
import { useState } from 'preact/hooks';

/** Like `useState`. `name` must be unique on its page. */
export function useRemembered<T>(name: string, initial: T): readonly [T, (next: T) => void] {
  const [value, setValue] = useState<T>(() => history.state?.[name] ?? initial);
  const remember = (next: T): void => {
    setValue(next);
    history.replaceState({ ...history.state, [name]: next }, '');
  };
  return [value, remember];
}
