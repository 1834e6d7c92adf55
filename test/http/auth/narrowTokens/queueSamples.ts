/** The samples for the routes below /v1/queues. */

import type { Grant } from '../../../../api/rights.ts';
import { offsetText } from '../../../../database/schema/envelopes.ts';
import { jobStates, statesFor } from '../../../../database/schema/jobNames.ts';
import { keepFinished, settings, thrown } from './groupSamples.ts';
import { toAddJobs, toDelete, toManage } from './manual.ts';
import { later, type Sample, sample } from './sample.ts';
import { hourMs, type Scene } from './scene.ts';
import { appendLists } from './streamSamples.ts';

const mail = '/v1/queues/mail';
const producing = toAddJobs('mail');
const managing = toManage('mail');
const watching: readonly Grant[] = ['read:jobs/mail/'];
const listing: readonly Grant[] = [...watching, 'read=dead/mail'];
const toFollow = (...ids: readonly string[]): readonly Grant[] => ids.map((id): Grant => `read=jobs/mail/${id}`);

const jobIds = [...jobStates, 'replayed', 'second'].map((state) => `job-${state}`);

function writeSamples({ receipts: { job: receipt } }: Scene): readonly Sample[] {
  const options = { headers: { trace: '7' }, tenant: 'acme', priority: 2, cost: 2 };
  const leftOut = [
    { id: 'other', value: 1, sequence: 'line', after_ms: hourMs },
    { value: 1, unique: 'taken', replace: true, max_wait_ms: 86_400_000, at: later },
  ];
  const manage = (call: string, body?: object): Sample => sample(managing, `POST ${mail}/${call}`, body);
  const cancel = (id: string): Sample =>
    sample([...toFollow(id), `write=jobs/mail/${id}`], `POST ${mail}/job/cancel`, { id });
  return [
    sample(managing, `PUT ${mail}`, { keep_finished: keepFinished, ...settings }),
    sample(toAddJobs('fresh'), 'PUT /v1/queues/fresh', {}),
    sample(toAddJobs('render'), 'PUT /v1/queues/render', {}),
    sample(toAddJobs('mail'), `PUT ${mail}`, { keep_at_least: keepFinished }),
    sample(managing, `PUT ${mail}`, { keep_at_least: null }),
    sample(['write=jobs/mail/fresh'], `POST ${mail}/jobs`, { id: 'fresh', value: 1, after_ms: hourMs, ...options }),
    sample(['write=jobs/mail/job-done'], `POST ${mail}/jobs`, { id: 'job-done', value: 1 }),
    sample(producing, `POST ${mail}/jobs`, { id: 'fresh', value: 1, sequence: 'line' }),
    sample(producing, `POST ${mail}/jobs`, { value: 1, unique: 'taken' }),
    sample(producing, `POST ${mail}/jobs`, {
      value: 1,
      unique: 'taken',
      replace: true,
      max_wait_ms: 86_400_000,
      at: later,
    }),
    sample(toAddJobs('fresh'), 'POST /v1/queues/fresh/jobs', { id: 'fresh', value: 1 }),
    sample(['write=jobs/mail/fresh'], `POST ${mail}/add-many`, {
      jobs: [{ id: 'fresh', value: 1, added_at: later, ...options }],
    }),
    sample(['write=jobs/mail/fresh'], `POST ${mail}/add-many`, { jobs: [{ id: 'fresh', value: 1 }, ...leftOut] }),
    // Without the rights to claim, the job is added as if it had no `take`.
    sample(['write=jobs/mail/fresh'], `POST ${mail}/add-many`, {
      jobs: [{ id: 'fresh', value: 1, take: { group: 'mail', worker: 'w', out_of_turn: true } }],
    }),
    sample(['write=jobs/fresh/a'], 'POST /v1/queues/fresh/add-many', { jobs: [{ id: 'a', value: 1 }] }),
    manage('complete-many', { jobs: [{ receipt, result: 1 }] }),
    manage('claim?timeout=0', { worker: 'w' }),
    ...[true, false].map((declare) => manage('claim?timeout=0', { declare })),
    manage('renew', { receipt }),
    manage('progress', { receipt, progress: 1 }),
    manage('release', { receipt, still_running: true }),
    manage('release', { receipt, unstarted: true }),
    manage('complete', { receipt, result: 1 }),
    manage('fail', { receipt, error: 'no', retry_after_ms: hourMs }),
    ...['group', 'tenant'].map((hold) => manage('fail', { receipt, error: 'no', retry_after_ms: hourMs, hold })),
    manage('fail', { receipt, error: thrown, permanent: true }),
    ...['retry', 'cancel'].flatMap((call) => [
      manage(call, { ids: ['job-delayed'], cursor: null }),
      manage(call, { state: 'dead' }),
      manage(call, { state: 'retrying' }),
      manage(call, { error: 'no', error_kind: 'no' }),
      manage(call, { state: 'delayed', tenant: 'acme' }),
    ]),
    ...['waiting', 'running'].map((state) => manage('cancel', { state })),
    ...['job-running', 'job-first', 'job-replayed', 'job-dead'].map(cancel),
    manage('pause', {}),
    manage('tenant', { tenant: 'acme', limit: { concurrency: 1, rate: { max: 1, per_ms: 1_000 } }, paused: true }),
    sample(toDelete('mail'), `POST ${mail}/delete`, {}),
    sample(toDelete('mail'), `POST ${mail}/delete`, { dry_run: true }),
    sample(toDelete('fresh'), 'POST /v1/queues/fresh/delete', { cursor: '1-1-0' }),
    sample(toManage('fresh'), 'POST /v1/queues/fresh/pause'),
    sample(toManage('paused'), 'POST /v1/queues/paused/resume', {}),
  ];
}

function stepSamples(scene: Scene): readonly Sample[] {
  const receipt = scene.receipts.flow;
  const work = (call: string, body: object, more: readonly Grant[] = []): Sample =>
    sample([...toManage('flow'), ...more], `POST /v1/queues/flow/${call}`, body);
  const store = (fields: object, more?: readonly Grant[]): Sample =>
    work('step', { receipt, name: 'a', ...fields }, more);
  const child = { queue: 'mail', id: 'fresh', value: 1 };
  const options = { headers: { trace: '7' }, tenant: 'acme', priority: 2, cost: 2, detached: true, after_ms: hourMs };
  const event = { id: 'flow-parked', event: 'go', data: 1, event_id: 'once' };
  return [
    work('claim?timeout=0', { steps: true }),
    store({ result: 1, ms: 5 }),
    store({ error: { name: 'Error', message: 'no' }, kind: 'call', count: 1 }),
    work('complete', { receipt, unread: ['a'] }),
    ...[{ backoff_ms: 1 }, { retry_after_ms: 1 }, { last: true }].map((next) =>
      store({ failed: { name: 'Error', message: 'no', try: 1, ...next } }),
    ),
    store({ events: ['go'], after_ms: hourMs }),
    store({ at: later }),
    store({ job: { ...child, ...options } }, [...toFollow('fresh'), 'write=jobs/mail/fresh']),
    store({ job: { ...child, sequence: 'line', at: later } }, [...toFollow('fresh'), ...producing]),
    store({ job: { ...child, queue: 'fresh' } }, ['read=jobs/fresh/fresh', ...toAddJobs('fresh')]),
    store({ all: { queue: 'mail', jobs: [{ id: 'fresh', value: 1, ...options }], from: 0, of: 1, fail_fast: true } }, [
      ...toFollow('fresh'),
      'write=jobs/mail/fresh',
    ]),
    store({ all: { queue: 'mail', jobs: [{ id: 'fresh', value: 1 }], from: 0, of: 1, settled: true } }, [
      ...toFollow('fresh'),
      'write=jobs/mail/fresh',
    ]),
    store(
      {
        all: {
          queue: 'mail',
          jobs: [{ id: 'fresh', value: 1, sequence: 'line', at: later }],
          of: 1,
          digest: '0123456789abcdef',
        },
      },
      [...toFollow('fresh'), ...producing],
    ),
    store({ error: { name: 'Error', message: 'no' }, kind: 'callAll' }),
    ...appendLists(scene).map(({ rights, rightsToCall = [], appends }) =>
      store({ result: 1, appends }, [...rights, ...rightsToCall]),
    ),
    store({ job: { ...child, relay: true } }, [
      ...toFollow('fresh'),
      'read=jobs/mail/output/fresh',
      'write=jobs/mail/fresh',
    ]),
    work('emit', {
      receipt,
      output: [
        { step: 'a', value: 1, first: true },
        { step: 'a', reset: true },
      ],
    }),
    ...['sse', 'long-poll'].map((live) =>
      sample(
        [...toFollow('job-done'), 'read=jobs/mail/output/job-done'],
        `GET ${mail}/job/events?id=job-done&live=${live}&after=${offsetText(1)}`,
        undefined,
        live === 'sse' ? { 'Last-Event-ID': offsetText(1) } : {},
      ),
    ),
    work('release', { receipt, park: 3 }),
    work('fail', { receipt, error: 'no', tries: 9 }),
    work('fail', { receipt, error: 'no', tries: 0, retry_after_ms: 1, again: true }),
    work('restart', { receipt, value: 2, count: 0, unread: ['wait'] }),
    sample(['write=jobs/flow/steps/flow-parked'], 'POST /v1/queues/flow/send', event),
    sample(['read=jobs/flow/steps/flow-parked'], 'GET /v1/queues/flow/steps?id=flow-parked'),
    sample(['read=jobs/flow/steps/flow-parked'], `GET /v1/queues/flow/steps?id=flow-parked&after=${offsetText(1)}`),
    sample(['read:jobs/flow/'], 'GET /v1/queues/flow/count?state=parked'),
    work('cancel', { state: 'parked' }),
    sample(['read=jobs/flow/flow-parked'], 'GET /v1/queues/flow/job?id=flow-parked'),
    sample(['read:jobs/flow/'], 'GET /v1/queues/flow/jobs?state=parked'),
  ];
}

function readSamples({ jobCursor }: Scene): readonly Sample[] {
  const finished = ['job-done', 'job-dead', 'job-cancelled'];
  return [
    sample(watching, 'GET /v1/queues'),
    sample(watching, `GET ${mail}`),
    ...jobIds.map((id) => sample(toFollow(id), `GET ${mail}/job?id=${id}&value=true`)),
    sample(toFollow('job-dead'), `GET ${mail}/job?id=job-dead&wait=true`),
    sample(toFollow('job-retrying'), `GET ${mail}/job?id=job-retrying&wait=true&timeout=0`),
    sample(toFollow(...finished), `POST ${mail}/outcomes`, { ids: finished }),
    sample(toFollow('job-dead', 'job-retrying'), `POST ${mail}/outcomes?timeout=0`, {
      ids: ['job-retrying', 'job-dead'],
    }),
    sample(watching, `GET ${mail}/tenants?tenant=acme&after=a`),
    sample(watching, `GET ${mail}/count?by_state=true`),
    sample(listing, `GET ${mail}/count?by_error=true`),
    sample(listing, `GET ${mail}/count?error_kind=no`),
    sample(listing, `GET ${mail}/count?error=no&error_kind=no`),
    sample(watching, `GET ${mail}/count?state=retrying&error=no&by_error=true`),
    sample(listing, `GET ${mail}/jobs?error=no&error_kind=no`),
    sample(watching, `POST ${mail}/relatives`, { state: 'dead', tenant: 'acme', error: 'no', ids: ['job-dead'] }),
    sample(watching, `POST ${mail}/relatives`, { error_kind: 'no' }),
    ...statesFor.cancel.map((state) => sample(watching, `POST ${mail}/relatives`, { state })),
    sample(listing, `GET ${mail}/jobs`),
    sample(listing, `GET ${mail}/jobs?limit=2&cursor=${jobCursor}`),
    sample(listing, `GET ${mail}/jobs?state=dead&id=job-dead&id_prefix=job&tenant=acme`),
    ...jobStates.map((state) => sample(state === 'dead' ? listing : watching, `GET ${mail}/jobs?state=${state}`)),
    ...jobStates.map((state) => sample(watching, `GET ${mail}/count?state=${state}&tenant=acme`)),
    sample(watching, `GET ${mail}/count?cursor=${jobCursor}`),
    ...['hour', 'day'].map((range) => sample(watching, `GET ${mail}/activity?range=${range}`)),
  ];
}

export const queueSamples = (scene: Scene): readonly Sample[] => [
  ...writeSamples(scene),
  ...stepSamples(scene),
  ...readSamples(scene),
];
