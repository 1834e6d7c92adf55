/** What a node answered just before its folder was saved (`recording.json.gz`), and how to ask another node the same. */
import type { IncidentsView } from '../../api/incidentShapes.ts';
import type { HttpAnswer, HttpCall, RealNode } from '../support/realCluster.ts';
import type { Envelope } from '../support/shopLoad.ts';
import { ok } from '../support/wholeReads.ts';

/** Each part of the log has the same streams and groups, whose names begin with one of these words. */
export const parts = ['trimmed', 'indexed', 'open'];

/** From format 6 on, the pending timers and back-offs are due this long after they were set. Schedules, rates and holds use it too. */
export const dueAfterMs = 2 * 3_600_000;

export interface Exchange {
  readonly path: string;
  readonly request: Pick<HttpCall, 'method' | 'headers'> & { readonly body?: string };
  readonly answer: { readonly status: number; readonly headers: object; readonly body: unknown };
}

export interface Recording {
  /** When the node ran, in Unix milliseconds. */
  readonly period: { readonly from: number; readonly to: number };
  /** Reads, and retries of earlier writes. None of them changes anything. */
  readonly exchanges: readonly Exchange[];
  /** All messages of each stream or prefix. */
  readonly contents: Readonly<Record<string, readonly Envelope[]>>;
  readonly settings: { readonly format: number };
  readonly history: unknown;
  /** The receipt of the last message in the lease that was still open. */
  readonly receipt: string;
  /** From format 7 on, the keys of the workflow's tasks that had begun, by part and instance. */
  readonly taskKeys?: Readonly<Record<string, Readonly<Record<string, string>>>>;
  /** From format 8 on, the queue of reports in each part. */
  readonly reports?: Readonly<Record<string, SavedReports>>;
  /** From format 9 on, the open leases on a plain job and on a taken stream in each part. */
  readonly parcels?: Readonly<Record<string, SavedParcels>>;
  /** From format 10 on, the receipt of the lease that has freed a unique key in each part. */
  readonly unstartedReceipts?: Readonly<Record<string, string>>;
}

export interface SavedParcels {
  readonly jobReceipt: string;
  readonly takenReceipt: string;
}

export interface SavedReports {
  /** The receipt of the running job. */
  readonly receipt: string;
  /** The listed jobs with their attempts, by their value. */
  readonly jobs: Readonly<Record<string, { readonly id: string }>>;
}

const isRecorded = (header: string): boolean => /^(?:stream-(?!cursor)|producer-|content-type$|log-id$)/.test(header);

function bodyOf(answer: HttpAnswer): unknown {
  const { status, headers, body } = answer;
  if (body.length === 0) return null;
  if (status >= 400) return { code: answer.json.code }; // The wording of an error may change.
  const isLines = headers['content-type']?.includes('ndjson');
  const json = isLines ? `[${String(body).trim().split('\n').join()}]` : String(body);
  // A node measures a group's stall since its own start, so that is no stored data.
  return JSON.parse(json, (name, value) => (name === 'stalled' ? undefined : value));
}

export async function exchange(node: RealNode, path: string, request: Exchange['request'] = {}): Promise<Exchange> {
  const answer = await node.call(path, request);
  const headers = Object.fromEntries(Object.entries(answer.headers).filter(([name]) => isRecorded(name)));
  return { path, request, answer: { status: answer.status, headers, body: bodyOf(answer) } };
}

/** The settings that the log holds for the cluster. */
export async function settingsOf(node: RealNode): Promise<Recording['settings'] & Record<string, unknown>> {
  const { format, first_id, keep, archive } = (await ok(node.call('/cluster'))).json;
  return { format: (format as { readonly agreed: number }).agreed, first_id, keep, archive };
}

/** The node's incident history in that period. Slices are merged as they age, so only their sum is returned. */
export async function historyOf(node: RealNode, { from, to }: Recording['period']): Promise<unknown> {
  const { nodes } = (await ok(node.call(`/incidents?from=${from}&to=${to}`))).json as unknown as IncidentsView;
  const { events = [], absences = [], delays = [], slices = [] } = nodes[0] ?? {};
  const writes = slices.reduce((sum, slice) => sum + slice.writes.done, 0);
  // The response also covers what came later, if an outage lasted beyond the period.
  const ended = (span: { readonly to: number }): boolean => span.to <= to;
  return {
    events: events.filter(({ at }) => at <= to),
    absences: absences.filter(ended),
    delays: delays.filter(ended),
    writes,
  };
}

/** Returns `actual` without the fields that `recorded` lacks, because a later release may add fields. */
export function withFieldsOf(recorded: unknown, actual: unknown): unknown {
  if (typeof recorded !== 'object' || typeof actual !== 'object' || !recorded || !actual) return actual;
  if (Array.isArray(actual)) return actual.map((item, i) => withFieldsOf(Reflect.get(recorded, i), item));
  return Object.fromEntries(
    Object.entries(recorded).map(([name, value]) => [name, withFieldsOf(value, Reflect.get(actual, name))]),
  );
}

/** The queues that were recorded up to format 10 have a group `QUEUE.dead`, which a leader now deletes. */
const isDeadGroup = (name: string): boolean => name.endsWith('.dead');
export const isKeptGroup = ({ group }: { readonly group: string }): boolean => !isDeadGroup(group);

export function withoutDeadGroups(exchanges: readonly Exchange[]): Exchange[] {
  return exchanges
    .filter(({ path }) => !isDeadGroup(path))
    .map((recorded) => {
      if (recorded.path !== '/v1/groups') return recorded;
      const groups = recorded.answer.body as readonly { readonly group: string }[];
      return { ...recorded, answer: { ...recorded.answer, body: groups.filter(isKeptGroup) } };
    });
}

type RecordedJob = { readonly parked?: true; readonly until?: string };

/** Up to 0.13.0, a parked job was shown as delayed, and without a timer until the year 9999. */
export function withParkedState(exchanges: readonly Exchange[]): Exchange[] {
  const jobsAt = (path: string): readonly RecordedJob[] =>
    (exchanges.find((each) => each.path === path)?.answer.body as { jobs?: RecordedJob[] } | undefined)?.jobs ?? [];
  const asParked = (job: RecordedJob): object =>
    job.parked ? { ...job, state: 'parked', ...(job.until?.startsWith('9999') && { until: undefined }) } : job;
  return exchanges.map((recorded) => {
    const { path, answer } = recorded;
    const jobs = jobsAt(path.endsWith('/jobs') ? path : `${path}/jobs`);
    const parked = jobs.filter((job) => job.parked).length;
    if (parked === 0) return recorded;
    const { counts, ...rest } = answer.body as { counts?: { delayed: number; parked?: number } };
    if (counts?.parked !== undefined) return recorded;
    const changed = counts
      ? { counts: { ...counts, delayed: counts.delayed - parked, parked } }
      : { jobs: jobs.map(asParked) };
    return { ...recorded, answer: { ...answer, body: { ...rest, ...changed } } };
  });
}
