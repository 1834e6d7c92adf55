/**
 * Decides whether a log may be rescued (R42), and what the user must know first. Pure.
 *
 * A rescue gives up only what is permanently lost. If the surviving voters form a majority, or one of them has a newer log, it
 * is refused, and no option overrides that.
 */

import { listed } from '../../diagnosis/cluster/clusterAdvice.ts';
import { comparePositions, type Position } from '../../protocol/epoch.ts';
import type { Identity } from '../../protocol/formats/identityRecord.ts';
import type { Configuration, Voter } from '../../protocol/membership/configuration.ts';
import type { Answer } from './voters.ts';

export interface Survivor {
  readonly identity: Pick<Identity, 'nodeId' | 'incarnation' | 'damaged'>;
  readonly configuration: Configuration;
  readonly position: Position;
  readonly lastId: number;
  /** Messages up to this id are known to be committed. */
  readonly sureId: number;
  readonly nextId: number;
}
export type Judgement = { readonly mayRescue: boolean; readonly words: string };

/** `answers` holds the response of every other voter, keyed by its disk. */
export function judge(left: Survivor, answers: ReadonlyMap<string, Answer>): Judgement {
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
  if (unclear) return no(`Node ${unclear.id} may still be running, but could not be queried: ${unclear.answer.why}`);
  const there = saying('there');
  const lives = ({ disk }: Voter): boolean =>
    disk === incarnation ? !damaged : there.some((voter) => voter.disk === disk);
  if (configuration.decides(lives)) {
    const who =
      there.length > 0
        ? `${listed(there.map(({ id }) => id))} answer${there.length > 1 ? '' : 's'}`
        : 'no other voter is needed';
    return no(`There is nothing to rescue: ${who}, and with node ${nodeId} that is a majority. Start it.`);
  }
  const best = [...there].sort((a, b) => comparePositions(b.answer.position, a.answer.position))[0];
  if (best && comparePositions(best.answer.position, position) > 0)
    return no(`Node ${best.id} has a newer log: stop that node and rescue it instead.`);

  const given = listed([...new Set(others.map(({ id }) => id))]);
  const has = lastId === 0 ? 'no plain messages' : `the messages up to ${lastId}`;
  const doubt =
    sureId < lastId
      ? `- It is unknown whether the messages after ${sureId} were committed. If node ${nodeId} was cut off from the others, clients may have seen other messages under these ids.\n`
      : '';
  const aboutOthers = `- The other nodes (${given}) must never start again with their old data folders. They can rejoin with empty ones.
If they may still be running where this machine cannot reach them, or if one of their folders still exists, stop here and bring that node back instead.`;
  return {
    mayRescue: true,
    words: `Node ${nodeId} has ${has}. No majority of the voters is left. If you rescue its log:
- It becomes the only voter, and ids continue at ${nextId}.
- Messages after ${lastId} are lost, even if they were acknowledged.
${doubt}${others.length > 0 ? aboutOthers : 'If you have a recent backup, restoring it may lose less.'}`,
  };
}
