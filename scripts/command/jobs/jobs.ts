/** `distributed-log jobs QUEUE`: adds a job to a queue, or shows, waits for or cancels one. */
import { worstPriority } from '../../../actors/protocol/streams/rows.ts';
import type { Job, Queue } from '../../../client/node.ts';
import type { Arguments } from '../../arguments.ts';
import { quoted } from '../../cluster/shell.ts';
import { called } from '../shared/called.ts';
import { type CommandContext, clientCommand } from '../shared/clientCommand.ts';
import { ExitError } from '../shared/exitError.ts';
import { hasCode, orUnsure } from '../shared/streamCalls.ts';
import { visible } from '../shared/visible.ts';
import { checkLength, jobOptionNames, jobOptionsIn, valueReaderIn } from './jobInput.ts';
import { jsonOf, wordsOf } from './jobWords.ts';

export const jobs = clientCommand({
  word: 'jobs',
  summary: 'add a job to a queue, or show, wait for or cancel one',
  usage: 'QUEUE ((--add JSON | --add-file FILE) [--wait] | ID [--wait | --cancel])',
  help: `Adds a job to the queue. With an ID, it shows that job's state, and its progress, result or error.

  --add JSON            add a job with this value, such as '{"to":"ada@example.com"}'
  --add-file FILE       add a job with the one JSON value in this file; - is standard input
  --id ID               the new job's id; while that is known, adding it again adds nothing (default: a new id)
  --sequence KEY        run it after the earlier jobs of this sequence, one at a time
  --at TIME             do not start it before this time, such as 2030-01-31T09:00:00Z
  --after-ms N          do not start it before this much time has passed
  --tenant NAME         the tenant whose limit and turn it uses
  --priority N          from 1, which goes first, to ${worstPriority} (default: 3)
  --headers JSON        strings that travel with the value, such as '{"trace":"4bf9"}'
  --wait                wait without a timeout, and print the result as JSON; fails if the job is dead or cancelled
  --cancel              cancel the job, even if it is running; fails if it has finished
  --json                print a line of JSON

A queue is also a consumer group. To see its backlog: ${called} groups QUEUE
To run its dead jobs again: ${called} group QUEUE --replay
`,
  flags: ['wait', 'cancel'],
  values: ['add', 'add-file', ...jobOptionNames],
  files: [0, Number.POSITIVE_INFINITY],
  plan: (given) => {
    const [name = '', id, ...more] = given.files;
    if (name === '') given.faults.push('QUEUE: (nothing given)');
    for (const word of more) given.faults.push(`${visible(word)}: unexpected argument`);
    for (const option of ['add', 'add-file', 'wait']) given.exclude(option, 'cancel');
    if (!given.has('add') && !given.has('add-file')) return planForJob(name, id ?? '', given);
    if (id !== undefined) given.faults.push(`${visible(id)}: unexpected argument; a new job gets its id from --id`);
    return planAdd(name, given);
  },
});

type Work = (context: CommandContext) => Promise<void>;

/** What the command is about, as its JSON names it. */
interface Subject {
  readonly queue: string;
  readonly id: string;
  readonly is_new?: boolean;
}

function planAdd(name: string, given: Arguments): Work {
  const readValue = valueReaderIn(given);
  const options = jobOptionsIn(name, given);
  return async (context) => {
    const queue = queueIn(context, name);
    const value = await readValue(context);
    // The id is chosen first, so that the user can look for the job if the outcome is unknown.
    const id = options.id ?? queue.prepare(null).id;
    const adding = queue.add(value, { ...options, id, signal: context.signal });
    const job = await orUnsure(adding, checkOf({ queue: name, id }), context, 'job queues');
    const subject = { queue: name, id, is_new: job.isNew };
    const words = job.isNew ? `Added the job ${id}.` : `The job ${id} is known already, so nothing was added.`;
    if (!given.has('wait')) return context.report(subject, visible(words, true));
    context.warn(`${visible(words, true)}\n`);
    await wait(job, subject, context);
  };
}

function planForJob(name: string, id: string, given: Arguments): Work {
  if (id !== '') checkLength('ID', name, id, given);
  else if (given.faults.length === 0)
    given.faults.push(
      'ID: (nothing given); to add a job, use --add or --add-file; to see the backlog, use the groups command',
    );
  for (const option of jobOptionNames)
    if (given.has(option)) given.faults.push(`--${option}: needs --add or --add-file`);
  const action = given.has('cancel') ? cancel : given.has('wait') ? wait : show;
  return async (context) => {
    try {
      await action(queueIn(context, name).job(id), { queue: name, id }, context);
    } catch (error) {
      throw hasCode(error, 'JOB_NOT_FOUND') ? notFound({ queue: name, id }) : error;
    }
  };
}

/** The library knows which names a queue can have. */
function queueIn({ log }: CommandContext, name: string): Queue<unknown, unknown> {
  try {
    return log.queue(name);
  } catch (error) {
    throw error instanceof TypeError ? new ExitError('usage', `QUEUE: ${error.message}`) : error;
  }
}

const checkOf = ({ queue, id }: Subject): string =>
  `${called} jobs ${queue} ${id.startsWith('-') ? '-- ' : ''}${visible(quoted(id), true)}`;

const notFound = ({ queue, id }: Subject): ExitError =>
  new ExitError(
    'failed',
    `The queue ${queue} has no job ${visible(id, true)}. It was never added, or has finished and been cleaned up.`,
  );

async function statusOf(job: Job<unknown>, subject: Subject, { signal }: CommandContext) {
  const status = await job.status({ signal });
  if (status.state === 'unknown') throw notFound(subject);
  return status;
}

async function show(job: Job<unknown>, subject: Subject, context: CommandContext): Promise<void> {
  const status = await statusOf(job, subject, context);
  await context.report({ ...subject, ...jsonOf(status) }, wordsOf(job.id, status));
}

async function wait(job: Job<unknown>, subject: Subject, context: CommandContext): Promise<void> {
  const { signal, progress } = context;
  progress.tell(() => `Waiting for the job ${visible(job.id, true)}`);
  try {
    const result = await job.result({ signal }).finally(() => progress.clear());
    await context.report({ ...subject, state: 'done', result }, visible(JSON.stringify(result ?? null), true));
  } catch (error) {
    if (signal.aborted) throw new ExitError('interrupted', `This has not cancelled the job. See: ${checkOf(subject)}`);
    if (!hasCode(error, 'JOB_DEAD') && !hasCode(error, 'JOB_CANCELLED')) throw error;
    throw new ExitError('failed', visible((error as Error).message, true));
  }
}

async function cancel(job: Job<unknown>, subject: Subject, context: CommandContext): Promise<void> {
  const before = await statusOf(job, subject, context);
  const isCancelled =
    before.state !== 'cancelled' &&
    (await orUnsure(job.cancel({ signal: context.signal }), checkOf(subject), context, 'job queues'));
  if (isCancelled) return context.report({ ...subject, state: 'cancelled' }, wordsOf(job.id, { state: 'cancelled' }));
  const words = wordsOf(job.id, await statusOf(job, subject, context));
  throw new ExitError('failed', `There is nothing to cancel. ${words}`);
}
