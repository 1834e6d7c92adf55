/**
 * The options of a cheap run in which little happens besides consumer groups. Poison is the workers' only trouble, so H26 applies
 * in full if there are no faults other than trims.
 */
import type { PlanOptions } from '../plan.ts';

export const smallGroupRun: PlanOptions = {
  nodes: 3,
  safetyMs: 5000,
  faultEveryMs: 1000,
  groups: true,
  adjust: (plan) => ({
    ...plan,
    changeEveryMs: 1000,
    downMs: [100, 500],
    shape: { latencyMs: 5, jitterMs: 10, bytesPerSecond: 2e7 },
    writeMs: [0.2, 2],
    clients: { ...plan.clients, writers: 1, readers: 0, tails: 0, streams: 0, resumers: 0, thinkMs: [0, 100] },
    namedStreams: {
      writers: 3,
      readers: 0,
      names: ['jobs/a', 'jobs/b', 'jobs/c', 'jobs/d'],
      kept: 0,
      expiring: 0,
      churn: 0,
      lifetime: 0,
      sizes: { partBytes: 2000, checkpointGapBytes: 64 * 1024, sweepRows: 2, readyStreams: 3 },
    },
    groups: {
      groups: [['all', 'jobs/*']],
      settings: { leaseMs: 1000, backoffMs: 50, tries: 2 },
      workers: 4,
      mishaps: 0,
      slow: 0.1,
      poison: 0.1,
      churn: 0,
      hasControl: false,
    },
  }),
};

/** The same with timers, pauses and replays. */
export const smallControlledRun: PlanOptions = {
  ...smallGroupRun,
  adjust: (plan) => {
    const small = smallGroupRun.adjust?.(plan) ?? plan;
    return { ...small, groups: small.groups && { ...small.groups, hasControl: true } };
  },
};

/** The same with an operator who also restores positions. */
export const smallRestoredRun: PlanOptions = {
  ...smallGroupRun,
  adjust: (plan) => {
    const small = smallControlledRun.adjust?.(plan) ?? plan;
    return { ...small, groups: small.groups && { ...small.groups, hasRestores: true } };
  },
};

/** The same with streams that get finished, instead of restores. */
export const smallFinishedRun: PlanOptions = {
  ...smallGroupRun,
  adjust: (plan) => {
    const small = smallControlledRun.adjust?.(plan) ?? plan;
    return { ...small, groups: small.groups && { ...small.groups, hasFinishes: true } };
  },
};
