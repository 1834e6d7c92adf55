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
};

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
    measured: 1,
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
    plan: { faults: [], hasQueue: true },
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
    measured: 1,
    plan: { faults: [], hasQueue: true, queue: { ...plainQueue, groupLimit: 1 } },
    settings: {},
  },
  {
    name: 'a job that always holds starves the others',
    file: 'holderKeepsPlace',
    replaces: 'actors/protocol/groups/leases',
    breaks: 'L29',
    measured: 4,
    plan: { faults: [], hasQueue: true, queue: { ...plainQueue, concurrency: 1, holdingJobs: 1 } },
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
};

export const optionsFor = ({ plan, settings }: LibraryBug, seed: number): LibraryOptions => ({
  seed,
  adjust: (drawn) => ({ ...drawn, ...small, ...plan, settings: { ...drawn.settings, ...settings } }),
});
