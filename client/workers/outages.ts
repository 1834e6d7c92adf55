/** Measures how long a worker's call has been failing. */

import { asRecord } from '../../protocol/unknown.ts';
import type { LogError } from '../common/errors.ts';
import { Attempts } from '../connection/attempts.ts';
import { SocketBroken } from '../connection/sockets.ts';
import type { Runtime } from '../runtime/runtime.ts';

/** A node that has held a claim for this long was probably waiting for a message. */
const heldMs = 1_000;

function isBrokenConnection(error: LogError): boolean {
  // fetch wraps the error that says what happened.
  const { code } = asRecord(asRecord(error.cause).cause ?? error.cause);
  return error instanceof SocketBroken || code === 'ECONNRESET' || code === 'UND_ERR_SOCKET';
}

/** An idle worker's claim can outlast several nodes without any response. Each of their ends begins a new outage. */
export class TimedAttempts extends Attempts {
  readonly #runtime: Runtime;
  #beganAt = 0;
  #failingSince: number | undefined;

  constructor(runtime: Runtime) {
    super('write');
    this.#runtime = runtime;
  }

  /** How long the present outage had lasted when the newest attempt began. */
  get outageMs(): number {
    return this.#beganAt - (this.#failingSince ?? this.#beganAt);
  }

  override begin(): void {
    super.begin();
    this.#beganAt = this.#runtime.now();
    if (this.areMade) this.#failingSince ??= this.#beganAt;
  }
  override note(url: string, error: LogError): void {
    super.note(url, error);
    if (isBrokenConnection(error) && this.#runtime.now() >= this.#beganAt + heldMs) this.#failingSince = undefined;
  }
}
