/** The names of the files in a data folder that both the store and the folder's lock must know. */

export const identityName = 'identity';
/** The identity's name until a restore from the archive has completed the folder (R69). */
export const stagedIdentityName = 'unfinished-restore';
/** The name of a compacted file until it takes the place of its segments (R139). */
export const unfinishedRewriteName = 'unfinished-rewrite';
