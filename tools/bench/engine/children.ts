/** Keeps track of the benchmark's child processes, so that none of them outlives it. */
import { type ChildProcess, type ForkOptions, fork, type Serializable } from 'node:child_process';
import { once } from 'node:events';

const running = new Set<ChildProcess>();
process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

/** Kills the child when this process exits, unless it has ended by then. */
export function tracked(child: ChildProcess): ChildProcess {
  running.add(child);
  return child.once('exit', () => running.delete(child));
}

/** Sends the signal and waits until the child has exited. */
export async function endChild(child: ChildProcess, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
  if (!running.has(child)) return;
  const exited = new Promise((resolve) => child.once('exit', resolve));
  child.kill(signal);
  await exited;
}

/** A child process that answers each message with one message. */
export interface Application<Question, Answer> {
  readonly pid: number;
  ask(question: Question): Promise<Answer>;
  end(): Promise<void>;
}

export function forkApplication<Question extends Serializable, Answer>(
  script: URL,
  args: readonly string[],
  options: ForkOptions,
): Application<Question, Answer> {
  const child = tracked(fork(script, args, options));
  const exited = once(child, 'exit').then(([code]) => Promise.reject(new Error(`the application exited with ${code}`)));
  exited.catch(() => {}); // An exit is a failure only for a request.
  const ask = async (question: Question): Promise<Answer> => {
    child.send(question, () => {});
    return (await Promise.race([once(child, 'message'), exited]))[0];
  };
  return { ask, pid: child.pid ?? 0, end: () => endChild(child) };
}
