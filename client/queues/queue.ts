/** Implements `queue()`. It is built on streams, timers and two consumer groups; layout.ts shows how. */
import { randomName } from '../runtime/runtime.ts';
import { appendAll, cancelTimer, withOneDeadline } from '../streams/calls.ts';
import type { Consumer } from '../types.ts';
import { addMany, addOne, SequenceOrder } from './adding.ts';
import { jobAppend, scheduleAppend } from './appends.ts';
import { checkKey, checkOptions, checkValue, type Schema } from './checks.ts';
import type { QueueContext } from './context.ts';
import { JobHandle } from './job.ts';
import { Layout, ownTimer } from './layout.ts';
import type {
  AddedJob,
  JobHandler,
  JobOptions,
  PreparedJob,
  Queue,
  QueueOptions,
  QueueWorkerOptions,
} from './types.ts';

const callOptions = ['signal', 'timeoutMs'];
const settings = ['headers', 'tenant', 'priority'];
const jobOptions = ['id', 'sequence', 'at', 'afterMs', ...settings];
const addOptions = [...jobOptions, ...callOptions];
const scheduleOptions = ['cron', 'timeZone', 'everyMs', 'at', ...settings, ...callOptions];

export interface WorkerContext extends QueueContext {
  readonly schema: Schema | undefined;
}
export type Work = (
  context: WorkerContext,
  handle: JobHandler<never, unknown>,
  options: QueueWorkerOptions<never, never>,
) => Consumer;

function layoutOf(name: string, keepFinished: QueueOptions<unknown, unknown>['keepFinished'] = {}): Layout {
  // The names of its groups are NAME and NAME.dead.
  if (typeof name !== 'string' || !/^[a-z\d][\w.@-]{0,58}$/i.test(name))
    throw new TypeError('the name of a queue has 1 to 59 of A-Za-z0-9._@-, and starts with a letter or digit');
  checkOptions('keepFinished', keepFinished, ['seconds', 'count']);
  const { seconds = 86_400, count = 100_000 } = keepFinished;
  const isUpTo = (number: number, max: number): boolean => Number.isInteger(number) && number >= 0 && number <= max;
  if (!isUpTo(seconds, 10 * 365 * 86_400) || !isUpTo(count, 5_000_000))
    throw new TypeError('keepFinished takes whole numbers: seconds up to ten years, and a count up to 5,000,000');
  return new Layout(name, seconds, count);
}

export function queueOf<Value, Result, Delivered>(
  source: QueueContext['source'],
  work: Work,
  name: string,
  options: QueueOptions<Value, Delivered>,
): Queue<Value, Result, Delivered> {
  checkOptions('queue', options, ['schema', 'keepFinished']);
  const { schema } = options;
  if (schema !== undefined && typeof schema?.['~standard']?.validate !== 'function')
    throw new TypeError('schema must be a Standard Schema, such as those of Zod 3.24 or later, or Valibot');
  const layout = layoutOf(name, options.keepFinished);
  const context = { layout, source, schema };
  const order = new SequenceOrder();

  // Ids begin with the time, so that they sort roughly by age. The other 64 bits are random.
  const newId = (): string => `${source().runtime.now().toString(36)}-${randomName(source().runtime, 2)}`;
  const added = ({ id }: PreparedJob, isNew: boolean): AddedJob<Result> =>
    Object.assign(new JobHandle<Result>(context, id), { isNew });

  return {
    async add(value, options = {}) {
      checkOptions('add', options, addOptions);
      const checking = checkValue(value, schema);
      checking?.catch(() => {}); // It is awaited when its turn comes.
      // The caller may change the value while the job waits.
      const mayWait = checking || options.sequence !== undefined;
      const job = jobAppend(layout, mayWait ? JSON.parse(JSON.stringify(value)) : value, options, newId);
      const bounds = mayWait ? withOneDeadline(source(), options) : options;
      const isNew = await order.run(source(), options.sequence, bounds, async () => {
        if (checking) await checking;
        return addOne(source(), job, bounds);
      });
      return added(job, isNew);
    },

    async addAll(values, options = {}, bounds = {}) {
      if (typeof values === 'string') throw new TypeError('addAll takes a list of values');
      if (typeof options !== 'function' && options?.id !== undefined)
        throw new TypeError('each job needs its own id; pass a function that returns its options');
      checkOptions('addAll', bounds, callOptions);
      const jobs: PreparedJob[] = [];
      for (const value of values) {
        const own: JobOptions = typeof options === 'function' ? options(value, jobs.length) : options;
        checkOptions('a job', own, jobOptions);
        const checking = checkValue(value, schema);
        if (checking) await checking;
        jobs.push(jobAppend(layout, value, own, newId));
      }
      const areNew = await addMany(source(), jobs, bounds);
      return jobs.map((job, i) => added(job, areNew[i] as boolean));
    },

    prepare(value, options = {}) {
      checkOptions('prepare', options, jobOptions);
      if (checkValue(value, schema)?.catch(() => {}))
        throw new TypeError('prepare cannot wait for an asynchronous schema; use a queue() without it here');
      // The caller may write it more than once, so even a new id can be known.
      return { ...jobAppend(layout, value, options, newId), ifNew: true };
    },

    async schedule(name, value, options) {
      checkOptions('schedule', options, scheduleOptions);
      const append = scheduleAppend(layout, name, value, options);
      await checkValue(value, schema);
      await appendAll(source(), [append], options);
    },

    async unschedule(name, options = {}) {
      checkKey('the name of a schedule', name);
      return (await cancelTimer(source(), layout.streamOf(name, 'schedules'), ownTimer, options)) === true;
    },

    job(id) {
      checkKey('id', id);
      return new JobHandle(context, id);
    },

    work: (handle, options = {}) => work(context, handle, options),
  };
}
