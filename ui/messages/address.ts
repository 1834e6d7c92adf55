/** The URLs of the Messages page, and the forms in which ids and offsets are written. Pure. */

/** An offset is a padded Lamport time. The page shows it as a number, and uses that number as the message's id. */
export const offsetOf = (id: number): string => `${String(id).padStart(16, '0')}_${'0'.repeat(16)}`;

export const pathOf = (stream: string): string => stream.split('/').map(encodeURIComponent).join('/');
export const isPrefix = (stream: string | null): boolean => stream?.endsWith('*') === true;

/** The link to the whole log (`stream` is null), to a stream, or to one of their messages. */
export function linkTo(stream: string | null, id?: number): string {
  if (stream === null) return id === undefined ? '#messages' : `#messages/${id}`;
  return `#messages/stream/${pathOf(stream)}${id === undefined ? '' : `?offset=${offsetOf(id)}`}`;
}
