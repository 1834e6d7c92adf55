/**
 * The library's seeded bugs. Most were faults of a release. Each appears when one module is replaced by `<file>.ts` of this folder.
 *
 * The simulation must find each with random seeds, in runs that have only the faults and the jobs that matter. `measured` is the first
 * seed that did, and is tried first.
 */
import type { Plan } from '../plan.ts';
import type { PromiseId } from '../promises.ts';
import type { LibraryOptions } from '../run.ts';

export interface LibraryBug {
  readonly name: string;
  readonly file: string;
  /** The replaced module, without its extension. */
  readonly replaces: string;
  readonly breaks: PromiseId;
  readonly measured: number;
  readonly plan: Partial<Omit<Plan, 'settings'>>;
  readonly settings: Partial<Plan['settings']>;
}

/** The most seeds to try. */
export const maxSeeds = 30;

/** A queue in which nothing keeps a job waiting. */
const plainQueue: Plan['queue'] = {
  concurrency: 10,
  rate: undefined,
  groupLimit: undefined,
  tenantLimit: undefined,
  handlerMs: undefined,
  hasLanes: false,
  hasPauses: false,
  isSlow: false,
  longJobs: 0,
  holdingJobs: 0,
  hasActions: false,
  hasWideSkew: false,
};
const calm = { faults: [], hasQueue: true };

/** CI tries the first and the last of these, and the soak tries all. */
export const libraryBugs: readonly LibraryBug[] = [
  {
    name: 'a timeout closes the shared socket',
    file: 'timeoutClosesSocket',
    replaces: 'client/connection/callSocket',
    breaks: 'L9',
    measured: 1,
    plan: { faults: ['slowLink'], arrivals: ['bulky'] },
    settings: { leaseMs: 15_000 },
  },
  {
    name: 'a socket that cannot carry a call is tried for ever',
    file: 'neverFallsBack',
    replaces: 'client/connection/sockets',
    breaks: 'L8',
    measured: 2,
    plan: { faults: ['frameCap'], arrivals: ['trickle'] },
    settings: {},
  },
  {
    name: 'a suspect loses its last try while it waits',
    file: 'confirmsEarly',
    replaces: 'client/workers/heldLease',
    breaks: 'L2',
    measured: 2,
    plan: { faults: ['crashingJobs'], arrivals: ['trickle'] },
    settings: { leaseMs: 1000, tries: 2, concurrency: 4 },
  },
  {
    name: 'paused work goes on to the end of its lease',
    file: 'endlessLease',
    replaces: 'client/limits',
    breaks: 'L4',
    measured: 1,
    plan: { faults: ['operator'], arrivals: ['backlog'] },
    settings: { max: undefined },
  },
  {
    name: 'a backlog keeps the worker from other streams',
    file: 'endlessLease',
    replaces: 'client/limits',
    breaks: 'L5',
    measured: 1,
    plan: { faults: [], arrivals: ['backlog'] },
    settings: { max: undefined, concurrency: 1 },
  },
  {
    name: 'jobs that are given back lose their place',
    file: 'placeLost',
    replaces: 'client/workers/groupCalls',
    breaks: 'L6',
    measured: 12,
    plan: { faults: [], arrivals: ['burst'] },
    settings: { max: undefined, concurrency: 1 },
  },
  {
    name: 'a crash costs bystanders a try',
    file: 'leasesNotShared',
    replaces: 'client/limits',
    breaks: 'L3',
    measured: 1,
    plan: { faults: ['crashingJobs'], arrivals: ['burst'] },
    settings: { leaseMs: 1000, tries: 3, concurrency: 1, max: undefined },
  },
  {
    name: 'a suspect is never marked to run alone',
    file: 'neverAlone',
    replaces: 'actors/protocol/groups/failures',
    breaks: 'L10',
    measured: 1,
    plan: { faults: ['crashingJobs'], arrivals: ['trickle'] },
    settings: { leaseMs: 3000 },
  },
  {
    name: "the parts of a joint write get each other's answers",
    file: 'partsMixedUp',
    replaces: 'http/streams/parts',
    breaks: 'L15',
    measured: 1,
    plan: { faults: [], arrivals: [], hasJointWrites: true },
    settings: {},
  },
  {
    name: 'a repeated part is joined under a new key',
    file: 'jointKeys',
    replaces: 'client/connection/socketRecord',
    breaks: 'L15',
    measured: 1,
    plan: { faults: ['nodeKill'], arrivals: [], hasJointWrites: true, faultyMs: 3000 },
    settings: {},
  },
  {
    name: "a job's outcome ignores the one before it",
    file: 'blindOutcome',
    replaces: 'client/queues/layout',
    breaks: 'L20',
    measured: 1,
    plan: { faults: [], hasQueue: true, format: 7 },
    settings: {},
  },
  {
    name: 'a deploy counts as a crash',
    file: 'closeKeepsLeases',
    replaces: 'client/workers/heldLease',
    breaks: 'L30',
    measured: 1,
    plan: { faults: ['deploy'], faultEveryMs: 1500, hasQueue: true, queue: { ...plainQueue, isSlow: true } },
    settings: { leaseMs: 1000 },
  },
  {
    name: 'after one kill, jobs run one by one',
    file: 'aloneAtOnce',
    replaces: 'actors/protocol/groups/failures',
    breaks: 'L28',
    measured: 1,
    plan: {
      faults: ['kill'],
      faultEveryMs: 4000,
      faultyMs: 3000,
      hasQueue: true,
      queue: { ...plainQueue, isSlow: true, concurrency: 30 },
    },
    settings: { leaseMs: 1000, tries: 1 },
  },
  {
    name: 'a job that times out lets the next of its sequence begin',
    file: 'timeoutBreaksOrder',
    replaces: 'client/workers/heldLease',
    breaks: 'L24',
    measured: 2,
    plan: { faults: [], hasQueue: true, queue: { ...plainQueue, handlerMs: 3500, longJobs: 4 } },
    settings: { leaseMs: 3000 },
  },
  {
    name: 'a cancelled job makes room under a limit while it still runs',
    file: 'cancelFreesPlace',
    replaces: 'actors/protocol/groups/rows',
    breaks: 'L17',
    measured: 2,
    plan: { faults: [], hasQueue: true, queue: { ...plainQueue, groupLimit: 1 } },
    settings: {},
  },
  {
    name: 'a job that always holds starves the others',
    file: 'holderKeepsPlace',
    replaces: 'actors/protocol/groups/leases',
    breaks: 'L29',
    measured: 1,
    plan: { faults: [], hasQueue: true, queue: { ...plainQueue, concurrency: 1, holdingJobs: 1 } },
    settings: {},
  },
  {
    name: 'an unfinished job is always running, with 99 failures',
    file: 'alwaysRunning',
    replaces: 'actors/protocol/jobs/state',
    breaks: 'L33',
    measured: 1,
    plan: { ...calm, queue: plainQueue },
    settings: {},
  },
  {
    name: 'a job behind another is said to wait for a worker',
    file: 'wrongReason',
    replaces: 'actors/protocol/jobs/state',
    breaks: 'L33',
    measured: 1,
    plan: { ...calm, queue: plainQueue },
    settings: {},
  },
  {
    name: 'a job forgets its first try',
    file: 'attemptLost',
    replaces: 'actors/protocol/jobs/messages',
    breaks: 'L33',
    measured: 1,
    plan: { ...calm, queue: plainQueue },
    settings: {},
  },
  {
    name: 'retrying jobs are counted as waiting',
    file: 'wrongCounts',
    replaces: 'actors/protocol/jobs/state',
    breaks: 'L34',
    measured: 1,
    plan: { ...calm, queue: plainQueue },
    settings: { backoffMs: 500, tries: 3 },
  },
  {
    name: 'a listing skips a job',
    file: 'listingSkips',
    replaces: 'actors/protocol/jobs/state',
    breaks: 'L34',
    measured: 1,
    plan: { ...calm, queue: plainQueue },
    settings: {},
  },
  {
    name: 'a listing repeats a job',
    file: 'listingRepeats',
    replaces: 'actors/protocol/jobs/state',
    breaks: 'L34',
    measured: 1,
    plan: { ...calm, queue: plainQueue },
    settings: {},
  },
  {
    name: 'a replay after a cleanup loses its tenant',
    file: 'replayWithoutTenant',
    replaces: 'actors/protocol/jobs/replay',
    breaks: 'L35',
    measured: 1,
    plan: { ...calm, queue: { ...plainQueue, hasLanes: true, replaysLate: true, keepFinished: { seconds: 0 } } },
    settings: {},
  },
  {
    name: 'a call on many jobs counts those that it has left out',
    file: 'bulkMiscounts',
    replaces: 'actors/protocol/jobs/actions',
    breaks: 'L36',
    measured: 1,
    plan: { ...calm, queue: { ...plainQueue, hasActions: true } },
    settings: {},
  },
  {
    name: 'a unique key is not freed when its job starts',
    file: 'keyNeverFreed',
    replaces: 'actors/protocol/jobs/marks',
    breaks: 'L37',
    measured: 1,
    plan: { ...calm, queue: { ...plainQueue, isSlow: true } },
    settings: {},
  },
  {
    name: 'a death waits for a claim',
    file: 'deathNeedsClaim',
    replaces: 'actors/protocol/groups/failures',
    breaks: 'L38',
    measured: 1,
    plan: { ...calm, queue: plainQueue },
    settings: {},
  },
  {
    name: "a job's attempts outlive its cleanup",
    file: 'attemptsStay',
    replaces: 'actors/protocol/jobs/marks',
    breaks: 'L26',
    measured: 1,
    plan: { ...calm, queue: { ...plainQueue, keepFinished: { seconds: 0 } } },
    settings: {},
  },
  {
    name: 'a replay whose id was reused runs under another id',
    file: 'replayRenamed',
    replaces: 'actors/protocol/jobs/messages',
    breaks: 'L35',
    measured: 1,
    plan: { ...calm, queue: { ...plainQueue, replaysLate: true, keepFinished: { seconds: 0 } } },
    settings: {},
  },
  {
    name: 'a cancelled job of a sequence gets a lease',
    file: 'cancelledLeased',
    replaces: 'actors/protocol/jobs/lifecycle',
    breaks: 'L38',
    measured: 5,
    plan: { ...calm, queue: plainQueue },
    settings: {},
  },
  {
    name: 'a call on many jobs chases those that come later',
    file: 'bulkChases',
    replaces: 'actors/protocol/jobs/actions',
    breaks: 'L36',
    measured: 3,
    plan: {
      ...calm,
      hasSmallSteps: true,
      peerLatencyMs: 15,
      queue: { ...plainQueue, hasActions: true, isSlow: true, concurrency: 1 },
    },
    settings: {},
  },
];

const small = {
  workers: 1,
  faultyMs: 8000,
  hasReplicas: false,
  hasWorkflows: false,
  hasGeneratedWorkflows: false,
  hasLimits: false,
  hasJointWrites: false,
  hasQueue: false,
  format: 8,
  hasOldLibrary: false,
} as const;

export const optionsFor = ({ plan, settings }: LibraryBug, seed: number): LibraryOptions => ({
  seed,
  adjust: (drawn) => ({ ...drawn, ...small, ...plan, settings: { ...drawn.settings, ...settings } }),
});
