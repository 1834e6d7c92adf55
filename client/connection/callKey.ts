/**
 * The key of a write to streams, in the full client. If the client has made the key for this call, it marks it as short-lived where it
 * can, so that nodes forget it after ten minutes and free its space (R154).
 *
 * - A retry has `Key-Since` whenever an earlier attempt may have been committed. So no attempt is doubled, however late it arrives.
 * - That header must be recent, or the write would be refused needlessly. So the key of an idle or new session is a lasting one.
 * - So is that of a call which may be repeated for more than five minutes.
 */
import type { LogError } from '../common/errors.ts';
import { keyYoungMs } from '../common/limits.ts';
import type { Deadline } from '../runtime/deadline.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { Call } from './request.ts';
import type { SessionPosition } from './sessionPosition.ts';
import { WriteKey } from './writeKey.ts';

const shortLivedMarker = '~1~';

export class CallKey extends WriteKey {
  readonly #since: number;
  /** The first attempt settles this. */
  #lifetime: 'undecided' | 'short' | 'lasting';
  #isDoubtful = false;

  constructor(runtime: Runtime, memory: SessionPosition, name: string, isOwn: boolean) {
    super(runtime, memory, name, isOwn);
    this.#since = memory.lamport;
    const isBusy = memory.lamport > 0 && runtime.now() - memory.wroteAt < keyYoungMs;
    this.#lifetime = isOwn && isBusy ? 'undecided' : 'lasting';
  }

  override beginAttempt(call: Call, deadline?: Pick<Deadline, 'leftMs'>): Call {
    if (this.#lifetime === 'undecided') {
      this.#lifetime = (deadline?.leftMs ?? 0) <= keyYoungMs ? 'short' : 'lasting';
      if (this.#lifetime === 'short') this.name = shortLivedMarker + this.name;
    }
    const attempt = super.beginAttempt(call);
    // R116 may have dropped the header. That is safe for only one attempt, because the nodes will soon forget this key.
    if (this.#lifetime !== 'short' || !this.#isDoubtful) return attempt;
    return { ...attempt, headers: { ...attempt.headers, 'Key-Since': `${this.#since}` } };
  }

  override noteFailure(error: LogError): boolean {
    const dropsSince = super.noteFailure(error);
    this.#isDoubtful ||= !dropsSince && error.outcome !== 'not_done';
    return dropsSince;
  }
}

/** A worker settles a lease without a timeout. Its key can be short-lived all the same, because the write is useless after the lease. */
export class SettlementKey extends CallKey {
  override beginAttempt(call: Call): Call {
    return super.beginAttempt(call);
  }
}
