/** The full client, connected to the node that serves this page. It uses the session cookie. Import it from lazy chunks only. */
import { connect, type Log } from '../client/index.ts';
import { fetchInSession, nodeUrl } from './api.ts';

export const log: Log<string> = connect(nodeUrl, { fetch: fetchInSession });
