/** The part of `distributed-log streams` that changes, truncates and deletes. */

import { parseOffset } from '../../database/schema/envelopes.ts';
import { nameError } from '../../database/schema/limits.ts';
import { quoted } from '../localCluster/shell.ts';
import type { Arguments } from '../shared/arguments.ts';
import { called } from '../shared/called.ts';
import type { CommandContext } from '../shared/clientCommand.ts';
import { counted } from '../shared/counted.ts';
import { secondsInDay } from '../shared/limits.ts';
import { routingIn, routingOptions } from '../shared/routing.ts';
import { orUnsure, StreamCalls } from '../shared/streamCalls.ts';
import { erase } from './erase.ts';

export const actions = ['change', 'truncate', 'delete', 'erase', 'delete-prefix'] as const;
const actionOfOption = {
  keep: 'change',
  ttl: 'change',
  tenant: 'change',
  priority: 'change',
  before: 'truncate',
  'idle-days': 'delete-prefix',
};

type Work = (context: CommandContext) => Promise<void>;

/** Returns undefined if the user only wants a listing. */
export function planAction(given: Arguments): Work | undefined {
  for (const [option, needed] of Object.entries(actionOfOption))
    if (given.has(option) && !given.has(needed)) given.faults.push(`--${option}: needs --${needed}`);
  const [action, ...others] = actions.filter((each) => given.has(each));
  if (action === undefined) return undefined;
  for (const other of others) given.exclude(action, other);
  const stream = given.text(action) ?? '';
  if (action === 'delete-prefix') return planDeletePrefix(stream.replace(/\*$/, ''), given);
  const fault = nameError(stream);
  if (fault !== null) given.faults.push(`--${action}: ${fault}`);
  const check = `${called} streams ${quoted(stream)}`;
  if (action === 'change') return planChange(stream, check, given);
  const ask = async (fate: string, context: CommandContext): Promise<void> => {
    if (given.has('yes')) return;
    const [first] = await new StreamCalls(context).listPage({ prefix: stream, limit: 1 });
    const facts = first?.stream === stream ? `has ${counted(first.messages, 'message')}` : 'does not exist';
    await context.confirm(`The stream ${stream} ${facts}. ${fate} will be permanently deleted.`);
  };
  if (action === 'erase')
    return (context) =>
      ask('All of it, with its snapshot and its dead letters,', context).then(() => erase(stream, context));
  if (action === 'delete')
    return async (context) => {
      await ask('All of it', context);
      const deleted = await orUnsure(new StreamCalls(context).delete(stream), check, context);
      await context.report(
        { stream, deleted },
        deleted ? `The stream ${stream} is deleted.` : `There is no stream ${stream}.`,
      );
    };
  const isOffset = { test: (text: string) => text === 'now' || parseOffset(text) !== undefined };
  const before = given.matching('before', 'now, or an offset as read --stream NAME --json prints it', isOffset) ?? '';
  if (!given.has('before')) given.faults.push('--truncate: needs --before');
  return async (context) => {
    await ask(`Its messages before ${before}`, context);
    await orUnsure(new StreamCalls(context).truncate(stream, before), check, context);
    await context.report({ stream, before }, `The messages of ${stream} before ${before} are deleted.`);
  };
}

function planChange(stream: string, check: string, given: Arguments): Work {
  const keep = given.has('keep') ? given.oneOf('keep', ['yes', 'no']) === 'yes' : undefined;
  const ttl = given.matching('ttl', 'a number of seconds, or none', /^(\d{1,15}|none)$/);
  const ttlSeconds = ttl === 'none' ? null : ttl === undefined ? undefined : Number(ttl);
  const routing = routingIn(given);
  if (!['keep', 'ttl', ...routingOptions].some((option) => given.has(option)))
    given.faults.push('--change: needs --keep, --ttl, --tenant or --priority');
  const facts = [
    keep !== undefined && (keep ? 'is kept' : 'is not kept'),
    ttl && (ttl === 'none' ? 'does not expire' : `expires after ${ttlSeconds} s without use`),
    routing.tenant && `belongs to the tenant ${routing.tenant}`,
    routing.priority && `has priority ${routing.priority}`,
  ];
  return async (context) => {
    const { log, signal } = context;
    await orUnsure(log.stream(stream).configure({ keep, ttlSeconds, ...routing, signal }), check, context);
    const words = `The stream ${stream} ${facts.filter(Boolean).join(', and ')}.`;
    await context.report({ stream, keep, ttl_seconds: ttlSeconds, ...routing }, words);
  };
}

function planDeletePrefix(prefix: string, given: Arguments): Work {
  if (!/^[^*]+$/.test(prefix)) given.refuse('delete-prefix', 'the beginning of stream names, such as orders/');
  const days = given.integer('idle-days', { min: 1, max: 100_000 });
  const idle = days === undefined ? '' : ` and no use for ${counted(days, 'day')}`;
  return async (context) => {
    const { log, signal, progress } = context;
    const choice = { prefix, signal, ...(days && { idleMs: days * secondsInDay * 1000 }) };
    const counting = (count: number): void => progress.tell(() => `counting: ${count} streams`);
    const total = await log.deleteStreams({ ...choice, dryRun: true, progress: counting });
    let deleted = 0;
    if (total > 0) {
      await context.confirm(
        `${counted(total, 'stream')} with the prefix ${prefix}${idle} will be permanently deleted.`,
      );
      const deleting = (count: number): void => progress.tell(() => `${count} of ${total} streams`);
      const check = `${called} streams ${quoted(prefix)}`;
      deleted = await orUnsure(log.deleteStreams({ ...choice, progress: deleting }), check, context);
      progress.clear();
    }
    await context.report({ prefix, deleted }, `Deleted ${counted(deleted, 'stream')}.`);
  };
}
