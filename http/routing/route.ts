/** Joins a declared call with its handler. A handler gets checked, typed input, and returns its response or throws an `HttpError`. */

import type { Context } from 'koa';
import type { BodyOf, Call, ParamsOf, QueryOf } from '../../api/call.ts';
import type { JsonAnswer } from '../../api/content.ts';
import type { Edge } from '../edge.ts';
import type { Exchange, LiveExchange } from '../exchange.ts';
import type { AnswerTurn } from '../load/answerTurn.ts';
import type { Holding } from '../load/callMemory.ts';
import type { Write } from '../request/writes.ts';

export interface Input<C extends Call, Ctx extends Exchange = LiveExchange> {
  readonly edge: Edge;
  readonly ctx: Ctx;
  /** It has counted all that the handler gets. A handler that reads more from the client must add that. */
  readonly holding: Holding;
  /** A handler whose response can be large must read through this, or tell it what to expect. */
  readonly turn: AnswerTurn;
  readonly params: ParamsOf<C>;
  readonly query: QueryOf<C>;
  readonly body: BodyOf<C>;
  readonly write: C['effect'] extends 'append' | 'change' ? Write : undefined;
}

/** A response that is JSON already, because it holds values as they were stored. */
export class JsonText {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** A JSON response with another status than the first one that its call declares. */
export class WithStatus<T> {
  readonly status: number;
  readonly value: T;

  constructor(status: number, value: T) {
    this.status = status;
    this.value = value;
  }
}

/** The result of a handler that has sent the response itself, or whose client has left. */
export const answered = { isAnswered: true } as const;

type ResultIn<A> =
  A extends JsonAnswer<infer T>
    ? T | JsonText | WithStatus<T>
    : A extends { readonly form: 'empty' }
      ? undefined
      : never;
export type ResultOf<C extends Call> = ResultIn<C['answers'][number]> | typeof answered;

export type Handler<C extends Call, Ctx extends Exchange = LiveExchange> = (
  input: Input<C, Ctx>,
) => Promise<ResultOf<C>> | ResultOf<C>;

export class Route {
  readonly call: Call;
  readonly handle: (input: never) => unknown;
  /** Whether a request over HTTP bypasses Koa, which would double its cost. */
  readonly isDirect: boolean;

  constructor(call: Call, handle: Route['handle'], isDirect = false) {
    this.call = call;
    this.handle = handle;
    this.isDirect = isDirect;
  }
}

export const route = <C extends Call>(call: C, handle: NoInfer<Handler<C>>): Route => new Route(call, handle);

/** The route of a hot POST, which bypasses Koa. Its response cannot wait for news, or be sent in pieces. */
export const directRoute = <C extends Call>(call: C, handle: NoInfer<Handler<C, Exchange>>): Route =>
  new Route(call, handle, true);

/** The route of a handler that needs Koa's context and Node's own response. */
export function koaRoute<C extends Call>(call: C, handle: NoInfer<Handler<C, Context>>): Route {
  if (call.onSocket) throw new Error(`a socket carries ${call.id}, so its handler cannot have Koa's context`);
  return new Route(call, handle);
}
