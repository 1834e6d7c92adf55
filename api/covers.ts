/** The rule that compares rights, for the node and the dashboard alike. Pure. */
import type { Grant } from './rights.ts';

/** The grant that a call needs for one stream, or for a prefix such as `orders/*`. */
export const grantFor = (right: 'read' | 'write', streams: string): Grant =>
  streams.endsWith('*') ? `${right}:${streams.slice(0, -1)}` : `${right}=${streams}`;

/** A plain right covers all streams, a prefix covers the names and prefixes that begin with it, and a name covers only itself. */
export function covers(held: Grant, needed: Grant): boolean {
  if (held === needed) return true;
  if (/^\w+=/.test(held)) return false;
  return needed.replace(/^(\w+)=/, '$1:').startsWith(held.includes(':') ? held : `${held}:`);
}

/** A prefix that does not end in a slash opens more than it seems to. Returns undefined for any other grant. */
export function prefixWarning(grant: Grant): string | undefined {
  const [, right, prefix] = /^(read|write):(.*[^/])$/.exec(grant) ?? [];
  if (prefix === undefined) return undefined;
  return `${grant} opens every stream whose name begins with "${prefix}", such as ${prefix}-old. ${grant}/ opens only the streams below ${prefix}/, and ${right}=${prefix} only that one stream`;
}
