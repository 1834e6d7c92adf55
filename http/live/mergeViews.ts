/** Merges consecutive views of one node, for a viewer that receives them less often than they are produced. Pure. */
import { inOrder, maxNodeEvents, maxShownMessages, maxTraceEvents, type NodeView } from '../../actors/observation.ts';
import { isViolation, newest, rareFirst } from '../../api/live/newest.ts';
import { newestEvents } from './history.ts';

/** Takes the numbers from the later view, and concatenates the lists within their usual limits. */
export function mergeViews(earlier: NodeView, later: NodeView): NodeView {
  const story = newest(maxNodeEvents, earlier.story, later.story);
  if (earlier.boot !== later.boot) return { ...later, story };
  const trace = later.trace && mergeTraces(earlier.trace, later.trace);
  return {
    ...later,
    story,
    messages: {
      count: earlier.messages.count + later.messages.count,
      // As in a single view, violations are kept first, then the newest other messages.
      shown: rareFirst(maxShownMessages, 0, [...earlier.messages.shown, ...later.messages.shown], isViolation),
    },
    ...(trace && { trace }),
  };
}

type Trace = NonNullable<NodeView['trace']>;

function mergeTraces(earlier: Trace | undefined, later: Trace): Trace {
  if (earlier === undefined) return later;
  const events = newestEvents(maxTraceEvents, earlier.events, later.events);
  const lost = inOrder([...earlier.events, ...later.events]).length - events.length;
  return { oneOf: later.oneOf, dropped: earlier.dropped + later.dropped + lost, events };
}
