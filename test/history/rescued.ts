/**
 * Adapts a history to a rescued log (R42). The messages after the end of the surviving log are lost, and their ids are void. All
 * other guarantees still hold, so the rest of the history is checked as if the ids continued without the gap.
 */
import type { Append, Call, Event, FinalLogs, ShownMessage } from './history.ts';

/** The ids from `firstId` up to but excluding `nextId` have no message, even if they were acknowledged before the rescue. */
export interface Gap {
  readonly firstId: number;
  readonly nextId: number;
}

/** The input of the checkers. */
interface CheckerInput {
  readonly events: readonly Event[];
  readonly logs: FinalLogs;
}

export function withoutGap({ events, logs }: CheckerInput, { firstId, nextId }: Gap): CheckerInput {
  const isLost = (id: number): boolean => id >= firstId && id < nextId;
  const closed = (id: number): number => (id >= nextId ? id - nextId + firstId : Math.min(id, firstId - 1));
  // Lamport times also jump. A token of a lost message is mapped to the time of the last surviving message.
  const all = [...logs.values()].flat();
  const timesOf = (those: readonly ShownMessage[]): readonly number[] => those.map(({ lamport }) => lamport);
  const last = timesOf(all.filter(({ id }) => id < firstId)).reduce((a, b) => Math.max(a, b), 0);
  const next = timesOf(all.filter(({ id }) => id >= nextId)).reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY);
  const worth = (token: number): number => (token > last && token < next ? last : token);
  const tokensOf = ({ token, tokenAfter }: Pick<Call, 'token' | 'tokenAfter'>) => ({
    ...(token !== undefined && { token: worth(token) }),
    ...(tokenAfter !== undefined && { tokenAfter: worth(tokenAfter) }),
  });

  const close = (message: ShownMessage): ShownMessage => ({
    ...message,
    id: closed(message.id),
    seen: closed(message.seen),
  });
  const shownOf = (shown: readonly ShownMessage[]): readonly ShownMessage[] =>
    shown.filter(({ id }) => !isLost(id)).map(close);

  const append = (call: Append): Append => {
    const { repeats = [], outcome, tokenAfter, ...rest } = { ...call, ...tokensOf(call) };
    if (outcome.kind !== 'done') return { ...call, ...tokensOf(call) };
    const [first, ...others] = [outcome, ...repeats]
      .filter((one) => !isLost(one.firstId))
      .map((one) => ({ ...one, firstId: closed(one.firstId) }));
    if (!first) return { ...rest, outcome: { kind: 'unknown', code: 'LOST' } };
    return {
      ...rest,
      // The token came with the first response. If the rescue lost that one, the token says nothing about a retry's response.
      ...(tokenAfter !== undefined && !isLost(outcome.firstId) && { tokenAfter }),
      outcome: first,
      ...(others.length > 0 && { repeats: others }),
    };
  };
  return {
    events: events.map((event) => {
      if (event.kind === 'told') return { ...event, token: worth(event.token) };
      if (event.kind === 'append') return append(event);
      return { ...event, ...tokensOf(event), afterId: closed(event.afterId), shown: shownOf(event.shown) };
    }),
    logs: new Map([...logs].map(([node, log]) => [node, log.map(close)])),
  };
}
