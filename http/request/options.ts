/**
 * Refuses the headers and parameters of ours that a route would drop, because their sender relies on them. Pure.
 *
 * Reads are not checked for headers: the official Durable Streams client repeats those of its PUT on every later request.
 */
import type { IncomingMessage } from 'node:http';
import { HttpError } from '../answer/errors.ts';
import { nameIn } from './query.ts';

const keys = ['Idempotency-Key', 'Key-Since'];
const forks = ['Stream-Forked-From', 'Stream-Fork-Offset', 'Stream-Fork-Sub-Offset'];
/** These create a stream. On a later write they are a condition: the stream must already have these settings. */
const settingHeaders = ['Stream-Keep', 'Stream-TTL', 'Stream-Expires-At', ...forks];
const appending = ['Stream-Expected-Offset', 'Stream-Seq', 'Producer-Id', 'Producer-Epoch', 'Producer-Seq'];
const all = [...keys, ...settingHeaders, ...appending, 'Stream-Closed'];

interface Rules {
  /** The headers that a write honours. Default: none. */
  readonly headers?: readonly string[];
  /** Captures a parameter that the route would drop. Routes that list their parameters refuse the others themselves. */
  readonly dropped?: RegExp;
  readonly hint?: string;
}

const noQuery: Rules = { dropped: /\?&*([^=&]+)/ };
const local: Rules = { dropped: /[?&](consistency)=linearizable/, hint: 'This endpoint shows what this node knows.' };
/** The protocol ignores unknown parameters, but these would seem to limit what a write affects. */
const position = /[?&](offset|before|last|since|until)=/;
const several: Rules = {
  headers: keys,
  hint: 'Set "expected", "keep" and "ttl_seconds" on each append in the body. To give a stream other settings, create it with PUT first.',
};
const each = (routes: readonly string[], rules: Rules) => Object.fromEntries(routes.map((route) => [route, rules]));

const rulesByRoute: Readonly<Record<string, Rules>> = {
  ...each(['POST /', 'POST /messages'], { headers: keys }),
  ...each(['POST /v1/append', 'POST /v1/groups/:name/ack', 'POST /v1/groups/:name/fail'], several),
  ...each(['PATCH /cluster', 'POST /kill', 'POST /chaos/pause', 'POST /chaos/cut'], noQuery),
  ...each(['POST /chaos/revive', 'POST /chaos/heal'], noQuery),
  ...each(['GET /cluster', 'GET /leader', 'GET /state', 'GET /lamport_time'], local),
  'GET /append': { headers: [], hint: 'To give each frame an idempotency key, use the session parameter.' },
  ...each(
    ['renew', 'pause', 'resume', 'retry'].map((call) => `POST /v1/groups/:name/${call}`),
    { headers: keys },
  ),
  ...each(
    ['jobs', 'renew', 'complete', 'fail', 'retry', 'cancel', 'job/cancel', 'pause', 'resume'].map(
      (call) => `POST /v1/queues/:name/${call}`,
    ),
    { headers: keys },
  ),
  'PUT /v1/stream/*name': { headers: [...settingHeaders, 'Stream-Closed'], dropped: position },
  'PATCH /v1/stream/*name': { hint: 'Give "keep" and "ttl_seconds" in the body.' },
  'POST /v1/stream/*name': { headers: all, dropped: position },
  'DELETE /v1/stream/*name': {
    headers: [...keys, ...settingHeaders],
    dropped: position,
    hint: 'DELETE removes the whole stream. To delete it only at a known tail, first close it: POST with Stream-Closed and Stream-Expected-Offset.',
  },
};

export const refusesParameters = (method: string, route: string): boolean =>
  rulesByRoute[`${method} ${route}`]?.dropped !== undefined;

/** Returns the check for one route. `route` is the router's path pattern. */
export function optionCheck(method: string, route: string): (req: IncomingMessage) => HttpError | undefined {
  const rules = rulesByRoute[`${method} ${route}`] ?? {};
  const { headers = method === 'GET' ? all : [], dropped, hint = 'Remove it. /docs lists what is supported.' } = rules;
  const refused = all.filter((name) => !headers.includes(name)).map((name) => [name, name.toLowerCase()] as const);
  const why = `is not supported by ${method} ${route}, so nothing was done`;
  return (req) => {
    const header = refused.find(([, lower]) => req.headers[lower] !== undefined);
    if (header) return new HttpError('HEADER_INVALID', `${header[0]} ${why}`, { hint });
    const parameter = dropped?.exec(req.url ?? '')?.[1];
    return parameter ? new HttpError('UNKNOWN_PARAMETER', `${nameIn(parameter)} ${why}`, { hint }) : undefined;
  };
}
