/** Parses the URLs and ids that address.ts writes. The first page only links to them, so it does not load this file. Pure. */

/** Parses an id as any language shows it (6522, 6,522 or 6.522), or an offset. Returns null for other text. */
export function idIn(text: string): number | null {
  const [, digits] = /^(\d+|\d{1,3}(?:[.,\s]\d{3})+)(?:_0{16})?$/.exec(text.trim()) ?? [];
  const id = Number(digits?.replace(/\D/g, ''));
  return id < Number.MAX_SAFE_INTEGER ? id : null;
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
