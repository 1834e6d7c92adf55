/** Workers of two libraries take turns at an instance whose records share their lists. On simulated links, and in virtual time. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { manyInvocations } from '../../client/workflows/manyInvocations.ts';
import { heavy } from '../../support/seeds.ts';
import type { AppProcess } from './machine.ts';
import { loadOldLibrary } from './oldLibrary.ts';
import { play } from './scenario.ts';

const Large = suite('a state with many invocations');
const count = 40;

for (const [test, kind, turns] of [
  [Large, 'named', ['today', '0.13.0', 'today', '0.13.0']],
  [heavy(Large), 'inline', ['today', '0.13.0', 'today', '0.13.0']],
  [heavy(Large), 'named', ['0.13.0', 'today', '0.13.0', 'today']],
] as const)
  test(`each ${kind} one gets its own outcome from the workers of ${turns.join(', ')}`, async () => {
    const library = await loadOldLibrary();
    await play(async ({ own, start, until }) => {
      const flowOf = ({ log, host, workflows }: AppProcess) =>
        workflows(
          log,
          'large',
          manyInvocations(count, kind, () => host.sleep(30)),
          { version: 'v1' },
        );
      const pendingCount = async (): Promise<number> => (await flowOf(own).describe('1')).tasks.length;
      for (const [i, release] of turns.entries()) {
        const worker = start(() => {}, {}, release === 'today' ? {} : { library });
        await worker.run(async () => {
          await flowOf(worker).start('1', undefined);
          flowOf(worker).work({ concurrency: 1 });
        });
        await own.host.sleep(0);
        await until(`the worker of ${release}`, async () => (await pendingCount()) <= count - 10 * (i + 1));
        await worker.run(() => worker.close(5_000));
        await own.host.sleep(0);
      }
      assert.equal(await flowOf(own).result('1'), [...Array(count).keys()]);
    });
  });

Large.run();
