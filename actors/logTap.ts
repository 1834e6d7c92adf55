/**
 * Lets a history listen to the node's log lines, so that an actor reports a fact once and needs no extra event to have it recorded.
 * Every line is passed on to the logger unchanged, before the listener sees it.
 */
import type { LogFields, LogLines } from './ports.ts';

export type LogListener = (event: string, message: string, fields?: LogFields) => void;

export class LogTap implements LogLines {
  readonly #lines: LogLines;
  readonly #listener: LogListener;

  constructor(lines: LogLines, listener: LogListener) {
    this.#lines = lines;
    this.#listener = listener;
  }

  get wantsDebug(): boolean {
    return this.#lines.wantsDebug ?? false;
  }

  write(level: 'debug' | 'info' | 'warn' | 'error', event: string, message: string, fields?: LogFields): void {
    this.#lines.write(level, event, message, fields);
    this.#listener(event, message, fields);
  }
}
