/**
 * Whether a log may be rescued (PROTOCOL R42), and what a person must know before. Pure.
 *
 * J1. Only what is gone for good is given up: where the voters that live are a majority, or one of them has more, the answer
 *     is no, whatever anybody wants.
 */
import type { Configuration, Voter } from '../../actors/protocol/configuration.ts';
import { comparePositions, type Position } from '../../actors/protocol/epoch.ts';
import type { Identity } from '../../actors/protocol/identityRecord.ts';
import { listed } from '../../http/figures/clusterAdvice.ts';
import type { Answer } from './voters.ts';

export interface Left {
  readonly identity: Pick<Identity, 'nodeId' | 'incarnation' | 'damaged'>;
  readonly configuration: Configuration;
  readonly position: Position;
  readonly lastId: number;
  /** Up to here messages are known to be committed. */
  readonly sureId: number;
  readonly nextId: number;
}
export type Judgement = { readonly mayRescue: boolean; readonly words: string };

/** `answers`: of all voters but this one, by their disks. */
export function judge(left: Left, answers: ReadonlyMap<string, Answer>): Judgement {
  const { identity, configuration, position, lastId, sureId, nextId } = left;
  const { nodeId, incarnation, damaged } = identity;
  const no = (words: string): Judgement => ({ mayRescue: false, words });
  const others = configuration.voters.filter(({ disk }) => disk !== incarnation);
  const saying = <Kind extends Answer['kind']>(kind: Kind): readonly (Voter & { answer: Answer & { kind: Kind } })[] =>
    others.flatMap((voter) => {
      const answer = answers.get(voter.disk);
      return answer?.kind === kind ? [{ ...voter, answer: answer as Answer & { kind: Kind } }] : [];
    });

  const [unclear] = saying('unclear');
  if (unclear) return no(`Node ${unclear.id} may live, and cannot be asked: ${unclear.answer.why}`);
  const there = saying('there');
  const lives = ({ disk }: Voter): boolean =>
    disk === incarnation ? !damaged : there.some((voter) => voter.disk === disk);
  if (configuration.decides(lives)) {
    const who =
      there.length > 0 ? `${listed(there.map(({ id }) => id))} answer${there.length > 1 ? '' : 's'}` : 'it votes alone';
    return no(`There is nothing to rescue: ${who}, and with node ${nodeId} that is a majority. Start it.`);
  }
  const best = [...there].sort((a, b) => comparePositions(b.answer.position, a.answer.position))[0];
  if (best && comparePositions(best.answer.position, position) > 0)
    return no(`Node ${best.id} has more of the log: stop it, and rescue that one.`);

  const given = listed([...new Set(others.map(({ id }) => id))]);
  const has = lastId === 0 ? 'no message' : `the messages up to ${lastId}`;
  const doubt =
    sureId < lastId
      ? `- Nobody knows whether those behind ${sureId} were committed. If node ${nodeId} was cut off from the others, clients may have seen other messages under these ids.\n`
      : '';
  return {
    mayRescue: true,
    words: `Node ${nodeId} has ${has}. Without it no majority is left. If you rescue its log:
- It goes on alone, and ids with ${nextId}.
- Messages behind ${lastId} are lost, also those that were acknowledged.
${doubt}- ${given} must never start again on the data folders that they had. In empty ones they can join.
If they may still run where this machine does not reach them, or one of these folders is left, stop here: bring that back.`,
  };
}
