/** A request and its response, as an interface that both Koa and the fast paths implement. */

import type { IncomingMessage } from 'node:http';
import type { NodeFacade } from '../actors/facade.ts';
import type { LogFields } from '../actors/ports.ts';
import type { HttpError } from '../api/errors.ts';
import type { Ailment, Sickness } from './health/sickness.ts';

declare module 'koa' {
  interface ExtendableContext {
    logId(): string | null;
    ailment(): Ailment | undefined;
  }
}

/** The subset of Node's `ServerResponse` that a non-streaming response needs. */
export interface Answer {
  readonly headersSent: boolean;
  readonly statusCode: number;
  /** Only a `LiveAnswer` has these two. */
  readonly closed?: boolean;
  readonly writableLength?: number;
  setHeader(name: string, value: string): unknown;
  writeHead(status: number, headers: string[]): { end(): unknown };
  end(body?: string | Buffer): unknown;
  destroy(): unknown;
  writeContinue(): void;
}

/** What a response needs besides, if it waits for news or is sent in pieces. */
export interface LiveAnswer extends Answer {
  /** Whether the response has been sent, or its client has left. */
  readonly closed: boolean;
  readonly writableNeedDrain: boolean;
  readonly writableLength: number;
  getHeader(name: string): unknown;
  write(data: string | Buffer): unknown;
  on(event: 'close' | 'drain' | 'timeout', listener: () => void): unknown;
}
export interface LiveExchange extends Exchange {
  readonly res: LiveAnswer;
}

/** One part of a joint write, as it has arrived. */
export interface RawPart {
  readonly key: string;
  readonly body: Buffer;
}

/** The subset of Koa's context that the write routes and responses need. */
export interface Exchange {
  readonly req: IncomingMessage;
  readonly res: Answer;
  /** The body, if all of it arrived together with the headers. */
  whole?: Buffer | undefined;
  /** Set if the call is a joint write (streams/parts.ts). */
  readonly parts?: readonly RawPart[] | undefined;
  /** Whether the call came over `/v1/socket`. */
  readonly isOnSocket?: boolean;
  /** False if the response bypasses Koa. */
  respond?: boolean | undefined;
  /** What the log and the metrics should record, where that differs from the response. */
  readonly state: {
    refusal?: HttpError;
    status?: number;
    tail?: boolean;
    asked?: string;
    result?: LogFields;
    /** For each part of a joint write, its error or undefined. */
    partErrors?: readonly (HttpError | undefined)[];
  };
  logId(): string | null;
  ailment(): Ailment | undefined;
}

/** What every response says about the node comes from these. */
interface Origin {
  readonly node: Pick<NodeFacade, 'logId'>;
  readonly sickness: Sickness;
}

/** A route that is served without Koa. `pattern` is its label in the metrics. */
export interface DirectRoute {
  readonly pattern: string;
  handle(exchange: Exchange): Promise<void> | void;
}

/** Used on the hot routes, where creating Koa's context would take longer than reading the request. */
export class DirectExchange<Res extends Answer = Answer> implements Exchange {
  readonly req: IncomingMessage;
  readonly res: Res;
  whole: Buffer | undefined;
  readonly parts: readonly RawPart[] | undefined;
  isOnSocket = false;
  respond = false;
  readonly state: Exchange['state'] = {};
  readonly #origin: Origin;

  constructor(req: IncomingMessage, res: Res, origin: Origin, whole?: Buffer, parts?: readonly RawPart[]) {
    this.req = req;
    this.res = res;
    this.whole = whole;
    this.parts = parts;
    this.#origin = origin;
  }

  logId(): string | null {
    return this.#origin.node.logId();
  }
  ailment(): Ailment | undefined {
    return this.#origin.sickness.ailment;
  }
}
