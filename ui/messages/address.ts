/** The URLs of the Messages page, and the forms in which ids and offsets are written. Pure. */

/** An offset is a padded Lamport time. The page shows it as a number, and uses that number as the message's id. */
export const offsetOf = (id: number): string => `${String(id).padStart(16, '0')}_${'0'.repeat(16)}`;

/** Parses an id as any language shows it (6522, 6,522 or 6.522), or an offset. Returns null for other text. */
export function idIn(text: string): number | null {
  const [, digits] = /^(\d+|\d{1,3}(?:[.,\s]\d{3})+)(?:_0{16})?$/.exec(text.trim()) ?? [];
  const id = Number(digits?.replace(/\D/g, ''));
  return id < Number.MAX_SAFE_INTEGER ? id : null;
}

export const pathOf = (stream: string): string => stream.split('/').map(encodeURIComponent).join('/');
export const isPrefix = (stream: string | null): boolean => stream?.endsWith('*') === true;

/** The link to the whole log (`stream` is null), to a stream, or to one of their messages. */
export function linkTo(stream: string | null, id?: number): string {
  if (stream === null) return id === undefined ? '#messages' : `#messages/${id}`;
  return `#messages/stream/${pathOf(stream)}${id === undefined ? '' : `?offset=${offsetOf(id)}`}`;
}

/** The inverse of `linkTo`, for the part after `#messages/`. */
export function placeIn(place: string): { readonly stream: string | null; readonly id: number | null } {
  const [, path, offset = ''] = /^stream\/([^?]+)(?:\?offset=(.*))?/.exec(place) ?? [];
  if (path === undefined) return { stream: null, id: idIn(place) };
  return { stream: decodeAddress(path), id: idIn(offset) };
}

/** The text of `#messages/find/TEXT`. */
export const soughtIn = (place: string): string => decodeAddress(/^find\/([^?]*)/.exec(place)?.[1] ?? '');

/** Decodes the percent escapes in a part of the URL fragment. */
export function decodeAddress(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text; // It was typed by hand, with a bare percent sign.
  }
}
