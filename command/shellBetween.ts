/**
 * With `npx distributed-log` or a package.json script, a shell runs between npm and this process. npm forwards signals only to
 * that shell, which dies on SIGTERM without passing it on.
 */
const lookEveryMs = 200;

/** Whether the script is just this command. Its shell then waits for us, and exits first only if it was killed. */
export const waitsForUs = (script: string | undefined): boolean =>
  script !== undefined && /^(['"]?)distributed-log\1(?:\s[^&|;]*)?$/.test(script.trim());

/** Sends this process a SIGTERM when its parent shell dies. */
export function stopWithParentShell(): void {
  if (!waitsForUs(process.env.npm_lifecycle_script)) return;
  const shell = process.ppid;
  const timer = setInterval(() => {
    if (process.ppid === shell && shell !== 1) return; // The shell is npm's child, so a parent of 1 means it has died.
    clearInterval(timer);
    process.kill(process.pid, 'SIGTERM');
  }, lookEveryMs);
  timer.unref();
  // A closing terminal sends SIGHUP to all its processes. Our SIGTERM would be a second signal, which kills nodes at once.
  process.once('SIGHUP', () => {
    clearInterval(timer);
    if (process.listenerCount('SIGHUP') === 0) process.kill(process.pid, 'SIGHUP'); // Restore the default behaviour.
  });
}
