/** The response to one call on a socket. Routes write to it as they would to Node's, and it becomes one record. */
import { EventEmitter } from 'node:events';
import type { LiveAnswer } from '../exchange.ts';
import { answerRecord } from './frames.ts';

/** The other headers are instructions for browsers and caches, which never see a record. */
const sentHeaders: ReadonlyMap<string, string> = new Map(
  [
    'Lamport-Time',
    'Log-Format',
    'Log-Id',
    'Log-Warning',
    'Max-Parts',
    'Node-Sick',
    'Stream-Id',
    'Stream-Next-Offset',
    'Stream-Up-To-Date',
    'Stream-Closed',
    'Stream-Previous-Offset',
    'Stream-Time-Range',
  ].map((name) => [name, name.toLowerCase()]),
);

export interface AnswerSink {
  /** Takes the record, and closes the response once that has been sent. */
  answered(answer: SocketAnswer, record: string): void;
  terminate(): void;
}

export class SocketAnswer extends EventEmitter implements LiveAnswer {
  readonly id: number;
  readonly writableNeedDrain = false;
  writableLength = 0;
  headersSent = false;
  statusCode = 200;
  closed = false;
  readonly #sink: AnswerSink;
  readonly #headers: Record<string, string> = {};
  #body = '';

  constructor(id: number, sink: AnswerSink) {
    super();
    this.id = id;
    this.#sink = sink;
  }

  setHeader(name: string, value: string): void {
    const lower = sentHeaders.get(name);
    if (lower) this.#headers[lower] = value;
  }
  getHeader(name: string): string | undefined {
    return this.#headers[name.toLowerCase()];
  }

  writeHead(status: number, headers: readonly string[]): this {
    this.headersSent = true;
    this.statusCode = status;
    for (let i = 0; i < headers.length; i += 2) this.setHeader(headers[i] as string, headers[i + 1] as string);
    return this;
  }
  write(data: string | Buffer): void {
    this.#body += data;
  }
  end(body: string | Buffer = ''): void {
    if (this.closed) return;
    const record = answerRecord(this.id, this.statusCode, this.#headers, this.#body + body);
    this.writableLength = record.length;
    this.#sink.answered(this, record);
  }

  /** The response has been sent, or the client no longer waits for it. */
  close(): void {
    if (this.closed) return;
    this.closed = true;
    this.emit('close');
  }
  destroy(): void {
    this.#sink.terminate();
  }
  /** Does nothing, because the body has already arrived. */
  writeContinue(): void {}
}
