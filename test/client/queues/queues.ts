/** Runs tests of queues against the test kit's node, whose clock they can move. */
import type { Test } from 'uvu';
import { type TestLog, testLog } from '../../../testing/index.ts';

export const queueTests =
  (suite: Test) =>
  (name: string, run: (log: TestLog) => Promise<void>): void =>
    suite(name, async () => {
      const log = await testLog({ onHandlerError: 'ignore' });
      await run(log).finally(() => log.close());
    });

export const namesIn = async (log: TestLog, prefix: string): Promise<string[]> =>
  (await log.listStreams({ prefix })).map(({ stream }) => stream);

export async function valuesOf(log: TestLog, stream: string): Promise<unknown[]> {
  const values: unknown[] = [];
  for await (const { value } of log.stream(stream).read()) values.push(value);
  return values;
}
