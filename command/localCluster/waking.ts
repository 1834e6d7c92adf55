/**
 * Makes sure that a paused process resumes. A timer would die with the supervisor, so this uses a separate process that outlives
 * it. A shell is enough, and every system with SIGSTOP has one.
 */
import { spawn } from 'node:child_process';

/** Fire slightly after the supervisor's own timer, so that there is usually nothing left to do. */
const graceMs = 500;

/** Sends SIGCONT to `pid` after `ms`, which is harmless if the process is running. Returns a function that cancels this. */
export function wakeAfter(pid: number, ms: number): () => void {
  const seconds = ((ms + graceMs) / 1000).toFixed(3);
  // `sleep` runs as a child of the shell, so cancelling kills the whole process group.
  const waker = spawn('sh', ['-c', `sleep ${seconds}; kill -CONT ${pid}`], { detached: true, stdio: 'ignore' });
  waker.on('error', () => {}); // Without a shell, only the supervisor's timer resumes the process.
  waker.unref();
  return () => {
    if (waker.pid === undefined || waker.exitCode !== null) return;
    try {
      process.kill(-waker.pid, 'SIGKILL');
    } catch {
      // The shell has just exited.
    }
  };
}
