/** Describes each running actor for the dashboard: its active states and a few key values. */

import { roundOf } from '../../protocol/epoch.ts';
import type { ActorView } from '../observation.ts';
import type { ActorCounts } from './actorCounts.ts';
import { activeStates } from './chart.ts';
import type { StateReader } from './stateReader.ts';

type ActorMetrics = ActorView['figures'];
const none: ActorMetrics = {};

const byActor: Readonly<Record<string, (look: StateReader, peer: number, counts: ActorCounts) => ActorMetrics>> = {
  node: (look, _, counts) => ({ boot: look.boot, queue: counts.waiting }),
  clock: (look) => ({ time: look.standing.lamport }),
  writer: (look) => look.inside('writer')?.metrics ?? none,
  formation: (look) => {
    const { context } = look.chart('formation') ?? {};
    return context ? { cluster: context.clusterId, damaged: context.damaged } : none;
  },
  election: (look) => {
    const { ballot } = look.chart('election')?.context ?? {};
    if (!ballot) return none;
    const { promised, durable, timing } = ballot;
    return {
      leader: ballot.leader?.id ?? null,
      'promised epoch': roundOf(promised),
      'durable epoch': roundOf(durable),
      heartbeatMs: timing.heartbeatMs,
    };
  },
  pipeline: (look) => {
    const pipeline = look.inside('pipeline');
    if (!pipeline) return none;
    const { log } = pipeline.core;
    // The role is published as `office`.
    return { office: pipeline.role.kind, last: log.last.index, durable: log.durable, commit: log.commit };
  },
  ingress: (look) => ({ waiting: look.inside('ingress')?.waiting ?? 0 }),
  sessions: (look) => {
    const sessions = look.inside('sessions');
    return { waiting: sessions?.waiting ?? 0, watching: sessions?.watching ?? 0 };
  },
  link: (look, peer) => ({ failures: look.chart(`link:${peer}`)?.context.failures ?? 0 }),
  wire: (look, peer) => {
    const wire = look.inside(`wire:${peer}`);
    if (!wire) return none;
    return { rttMs: wire.roundTrips.measured ? wire.roundTrips.srttMs : null, buffered: wire.bufferedBytes };
  },
};

export const actorViews = (look: StateReader, counts: ActorCounts): readonly ActorView[] =>
  look.running.map(({ id, parent, snapshot }) => {
    const [kind = '', peer] = id.split(':'); // For example, `election` or `link:2`.
    const states = activeStates(snapshot);
    const figures = byActor[kind]?.(look, Number(peer), counts) ?? none;
    return { id, parent, ...(states && { states }), figures, ...counts.of(id) };
  });
