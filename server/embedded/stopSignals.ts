/**
 * Detects that the process is asked to stop, without changing what the signal does.
 *
 * A listener turns a signal's default action off. So ours goes first and removes itself, and if the application has none of its own,
 * it raises the signal again. Libraries that count the listeners to decide the same then see only theirs.
 *
 * If the program outlives a signal, as it does when it reloads its settings, a later crash counts as one again: two seconds after SIGHUP
 * or SIGUSR2, and two minutes after the others.
 */

/** Terminals send the first two. Process managers, `tsx watch` and `node --watch` send SIGTERM, and nodemon sends SIGUSR2. */
const signals: readonly NodeJS.Signals[] =
  process.platform === 'win32' ? ['SIGINT'] : ['SIGINT', 'SIGHUP', 'SIGTERM', 'SIGUSR2'];

const relistenMs = 1_000;

/** It marks our listeners, which need not go before each other. */
const ownMark = Symbol.for('distributed-log.stopListener');

/** `onSignal` must finish its work before it returns. Returns the function that stops listening. */
export function onStopSignal(onSignal: (signal: NodeJS.Signals) => void): () => void {
  let isListening = true;
  const listener = (signal: NodeJS.Signals): void => {
    process.off(signal, listener);
    onSignal(signal);
    if (process.listenerCount(signal) === 0) return void process.kill(process.pid, signal);
    // The program may live on, and get the signal again. By then, a library that raises it again itself has done so.
    setTimeout(() => isListening && process.prependListener(signal, listener), relistenMs).unref();
  };
  const goFirst = (signal: NodeJS.Signals): void => {
    if (process.listeners(signal).indexOf(listener) > 0)
      process.off(signal, listener).prependListener(signal, listener);
  };
  // A listener that ran before ours might have removed itself already, and we would end the program in the middle of its shutdown.
  const stayFirst = (event: string, added: object): void => {
    const signal = signals.find((each) => each === event);
    if (signal && !(ownMark in added)) void Promise.resolve(signal).then(goFirst);
  };

  Object.assign(listener, { [ownMark]: true });
  for (const signal of signals) process.prependListener(signal, listener);
  process.on('newListener', stayFirst);
  return () => {
    isListening = false;
    process.off('newListener', stayFirst);
    for (const signal of signals) process.off(signal, listener);
  };
}
