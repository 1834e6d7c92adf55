/** Removes a banner or an open question once the user moves on, so that it is never taken for the result of a later action. */
import { useEffect } from 'preact/hooks';

/** Calls `dismiss` when the address changes, when the component goes, and just before any button outside a dialog acts. */
export function useDismissal(dismiss: () => void, isAsking = (): boolean => false): void {
  useEffect(() => {
    const leaving = new AbortController();
    const onClick = ({ target, detail }: MouseEvent): void => {
      // The second click of a double click belongs to the same action.
      if (detail <= 1 && (target as Element).closest('button:not(dialog *)')) dismiss();
    };
    // A filter changes the address a moment after the typing, which must not close a question that was opened meanwhile.
    const onMove = (): void => {
      if (!isAsking()) dismiss();
    };
    addEventListener('click', onClick, { capture: true, signal: leaving.signal });
    addEventListener('hashchange', onMove, { signal: leaving.signal });
    return () => {
      leaving.abort();
      dismiss();
    };
  }, []);
}
