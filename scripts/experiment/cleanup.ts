/** Ends everything that a script has started, however the script ends. */

/** Registers a function that ends something. These functions run once, in reverse order. */
export type AtEnd = (end: () => unknown) => void;

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** Runs `use`, and then cleans up. After a signal, it cleans up at once and exits with code 130. */
export async function withCleanup<T>(use: (atEnd: AtEnd) => Promise<T>): Promise<T> {
  const ends: (() => unknown)[] = [];
  let cleaning: Promise<void> | undefined;
  let isInterrupted = false;
  const cleanUp = async (): Promise<void> => {
    for (let end = ends.pop(); end; end = ends.pop()) {
      try {
        await end();
      } catch {
        // It is ending by itself or has already ended. Clean up the rest anyway.
      }
    }
  };
  const interrupt = (): void => {
    isInterrupted = true;
    cleaning ??= cleanUp(); // npm forwards the terminal's signal a second time.
    void cleaning.then(() => process.exit(130));
  };
  for (const signal of signals) process.on(signal, interrupt);
  try {
    return await use((end) => void ends.push(end));
  } finally {
    cleaning ??= cleanUp();
    await cleaning;
    if (isInterrupted) process.exit(130); // Any error was caused by the cleanup, so it is not reported.
    for (const signal of signals) process.off(signal, interrupt);
  }
}
