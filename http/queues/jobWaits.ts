/** What the calls that wait for jobs at one node share (jobWait.ts). */
export class JobWaits {
  /** The number of ids that the gathering waits had left when they began to gather. */
  gatheringIds = 0;
}
