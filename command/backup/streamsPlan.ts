/** The first pass of a restore over `FILE.streams`, and what the later ones need to know from it. */
import { existsSync } from 'node:fs';
import type { ListedStream } from '../../client/node.ts';
import { queueNameOf } from '../../database/schema/jobNames.ts';
import { floorFormat } from '../../protocol/formats/logFormats.ts';
import { called } from '../shared/called.ts';
import { currentView, unchanged } from '../shared/clusterCalls.ts';
import { ExitError } from '../shared/exitError.ts';
import { isPipe } from '../shared/inputs.ts';
import { StreamCalls, type StreamSettings } from '../shared/streamCalls.ts';
import { AddedTimes } from './addedTimes.ts';
import { Checkpoint } from './checkpoint.ts';
import { GroupsRestore } from './groupsRestore.ts';
import type { RestoreJob } from './jobs.ts';
import { withPausesOfDeadGroups } from './migration/deadGroups.ts';
import { warningOfUnsavedGroups } from './migration/oldHeaders.ts';
import { NameSet } from './nameSet.ts';
import { QueuesRestore } from './queuesRestore.ts';
import { ReplicaSnapshots } from './replicaSnapshots.ts';
import { RowFinder } from './rowFinder.ts';
import type { KeepLimits } from './savedFinish.ts';
import { SequenceOrder } from './sequenceOrder.ts';
import {
  type Header,
  headerOf,
  jsonLine,
  piecesIn,
  type StreamPiece,
  settingsOf,
  streamsPathOf,
  type Totals,
} from './streamsFile.ts';
import { WaitingJobs } from './waitingJobs.ts';

export interface StreamsPlan {
  readonly calls: StreamCalls;
  readonly names: NameSet;
  readonly groups: GroupsRestore;
  readonly queues: QueuesRestore;
  readonly addedTimes: AddedTimes;
  readonly sequenceOrder: SequenceOrder;
  readonly waitingJobs: WaitingJobs;
  readonly snapshots: ReplicaSnapshots;
  readonly checkpoint: Checkpoint;
  /** What the checkpoint of an earlier run says. */
  readonly verified: Totals | undefined;
  /** The streams that are restored without their expiry time. */
  readonly overdue: ReadonlySet<string>;
  readonly header: Header;
  readonly beganAt: number;
  /** Whether any stream belongs to no queue. */
  readonly hasOtherStreams: boolean;
  /** The cluster's log format, if it could be asked. */
  readonly format: number | undefined;
}

export const notNew = (name: string): ExitError =>
  new ExitError('failed', `the stream ${name} in the cluster does not come from this backup: the cluster is not new`);
export const haveSameSettings = (one: StreamSettings, other: StreamSettings): boolean =>
  jsonLine(settingsOf(one)) === jsonLine(settingsOf(other));

/** Checks the file and the cluster before anything is written. Returns undefined if the backup has neither streams nor groups. */
export async function planStreams(job: RestoreJob): Promise<StreamsPlan | undefined> {
  const path = streamsPathOf(job.path);
  if (isPipe(job.path) || !existsSync(path)) return undefined;
  const header = await headerOf(path, job);
  if (header === undefined) throw new ExitError('failed', `${path} is not a backup of streams`);
  const [calls, names, overdue] = [new StreamCalls(job), new NameSet(), new Set<string>()];
  const queues = new QueuesRestore(header.saved_groups ?? [], calls, job);
  const groups = new GroupsRestore(withPausesOfDeadGroups(header.saved_groups ?? []), queues, calls, job);
  const addedTimes = new AddedTimes([...queues.saved.keys()]);
  const checkpoint = new Checkpoint(header, calls);
  const verified = await checkpoint.read();
  const format = await requireFloor(job); // After a linearizable read, a new cluster has agreed on its format.
  const sequenceOrder = new SequenceOrder();
  const waitingJobs = new WaitingJobs(queues.saved.keys());
  const snapshots = new ReplicaSnapshots(header.log_id, calls);
  const plan = {
    calls,
    names,
    groups,
    queues,
    addedTimes,
    sequenceOrder,
    waitingJobs,
    snapshots,
    checkpoint,
    verified,
    overdue,
    header,
    format,
  };
  const finder = new RowFinder(calls);
  let hasOtherStreams = false;
  for await (const piece of piecesIn(path, job, names)) {
    const { settings, isLast, timers, positions } = piece;
    groups.learn(piece);
    queues.learn(settings.stream);
    addedTimes.learn(piece);
    sequenceOrder.learn(piece);
    snapshots.learn(piece);
    waitingJobs.learn(addedTimes.addTo(piece));
    hasOtherStreams ||= queueNameOf(settings.stream) === undefined;
    if (!isLast || verified) continue;
    const { stream, expires_at } = settings;
    const row = await finder.find(stream);
    // Only its timers or a pause have kept such a stream alive. Created with that time, it would expire before they are set.
    const isPinned = timers.length > 0 || positions.some(({ paused }) => paused);
    if (isPinned && Date.parse(expires_at ?? '') <= Date.now() && !row?.expires_at) {
      overdue.add(stream);
      job.warn(`${stream} is past its expiry time but has timers or is paused, so it is restored without that time.\n`);
    }
    if (row && !haveSameSettings(completed(row, settings), wantedOf(settings, plan))) throw notNew(stream);
    job.progress.tell(() => `checking stream ${names.size}`);
  }
  for (const stream of groups.notes.streams) names.add(stream);
  const warning = warningOfUnsavedGroups(header);
  if (warning) job.warn(warning);
  if (names.size === 0 && groups.count === 0) return undefined;
  if (!verified) for await (const rows of calls.list()) refuseForeignRows(rows, plan);
  await queues.check();
  await groups.check(verified !== undefined);
  return { ...plan, hasOtherStreams, beganAt: Date.now() };
}

/** Only a leader of the previous release leaves a log below the floor. It would take the steps of jobs for jobs, among other things. */
async function requireFloor({ target }: RestoreJob): Promise<number | undefined> {
  const view = await currentView(target);
  if (view && view.format.agreed < floorFormat)
    throw unchanged(`the cluster uses log format ${view.format.agreed}. First run: ${called} upgrade`);
  return view?.format.agreed;
}

/** Adds the settings that a stream gets after its creation, because an earlier run may have stopped before that. */
const completed = (
  row: ListedStream,
  { closed, truncated, ttl_seconds, tenant, priority, cost }: StreamSettings,
): StreamSettings => ({
  ...row,
  closed: row.closed || closed,
  truncated,
  ttl_seconds: row.ttl_seconds ?? ttl_seconds,
  tenant: row.tenant ?? tenant,
  priority: row.priority ?? priority,
  cost: row.cost ?? cost,
});

export function piecesToRestore(
  { groups, addedTimes, sequenceOrder, snapshots }: StreamsPlan,
  job: RestoreJob,
): AsyncGenerator<StreamPiece> {
  async function* adaptedPieces(): AsyncGenerator<StreamPiece> {
    for await (const saved of piecesIn(streamsPathOf(job.path), job))
      yield snapshots.carryOver(sequenceOrder.sort(addedTimes.addTo(groups.fitLetters(saved))));
  }
  return groups.notes.lost > 0 ? groups.notes.addTo(adaptedPieces()) : adaptedPieces();
}

export const wantedOf = (settings: StreamSettings, { overdue }: Pick<StreamsPlan, 'overdue'>): StreamSettings =>
  overdue.has(settings.stream) ? { ...settings, expires_at: undefined } : settings;

export function refuseForeignRows(
  rows: readonly ListedStream[],
  { names, checkpoint }: Pick<StreamsPlan, 'names' | 'checkpoint'>,
): void {
  for (const { stream } of rows) if (!names.has(stream) && stream !== checkpoint.stream) throw notNew(stream);
}

/** Whether the stream's time can have run out by now. */
export const hasTimeRunOut = ({ expires_at, ttl_seconds }: StreamSettings, { beganAt }: StreamsPlan): boolean =>
  Date.now() >= (expires_at ? Date.parse(expires_at) : beganAt + (ttl_seconds ?? Number.POSITIVE_INFINITY) * 1000);

/**
 * The limits that a finished stream gets when it is written. If a group holds it, they must wait until its pause or replay is back,
 * because the nodes might clean it up before that. Timers protect it from the start, and a closed stream takes no later append.
 */
export function limitsAtOnce(
  { settings, finish, timers }: StreamPiece,
  { groups }: StreamsPlan,
): KeepLimits | undefined {
  const mustWait = groups.holds(settings.stream) && timers.length === 0 && !settings.closed;
  return mustWait ? undefined : finish?.limits;
}

/** Whether the nodes may delete this finished stream at any moment, also while a repeated restore compares it. */
export const mayBeCleanedUp = (piece: StreamPiece, plan: StreamsPlan): boolean =>
  piece.timers.length === 0 && limitsAtOnce(piece, plan) !== undefined;
