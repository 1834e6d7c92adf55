/**
 * Stores the incident history in a small text file in the data directory, which is written in the background.
 *
 * - Nothing is synced or awaited, so a power failure may lose the last few seconds.
 * - A write error never affects the node. It is logged once, and the next full rewrite restores what is missing.
 * - A file that is invalid, belongs to another node or comes from a later release is moved aside, with a warning.
 */
import { readFileSync, renameSync } from 'node:fs';
import { appendFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { LogLines } from '../../actors/ports.ts';
import { isHistoryOf } from '../../diagnosis/incidents/historyFormat.ts';
import type { HistoryFile } from '../../diagnosis/incidents/incidentHistory.ts';
import { giveToFolderOwner } from '../../storage/folderOwner.ts';
import { privateFile } from '../../storage/modes.ts';
import { messageOf } from '../messageOf.ts';

/** The name of the incident history in the data directory. */
export const historyFileName = 'diary';

export class HistoryInFolder implements HistoryFile {
  hasLost = false;
  readonly #folder: { readonly path: string };
  readonly #nodeId: number;
  readonly #log: LogLines;
  #last: Promise<void> = Promise.resolve();

  /** The folder's path changes if it is moved. */
  constructor(folder: { readonly path: string }, nodeId: number, log: LogLines) {
    this.#folder = folder;
    this.#nodeId = nodeId;
    this.#log = log;
  }

  get #path(): string {
    return join(this.#folder.path, historyFileName);
  }

  read(): string | null {
    try {
      const text = readFileSync(this.#path, 'utf8');
      if (isHistoryOf(this.#nodeId, text)) return text;
      const aside = `${this.#path}.aside`;
      renameSync(this.#path, aside);
      const words = `${this.#path} is not a readable incident history of this node, so it was moved to ${aside}`;
      this.#log.write('warn', 'diary_put_aside', words);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') this.#reportLoss(error);
    }
    return null;
  }

  append(text: string): void {
    this.#then(async () => {
      await appendFile(this.#path, text, { mode: privateFile });
      giveToFolderOwner(this.#path);
    });
  }
  replace(text: string): void {
    const next = `${this.#path}.new`;
    this.#then(async () => {
      await writeFile(next, text, { mode: privateFile });
      giveToFolderOwner(next);
      await rename(next, this.#path);
      this.hasLost = false;
    });
  }
  /** Resolves when all pending writes have finished. */
  close(): Promise<void> {
    return this.#last;
  }

  #then(write: () => Promise<void>): void {
    this.#last = this.#last.then(write).catch((error: unknown) => this.#reportLoss(error));
  }
  #reportLoss(error: unknown): void {
    if (!this.hasLost)
      this.#log.write(
        'warn',
        'diary_failed',
        `the incident history (GET /incidents) could not be saved: ${messageOf(error)}`,
      );
    this.hasLost = true;
  }
}
