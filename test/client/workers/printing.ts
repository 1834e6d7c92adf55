/** Runs tests with an ordinary client of the test kit's node, and collects what its workers print. */
import type { Test } from 'uvu';
import { nodeRuntime } from '../../../client/runtime/nodeRuntime.ts';
import { connectIn } from '../../../client/session/full.ts';
import type { Log } from '../../../client/types.ts';
import { testLog } from '../../../testing/index.ts';
import { until } from '../../support/waiting.ts';

export interface Printing {
  readonly log: Log<string>;
  readonly url: string;
  readonly printed: readonly string[];
  /** Waits until something like this is printed, and resolves with it. */
  prints(pattern: RegExp): Promise<string>;
  /** Makes another client, whose workers print to the same list. */
  connect(url?: string): Log<string>;
}

export const printingTests =
  (suite: Test) =>
  (name: string, run: (world: Printing) => Promise<void>): void =>
    suite(name, async () => {
      const kit = await testLog();
      const printed: string[] = [];
      const logs: Log<string>[] = [];
      const connect = (url = kit.url): Log<string> => {
        const log = connectIn({ ...nodeRuntime, warn: (text) => printed.push(text) }, () => 'worker')(url);
        logs.push(log);
        return log;
      };
      const prints = (pattern: RegExp) => until(`${pattern}`, () => printed.find((text) => pattern.test(text)));
      try {
        await run({ log: connect(), url: kit.url, printed, prints, connect });
      } finally {
        await Promise.all(logs.map((log) => log.close({ timeoutMs: 0 })));
        await kit.close();
      }
    });
