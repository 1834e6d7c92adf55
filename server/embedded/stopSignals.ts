/**
 * Hears that the process is asked to stop, without changing what the signal does.
 *
 * A listener turns a signal's default action off. So ours goes first and removes itself, and if the application has none of its own,
 * it raises the signal again. Libraries that count the listeners to decide the same then see only theirs.
 */

/** Terminals send the first two. Process managers, `tsx watch` and `node --watch` send SIGTERM, and nodemon sends SIGUSR2. */
const signals: readonly NodeJS.Signals[] =
  process.platform === 'win32' ? ['SIGINT'] : ['SIGINT', 'SIGHUP', 'SIGTERM', 'SIGUSR2'];

/** `hear` must finish its work before it returns. Returns the function that stops listening. */
export function onStopSignal(hear: () => void): () => void {
  const listener = (signal: NodeJS.Signals): void => {
    hear();
    if (process.listenerCount(signal) === 0) process.kill(process.pid, signal);
  };
  for (const signal of signals) process.prependOnceListener(signal, listener);
  return () => {
    for (const signal of signals) process.off(signal, listener);
  };
}
