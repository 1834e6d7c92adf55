/** What the calls that wait for jobs at one node share (jobWait.ts). */
import { LimitedReads } from '../answer/limitedReads.ts';

const maxAnswersAtOnce = 16;

export class JobWaits {
  /** The number of ids that the gathering waits had left when they began to gather. */
  gatheringIds = 0;
  /** One commit can end every wait, and each may then read a megabyte. */
  readonly answers = new LimitedReads(maxAnswersAtOnce, setImmediate);
}
