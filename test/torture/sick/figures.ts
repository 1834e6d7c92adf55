/** How much the shops have noticed of each sick node. These figures are reported, and no run fails because of them. Pure. */
import { seconds } from '../fault.ts';
import type { Torture } from '../run.ts';
import { type Order, type ShopHistory, scheduleEveryMs } from '../shops/records.ts';

/** The cluster has this long to cope with a fault, before the jobs' times count. */
const copeMs = 15_000;

/** The time from `add` to the result, for the plain jobs of the shop whose clients began at `node`. */
export interface JobTimes {
  readonly node: number;
  readonly healthyP50: number | undefined;
  /** These two are of the jobs that were added from `copeMs` into the fault until its end. */
  readonly p50: number | undefined;
  readonly p95: number | undefined;
}

export interface SickFigures {
  readonly fault: string;
  readonly node: number;
  /** The node that led at the start, followed by each new leader during the fault. */
  readonly leaders: readonly number[];
  /** When another node first called it sick, if one did. */
  readonly named: { readonly cause: string; readonly afterMs: number } | undefined;
  /** The extremes of all timers, delays and schedules, until the next fault. */
  readonly earlyMs: number;
  readonly lateMs: number;
  readonly jobs: readonly JobTimes[];
}

type Observed = Pick<Torture, 'originAt' | 'shops' | 'history' | 'marks' | 'reigns' | 'diagnoses'>;

function percentile(values: readonly number[], part: number): number | undefined {
  const value = [...values].sort((a, b) => a - b)[Math.floor(part * values.length)];
  return value === undefined ? undefined : Math.round(value);
}

/** How late the timers were that were due or began in this span. One that never began counts as late until the shops closed. */
function latenesses({ orders, runs, closedAt }: ShopHistory, shop: string, from: number, to: number): number[] {
  const own = runs.filter((run) => run.shop === shop);
  // Later entries replace earlier ones, so this keeps the first run of each.
  const first = new Map(own.map((run) => [`${run.id} ${run.kind}`, run] as const).reverse());
  const begun = [...first.values()].flatMap(({ at, dueAt }) => (dueAt === undefined ? [] : [{ at, dueAt }]));
  const missed = orders
    .filter((order) => order.shop === shop && order.isAcknowledged && order.delayMs > 0 && !order.isPatient)
    .filter(({ id, kind }) => !first.has(`${id} ${kind === 'job' ? 'job' : 'ship'}`))
    .map(({ sentAt, delayMs }) => ({ at: closedAt, dueAt: sentAt + delayMs }));
  // A schedule that stands still has no runs that could be late, so the gaps between its runs count too.
  const ticks = own.filter(({ kind }) => kind === 'schedule').map(({ at }) => at);
  const gaps = ticks.map((at, i) => ({ at: ticks[i + 1] ?? closedAt, dueAt: at + scheduleEveryMs }));
  return [...begun, ...missed, ...gaps.filter(({ at, dueAt }) => at > dueAt)]
    .filter(({ at, dueAt }) => at >= from && Math.min(at, dueAt) < to)
    .map(({ at, dueAt }) => at - dueAt);
}

export function sickFiguresOf({ shops, history, marks, reigns, diagnoses, originAt }: Observed): SickFigures[] {
  if (!shops) return [];
  const windows = history.faults.map(({ name, beganAt, endedAt }) => ({
    name,
    node: marks.find(({ at }) => at >= beganAt)?.node ?? 0,
    from: originAt + beganAt,
    to: originAt + endedAt,
  }));
  const terms = reigns.flatMap(({ leader, at }) => (leader === null ? [] : [{ leader, at: originAt + at }]));
  const firstFaultAt = windows[0]?.from ?? 0;
  const timesOf = (shop: string, from: number, to: number): number[] => {
    const isMeant = (order: Order): boolean => order.shop === shop && order.delayMs === 0 && order.isAcknowledged;
    return shops.orders
      .filter((order) => isMeant(order) && order.sentAt >= from && order.sentAt < to)
      .map(({ sentAt, endedAt = shops.closedAt }) => endedAt - sentAt);
  };
  return windows.flatMap(({ name, node, from, to }, i) => {
    if (!name.startsWith('sick ')) return [];
    const leaders = [
      ...terms.filter(({ at }) => at <= from).slice(-1),
      ...terms.filter(({ at }) => at > from && at < to),
    ];
    const named = diagnoses.find(({ about, at }) => about === node && at >= from && at < to);
    const until = windows[i + 1]?.from ?? Number.POSITIVE_INFINITY;
    const late = shops.homes.flatMap(({ shop }) => latenesses(shops, shop, from, until));
    const jobs = shops.homes.map(({ shop, node: home }) => {
      const during = timesOf(shop, from + copeMs, to);
      // The first half of the healthy time is a warm-up.
      const healthy = timesOf(shop, (shops.openedAt + firstFaultAt) / 2, firstFaultAt - 1_000);
      return {
        node: home,
        healthyP50: percentile(healthy, 0.5),
        p50: percentile(during, 0.5),
        p95: percentile(during, 0.95),
      };
    });
    return {
      fault: name,
      node,
      leaders: leaders.map(({ leader }) => leader).filter((leader, at, all) => leader !== all[at - 1]),
      named: named && { cause: named.cause, afterMs: Math.round(named.at - from) },
      earlyMs: Math.round(late.reduce((most, ms) => Math.max(most, -ms), 0)),
      lateMs: Math.round(late.reduce((most, ms) => Math.max(most, ms), 0)),
      jobs,
    };
  });
}

export function sickLines({ fault, node, leaders, named, earlyMs, lateMs, jobs }: SickFigures): string[] {
  const jobLines = jobs.flatMap(({ node: home, healthyP50, p50, p95 }) =>
    p50 === undefined || healthyP50 === undefined
      ? []
      : `  jobs of clients that began at node ${home}, from ${copeMs / 1000} s into the fault: median ${p50} ms, ` +
        `${(p50 / healthyP50).toFixed(1)} times the healthy ${healthyP50} ms; p95 ${p95} ms`,
  );
  return [
    `${fault}, at node ${node}: ${named ? `called sick (${named.cause}) after ${seconds(named.afterMs)}` : 'no other node called it sick'}`,
    `  changes of leader: ${Math.max(0, leaders.length - 1)} (${leaders.join(' > ')})`,
    `  timers, delays and schedules: at most ${earlyMs} ms early, and at most ${lateMs} ms late`,
    ...jobLines,
  ];
}
