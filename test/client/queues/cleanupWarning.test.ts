import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { clientTests } from '../world.ts';

const Cleanup = suite('queues: keepFinished in a producer');
const test = clientTests(Cleanup);

test(
  'gets a warning only once the workers are known to keep less',
  async ({ log, client }) => {
    const warningsFor = async (seconds: number): Promise<string[]> => {
      const { log, notices } = client();
      await log.queue('q', { keepFinished: { seconds } }).add(1);
      return notices;
    };
    assert.equal(await warningsFor(604_800), []);

    const queue = log.queue('q', { keepFinished: { seconds: 172_800 } });
    queue.work(() => {});
    await (await queue.add(2)).result();
    assert.equal(await warningsFor(172_800), []);
    assert.match((await warningsFor(604_800)).join(), /after 172800 seconds .* where you call work/);
  },
  { nodes: 1 },
);

Cleanup.run();
