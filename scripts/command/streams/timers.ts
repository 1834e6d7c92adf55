/** `distributed-log timers STREAM`: lists, sets or cancels the timers of a stream. */
import { nameError, timerLimits } from '../../../actors/protocol/streams/limits.ts';
import { timersIn } from '../../../http/request/timers.ts';
import { aTime, normalizeTime, parseTime } from '../../../http/request/times.ts';
import { called } from '../shared/called.ts';
import { type CommandContext, clientCommand } from '../shared/clientCommand.ts';
import { orUnsure, type SavedTimer, StreamCalls, withUpgradeHint } from '../shared/streamCalls.ts';
import { aligned } from '../shared/table.ts';
import { visible } from '../shared/visible.ts';

export const timers = clientCommand({
  word: 'timers',
  summary: 'list, set or cancel the timers of a stream',
  usage: 'STREAM [--set NAME --value JSON (--at TIME | --after-ms N) | --cancel NAME]',
  help: `Lists the pending timers, the next to fire first. A timer appends its value to the stream when it is due.

  --set NAME            set this timer, or replace it; a missing stream is created
  --value JSON          the message to append, of at most ${timerLimits.valueBytes} bytes
  --at TIME             when it is due, such as 2030-01-31T09:00:00Z
  --after-ms N          how long from now it is due
  --cancel NAME         cancel this timer, if it is still pending
  --json                print a line of JSON for each timer, as GET /v1/timers/STREAM does`,
  flags: [],
  values: ['set', 'value', 'at', 'after-ms', 'cancel'],
  files: [0, Number.POSITIVE_INFINITY],
  plan: (given) => {
    const [stream = '', ...more] = given.files;
    const fault = stream === '' ? '(nothing given)' : nameError(stream);
    if (fault !== null) given.faults.push(`STREAM: ${fault}`);
    for (const word of more) given.faults.push(`${word}: unexpected argument`);
    given.exclude('set', 'cancel');
    given.exclude('at', 'after-ms');
    const value = given.matching('value', 'JSON, such as {"type":"expired"}', { test: isJsonText });
    const at = normalizeTime(given.matching('at', aTime, { test: (text) => parseTime(text) !== undefined }));
    const delay = given.integer('after-ms', { min: 0, max: timerLimits.delayMs });
    const hasAll = given.has('value') && (given.has('at') || given.has('after-ms'));
    if (given.has('set') ? !hasAll : ['value', 'at', 'after-ms'].some((option) => given.has(option)))
      given.faults.push('--set, --value and either --at or --after-ms: give all three, or none');
    const name = given.text('set') ?? given.text('cancel');
    if (name === undefined) return (context) => withUpgradeHint(list(stream, context), 'timers');
    const timer = given.has('set') ? `${JSON.stringify({ at, after_ms: delay }).slice(0, -1)},"value":${value}}` : null;
    const change = `{${JSON.stringify(name)}:${timer}}`;
    const parsed = given.faults.length === 0 ? timersIn(change) : [];
    if (typeof parsed === 'string') given.faults.push(parsed);
    return async (context) => {
      const written = new StreamCalls(context).changeTimers(stream, change);
      await orUnsure(written, `${called} timers ${stream}`, context, 'timers');
      const [json, words] = timer ? [{ set: true }, 'is set'] : [{ cancelled: true }, 'is not pending any more'];
      await context.report({ stream, timer: name, ...json }, `The timer ${name} ${words}.`);
    };
  },
});

function isJsonText(text: string): boolean {
  try {
    return JSON.parse(text) !== undefined;
  } catch {
    return false;
  }
}

async function list(stream: string, context: CommandContext): Promise<void> {
  const pending = await new StreamCalls(context).listTimers(stream);
  const lineOf = ({ timer, at, value }: SavedTimer): string =>
    `${JSON.stringify({ stream, timer, at }).slice(0, -1)},"value":${value}}\n`;
  if (context.isJson) for (const timer of pending) await context.out.say(lineOf(timer));
  else if (pending.length === 0) context.warn(`${stream} has no pending timers.\n`);
  else
    await context.out.say(
      aligned([['timer', 'due', 'value'], ...pending.map(({ timer, at, value }) => [timer, at, visible(value, true)])]),
    );
}
