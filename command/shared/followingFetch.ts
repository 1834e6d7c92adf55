/** The `fetch` of a command with `--dir`. The node of a folder can move to another process meanwhile, and then has another address and token. */
import { setTimeout as sleep } from 'node:timers/promises';
import { errorCode } from '../../protocol/unknown.ts';
import type { Access } from '../../server/embedded/access.ts';
import { Loopback } from '../../server/embedded/loopback.ts';

const retryMs = 100;
/** A takeover needs less, unless the log is very large. The caller's own retries go on after that. */
const patienceMs = 10_000;

/** Requests name the address of `first`. `find` resolves with the node that has the folder now, if any does. */
export function followingFetch(first: Access, find: () => Promise<Access | undefined>): typeof fetch {
  const loopback = new Loopback();
  let current = first;
  return async (url, init = {}) => {
    for (const giveUpAt = performance.now() + patienceMs; ; await sleep(retryMs)) {
      const { token } = current;
      const headers = { ...(init.headers as object), ...(token && { Authorization: `Bearer ${token}` }) };
      try {
        return await loopback.fetch(`${url}`.replace(first.url, current.url), { ...init, headers });
      } catch (error) {
        // Only a request that no node has seen is safe to repeat here.
        if (errorCode(error) !== 'ECONNREFUSED' || performance.now() > giveUpAt) throw error;
        const found = await find();
        if (found?.logId === first.logId) current = found;
      }
    }
  };
}
