/** Collects the calls of all stream clients, and completes their history with what the ledger knows. */
import type { Attempt, StreamHistory, StreamRead, StreamWrite } from '../../history/streamHistory.ts';
import type { StreamLedger } from './ledger.ts';

export interface RecordedWrite extends StreamWrite {
  readonly signature: string;
  readonly attempts: Attempt[];
}

export class StreamRecorder {
  readonly writes: RecordedWrite[] = [];
  readonly reads: StreamRead[] = [];

  history(ledger: StreamLedger, trimmedBefore: number): StreamHistory {
    const { effects, expiries, lost } = ledger.committed;
    const isLost = (at: number): boolean => lost.some(({ after, before }) => at > after && at < before);
    // A rescue voids what was answered from the part of the log that it lost (R42).
    const surviving = (attempt: Attempt): Attempt =>
      'at' in attempt.outcome && isLost(attempt.outcome.at)
        ? { ...attempt, outcome: { kind: 'not_done', code: 'LOST' } }
        : attempt;
    // A write without messages can close a stream. A live read may have seen that, although all its messages survive.
    const withoutLostClose = ({ outcome, ...read }: StreamRead): StreamRead => ({
      ...read,
      outcome: outcome.kind === 'messages' && isLost(outcome.lastAsOf ?? 0) ? { ...outcome, isClosed: false } : outcome,
    });
    const reads = this.reads
      .filter(({ asOf, outcome }) => !isLost(asOf) && !('next' in outcome && isLost(outcome.next)))
      .map(withoutLostClose);
    const writes = this.writes.map((write) => ({
      ...write,
      attempts: write.attempts.map(surviving),
      loggedAt: [] as number[],
    }));

    const bySignature = new Map<string, typeof writes>();
    for (const write of writes) bySignature.set(write.signature, [...(bySignature.get(write.signature) ?? []), write]);
    for (const { signature, at } of effects) {
      const alike = bySignature.get(signature) ?? [];
      const outcomesOf = ({ attempts }: StreamWrite) => attempts.map(({ outcome }) => outcome);
      if (alike.flatMap(outcomesOf).some((outcome) => outcome.kind === 'done' && outcome.at === at)) continue;
      // The oldest write that may explain the effect gets it. If there is none, the checkers will object.
      const cause = alike.find(
        (write) => outcomesOf(write).filter(({ kind }) => kind === 'unknown').length > write.loggedAt.length,
      );
      (cause ?? alike[0])?.loggedAt.push(at);
    }
    return { writes, reads, expiries, trimmedBefore };
  }
}
