/** The full client, connected to the node that serves this page. It uses the session cookie. Import it from lazy chunks only. */
import { connect, type Log } from '../client/index.ts';
import { checkSession } from './access.ts';
import { basePath } from './basePath.ts';

export const nodeUrl = `${location.origin}${basePath}`;
export const fetchInSession: typeof fetch = async (url, options) => {
  const asked = new URL(String(url));
  // Looking at a stream is not using it, so it does not restart the stream's time to live.
  if (asked.searchParams.has('envelope')) asked.searchParams.set('touch', 'false');
  const response = await fetch(asked, options);
  // The token may have been withdrawn, or its rights may have changed.
  if (response.status === 401 || response.status === 403) void checkSession();
  return response;
};
export const log: Log<string> = connect(nodeUrl, { fetch: fetchInSession });
