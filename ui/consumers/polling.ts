/** Asks the node once a second, while the page is visible. */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { CallOptions, LogError } from '../../client/index.ts';
import { sleep } from '../../client/waiting.ts';

/** The newest answer and its time. If the latest call failed, there is an `error`, and the answer is old. */
export type Polled<T> = { readonly value?: T; readonly atMs?: number; readonly error?: LogError };

export function usePolled<T>(ask: (options: CallOptions, before: T | undefined) => Promise<T>): Polled<T> {
  const [polled, setPolled] = useState<Polled<T>>({});
  const latest = useRef({ ask, polled });
  latest.current = { ask, polled };
  useEffect(() => {
    const stop = new AbortController();
    const refresh = (): Promise<void> =>
      latest.current.ask({ signal: stop.signal, timeoutMs: 4000 }, latest.current.polled.value).then(
        (value) => setPolled({ value, atMs: Date.now() }),
        (error) => setPolled((before) => ({ ...before, error })),
      );
    void (async () => {
      for (; !stop.signal.aborted; await sleep(1000, stop.signal)) if (!document.hidden) await refresh();
    })();
    return () => stop.abort();
  }, []);
  return polled;
}
