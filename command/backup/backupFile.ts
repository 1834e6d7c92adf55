/**
 * A backup file that is being extended. record.ts defines its format.
 *
 * A message always has the same bytes at the same offset. So a line that a killed run left unfinished is simply overwritten,
 * and two runs at once do no harm. The trailer is the only line that changes: the next message overwrites it.
 */
import { constants, existsSync, fstatSync, ftruncateSync, writeSync } from 'node:fs';
import { type FileHandle, open, unlink } from 'node:fs/promises';
import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Message } from '../../client/node.ts';
import { syncNames } from '../../storage/fileSystem.ts';
import { privateFile } from '../../storage/modes.ts';
import { ExitError } from '../shared/exitError.ts';
import { InputFault, LineSplitter } from '../shared/lines.ts';
import { BackupParser, lineOf, mayFollow, type Trailer, trailerLineOf } from './record.ts';

const pieceLength = 1024 * 1024;
const nothing = Buffer.alloc(0);

export class BackupFile {
  readonly path: string;
  readonly #handle: FileHandle;
  /** The last message in the file, until it is confirmed that the log has the same one. */
  #unconfirmed = '';
  /** The start of a line that a killed run left, until the log has shown the whole line. */
  #torn: Buffer = nothing;
  #waiting = '';
  #removeIfEmpty: boolean;
  #count = 0;
  #firstLine = '';
  #firstId = 0;
  #lastId = 0;
  #trailer: Trailer | undefined;
  /** The offset of the next message, and the length of the trailer that is stored there now. */
  #offset = 0;
  #trailerBytes = 0;

  private constructor(path: string, handle: FileHandle, isNew: boolean) {
    this.path = path;
    this.#handle = handle;
    this.#removeIfEmpty = isNew;
  }

  /** Creates the file if it is missing. A new file is removed again if the backup fails before it has saved anything. */
  static async open(path: string): Promise<BackupFile> {
    const isNew = !existsSync(path);
    const handle = await open(path, constants.O_RDWR | constants.O_CREAT, privateFile);
    const file = new BackupFile(path, handle, isNew);
    try {
      if (!(await handle.stat()).isFile()) throw new ExitError('failed', `${path} is not a regular file`);
      await file.#scan();
      return file;
    } catch (error) {
      await handle.close();
      throw error instanceof InputFault ? file.refusal(error.message) : error;
    }
  }

  /** The number of messages. */
  get count(): number {
    return this.#count;
  }
  /** 0 while the file has no message. */
  get firstId(): number {
    return this.#firstId;
  }
  get lastId(): number {
    return this.#lastId;
  }
  get firstLine(): string {
    return this.#firstLine;
  }
  get trailer(): Trailer | undefined {
    return this.#trailer;
  }
  get bytes(): number {
    return this.#offset + this.#trailerBytes;
  }
  /** Whether the messages in the file are known to come from the log that is being read. */
  get isConfirmed(): boolean {
    return this.#unconfirmed === '';
  }

  async #scan(): Promise<void> {
    const cutter = new LineSplitter(this.path);
    const parser = new BackupParser(this.path);
    let size = 0;
    const pieces = this.#handle.createReadStream({ start: 0, autoClose: false, highWaterMark: pieceLength });
    for await (const piece of pieces) {
      size += piece.length;
      for (const line of cutter.take(piece as Buffer)) {
        const message = parser.parse(line);
        if (message === undefined) continue;
        this.#unconfirmed = line.text.trim();
        this.#note(message.id, this.#unconfirmed);
      }
    }
    this.#trailer = parser.trailer;
    if (parser.trailer || isTornTrailer(cutter.rest.toString())) this.#trailerBytes = await this.#measureTrailer(size);
    else this.#torn = cutter.rest;
    this.#offset = size - this.#torn.length - this.#trailerBytes;
  }

  /** Counts the bytes from the start of the trailer, which may be torn or followed by blank lines, to the end of the file. */
  async #measureTrailer(size: number): Promise<number> {
    const tail = Buffer.alloc(Math.min(size, 4096));
    await this.#handle.read(tail, 0, tail.length, size - tail.length);
    const start = tail.lastIndexOf('{');
    if (start < 0) throw this.#foreign();
    return tail.length - start;
  }

  #note(id: number, line: string): void {
    if (this.#count++ === 0) [this.#firstId, this.#firstLine] = [id, line.trim()];
    this.#lastId = id;
  }

  /** Accepts the file's last message without comparing it, for a caller that has other proof that the log is the same. */
  confirm(): void {
    this.#unconfirmed = '';
  }

  /** Takes the file's last message, to compare it, and then the messages that follow. */
  async add(message: Message<string>): Promise<void> {
    const line = lineOf(message);
    if (message.id === this.#lastId && !this.isConfirmed) {
      if (!isDeepStrictEqual(JSON.parse(this.#unconfirmed), JSON.parse(line))) throw this.#foreign();
      return this.confirm();
    }
    if (!this.isConfirmed || !mayFollow(this.#lastId, message.id)) throw this.#foreign();
    if (!Buffer.from(line).subarray(0, this.#torn.length).equals(this.#torn)) throw this.#foreign();
    this.#torn = nothing;
    this.#note(message.id, line);
    this.#waiting += line;
    if (this.#waiting.length >= pieceLength) await this.flush();
  }

  /** Writes the messages that are still in memory. If the disk is full, the file is left as it was before this write. */
  async flush(): Promise<void> {
    const bytes = Buffer.from(this.#waiting);
    if (bytes.length === 0) return;
    this.#waiting = '';
    try {
      this.#write(bytes);
    } catch (error) {
      this.#replaceTrailer(this.#trailer);
      throw error;
    }
    this.#offset += bytes.length;
    if (this.#trailerBytes > bytes.length) this.#replaceTrailer(undefined);
    [this.#trailer, this.#trailerBytes] = [undefined, 0];
  }

  /** Removes all messages, so that the file can start at a later one. */
  clear(): void {
    this.#checkSoleWriter();
    this.#waiting = '';
    this.#count = 0;
    this.#firstLine = '';
    this.#firstId = 0;
    this.#lastId = 0;
    this.#offset = 0;
    this.#replaceTrailer(undefined);
  }

  /** Completes the backup and makes it durable. */
  async finish(trailer?: Trailer): Promise<void> {
    if (!this.isConfirmed || this.#torn.length > 0) throw this.#foreign(); // The log ends before the file does.
    await this.flush();
    if (trailer || this.#trailerBytes > 0) {
      this.#checkSoleWriter();
      this.#replaceTrailer(trailer);
    }
    await this.#handle.sync();
    syncNames(dirname(this.path));
    this.#removeIfEmpty = false;
  }

  async close(): Promise<void> {
    await this.#handle.close();
    if (this.#removeIfEmpty && this.bytes === 0) await unlink(this.path);
  }

  #checkSoleWriter(): void {
    if (fstatSync(this.#handle.fd).size !== this.bytes)
      throw new ExitError('failed', `Another backup is writing to ${this.path}. Try again when it has finished.`);
  }

  /** Ends the file after its last message, with or without a trailer. */
  #replaceTrailer(trailer: Trailer | undefined): void {
    const bytes = trailer ? Buffer.from(trailerLineOf(trailer)) : nothing;
    this.#write(bytes);
    ftruncateSync(this.#handle.fd, this.#offset + bytes.length);
    [this.#trailer, this.#trailerBytes] = [trailer, bytes.length];
  }
  #write(bytes: Buffer): void {
    for (let at = 0; at < bytes.length;)
      at += writeSync(this.#handle.fd, bytes, at, bytes.length - at, this.#offset + at);
  }

  #foreign(): ExitError {
    return this.refusal('it does not end with messages of this log');
  }
  refusal(why: string): ExitError {
    return new ExitError(
      'failed',
      `${this.path} cannot be extended: ${why}. It was left unchanged; back up to a new file.`,
    );
  }
}

const isTornTrailer = (text: string): boolean => text.length > 2 && '{"next_id":'.startsWith(text.slice(0, 11));
