/** The ways in which an application adds jobs, on simulated links and in virtual time. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { heavy, sampled, seeds } from '../../../support/seeds.ts';
import { type LibraryFaultName, outboxStrikeNames } from '../plan.ts';
import type { Counts } from '../promises.ts';
import { runLibrary } from '../run.ts';

const Outbox = sampled(suite("the outbox's world"), 2);

/** Each run must break no promise, and the runs together must have met all that `reached` counts. */
const holds =
  (faults: readonly LibraryFaultName[], reached: readonly (keyof Counts)[] = []) =>
  async (): Promise<void> => {
    const missing = new Set<keyof Counts>(['outboxJobs', ...reached]);
    for (const seed of seeds(8)) {
      const { broken, counts } = await runLibrary({ seed, faults });
      assert.equal(broken, [], `seed ${seed}`);
      for (const name of missing) if (counts[name] > 0) missing.delete(name);
    }
    assert.equal([...missing], []);
  };

const mixed = ['addBursts', 'largeLists'] as const;
const gathered = ['busySequence', 'unawaitedAdds', 'importLoop'] as const;
const trouble = ['batchAnswerLost', 'batchFailover', ...outboxStrikeNames] as const;
const failures = ['outboxDuplicates', 'outboxCallsNotDone', 'outboxCallsInDoubt'] as const;

Outbox('no call fails because of another', holds(mixed, failures));
Outbox(
  'outcomes are true when answers are lost and nodes fail',
  holds([...mixed, ...trouble], [...failures, 'batchAnswersLost']),
);
Outbox('a list that is added in part says so', holds(['largeLists'], ['outboxPartialLists']));
Outbox('adds share their writes, and later appends stay behind them', holds(gathered, ['outboxAppendsInOrder']));
Outbox('a flood is held back, and its workers are not', holds(['addFlood'], ['outboxChores']));
heavy(Outbox)(
  'outcomes are true when all ways of adding meet all faults',
  holds([...mixed, ...gathered, ...trouble], failures),
);
heavy(Outbox)('the outcomes of a flood are true when nodes fail', holds(['addFlood', ...trouble]));

Outbox.run();
