/**
 * A session's position: the log's id and the highest Lamport time that the session has read or written. Every request carries it,
 * which gives read-your-writes and monotonic reads at any node.
 */
import { LogError } from '../common/errors.ts';
import type { ReplyHeaders } from './request.ts';

/** A bookmark is `<log id>@<Lamport time>`. The id is empty if no response has named the log. */
const pattern = /^([!-~]{0,100})@(\d{1,16})$/;

export class SessionPosition {
  /** The wall time at which the session began its latest committed write. Its Lamport time is no older than that. */
  wroteAt = 0;
  #logId: string | undefined;
  #lamport = 0;
  /** Whether the time comes from a bookmark that no node has confirmed yet. */
  #isUnconfirmed = false;

  constructor(bookmark = '') {
    if (bookmark === '') return;
    const [, logId, lamport] = pattern.exec(bookmark) ?? [];
    if (logId === undefined) throw new TypeError(`${JSON.stringify(bookmark)} is not a session bookmark`);
    this.#logId = logId || undefined;
    this.#lamport = Number(lamport);
    this.#isUnconfirmed = true;
  }

  get lamport(): number {
    return this.#lamport;
  }
  /** Empty until the first response arrives. */
  get bookmark(): string {
    return this.#logId === undefined && this.#lamport === 0 ? '' : `${this.#logId ?? ''}@${this.#lamport}`;
  }
  /** Sessions with the same key can share a request. A bookmark may be made up, and must not make the calls of others fail. */
  get sharingKey(): string {
    return this.#isUnconfirmed ? this.bookmark : (this.#logId ?? '');
  }
  get headers(): Record<string, string> {
    const headers: Record<string, string> = {};
    if (this.#logId !== undefined) headers['Log-Id'] = this.#logId;
    if (this.#lamport > 0) headers['Lamport-Time'] = `${this.#lamport}`;
    return headers;
  }

  noteResponse(headers: ReplyHeaders): void {
    const logId = headers.get('log-id');
    if (logId !== null && this.#logId !== undefined && logId !== this.#logId)
      throw new LogError('LOG_REPLACED', 'the log was replaced', {
        hint: 'Connect again.',
      });
    this.#logId ??= logId ?? undefined;
    this.noteTime(Number(headers.get('lamport-time')));
  }
  noteTime(lamport: number): void {
    if (lamport >= this.#lamport) this.#isUnconfirmed = false;
    if (lamport > this.#lamport) this.#lamport = lamport;
  }
}
