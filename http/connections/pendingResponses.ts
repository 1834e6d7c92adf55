/** Tracks the responses that each connection still owes its client. Node's server keeps such a queue too, but does not expose it. */
import { type IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

/** The responses that have not been sent in full, in request order. */
const pending = new WeakMap<Socket, ServerResponse[]>();

/** The response that is being sent on this connection, or is the next to be sent. */
export const answerDue = (socket: Socket): ServerResponse | undefined => pending.get(socket)?.[0];

/** A response that `answerDue` knows of. It registers itself, because Node answers some requests without emitting them. */
export class TrackedResponse<Request extends IncomingMessage = IncomingMessage> extends ServerResponse<Request> {
  /** Node also passes options, which its type definitions leave out. */
  constructor(...parameters: [req: Request]) {
    super(...parameters);
    const { socket } = this.req;
    const responses = pending.get(socket) ?? [];
    pending.set(socket, responses);
    responses.push(this);
    this.once('finish', () => responses.splice(responses.indexOf(this), 1));
  }
}
