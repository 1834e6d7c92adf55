/**
 * Writes the input of `append` to the log, and says how to resume if it stops early.
 *
 * Messages are appended in order, so what has been written is always a prefix of the input.
 */
import { type Log, LogError, type StreamSettings, type Tally } from '../../client/node.ts';
import { quoted } from '../localCluster/shell.ts';
import { called } from '../shared/called.ts';
import { type CommandContext, wordsOf } from '../shared/clientCommand.ts';
import { ExitError, exitCodes } from '../shared/exitError.ts';
import { piecesOf } from '../shared/pieces.ts';

export interface Job {
  readonly texts: AsyncIterable<readonly string[]>;
  /** The position of the first of `texts` in the whole input, counting from 1. */
  readonly from: number;
  /** The number of messages in the whole input, if known. */
  readonly total: number | undefined;
  /** Returns the command line that resumes at message `next`. */
  again(next: number): string;
}

/** Where the messages go. */
interface Destination {
  /** The command that reads them. */
  readonly read: string;
  /** Resolves with the fields that `--json` prints about the write. */
  write(texts: readonly string[], signal: AbortSignal): Promise<object>;
  summary(count: number): string;
}

export function toMessages(log: Log<string>): Destination {
  let [firstId, lastId] = [0, 0];
  return {
    read: 'read',
    write: async (texts, signal) => {
      const [{ id = 0 } = {}] = await log.appendBatch(texts, { signal });
      firstId ||= id;
      lastId = id + texts.length - 1;
      return { first_id: id };
    },
    summary: (count) => summaryOf(count, firstId, lastId),
  };
}

export function toStream(log: Log<string>, name: string, areJson: boolean, settings: StreamSettings): Destination {
  let offset = '';
  return {
    read: `read --stream ${quoted(name)}`,
    write: async (texts, signal) => {
      offset = await log
        .stream(name, settings)
        .append(areJson ? texts.map((text) => JSON.parse(text)) : texts, { signal });
      return { offset };
    },
    summary: (count) => (count === 0 ? messages(0) : `${messages(count)}, up to offset ${offset}`),
  };
}

/** How long to wait for outstanding acknowledgements after Ctrl-C. */
const lastAnswersMs = 5_000;

/** Sends one batch at a time, which keeps the messages in order. */
export async function inWrites(job: Job, destination: Destination, context: CommandContext): Promise<void> {
  const { out, progress, isJson, signal } = context;
  const lastAnswers = laterThan(signal, lastAnswersMs);
  let [count, inFlight] = [0, 0];
  let failure: unknown;
  try {
    for await (const texts of job.texts) {
      for (const piece of piecesOf(texts)) {
        signal.throwIfAborted();
        inFlight = piece.length;
        const position = await destination.write(piece, lastAnswers);
        inFlight = 0;
        count += piece.length;
        if (isJson) await out.say(`${JSON.stringify({ count: piece.length, ...position })}\n`);
        progress.tell(() => progressText(job, count));
      }
    }
    signal.throwIfAborted();
  } catch (error) {
    failure = withResumeCommand(error, {
      count,
      inFlight,
      next: job.from + count,
      again: job.again,
      read: destination.read,
    });
  }
  progress.clear();
  if (!isJson && (count > 0 || failure === undefined)) await out.say(`${destination.summary(count)}\n`);
  if (failure !== undefined) throw failure;
}

/** Each message is its own write, keyed by the session and its number, so a second run is deduplicated. */
export async function inSession(
  job: Job,
  session: string,
  { log, out, progress, isJson, signal }: CommandContext,
): Promise<void> {
  let tally: Tally = { count: 0, next: job.from };
  let failure: unknown;
  /** What ended the input early: Ctrl-C or an error. The generator then ends normally, so writes in flight still finish. */
  let end: unknown;
  async function* single(): AsyncGenerator<string> {
    try {
      for await (const texts of job.texts) yield* texts;
    } catch (error) {
      end = error;
    }
  }
  try {
    tally = await log.appendFrom(single(), {
      session,
      from: job.from,
      signal: laterThan(signal, lastAnswersMs),
      progress: (done) => {
        tally = done;
        progress.tell(() => progressText(job, done.count));
      },
    });
    if (end !== undefined) throw end;
  } catch (error) {
    failure = withResumeCommand(error, { ...tally, inFlight: 0, again: job.again, read: 'read' });
  }
  progress.clear();
  const { count, next } = tally;
  if (isJson) await out.say(`{"count":${count},"next":${next}}\n`);
  else if (count > 0 || failure === undefined) await out.say(`${messages(count)}\n`);
  if (failure !== undefined) throw failure;
}

// ---------------------------------------------------------------------------------------------------------- output

const messages = (count: number): string => `${count} message${count === 1 ? '' : 's'}`;

function summaryOf(count: number, firstId: number, lastId: number): string {
  if (count === 0) return messages(0);
  if (count === 1) return `1 message: ${firstId}`;
  const others = lastId - firstId + 1 - count;
  return `${messages(count)}: ${firstId} to ${lastId}${others > 0 ? `, interleaved with ${others} from other clients` : ''}`;
}

const progressText = ({ from, total }: Job, count: number): string =>
  `${from - 1 + count}${total === undefined ? '' : ` of ${total}`} messages`;

interface ResumePoint extends Pick<Destination, 'read'> {
  readonly count: number;
  /** The first message that has not been acknowledged. */
  readonly next: number;
  /** The number of messages in the write that got no response. */
  readonly inFlight: number;
  again(next: number): string;
}

/** Adds instructions for resuming to an error. If nothing was written, the error is returned unchanged. */
function withResumeCommand(error: unknown, { count, next, inFlight, again, read }: ResumePoint): unknown {
  const outcome = error instanceof LogError ? error.outcome : undefined;
  if (count === 0 && (outcome === undefined || outcome === 'not_done')) return error;
  if (error instanceof ExitError && error.code === exitCodes.brokenPipe) return error;
  const isStopped = (error instanceof ExitError && error.code === exitCodes.interrupted) || isAborted(error);
  const reason = isStopped ? [] : [error instanceof LogError ? wordsOf(error) : (error as Error).message];
  const isOpen = inFlight > 0 && outcome === 'unknown';
  const afterWrite = next + inFlight;
  const advice = isOpen
    ? [
        `${inFlight === 1 ? `Message ${next}` : `Messages ${next} to ${afterWrite - 1}`} of the input may be in the log, or may still arrive. To check: ${called} ${read} --last ${inFlight}`,
        `If so, resume with: ${again(afterWrite)}`,
        `If not, resume with: ${again(next)}`,
      ]
    : [`To resume: ${again(outcome === 'done' ? afterWrite : next)}`];
  return new ExitError(isStopped ? 'interrupted' : 'partly', [...reason, ...advice].join('\n'), { cause: error });
}
const isAborted = (error: unknown): boolean => error instanceof LogError && error.code === 'ABORTED';

/** Returns a signal that aborts `ms` after the given one. */
function laterThan(signal: AbortSignal, ms: number): AbortSignal {
  const later = new AbortController();
  signal.addEventListener('abort', () => setTimeout(() => later.abort(signal.reason), ms).unref(), { once: true });
  return later.signal;
}
