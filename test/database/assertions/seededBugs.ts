/**
 * Mistakes that the database's own assertions must find. Each appears when one module is replaced by `<file>.ts` of this folder.
 *
 * Assertions stand only where their failure can be survived: in the leader before a write is logged, if no input can trip them, and in
 * the decoder of an image, which rejects it. Committed writes are applied again at every start, so new checks of the table go into
 * `check()` methods, which only tests call. There are mistakes for each kind.
 */
export const assertionBugs = [
  {
    file: 'leasedStaysReady',
    replaces: 'database/table/groups/tenantQueue',
    shows: /^the leader: R52: a claim would get a stream that is held/,
  },
  {
    file: 'imageWithoutLeases',
    replaces: 'database/table/packed/packedQueue',
    shows: /^the image: malformed/,
  },
  {
    file: 'keysUnsorted',
    replaces: 'database/table/packed/block',
    shows: /^the audit: R96: a block's order is not sorted by key/,
  },
  {
    file: 'promotedStaysPacked',
    replaces: 'database/table/streams/storedStreams',
    shows: /^the audit: R96: a stream is both a packed job and a row/,
  },
];
