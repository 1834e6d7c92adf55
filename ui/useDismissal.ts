/** Removes a banner once the user moves on, so that it is never taken for the result of a later action. */
import type { Signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';

/** Clears the banner when the address changes, when the component goes, and just before any button outside a dialog acts. */
export function useDismissal<T>(banner: Signal<T | null>): void {
  useEffect(() => {
    const leaving = new AbortController();
    const dismiss = (): void => {
      banner.value = null;
    };
    const onClick = ({ target, detail }: MouseEvent): void => {
      // The second click of a double click belongs to the same action.
      if (detail <= 1 && (target as Element).closest('button:not(dialog *)')) dismiss();
    };
    addEventListener('click', onClick, { capture: true, signal: leaving.signal });
    addEventListener('hashchange', dismiss, { signal: leaving.signal });
    return () => {
      leaving.abort();
      dismiss();
    };
  }, []);
}
