/** Builders for ballots and for the inputs that tests feed them. */
import { Ballot, type BallotInput, type Standing } from '../../protocol/election/ballot.ts';
import { defaultTiming } from '../../protocol/election/timing.ts';
import { start } from '../../protocol/epoch.ts';
import type { Ping } from '../../protocol/formats/frames.ts';
import { aDisk, votersAre } from './electorate.ts';
import { aPing } from './pipelineWorld.ts';

export const follows: Standing = { leads: false, drainingFor: null };
export const leads: Standing = { leads: true, drainingFor: null };

export function aBallot({
  voters = [1, 2, 3],
  ...input
}: Partial<BallotInput> & { readonly voters?: readonly number[] } = {}): Ballot {
  return new Ballot({
    self: 2,
    disk: aDisk,
    configuration: votersAre(voters),
    priority: 0,
    timing: defaultTiming,
    promised: 0,
    promisedTo: null,
    position: start,
    bound: true,
    damaged: false,
    now: 0,
    ...input,
  });
}
/** Makes the ballot see these peers as having just answered a ping. */
export function see(
  ballot: Ballot,
  now: number,
  peers: readonly number[] = ballot.table.peers,
  ping: Partial<Ping> = {},
): void {
  for (const peer of peers) {
    ballot.noteRtt(peer, 0, now);
    ballot.pinged(peer, aPing(ping), now, now);
  }
  ballot.retime();
}
export const prepare = (epoch: number, handover: { epoch: number; by: number } | null = null) =>
  ({ kind: 'prepare', epoch, handover }) as const;
