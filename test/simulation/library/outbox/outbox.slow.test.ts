/** The ways in which an application adds jobs, on simulated links and in virtual time. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { heavy, seeds } from '../../../support/seeds.ts';
import { type LibraryFaultName, outboxStrikeNames, type Plan } from '../plan.ts';
import type { Counts } from '../promises.ts';
import { runLibrary } from '../run.ts';

const Outbox = suite("the outbox's world");

/** Each run must break no promise, and the runs together must have met all that `reached` counts. */
const holds =
  (faults: readonly LibraryFaultName[], formats: Plan['formats'], reached: readonly (keyof Counts)[] = []) =>
  async (): Promise<void> => {
    const missing = new Set<keyof Counts>(['outboxJobs', ...reached]);
    for (const seed of seeds(8)) {
      const { broken, counts } = await runLibrary({ seed, faults, adjust: (plan) => ({ ...plan, formats }) });
      assert.equal(broken, [], `seed ${seed}`);
      for (const name of missing) if (counts[name] > 0) missing.delete(name);
    }
    assert.equal([...missing], []);
  };

const mixed = ['addBursts', 'largeLists'] as const;
const gathered = ['busySequence', 'unawaitedAdds', 'importLoop'] as const;
const trouble = ['batchAnswerLost', 'batchFailover', ...outboxStrikeNames] as const;
const failures = ['outboxDuplicates', 'outboxCallsNotDone', 'outboxCallsInDoubt'] as const;

Outbox('no call fails because of another', holds(mixed, [10], failures));
Outbox(
  'outcomes are true when answers are lost and nodes fail',
  holds([...mixed, ...trouble], [9], [...failures, 'batchAnswersLost']),
);
Outbox('a list that is added in part says so', holds(['largeLists'], [9], ['outboxPartialLists']));
Outbox('adds share their writes, and later appends stay behind them', holds(gathered, [10], ['outboxAppendsInOrder']));
Outbox('a flood is held back, and its workers are not', holds(['addFlood'], [10], ['outboxChores']));
Outbox(
  'jobs pass a proxy that refuses the bulk route',
  holds(['largeLists', 'unawaitedAdds', 'noBatches'], [9], ['outboxAppendsInOrder']),
);
Outbox('jobs reach nodes that do not say their log format', holds(['largeLists', ...gathered], [7]));
heavy(Outbox)(
  'outcomes are true behind a proxy that refuses the bulk route',
  holds([...mixed, ...trouble, 'noBatches'], [9], failures),
);
heavy(Outbox)('outcomes are true during an upgrade', holds([...mixed, ...gathered, ...trouble], [7, 8, 10], failures));
heavy(Outbox)('a flood is held back before log format 9', holds(['addFlood'], [8], ['outboxCallsNeverSent']));
heavy(Outbox)('the outcomes of a flood are true when nodes fail', holds(['addFlood', ...trouble], [10]));

Outbox.run();
