/**
 * Which requests a mounted dashboard passes on to a node. Pure.
 *
 * The node sees the client's token, and often a caller on its own machine, so it would allow much more than the pages need.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { requestTestOf } from '../../api/paths.ts';
import { Refusal } from './refusal.ts';

const under = (prefix: string, endings: readonly string[]): string[] => endings.map((ending) => prefix + ending);
const callsOf = (method: 'GET' | 'POST', paths: readonly string[]) => paths.map((path) => ({ method, path }));

const isRead = requestTestOf([
  ...callsOf('GET', [
    ...['/dashboard', '/dashboard/icon.svg', '/dashboard/assets/:name', '/session', '/cluster/space', '/incidents'],
    ...['/messages', '/messages/:id', '/v1/streams', '/v1/stream/*name', '/v1/timers/*name', '/v1/schedules'],
    ...under('/v1/groups', ['', '/:name', '/:name/dead']),
    ...under('/v1/queues', ['', '/:name']),
    ...under('/v1/queues/:name/', ['activity', 'count', 'job', 'job/events', 'jobs', 'steps', 'tenants']),
  ]),
  ...callsOf('POST', ['/v1/queues/:name/outcomes', '/v1/queues/:name/relatives']),
]);
const isChange = requestTestOf(
  callsOf('POST', [
    ...['/', '/messages', '/v1/append'],
    ...under('/v1/groups/:name/', ['pause', 'resume', 'retry', 'replay', 'discard']),
    ...under('/v1/queues/:name/', ['retry', 'cancel', 'job/cancel', 'send', 'tenant', 'delete']),
  ]),
);

/** Returns the URL to ask the node for, or throws. `target` is the part of the request's URL after the base path. */
export function checkCall(method: string | undefined, target: string, readOnly: boolean): URL {
  const url = new URL(`http://node${target}`);
  // A parser resolves dots and backslashes, and a proxy may decode slashes first. The path that is checked must be the one that is served.
  const isPlain = url.pathname === target.split('?')[0] && !/%2f|%5c/i.test(url.pathname);
  const request = { method, url: isPlain ? url.pathname : '' };
  if (!isRead(request)) {
    if (!isChange(request)) throw new Refusal(404, 'NOT_FOUND', 'a mounted dashboard serves only what its pages need');
    if (readOnly) throw new Refusal(403, 'READ_ONLY', 'this dashboard is read-only');
  }
  // A read would otherwise restart the stream's time to live, which is a write.
  if (url.pathname.startsWith('/v1/stream/')) url.searchParams.set('touch', 'false');
  return url;
}

/** Throws if a page of another origin has made the request, because the browser adds the user's cookies to that too. */
export function checkOrigin(headers: IncomingHttpHeaders, isForPage: boolean): void {
  // A link or a login may lead to the page from anywhere. Its policy keeps it out of frames.
  if (isForPage && headers['sec-fetch-dest'] === 'document') return;
  const { origin, host, 'x-forwarded-host': publicHost = host, 'sec-fetch-site': site } = headers;
  // The browser's own verdict survives a proxy that rewrites Host, but it is sent only over HTTPS and to localhost.
  if (site === 'same-origin' || site === 'none') return;
  if (site === undefined && (!origin || URL.parse(origin)?.host === `${publicHost}`.split(',')[0])) return;
  const advice = 'Behind a proxy, use HTTPS, or pass the host on in Host or X-Forwarded-Host';
  throw new Refusal(403, 'FOREIGN_ORIGIN', `only the dashboard's own page may make this request. ${advice}`);
}
