/** The disk side of a rescue (R42): makes the new identity, and appends the rescue's entry to the log at the next startup. */

import type { Position } from '../../protocol/epoch.ts';
import { compactionVersion } from '../../protocol/formats/encodingVersions.ts';
import { drawId, type Identity } from '../../protocol/formats/identityRecord.ts';
import { Configurations } from '../../protocol/membership/configurations.ts';
import { entryOfRescue, rescued } from '../../protocol/membership/rescue.ts';
import type { Task } from '../../protocol/task.ts';
import type { Disk, LogLines, RandomSource } from '../ports.ts';
import type { IdentityFile } from './identityFile.ts';
import { isOnlyVoter, readCompactedLog } from './salvage/remains.ts';
import type { Recovered, RecoverOutcome, RequestError, SegmentedLog } from './segments/segments.ts';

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
  /** The id of the next message. */
  readonly nextId: number;
  /** In seconds. */
  readonly wallTime: number;
  readonly random: RandomSource;
}
/** The identity of the only voter of a new cluster, whose log ends at `last`. `firstId` is the first id that is lost. */
export function rescuedIdentity(
  identity: Identity,
  last: Position,
  firstId: number,
  { nextId, wallTime, random }: RescueOptions,
): Identity {
  const [disk, drawn] = [drawId(() => random.next()), drawId(() => random.next())];
  return rescued(identity, { gap: { firstId, nextId, wallTime }, last, disk, suffix: drawn.slice(0, 8) });
}

const needsRescue = (why: string): string =>
  `LOG_DAMAGED: the log is damaged: ${why}. No other voter can repair it, and nothing has been changed. Run "distributed-log rescue ` +
  'FOLDER", which says what would be lost before it saves the rest, or restore a backup into a new folder';

/**
 * Returns why a damaged log must stay as it is, or null if the part after the damage may be set aside. In a compacted log, the part
 * before the damage may have no checkpoint. A node without peers would never get one again (R156).
 */
export function* objectionToQuarantine(
  disk: Disk,
  identity: Identity,
  why: string,
  isForRescue = false,
): Task<string | null> {
  if ((identity.format ?? 1) < compactionVersion) return null;
  const isAlone = isForRescue || (yield* isOnlyVoter(disk, identity));
  return isAlone && (yield* readCompactedLog(disk, identity)) ? needsRescue(why) : null;
}
