/** Opens the log of a stopped node for a rescue (R42). Most logs are rescued as they are. Some compacted ones must be salvaged (R155). */
import type { Position } from '../../protocol/epoch.ts';
import type { Identity } from '../../protocol/formats/identityRecord.ts';
import { LogicalLog } from '../../protocol/logicalLog.ts';
import type { Configuration } from '../../protocol/membership/configuration.ts';
import { type Gap, leapFrom } from '../../protocol/membership/rescue.ts';
import { type Task, wait } from '../../protocol/task.ts';
import { IdentityFile, type IdentityOutcome, type SaveOutcome } from './identityFile.ts';
import { type RescueOptions, rescuedIdentity } from './rescue.ts';
import { attempt, SalvageError, settleStagedFiles } from './salvage/files.ts';
import type { Outline } from './salvage/outline.ts';
import { readCompactedLog } from './salvage/remains.ts';
import { entriesBeyond, type Losses, planSalvage, type SalvagePlan, stageSalvage } from './salvage/salvage.ts';
import { type RecoveryInput, recoverNode, type StartOutcome } from './startup.ts';

export type SurvivorInput = Pick<
  RecoveryInput,
  'disk' | 'random' | 'segmentBytes' | 'firstSegmentBytes' | 'streamSizes'
>;

export interface Survivor {
  readonly identity: Identity;
  readonly configuration: Configuration;
  readonly position: Position;
  /** The id of the newest message, or 0 if there is none. */
  readonly lastId: number;
  /** The id of the newest message that is known to be committed. */
  readonly sureId: number;
  /** No message in the files has this id, or a higher one. */
  readonly unusedId: number;
  /** The default id for the first message after the rescue. */
  readonly nextId: number;
  /** Null unless the log must be salvaged. */
  readonly losses: Losses | null;
  /** Returns why it has failed, or null. The folder is then either unchanged, or `isRescued`. */
  rescue(options: RescueOptions): Task<Failure | null>;
}
export interface Failure {
  readonly reason: string;
  readonly isRescued?: true;
}

/** Returns the id of the message before `nextId`, skipping the gap that an earlier rescue left. */
const idBefore = (nextId: number, gap: Gap): number => (nextId === gap.nextId ? gap.firstId : nextId) - 1;

/** Returns the survivor, or why this folder cannot be rescued. */
export function* openSurvivor(input: SurvivorInput): Task<Survivor | Failure> {
  const file = new IdentityFile(input.disk);
  const read = yield* wait<IdentityOutcome>((done) => file.read(done));
  file.close();
  if (read.kind !== 'found' || read.identity.clusterId === null) {
    const why = read.kind === 'failed' ? read.error.message : read.kind === 'lost' ? read.why : 'it is new';
    return { reason: `it does not contain the log of a cluster: ${why}` };
  }
  const survivor = yield* attempt(open(input, read.identity));
  return survivor instanceof SalvageError ? { reason: survivor.message } : survivor;
}

function* open(input: SurvivorInput, identity: Identity): Task<Survivor | Failure> {
  yield* settleStagedFiles(input.disk, identity.incarnation);
  const outline = yield* readCompactedLog(input.disk, identity);
  if (outline && (identity.damaged || !outline.isComplete)) return yield* salvaged(input, identity, outline);
  const outcome = yield* wait<StartOutcome>((done) => recoverNode(quietStart(input, identity), done));
  if (outcome.kind === 'recovered') return asItIs(outcome);
  if (outline && outcome.needsRescue) return yield* salvaged(input, { ...identity, damaged: true }, outline);
  return { reason: outcome.reason };
}

const quietStart = (input: SurvivorInput, { nodeId, membership }: Identity): RecoveryInput => ({
  ...input,
  nodeId,
  voters: membership,
  isForRescue: true,
  failpoints: { reach: () => {} },
  log: { write: () => {} },
  memory: false,
  tailBytes: 0,
  keyMemory: { volumes: 1, marks: 1, lastMs: 0 }, // No client writes here, so deduplication can be minimal.
});

function asItIs({ queue, recovered }: Extract<StartOutcome, { kind: 'recovered' }>): Survivor | Failure {
  const { identity } = recovered;
  const log = new LogicalLog(recovered.log, 0, identity.roster);
  if (log.last.index === 0) return { reason: 'its log is empty: there is nothing to rescue' };
  const configuration = log.configurations.newest;
  return {
    identity,
    configuration,
    position: log.last,
    lastId: idBefore(log.nextId, configuration.gap),
    sureId: idBefore(log.lastCommittedId + 1, configuration.gap),
    unusedId: log.nextId,
    nextId: leapFrom(log.nextId),
    losses: null,
    *rescue(options) {
      const rescued = rescuedIdentity(queue.identity, log.last, log.nextId, options);
      const saved = yield* wait<SaveOutcome>((done) => queue.identityFile.save(rescued, done));
      return saved.kind === 'saved' ? null : { reason: saved.error.message };
    },
  };
}

function* salvaged(input: SurvivorInput, found: Identity, outline: Outline): Task<Survivor> {
  const plan = yield* planSalvage(input, outline);
  const identity = { ...found, damaged: found.damaged || outline.holes.length > 0 };
  const unusedId = Math.max(outline.nextId + entriesBeyond(outline), found.rescue?.nextId ?? 0);
  return {
    identity,
    configuration: plan.configuration,
    position: outline.last,
    lastId: idBefore(plan.nextId, plan.gap),
    sureId: idBefore(plan.committedId, plan.gap),
    unusedId,
    nextId: leapFrom(unusedId),
    losses: plan.losses,
    rescue: (options) =>
      salvage(input, plan, { ...rescuedIdentity(identity, outline.last, plan.nextId, options), extent: undefined }),
  };
}

function* salvage(input: SurvivorInput, plan: SalvagePlan, rescued: Identity): Task<Failure | null> {
  const { disk } = input;
  const file = new IdentityFile(disk);
  const read = yield* wait<IdentityOutcome>((done) => file.read(done));
  if (read.kind !== 'found') return { reason: 'its identity can no longer be read' };
  try {
    const unstaged = yield* attempt(stageSalvage(input, plan, rescued));
    if (unstaged) {
      yield* attempt(settleStagedFiles(disk, read.identity.incarnation));
      return { reason: unstaged.message };
    }
    const saved = yield* wait<SaveOutcome>((done) => file.save(rescued, done));
    if (saved.kind === 'failed') return { reason: saved.error.message };
    const unsettled = yield* attempt(settleStagedFiles(disk, rescued.incarnation));
    return unsettled ? { reason: unsettled.message, isRescued: true } : null;
  } finally {
    file.close();
  }
}
