/**
 * What the commands that talk to a cluster share: arguments, the connection, Ctrl-C, a closed output pipe, and exit codes.
 *
 * - Results go to standard output, and everything else to standard error.
 * - However a command ends, it leaves nothing that keeps the process alive.
 */

import { type Log, LogError } from '../../client/node.ts';
import { jsonText } from '../../client/stored.ts';
import { writeVisibly } from '../../server/logging/visible.ts';
import { readTextFile } from '../../server/textFile.ts';
import { type Accepted, Arguments, reportFaults } from './arguments.ts';
import { called } from './called.ts';
import { clientFor } from './clientFor.ts';
import { clusterSeenBy } from './clusterCalls.ts';
import type { Command, Io } from './command.ts';
import { keepingDigits, withDigits } from './digits.ts';
import { ExitError, exitCodes } from './exitError.ts';
import { InputFault } from './lines.ts';
import { askNodes, hasLeader, upgradeHints, withoutLeader } from './nodes.ts';
import { Output } from './output.ts';
import { Progress } from './progress.ts';
import { askToContinue } from './question.ts';
import { folderOf, type Target, targetOf, targetWords } from './target.ts';

/** The context of a running command. */
export interface CommandContext {
  readonly log: Log<string>;
  readonly target: Target;
  readonly io: Io;
  readonly isJson: boolean;
  readonly out: Output;
  readonly progress: Progress;
  /** Prints a result and a line break: `json` with --json, and otherwise `words`. */
  report(json: object, words: string): Promise<void>;
  /** Erases the progress line, and writes to standard error. */
  warn(text: string): void;
  /** Prints the warning, and throws unless the user agrees. With --yes, it does not ask, and without a terminal that is required. */
  confirm(warning?: string): Promise<void>;
  /** Aborted on Ctrl-C or when the output fails. Its reason is the `ExitError` that the command exits with. */
  readonly signal: AbortSignal;
}

export type Work = (context: CommandContext) => Promise<void>;

export interface ClientCommand extends Accepted {
  readonly word: string;
  readonly summary: string;
  /** The arguments in the usage line, such as `[FILE …]`. */
  readonly usage: string;
  readonly help: string;
  /** With `--dir`, the command may start a new log. For any other command, a folder without a log is a mistake. */
  readonly mayCreateLog?: true;
  /** The command reads values through the library, and prints them with `report`. Long numbers must keep their digits. */
  readonly keepsDigits?: true;
  /** Reads the command's own options, and returns the function that does the work. */
  plan(given: Arguments): Work;
}

export function clientCommand(one: ClientCommand): Command {
  const { word, summary, usage, help, flags, values, files, plan } = one;
  const name = `${called} ${word}`;
  return {
    summary,
    help: `${name} ${usage}\n\n${help}\n${targetWords.help}\n\n${targetWords.environment}`,
    run: async (args, io) => {
      const accepted = {
        flags: [...flags, 'json'],
        values: [...values, ...targetWords.values],
        ...(files && { files }),
      };
      const given = new Arguments(args, accepted);
      const work = plan(given);
      const target = given.has('dir') ? folderOf(given) : targetOf(given, io.env, readTextFile);
      if (target === undefined) return reportFaults(name, given.faults, io.stderr);
      const runOn = (target: Target): Promise<number> => run(work, { target, io }, given, one);
      if ('urls' in target) return runOn(target);
      const { runInFolder } = await import('./folderTarget.ts');
      return runInFolder({ ...target, mayCreate: one.mayCreateLog === true }, io, runOn);
    },
  };
}

async function run(
  work: Work,
  { target, io }: Pick<CommandContext, 'target' | 'io'>,
  given: Arguments,
  { keepsDigits }: ClientCommand,
): Promise<number> {
  const isJson = given.has('json');
  const stop = new AbortController();
  const { signal } = stop;
  io.catchInterrupt().addEventListener('abort', () => stop.abort(new ExitError('interrupted')));
  io.stderr.on('error', () => {}); // There is nowhere left to report this.
  const out = new Output(io.stdout, isJson, (error) => stop.abort(error));
  const report = (json: object, words: string) => out.say(`${withDigits(isJson ? jsonText(json) : words)}\n`);
  const progress = new Progress(io.stderr);
  const warn = (text: string): void => {
    progress.clear();
    writeVisibly(io.stderr, text);
  };
  const confirm = async (warning?: string): Promise<void> => {
    if (warning) warn(`${warning}\n`);
    if (!given.has('yes')) await askToContinue(io, signal);
  };
  if (target.isOwnNode) acceptOwnCertificate();
  const log = clientFor(target, {
    notice: (text) => progress.tell(() => text),
    ...(keepsDigits && { fetch: keepingDigits(target.fetch) }),
  });
  let exit: ExitError | undefined;
  try {
    await work({ log, target, io, isJson, out, progress, report, warn, confirm, signal });
  } catch (error) {
    exit = await toExitError(error, signal, target);
  } finally {
    progress.clear();
  }
  await out.flush();
  await log.close();
  if (signal.aborted) exit ??= signal.reason as ExitError;
  if (exit?.message) warn(`${exit.message}\n`);
  return exit?.code ?? exitCodes.done;
}

/**
 * The node's certificate is rarely issued for its loopback address, and its authority may be unknown here. There is nothing to
 * verify either: the node runs beside this command and holds the port, and the connection never leaves the machine.
 * Node's `fetch` has no option for this, so the setting covers the whole process, which calls no other address.
 */
function acceptOwnCertificate(): void {
  process.env.NODE_TLS_REJECT_UNAUTHORIZED = '0';
  process.removeAllListeners('warning'); // Node would warn about that variable.
}

/** Turns an expected error into an `ExitError`. Anything else is a bug, and is rethrown. */
async function toExitError(error: unknown, signal: AbortSignal, target: Target): Promise<ExitError> {
  if (error instanceof ExitError) return error;
  if (signal.aborted && signal.reason instanceof ExitError) return signal.reason;
  if (error instanceof InputFault) return new ExitError('failed', error.message);
  if (!(error instanceof LogError)) throw error;
  const nodes = await askNodes(target);
  try {
    await clusterSeenBy(nodes, target);
  } catch (refusal) {
    // Nodes that are too old fail calls in many ways, and none of their errors names the way forward.
    if (refusal instanceof ExitError) return refusal;
    throw refusal;
  }
  if (!hasLeader(nodes)) return withoutLeader(nodes);
  return new ExitError('failed', [wordsOf(error), ...upgradeHints(nodes)].join('\n'));
}

/** Formats an error with its hint. */
export const wordsOf = ({ message, hint }: LogError): string => (hint === undefined ? message : `${message}\n${hint}`);

export const resumeHint = 'To resume, run the same command again.';
/** After Ctrl-C, says to run the command again. For commands that work out by themselves where to resume. */
export const withResumeHint = (error: unknown, signal: AbortSignal): unknown =>
  signal.aborted && signal.reason.code === exitCodes.interrupted ? new ExitError('interrupted', resumeHint) : error;
