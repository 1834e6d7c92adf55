/**
 * A new leader accepts writes immediately, although its log has uncommitted key checkpoints (R33). If its log starts after the
 * messages with those keys, a retried write is appended again.
 */

import { mock } from 'node:test';
import * as real from '../../../actors/replication/leader/leader.ts';

export * from '../../../actors/replication/leader/leader.ts';

export class Leader extends real.Leader {
  constructor(...parts: ConstructorParameters<typeof real.Leader>) {
    const [{ log }] = parts;
    const uncommitted = log.batchesAfter(log.commit, Number.POSITIVE_INFINITY);
    const batches = uncommitted === 'cold' ? [] : uncommitted;
    const hiding = mock.method(log, 'batchesAfter');
    hiding.mock.mockImplementationOnce(() => batches.filter(({ type }) => type !== 'keys'));
    super(...parts);
    hiding.mock.restore();
    // A log that has just been replaced also has no committed format yet, which would hold the writes back too.
    if (batches.some(({ type }) => type === 'keys')) Object.defineProperty(this.changes, 'isRaising', { value: false });
  }
}
