/**
 * The idempotency key of one write, and the `Key-Since` that goes with each of its attempts (R116).
 *
 * `Key-Since` is the session's Lamport time before the first attempt, and nodes refuse an unknown key if they have forgotten keys since
 * then (R10d). The time of an idle session is that old even if its key is new. So after such a refusal, the write
 * goes on without the header, but only while nodes are sure to remember any attempt that may have been committed (R10c).
 *
 * That is for five minutes after the first such attempt, by both of the client's clocks. Full disks can make nodes forget keys
 * sooner. So a session that has written in the last five minutes never drops the header after an attempt whose outcome is unknown, nor
 * with a caller's key, which an earlier call may have used.
 */
import type { LogError } from '../common/errors.ts';
import { keyYoungMs } from '../common/limits.ts';
import type { Deadline } from '../runtime/deadline.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { Call } from './request.ts';
import type { SessionPosition } from './sessionPosition.ts';

export class WriteKey {
  /** It may be replaced as long as no attempt can have been committed. */
  declare name: string;
  /** The wall time of the first attempt that may have been committed, or else of the latest. */
  triedAt = 0;
  /** The same on the monotonic clock. That one may stand still during sleep, and the wall clock may be set back. */
  #monotonicTriedAt = 0;
  readonly #runtime: Runtime;
  readonly #since: number;
  readonly #isOwn: boolean;
  readonly #wasIdle: boolean;
  #omitsSince: boolean;
  #isDoubtful = false;

  /**
   * `isOwn` says that the client has just made the key, so nobody else can have used it. `firstUsedAt` is the Lamport time before an
   * earlier run has used the key, if that is known. Such a key is not new, however long this session was idle.
   */
  constructor(runtime: Runtime, memory: SessionPosition, name: string, isOwn: boolean, firstUsedAt?: number) {
    const since = firstUsedAt ?? memory.lamport;
    this.name = name;
    this.#runtime = runtime;
    this.#since = since;
    this.#isOwn = isOwn;
    this.#wasIdle = firstUsedAt === undefined && runtime.now() - memory.wroteAt > keyYoungMs;
    this.#omitsSince = since === 0;
  }

  /** Returns the request of the next attempt, with the key's headers. Only a `CallKey` looks at the deadline. */
  beginAttempt(call: Call, deadline?: Pick<Deadline, 'leftMs'>): Call;
  beginAttempt(call: Call): Call {
    if (!this.#isDoubtful) {
      this.triedAt = this.#runtime.now();
      this.#monotonicTriedAt = this.#runtime.monotonicNow();
    }
    const headers: Record<string, string> = { ...call.headers, 'Idempotency-Key': this.name };
    if (!(this.#omitsSince && this.#isYoung)) headers['Key-Since'] = `${this.#since}`;
    return { ...call, headers };
  }

  /** Returns true if the attempt was refused only because of the session's old time, and the next one should follow at once. */
  noteFailure({ code, outcome }: LogError): boolean {
    // If a busy session's time has expired, full disks have made the nodes forget keys early, and perhaps this one too.
    const mayOmit = this.#isYoung && (this.#wasIdle || (this.#isOwn && !this.#isDoubtful));
    const isMended = code === 'KEY_EXPIRED' && mayOmit && !this.#omitsSince;
    if (isMended) this.#omitsSince = true;
    else this.#isDoubtful ||= outcome !== 'not_done';
    return isMended;
  }

  get #isYoung(): boolean {
    const runtime = this.#runtime;
    return Math.max(runtime.now() - this.triedAt, runtime.monotonicNow() - this.#monotonicTriedAt) < keyYoungMs;
  }
}
