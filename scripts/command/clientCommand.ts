/**
 * What all commands share that talk to a cluster: arguments, connection, Ctrl-C, a reader that goes, and how errors end them.
 *
 * C1. Results go to standard output, all else to standard error.
 * C2. However it ends, the process has nothing left to wait for.
 */
import { connect, type Log, LogError } from '../../client/node.ts';
import { textIn } from '../node/textFile.ts';
import { type Accepted, Arguments } from './arguments.ts';
import { called } from './called.ts';
import type { Command } from './command.ts';
import { Ending, exitCodes } from './ending.ts';
import { InputFault } from './lines.ts';
import { askNodes, isLed, withoutLeader } from './nodes.ts';
import { Output } from './output.ts';
import { Progress } from './progress.ts';
import { type Target, targetOf, targetWords } from './target.ts';

/** What a command has while it runs. */
export interface Talk {
  readonly log: Log<string>;
  readonly target: Target;
  readonly files: readonly string[];
  readonly isJson: boolean;
  readonly out: Output;
  readonly progress: Progress;
  /** Aborted by Ctrl-C, and when nobody reads the output any more; its reason is how the command ends. */
  readonly signal: AbortSignal;
}

export interface ClientCommand extends Accepted {
  readonly word: string;
  readonly summary: string;
  /** What stands behind the word, such as `[FILE …]`. */
  readonly usage: string;
  readonly help: string;
  /** Takes its options out of the arguments, and tells what is to be done with them. */
  plan(given: Arguments): (talk: Talk) => Promise<void>;
}

export function clientCommand(one: ClientCommand): Command {
  const { word, summary, usage, help, flags, values, files, plan } = one;
  const name = `${called} ${word}`;
  return {
    summary,
    help: `${name} ${usage}\n\n${help}\n${targetWords.help}\n\n${targetWords.environment}`,
    run: async (args) => {
      const accepted = {
        flags: [...flags, 'json'],
        values: [...values, ...targetWords.values],
        ...(files && { files }),
      };
      const given = new Arguments(args, accepted);
      const work = plan(given);
      const target = targetOf(given, process.env, textIn);
      if (target !== undefined) return run(work, given, target);
      process.stderr.write(`${name}:\n  ${given.faults.join('\n  ')}\n${name} --help says more.\n`);
      return exitCodes.misused;
    },
  };
}

/** npm passes on the Ctrl-C that the terminal has sent to this process already. */
const sameKeyMs = 500;

async function run(work: (talk: Talk) => Promise<void>, given: Arguments, target: Target): Promise<number> {
  const end = new AbortController();
  let interruptedAt = Number.POSITIVE_INFINITY;
  const interrupt = (): void => {
    if (performance.now() - interruptedAt > sameKeyMs) process.exit(exitCodes.interrupted); // Somebody is in a hurry.
    interruptedAt = Math.min(interruptedAt, performance.now());
    end.abort(new Ending('interrupted'));
  };
  process.on('SIGINT', interrupt);
  process.stderr.on('error', () => {}); // Nobody hears that nobody hears.
  const out = new Output(process.stdout, (ending) => end.abort(ending));
  const progress = new Progress(process.stderr);
  const { urls, timeoutMs, auth } = target;
  const log = connect(urls, { timeoutMs, notice: (text) => progress.tell(() => text), ...(auth && { auth }) });
  const { signal } = end;
  let ending: Ending | undefined;
  try {
    await work({ log, target, files: given.files, isJson: given.has('json'), out, progress, signal });
  } catch (error) {
    ending = await endingOf(error, end.signal, target);
  } finally {
    progress.clear();
  }
  await out.flush();
  await log.close();
  process.off('SIGINT', interrupt);
  if (signal.aborted && ending === undefined) ending = signal.reason as Ending;
  if (ending !== undefined && ending.message !== '') process.stderr.write(`${ending.message}\n`);
  return ending?.code ?? exitCodes.done;
}

/** Bugs go on as they are. */
async function endingOf(error: unknown, signal: AbortSignal, { urls }: Target): Promise<Ending> {
  if (error instanceof Ending) return error;
  if (signal.aborted && signal.reason instanceof Ending) return signal.reason;
  if (error instanceof InputFault) return new Ending('failed', error.message);
  if (!(error instanceof LogError)) throw error;
  const nodes = await askNodes(urls);
  return isLed(nodes) ? new Ending('failed', wordsOf(error)) : withoutLeader(nodes);
}

/** What happened, and what to do. */
export const wordsOf = ({ message, hint }: LogError): string => (hint === undefined ? message : `${message}\n${hint}`);

export const toGoOn = 'To go on, run the same command again.';
/** For commands that find out themselves where they ended. */
export const goingOn = (error: unknown, signal: AbortSignal): unknown =>
  signal.aborted && signal.reason.code === exitCodes.interrupted ? new Ending('interrupted', toGoOn) : error;
