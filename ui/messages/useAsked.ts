import { useEffect, useState } from 'preact/hooks';

const retryMs = 2000;

/** Runs `ask` whenever the inputs change, and again after a failure. Returns the latest outcome, or null before the first. */
export function useAsked<T>(ask: (signal: AbortSignal) => Promise<T>, inputs: readonly unknown[]) {
  const [answer, setAnswer] = useState<{ readonly value?: T; readonly error?: Error } | null>(null);
  useEffect(() => {
    const leaving = new AbortController();
    const attempt = async (): Promise<void> => {
      if (leaving.signal.aborted) return;
      const outcome = await ask(leaving.signal).then(
        (value) => ({ value }),
        (error: Error) => ({ error }),
      );
      if (!leaving.signal.aborted) setAnswer(outcome);
      if ('error' in outcome) setTimeout(attempt, retryMs);
    };
    void attempt();
    return () => leaving.abort();
  }, inputs);
  return answer;
}
