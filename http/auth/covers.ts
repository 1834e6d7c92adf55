/** The rule that compares rights, for the node and the dashboard alike. Pure. */
import type { Grant } from './rights.ts';

/** A call on a stream needs a grant with the stream's name, or with the whole prefix that it reads. Plain rights cover them all. */
export const covers = (held: Grant, needed: Grant): boolean =>
  held === needed || needed.startsWith(held.includes(':') ? held : `${held}:`);
