/** One WebSocket connection of an append stream. It sends frames, parses acknowledgements and records why it closed. */

import { InvalidAnswer, LogError } from '../common/errors.ts';
import { objectIn } from '../connection/failure.ts';
import type { Socket } from '../runtime/webSocket.ts';
import type { AppendedFrames } from '../wire.ts';
import { isPosition } from './write.ts';

/** Acknowledges the frames up to number `n`, which were committed as `count` messages. */
export type Answer = AppendedFrames;

/** Why the connection ended. */
export interface End {
  readonly error: LogError;
  /** True if the stream itself is invalid, so that no other node would accept it either. */
  readonly isFinal: boolean;
}

export class AppendSocket {
  readonly #socket: Socket;
  readonly #onEnd: () => void;
  /** How many frames have been sent and not answered. */
  #unanswered = 0;
  end: End | undefined;

  /** `from` is the number of the first frame. */
  constructor(socket: Socket, from: number, on: { answer(answer: Answer): void; change(): void }) {
    this.#socket = socket;
    this.#onEnd = on.change;
    let error: LogError | undefined;
    let answeredTo = from - 1;
    socket.onopen = on.change;
    socket.onerror = () => {}; // A close event always follows.
    socket.onmessage = ({ data }: { readonly data: unknown }) => {
      if (this.end !== undefined) return; // The unanswered frames are resent, and acknowledged, elsewhere.
      for (const line of String(data).trimEnd().split('\n')) {
        const said = objectIn(line);
        if (typeof said.code === 'string') {
          error = new LogError(said.code, said.error, { outcome: said.outcome, hint: said.hint });
          continue;
        }
        // Each frame is one message, and a line answers the frames that follow the last line.
        const { n, count, first_id: id, lamport_timestamp: lamport } = said;
        const fits = Number.isInteger(count) && count > 0 && count <= this.#unanswered && n === answeredTo + count;
        if (!fits || !isPosition({ id, lamport }))
          return this.close(new LogError('UNREACHABLE', new InvalidAnswer().message));
        answeredTo = n;
        this.#unanswered -= count;
        on.answer(said);
      }
    };
    socket.onclose = ({ code, reason }: { readonly code: number; readonly reason: string }) => {
      error ??= new LogError('UNREACHABLE', `connection closed with ${code}${reason && `, ${reason}`}`);
      this.#over({ error, isFinal: code === 1008 || code === 1009 });
    };
  }

  /** Whether a frame may be sent now. */
  get isReady(): boolean {
    return this.end === undefined && this.#socket.readyState === 1;
  }
  get bufferedAmount(): number {
    return this.#socket.bufferedAmount;
  }
  send(text: string): void {
    this.#unanswered++;
    this.#socket.send(text);
  }
  close(error = new LogError('CLOSED', 'the client was closed')): void {
    this.#over({ error, isFinal: false });
    this.#socket.close();
  }

  #over(end: End): void {
    if (this.end !== undefined) return;
    this.end = end;
    this.#onEnd();
  }
}
