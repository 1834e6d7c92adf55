/** What can keep a thread from using a folder. Pure. */

/** Why a thread can neither run the node nor use it for now. */
export interface Obstacle {
  readonly code: 'FOLDER_IN_USE' | 'PORT_IN_USE' | 'NODE_FAILED';
  readonly message: string;
  readonly hint?: string;
  /** How long `openLog` waits for it to pass. Default: 0. */
  readonly patienceMs?: number;
  /** Whether it passes by itself, so that nobody needs to be notified. */
  readonly isRoutine?: boolean;
}

const silenceMs = 30_000;
/** An owner that is just ending refuses connections too, but it then releases the lock. */
const unreachableMs = 3_000;

export const inUse = (message: string, rest: Omit<Obstacle, 'code' | 'message'>): Obstacle => ({
  code: 'FOLDER_IN_USE',
  message,
  ...rest,
});

export const silentOwner = (dir: string, who: string): Obstacle =>
  inUse(
    `the process that has the log in ${dir} (${who}) does not answer, because it is stopped, hangs or gets no CPU time`,
    {
      hint: 'If the machine is overloaded, try again later. Otherwise resume that process, or end it so that another one takes over.',
      patienceMs: silenceMs,
    },
  );

export const unreachableOwner = (dir: string, who: string): Obstacle =>
  inUse(
    `the process that has the log in ${dir} (${who}) cannot be reached at 127.0.0.1, so it is probably in another container`,
    {
      hint: 'Containers can share a folder only if they also share their network, as those of one pod do. Otherwise run a node with `distributed-log node`, and connect() to it.',
      patienceMs: unreachableMs,
    },
  );
