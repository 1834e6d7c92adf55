/** `distributed-log jobs`: its help, and which of its forms the arguments ask for. */
import { prefixOf, queueNamePattern, shownStates } from '../../database/schema/jobNames.ts';
import { worstPriority } from '../../database/schema/rows.ts';
import { visible } from '../../server/logging/visible.ts';
import type { Arguments } from '../shared/arguments.ts';
import { called } from '../shared/called.ts';
import type { CommandContext } from '../shared/clientCommand.ts';
import { clientCommand, type Work } from '../shared/clientCommand.ts';
import { ExitError } from '../shared/exitError.ts';
import { hasCode, StreamCalls } from '../shared/streamCalls.ts';
import { clean } from './clean.ts';
import { askAndDelete } from './deleteQueue.ts';
import { checkLength, jobOptionNames } from './jobInput.ts';
import { planSend, showSteps } from './jobSteps.ts';
import { planAdd, planForJob } from './oneJob.ts';
import { keepLess, pauseOrResume, planForMany } from './queueActions.ts';
import { planList, showCounts } from './queueViews.ts';
import { listTenants, planForTenant } from './tenants.ts';

const adding = ['add', 'add-file'] as const;
const filtering = ['list', 'retry', 'cancel'] as const;
const forOneJob = ['follow', 'steps', 'send'] as const;
const forTenant = ['pause', 'resume', 'set-limit', 'unset-limit'] as const;
const actions = [
  ...adding,
  ...filtering,
  ...forOneJob,
  ...forTenant,
  'tenants',
  'clean',
  'keep-less',
  'delete',
] as const;
type Action = (typeof actions)[number];

const actionsOfOptions: Readonly<Record<string, readonly Action[]>> = {
  ...Object.fromEntries([...jobOptionNames, 'replace'].map((option) => [option, adding])),
  tenant: [...adding, ...filtering, ...forTenant],
  concurrency: ['set-limit'],
  rate: ['set-limit'],
  state: filtering,
  error: filtering,
  limit: ['list'],
  yes: ['delete', 'cancel'],
  data: ['send'],
  'event-id': ['send'],
};

export const jobs = clientCommand({
  word: 'jobs',
  summary: 'add, count, list, retry or cancel jobs, or pause or delete a queue',
  usage: '[QUEUE [ID …] [OPTION …]]',
  help: `Counts the jobs of all queues, or of one. With an ID, it shows that job's state, its progress, result or error, and its attempts.

  --wait                wait without a timeout, and print the result as JSON; fails if the job is dead or cancelled
  --follow              like --wait, but print the job's output and progress as they come
  --pause, --resume     stop or start giving the queue's jobs to workers
  --clean               delete the finished and cancelled jobs now, with their results; for dead letters, see group --clean
  --keep-less           forget the keepFinished of producers, so that the next worker to start can set a lower one
  --delete              delete the queue with all its jobs, dead letters, schedules and settings; its workers stop
  --yes                 do not ask before --delete, or before discarding jobs that have unfinished descendants
  --json                print lines of JSON

To add a job:

  --add JSON            add a job with this value, such as '{"to":"ada@example.com"}'
  --add-file FILE       add a job with the one JSON value in this file; - is standard input
  --id ID               the new job's id; while that is known, adding it again adds nothing (default: a new id)
  --unique KEY          add nothing while a job with this key has yet to start
  --replace             with --unique: cancel that job, and add this one
  --max-wait-ms N       with --replace: delay it by at most this much since the first job that was replaced
  --sequence KEY        run it after the earlier jobs of this sequence, one at a time
  --at TIME             do not start it before this time, such as 2030-01-31T09:00:00Z
  --after-ms N          do not start it before this much time has passed
  --tenant NAME         the tenant whose limit and turn it uses
  --priority N          from 1, which goes first, to ${worstPriority} (default: 3)
  --cost N              what each run counts against a rate, such as its tokens (default: 1)
  --headers JSON        strings that travel with the value, such as '{"trace":"4bf9"}'

For a job with steps, named by its ID:

  --steps               list its steps with their times, results, errors and children, and what they wait for
  --send EVENT          send it an event; if no step waits for that, it is kept for the next one that does
  --data JSON           with --send: the event's data, such as '{"by":"ann"}'
  --event-id ID         with --send: the job ignores a further event with this id

For tenants:

  --tenants             list the tenants that have a limit or a pause of their own
  --tenant NAME         count this tenant's jobs; with --pause or --resume, stop or start only those
  --set-limit           with --tenant: replace the limit for each tenant with the next two options
  --concurrency N       the most jobs that it runs at once, or none
  --rate N/TIME         the most that it starts in that time, such as 100/min, or none
  --unset-limit         with --tenant: return to the limit for each tenant

To list, retry or cancel jobs:

  --list                print a line for each job
  --limit N             list at most N jobs (default: all)
  --retry               run delayed, retrying or dead jobs now
  --cancel              cancel jobs, even running ones; only with --state dead does it discard dead jobs
  --state STATE         only jobs in this state: ${shownStates.join(', ')}
  --tenant NAME         only the jobs of this tenant
  --error TEXT          only retrying and dead jobs whose error contains this text

--retry and --cancel need IDs or a filter. For example: ${called} jobs mails --retry --state dead --error timeout
`,
  flags: [
    'wait',
    'follow',
    'replace',
    ...filtering,
    ...forTenant,
    'tenants',
    'clean',
    'keep-less',
    'delete',
    'yes',
    'steps',
  ],
  values: [...adding, ...jobOptionNames, 'state', 'error', 'limit', 'concurrency', 'rate', 'send', 'data', 'event-id'],
  files: [0, Number.POSITIVE_INFINITY],
  keepsDigits: true,
  plan: (given) => {
    const action = actionIn(given);
    if (given.files.length === 0 && !action && !given.has('wait')) return (context) => showCounts(undefined, context);
    const [name = '', ...ids] = given.files;
    if (name === '') given.faults.push('QUEUE: (nothing given)');
    else if (!queueNamePattern.test(name))
      given.faults.push('QUEUE: the name of a queue has 1 to 59 of A-Za-z0-9._@-, and starts with a letter or a digit');
    checkIds(name, ids, action, given);
    const work = planFor(name, ids, action, given);
    return (context) =>
      work(context).catch(async (error: unknown) => {
        throw hasCode(error, 'QUEUE_NOT_FOUND') ? await explainMissingQueue(name, context) : error;
      });
  },
});

/** A producer can add jobs without declaring their queue, as when it has not noticed the queue's deletion. */
async function explainMissingQueue(name: string, context: CommandContext): Promise<ExitError> {
  const prefix = prefixOf(name);
  const streams = await new StreamCalls(context).listPage({ prefix, limit: 1 }).catch(() => []);
  const advice =
    streams.length > 0
      ? `But there are streams below ${prefix}, which a worker for that queue would take as its jobs. To see them: ${called} streams ${prefix}`
      : `To see the queues: ${called} jobs`;
  return new ExitError('failed', `There is no queue ${name}. ${advice}`);
}

/** Also reports the options that do not go with the action. */
function actionIn(given: Arguments): Action | undefined {
  const [action, ...others] = actions.filter((each) => given.has(each));
  if (action) for (const other of others) given.exclude(action, other);
  if (action && !isAdding(action)) given.exclude('wait', action);
  const showsTenant = !action && !given.has('wait') && given.files.length === 1;
  for (const [option, needed] of Object.entries(actionsOfOptions))
    if (given.has(option) && !(option === 'tenant' && showsTenant) && !needed.some((each) => given.has(each)))
      given.faults.push(`--${option}: needs ${needed.map((each) => `--${each}`).join(' or ')}`);
  return action;
}

const isAdding = (action: Action | undefined): boolean => action === 'add' || action === 'add-file';

function checkIds(name: string, ids: readonly string[], action: Action | undefined, given: Arguments): void {
  const needsId = action ? forOneJob.some((each) => each === action) : given.has('wait');
  const maxIds = action === 'retry' || action === 'cancel' ? ids.length : Number(needsId || action === undefined);
  const advice = isAdding(action) ? '; a new job gets its id from --id' : '';
  for (const word of ids.slice(maxIds)) given.faults.push(`${visible(word)}: unexpected argument${advice}`);
  if (ids.includes('') || (needsId && ids.length === 0)) given.faults.push('ID: (nothing given)');
  else for (const id of ids.slice(0, maxIds)) checkLength('ID', name, id, given);
}

function planFor(name: string, ids: readonly string[], action: Action | undefined, given: Arguments): Work {
  const [id = ''] = ids;
  const isOneJob = ids.length === 1 && !['state', 'tenant', 'error'].some((filter) => given.has(filter));
  switch (action) {
    case 'add':
    case 'add-file':
      return planAdd(name, given);
    case 'list':
      return planList(name, given);
    case 'follow':
      return planForJob(name, id, given);
    case 'steps':
      return (context) => showSteps({ queue: name, id }, context);
    case 'send':
      return planSend({ queue: name, id }, given);
    case 'pause':
    case 'resume':
      return given.has('tenant')
        ? planForTenant(name, action, given)
        : (context) => pauseOrResume(name, action, context);
    case 'set-limit':
    case 'unset-limit':
      return planForTenant(name, action, given);
    case 'tenants':
      return (context) => listTenants(name, context);
    case 'clean':
      return (context) => clean(name, context);
    case 'keep-less':
      return (context) => keepLess(name, context);
    case 'delete':
      return (context) => askAndDelete(name, context);
    case 'retry':
      return planForMany(name, action, ids, given);
    case 'cancel':
      return isOneJob ? planForJob(name, id, given) : planForMany(name, action, ids, given);
    case undefined:
      if (given.has('tenant')) return planForTenant(name, action, given);
      return isOneJob ? planForJob(name, id, given) : (context) => showCounts(name, context);
  }
}
