/** An operator who knows nothing about the log, and frees full disks by running the commands that `/health` names. */
import * as assert from 'uvu/assert';
import { exitCodes } from '../../../command/shared/exitError.ts';
import { askNodes, knowsLeader } from '../../../command/shared/nodes.ts';
import type { Ran } from '../../command/running.ts';
import type { Receipts } from './application.ts';

export interface Terminal {
  readonly urls: readonly string[];
  run(words: readonly string[]): Promise<Ran>;
  sleep(ms: number): Promise<void>;
  tell(text: string): void;
}

/** What the operator may do besides removing garbage. */
export interface Permissions {
  /** Allows removing kept data. What the operator gives up is removed from these receipts. */
  readonly receipts?: Receipts | undefined;
  /** Allows adding space to the disks, once. */
  readonly addRoom?: (bytes: number) => Promise<unknown>;
  /** Allows trying `trim` once, before any limit is set. */
  readonly trimsFirst?: boolean;
}

const roundMs = 500;
const maxRounds = 120;
const maxCommands = 30;
/** Retention gets this many rounds after each step, before the operator gives up kept data. */
const patientRounds = 24;

const commandsIn = (hint: string): string[] => hint.match(/(?<=distributed-log ).+?(?=\.(?:\s|$))/g) ?? [];

export async function setLimit(terminal: Terminal, bytes: number): Promise<void> {
  const { code, err } = await terminal.run(['retention', '--gb', `${bytes / 1e9}`, '--yes']);
  assert.is(code, 0, err);
}

/** Resolves once all nodes have twice in a row reported no full disk, and throws if the hints do not lead there. */
export async function followHints(terminal: Terminal, permissions: Permissions = {}): Promise<void> {
  const { receipts } = permissions;
  let { addRoom, trimsFirst } = permissions;
  let commandCount = 0;
  let wasWell = false;
  let text = '';
  for (let round = 0; round < maxRounds && commandCount < maxCommands; round++, await terminal.sleep(roundMs)) {
    const nodes = await askNodes(terminal);
    const isFull = nodes.some(({ health }) => health?.troubles?.some(({ code }) => code === 'DISK_FULL'));
    const isWell = !isFull && nodes.every(knowsLeader);
    if (isWell && wasWell) return;
    wasWell = isWell;
    const troubles = nodes.find(({ health }) => health?.is_leader)?.health?.troubles;
    if (!isFull || !troubles) continue;
    text = troubles.map(({ code, hint }) => `${code}: ${hint}`).join('\n');

    const [, megabytes] = /Add (\d+) MB of free space/.exec(text) ?? [];
    if (megabytes && addRoom) {
      terminal.tell(`${text}\nThe operator adds ${megabytes} MB.`);
      await addRoom(Number(megabytes) * 1e6);
      addRoom = undefined;
    }
    const commands = commandsIn(troubles.find(({ code }) => code === 'DISK_FULL')?.hint ?? '');
    const find = (word: string): string | undefined => commands.find((command) => command.startsWith(word));
    const harmless = (trimsFirst && find('trim')) || find('retention');
    trimsFirst = false;
    const steps = harmless ? [harmless] : receipts && round >= patientRounds ? giveUpLargest(text, receipts) : [];
    if (steps.length === 0) continue;
    terminal.tell(text);
    for (const command of steps) await type(terminal, command);
    commandCount += steps.length;
    round = 0;
  }
  assert.unreachable(`the hints have not freed the disks. They now say:\n${text}`);
}

/** Returns the commands for the first prefix that the hints name. */
function giveUpLargest(text: string, receipts: Receipts): readonly string[] {
  const [, prefix = '', advice = ''] = text.split(/(\S+) holds about /);
  for (const [kind, sizes] of receipts) if (prefix.split('/').includes(kind)) sizes.clear();
  return commandsIn(advice.split('\n')[0] ?? '');
}

/** A command may fail while nodes crash, but it must be one that exists. */
async function type(terminal: Terminal, command: string): Promise<void> {
  if (command.startsWith('read ')) return; // It would only print messages.
  const words = command.split(' ');
  const asks = /^(retention|trim) |--delete-prefix/.test(command);
  const { code, out, err } = await terminal.run(asks ? [...words, '--yes'] : words);
  terminal.tell(`$ ${command}\n${out.slice(0, 300)}${err}The exit code is ${code}.`);
  assert.is.not(code, exitCodes.usage, `${command}: ${err}`);
}
