/**
 * Implements the `LogLines` port with bunyan. Each event is one JSON line, written to stdout and to `<folder>/node_<id>.log`.
 *
 * Every line has bunyan's fields (`name`, `hostname`, `pid`, `level`, `msg`, `time` and `v`, which bunyan's viewer needs),
 * `node_id`, `lamport` (the node's Lamport time when the line was written), `module`, `event`, and the event's own fields. Rate
 * limiting is up to the caller.
 *
 * With the format `gcp`, stdout follows Google Cloud Logging, with `severity` and `message` instead of `level` and `msg`. The
 * file always uses bunyan's format.
 *
 * - An event's field never overwrites a standard field. On a clash it is renamed to `event_<name>`.
 * - Errors on stdout or the file never stop or block the node. File errors are reported on stdout. If stdout is not being read,
 *   lines are dropped there once too many are queued, and their number is later logged to both outputs.
 */
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import Bunyan from 'bunyan';
import type { LogFields, LogLines } from '../../actors/ports.ts';
import type { LogFormat, LogLevel } from '../config.ts';
import { RotatingFile } from './rotatingFile.ts';
import { StandardOutput } from './standardOutput.ts';

export interface LoggerOptions {
  readonly nodeId: number;
  readonly level: LogLevel;
  /** The format on stdout. */
  readonly format?: LogFormat;
  /** The directory of the log file, or null for no file. */
  readonly folder: string | null;
  /** The node's current Lamport time, or 0 before it is known. */
  lamport(): number;
  /** The stream that receives the lines in addition to the file. */
  readonly stdout: Writable;
  readonly maxBytes?: number;
  readonly maxFiles?: number;
}

export interface Logger extends LogLines {
  /** Returns the same log under another module name. */
  readonly module: (name: string) => LogLines;
  fatal(event: string, message: string, fields?: LogFields): void;
  /** Calls back once all lines so far are in the file. */
  drained(done: () => void): void;
  /** Writes all pending lines synchronously, before the process exits. */
  flushSync(): void;
}

/** Five files of 50 MB each. */
const maxBytesByDefault = 50_000_000;
const maxFilesByDefault = 5;

const order: Readonly<Record<LogLevel, number>> = { debug: 20, info: 30, warn: 40, error: 50 };

const reserved = new Set(
  ['name', 'hostname', 'pid', 'level', 'msg', 'time', 'v', 'node_id', 'lamport', 'module', 'event'].concat(
    'src',
    'err',
    'severity',
    'message',
  ),
);

export function createLogger(options: LoggerOptions): Logger {
  const { nodeId, level, folder, lamport } = options;
  const base = { name: 'distributed-log', node_id: nodeId };
  const stdout = new StandardOutput(options.stdout, (lost) =>
    both.warn(
      fieldsOf('logger', 'stdout_recovered', { lost }),
      `stdout was not being read: ${lost} lines were dropped from it`,
    ),
  );
  const shown: Bunyan.Stream =
    options.format === 'gcp' ? { level, type: 'raw', stream: cloudLines(stdout) } : { level, stream: writable(stdout) };
  const onStdout = Bunyan.createLogger({ ...base, streams: [shown] });
  const file =
    folder === null
      ? undefined
      : new RotatingFile({
          path: join(folder, `node_${nodeId}.log`),
          maxBytes: options.maxBytes ?? maxBytesByDefault,
          maxFiles: options.maxFiles ?? maxFilesByDefault,
          onError: (message) => aboutFile('error', 'log_file_failed', `logging to stdout only: ${message}`),
          onRecovered: (lost) =>
            aboutFile(
              'warn',
              'log_file_recovered',
              `the log file is writable again; ${lost} lines went to stdout only`,
              { lost },
            ),
        });
  const both = Bunyan.createLogger({
    ...base,
    streams: file === undefined ? [shown] : [shown, { level, stream: writable(file) }],
  });

  const fieldsOf = (module: string, event: string, fields: LogFields | undefined): Record<string, unknown> => {
    const record: { [name: string]: unknown; module: unknown } = { lamport: lamport(), module, event };
    for (const [name, value] of Object.entries(fields ?? {})) {
      if (name === 'module')
        record.module = value; // The caller is logging on behalf of another module.
      else record[reserved.has(name) ? `event_${name}` : name] = value;
    }
    return record;
  };
  const aboutFile: LogLines['write'] = (severity, event, message, fields) =>
    onStdout[severity](fieldsOf('logger', event, fields), message);

  const linesOf = (module: string): LogLines => ({
    wantsDebug: level === 'debug',
    write: (severity, event, message, fields) => {
      // Most debug lines are disabled, so we avoid building their fields.
      if (order[severity] >= order[level]) both[severity](fieldsOf(module, event, fields), message);
    },
  });
  return {
    ...linesOf('node'),
    module: linesOf,
    fatal: (event, message, fields) => both.fatal(fieldsOf('node', event, fields), message),
    drained: (done) => (file === undefined ? done() : file.drained(done)),
    flushSync: () => file?.flushSync(),
  };
}

/** bunyan only calls `write`, although its types require a full stream. */
const writable = (target: { write(line: string): unknown }): NodeJS.WritableStream =>
  target as unknown as NodeJS.WritableStream;

const severities: Readonly<Record<number, string>> = {
  [Bunyan.DEBUG]: 'DEBUG',
  [Bunyan.INFO]: 'INFO',
  [Bunyan.WARN]: 'WARNING',
  [Bunyan.ERROR]: 'ERROR',
  [Bunyan.FATAL]: 'CRITICAL',
};

/**
 * Cloud Logging reads `severity`, `message` and `time`; the rest is payload.
 * https://cloud.google.com/logging/docs/structured-logging
 */
const cloudLines = (stdout: { write(line: string): unknown }): NodeJS.WritableStream =>
  writable({
    write: (record: unknown) => {
      const { level, msg, time, v, ...rest } = record as Record<string, unknown> & { readonly level: number };
      const line = { severity: severities[level] ?? 'DEFAULT', message: msg, time, ...rest };
      return stdout.write(`${JSON.stringify(line, Bunyan.safeCycles())}\n`);
    },
  });
