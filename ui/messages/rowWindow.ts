/** The rows of the message table: which of a long list are rendered, and how their content is shown. Pure. */
import type { MessageView } from '../../actors/observation.ts';

/** A message of the log or of a stream. A stream's message has its offset as `id`, and no node. */
export interface Row extends Omit<MessageView, LogOnly>, Partial<Pick<MessageView, LogOnly>> {
  readonly stream?: string;
  /** The bytes of a message that is not text. Its `content` is their hexadecimal form. */
  readonly data?: Uint8Array | undefined;
}
type LogOnly = 'origin' | 'seen' | 'physicalSeconds';

/** Extra rows above and below the viewport, so that fast scrolling shows no gap. */
const spareRows = 8;

export interface RowWindow {
  readonly first: number;
  /** Exclusive. */
  readonly end: number;
}
export function rowWindow(scrollTop: number, heightPixels: number, rowPixels: number, rows: number): RowWindow {
  const first = Math.max(0, Math.min(rows, Math.floor(scrollTop / rowPixels)) - spareRows);
  const end = Math.min(rows, Math.ceil((scrollTop + heightPixels) / rowPixels) + spareRows);
  return { first, end: Math.max(first, end) };
}

/** The list's scroll position, viewport height and row height in pixels, and its number of rows. */
interface Scrolled {
  readonly top: number;
  readonly height: number;
  readonly row: number;
  readonly rows: number;
}
/** The row that a key moves to, or null for other keys. From the list itself (`from` is null), it is the first visible row. */
export function nextRow(key: string, from: number | null, { top, height, row, rows }: Scrolled): number | null {
  if (rows === 0) return null;
  const within = (index: number): number => Math.max(0, Math.min(rows - 1, index));
  if (from === null) return key === 'ArrowDown' || key === 'ArrowUp' ? within(Math.ceil(top / row)) : null;
  const page = Math.max(1, Math.floor(height / row) - 1);
  const steps: Readonly<Record<string, number>> = {
    ArrowDown: 1,
    ArrowUp: -1,
    PageDown: page,
    PageUp: -page,
    Home: -rows,
    End: rows,
  };
  const step = steps[key];
  return step === undefined ? null : within(from + step);
}

/** The feed truncates messages to the same length. */
const shownCharacters = 200;
const visibleCharacters = 36;
const charactersBeforeMatch = 16;
/** Keeps only what a row can show. It is the start of the content, or the text around a match that would be out of sight. */
export function shortened({ data: _, ...row }: Row, matchAt = 0): Row {
  const from = matchAt > visibleCharacters ? matchAt - charactersBeforeMatch : 0;
  // Joining makes a copy, whereas a slice would keep the whole message in memory.
  const shown = [...row.content.slice(from, from + 2 * shownCharacters)].slice(0, shownCharacters).join('');
  return { ...row, content: from > 0 ? `…${shown}` : shown };
}

/**
 * Renders a message on one line with nothing hidden. Newlines become arrows, and other control characters and bidirectional
 * overrides become code points, so that no message can pose as another. Markup is treated as plain text.
 */
export const oneLine = (content: string): string => content.replace(/\r?\n/g, '↵').replace(unseen, numberOf);
/** Like `oneLine`, but keeps newlines and tabs. */
export const manyLines = (content: string): string =>
  content.replace(/\r\n/g, '\n').replace(unseen, (c) => (c === '\n' || c === '\t' ? c : numberOf(c)));
// biome-ignore lint/suspicious/noControlCharactersInRegex: matching control characters is the purpose.
const unseen = /[\u0000-\u001f\u007f-\u009f\u061c\u200b\u200e\u200f\u202a-\u202e\u2066-\u2069\ufeff]/g;
const numberOf = (c: string): string => `⟨U+${c.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}⟩`;

export const isCut = ({ content, bytes }: Pick<Row, 'content' | 'bytes'>): boolean => bytesIn(content) < bytes;

/** Counts UTF-8 bytes in a loop, because encoding each message cost more than all other work on it. */
export function bytesIn(text: string): number {
  let bytes = 0;
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    // Each half of a surrogate pair counts two bytes, for a total of four.
    bytes += code < 0x80 ? 1 : code < 0x800 || (code >= 0xd800 && code <= 0xdfff) ? 2 : 3;
  }
  return bytes;
}
