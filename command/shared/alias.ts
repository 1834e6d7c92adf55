/** `keep` is the other name of the command `retention`, and of the archive's action of that name. */
export const withoutAlias = (word: string): string => (word === 'keep' ? 'retention' : word);
