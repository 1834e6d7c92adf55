/**
 * The format of a backup: one message per line, as `GET /messages` lists them in NDJSON, and sometimes a trailer.
 *
 * `backup` and `restore` share this parser, so `backup` never extends a file that `restore` would refuse.
 */

import type { Message } from '../../client/node.ts';
import { encodeMessage } from '../../http/messages/encode.ts';
import { minIdGap } from '../../protocol/membership/configuration.ts';
import { asRecord } from '../../protocol/unknown.ts';
import { InputFault, type Line } from '../shared/lines.ts';
import { storable } from '../shared/texts.ts';

/** Formats a message byte for byte as a node does. */
export const lineOf = ({ id, text, lamport, nodeId, seen, time }: Message<string>): string =>
  `${encodeMessage({ id, content: text, lamport, nodeId, seen, physicalSeconds: time.getTime() / 1000 })}\n`;

/** The last line of a backup whose log may have used ids beyond the file's last message. A restore must skip those ids. */
export interface Trailer {
  readonly nextId: number;
  /** No majority confirmed the end of this backup, so it may lack messages. */
  readonly isStale: boolean;
}

export const trailerLineOf = ({ nextId, isStale }: Trailer): string =>
  `${JSON.stringify({ next_id: nextId, ...(isStale && { stale: true }) })}\n`;

/** Ids are consecutive, except before the first message and across a gap. Gaps are wide, so a lost line is never taken for one. */
export const mayFollow = (before: number, id: number): boolean =>
  id === before + 1 || (Number.isSafeInteger(id) && id > before && (before === 0 || id > before + minIdGap));

/** Parses and checks the lines of one backup, in order. */
export class BackupParser {
  /** The id of the last message so far, or 0. */
  lastId = 0;
  firstLine = '';
  trailer: Trailer | undefined;
  readonly #file: string;

  constructor(file: string) {
    this.#file = file;
  }

  /** Returns the message on a line, or undefined for a blank line or the trailer. Throws an `InputFault` for anything else. */
  parse({ number, text, isEnded }: Line): { readonly id: number; readonly content: string } | undefined {
    const fault = (why: string): InputFault => new InputFault(this.#file, number, why);
    const json = text.trim();
    if (json === '') return undefined;
    let fields: Readonly<Record<string, unknown>>;
    try {
      fields = asRecord(JSON.parse(json));
    } catch (error) {
      const isCutOff = !isEnded && this.lastId > 0 && json.startsWith('{');
      throw fault(isCutOff ? cutOff : `this is not JSON: ${(error as Error).message}`);
    }
    if (this.trailer) throw fault('the line with next_id must be the last one; remove it if you joined two backups');
    const { content, next_id: nextId, stale } = fields;
    if (content === undefined && typeof nextId === 'number' && mayFollow(this.lastId, nextId)) {
      this.trailer = { nextId, isStale: stale === true };
      return undefined;
    }
    const id = Number(fields.id);
    if (typeof content !== 'string')
      throw fault('this is not a message of a backup, because its content is not a string');
    if (!mayFollow(this.lastId, id))
      throw fault(`expected message ${this.lastId + 1}; a backup must list every message in order`);
    this.lastId = id;
    this.firstLine ||= json;
    return { id, content: storable(this.#file, number, content) };
  }
}

const cutOff =
  'the file ends in the middle of a message. Run backup again to complete it, or delete this line to restore the messages before it';
