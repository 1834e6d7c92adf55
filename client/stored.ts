/**
 * How the library lays out envelopes and queues in streams, for the dashboard and the command, which read them directly. It is apart from
 * raw.ts so that a page need not load the code for connections. It is not part of the public API.
 */

export { isJob, isOutcome, type Outcome } from './queues/layout.ts';
export { envelopeOf } from './streams/envelope.ts';
export { parseJson } from './values/exact.ts';
export { jsonText } from './values/jsonText.ts';
export { replaceLongNumbers } from './values/longNumbers.ts';
export { visible } from './values/visible.ts';
