/**
 * Encodes and decodes views as JSON. A peer's view is validated before use, because a malformed one would break the dashboard.
 */

import { valueIn } from '../../protocol/formats/json.ts';
import { isNodeView, maxViewBytes, type NodeView } from '../observation.ts';

export interface FittedView {
  readonly view: NodeView;
  readonly bytes: Buffer;
}

/** Encodes a view, halving its lists until it fits in `maxViewBytes`. */
export function fitted(view: NodeView): FittedView {
  let fitting = view;
  for (;;) {
    const bytes = Buffer.from(JSON.stringify(fitting));
    if (bytes.length <= maxViewBytes) return { view: fitting, bytes };
    fitting = shorter(fitting);
  }
}

const newerHalf = <T>(list: readonly T[]): readonly T[] => list.slice(Math.ceil(list.length / 2));

function shorter(view: NodeView): NodeView {
  const { trace, actors } = view;
  const events = trace ? newerHalf(trace.events) : [];
  return {
    ...view,
    story: newerHalf(view.story),
    messages: { ...view.messages, shown: newerHalf(view.messages.shown) },
    ...(trace && { trace: { ...trace, dropped: trace.dropped + trace.events.length - events.length, events } }),
    ...(actors && { actors: actors.map((actor) => ({ ...actor, last: newerHalf(actor.last) })) }),
  };
}

/** Returns null for a malformed view. Never throws. */
export function readView(bytes: Buffer): NodeView | null {
  const value = valueIn(bytes.toString());
  return isNodeView(value) ? value : null;
}
