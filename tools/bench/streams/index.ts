/** The scenarios that check the speed targets of named streams. */
import { postBesideRelease, streamAppends, streamConditional } from './appends.ts';
import { streamCold } from './coldRead.ts';
import { streamReaders } from './liveReaders.ts';
import { streamTable } from './manyStreams.ts';

export const streamScenarios = [
  streamAppends,
  streamConditional,
  streamCold,
  streamReaders,
  streamTable,
  postBesideRelease,
];
