/** Readers that miss packed jobs. Each appears when one module is replaced by `<file>.ts` of this folder. */
export const slotBugs = [
  { file: 'missedInListings', replaces: 'database/table/streams/storedStreams', shows: /^I39:.*queues/ },
  { file: 'missedInBackups', replaces: 'http/streams/prefixReader', shows: /^I39:.*a backup/ },
];
