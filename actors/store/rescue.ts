/** The disk side of a rescue (R42): saves the new identity, and appends the rescue's entry to the log at the next startup. */

import type { LogLines, RandomSource } from '../ports.ts';
import { drawId, type Identity } from '../protocol/formats/identityRecord.ts';
import { LogicalLog } from '../protocol/logicalLog.ts';
import { Configurations } from '../protocol/membership/configurations.ts';
import { entryOfRescue, leapFrom, rescued } from '../protocol/membership/rescue.ts';
import type { Recovered as RecoveredNode } from '../runtime/events.ts';
import type { IdentityFile, SaveOutcome } from './identityFile.ts';
import type { Recovered, RecoverOutcome, RequestError, SegmentedLog } from './segments/segments.ts';
import type { WriteQueue } from './writeQueue.ts';

/** Completes a pending rescue and calls back with the resulting log. Calls back immediately if no rescue is pending. */
export function endRescue(
  segments: SegmentedLog,
  file: IdentityFile,
  identity: Identity,
  recovered: Recovered,
  log: LogLines,
  done: (outcome: RecoverOutcome) => void,
): void {
  const { rescue } = identity;
  const { newest } = new Configurations(identity.roster, recovered.log.configurations);
  if (!rescue || newest.gap.nextId === rescue.nextId) return done(recovered);
  const fail = ({ error }: RequestError): void => done({ kind: 'failed', error });
  const write = (): void => {
    // The log may have lost its end since the rescue began. The gap must begin where the log ends now.
    const entry = entryOfRescue(identity, { ...rescue, firstId: recovered.nextId }, newest, recovered);
    segments.write([{ previous: recovered.last, batch: entry }], entry.endIndex, (outcome) => {
      if (outcome.kind !== 'written') return fail(outcome);
      const { runs, tail, configurations } = recovered.log;
      done({
        ...recovered,
        verdict: { kind: 'clean' },
        last: entry.end,
        lastLamport: entry.endLamport,
        nextId: entry.nextId,
        commit: entry.endIndex,
        log: {
          ...recovered.log,
          runs: [...runs, { epoch: entry.epoch, firstIndex: entry.baseIndex }],
          tail: [...tail, entry],
          configurations: [...configurations, entry],
          commit: entry.endIndex,
        },
      });
    });
  };
  const { verdict } = recovered;
  if (verdict.kind !== 'damaged') return write();
  // No other node is left from which the damage could be repaired.
  log.write(
    'error',
    'log_damaged',
    `the log is damaged: ${verdict.why}. Everything after the damage is lost and has been set aside`,
  );
  // The quarantine lowers the extent. After a crash, the old one would make the rescued log look damaged again.
  file.save({ ...identity, extent: undefined }, (saved) => {
    if (saved.kind === 'failed') return fail(saved);
    segments.quarantine((outcome) => (outcome.kind === 'written' ? write() : fail(outcome)));
  });
}

export interface RescueOptions {
  /** The id of the next message. Null picks the next multiple of a billion that is far enough ahead. */
  readonly nextId: number | null;
  /** In seconds. */
  readonly wallTime: number;
  readonly random: RandomSource;
}
/** Turns a stopped node's data directory into the start of a new cluster. Takes the results of `recoverNode`. */
export function beginRescue(
  queue: WriteQueue,
  { log }: Pick<RecoveredNode, 'log'>,
  { nextId, wallTime, random }: RescueOptions,
  done: (outcome: SaveOutcome) => void,
): void {
  const { last, nextId: firstId } = new LogicalLog(log, 0);
  const gap = { firstId, nextId: nextId ?? leapFrom(firstId), wallTime };
  const [disk, drawn] = [drawId(() => random.next()), drawId(() => random.next())];
  queue.identityFile.save(rescued(queue.identity, { gap, last, disk, suffix: drawn.slice(0, 8) }), done);
}
