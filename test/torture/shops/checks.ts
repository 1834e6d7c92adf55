/** Pure checks of the shops (T17 to T19 in run.ts). */
import { violationsOf } from '../../history/checkers.ts';
import type { Violation } from '../../history/history.ts';
import { seconds } from '../fault.ts';
import { keyOf, type Order, type ShopHistory, type StoredResults, type WorkRun } from './records.ts';

/** A leader goes by any clock that is within a second of the agreed time (R101). */
export const earlyMsMax = 1_000;
/** A killed worker's job may wait for two leases, and for this long on top of that. The limit only detects hangs. */
const rerunMarginMs = 30_000;

/** Whether a client is still waiting for this order. */
export const isOpen = ({ isPatient, isAcknowledged, endedAt }: Order): boolean =>
  endedAt === undefined && !(isPatient && isAcknowledged);

/** The shops whose schedule has not run since the last fault. */
export function stoppedSchedules({ orders, runs, healedAt }: ShopHistory): string[] {
  const ticking = new Set(runs.filter(({ kind, at }) => kind === 'schedule' && at >= healedAt).map(({ shop }) => shop));
  return [...new Set(orders.map(({ shop }) => shop))].filter((shop) => !ticking.has(shop));
}

/** How long the work of each killed run waited for its next run. A run whose result was stored before the kill needs none. */
export function reruns({ orders, runs, killed, closedAt }: ShopHistory): { run: WorkRun; ms: number }[] {
  const stored = new Set(orders.flatMap(({ result = [] }) => result));
  return killed
    .filter(({ token }) => !stored.has(token))
    .map((run) => {
      const later = runs.slice(runs.indexOf(run) + 1);
      const next = later.find((each) => keyOf(each) === keyOf(run) && each.kind === run.kind);
      return { run, ms: (next?.at ?? closedAt) - run.at };
    });
}

/** Checks what the clients and the workers have seen. */
export function judgeShops(history: ShopHistory): Violation[] {
  const { orders, runs, killed, leaseMs } = history;
  const byToken = new Map(runs.map((run) => [run.token, run]));
  const wrongResult = (order: Order): string[] => {
    const { kind, result, error = 'it is still waiting' } = order;
    if (!result) return [`${keyOf(order)} was acknowledged, but has no result: ${error}`];
    const sources = result.map((token) => byToken.get(token)).map((run) => run && `${run.kind} of ${keyOf(run)}`);
    const wanted = (kind === 'job' ? ['job'] : ['reserve', 'ship']).map((step) => `${step} of ${keyOf(order)}`);
    return sources.join() === wanted.join() ? [] : [`${keyOf(order)} has the results of: ${sources.join(', ')}`];
  };
  return [
    ...violationsOf('T17', orders.filter((order) => order.isAcknowledged && !order.isPatient).flatMap(wrongResult)),
    ...violationsOf('T18', [
      ...runs.flatMap(({ at, dueAt = at, ...run }) =>
        dueAt - at > earlyMsMax ? [`${keyOf(run)} began ${seconds(dueAt - at)} early`] : [],
      ),
      ...stoppedSchedules(history).map((shop) => `the schedule of ${shop} has not run since the last fault`),
    ]),
    ...violationsOf(
      'T19',
      reruns(history)
        .filter(({ ms }) => ms > 2 * leaseMs + rerunMarginMs)
        .map(({ run, ms }) => `${keyOf(run)} did not run for ${seconds(ms)} after its worker was killed`),
    ),
    ...violationsOf('T15', [
      ...(killed.length > 0 ? [] : ["no shop's worker was killed"]),
      ...(runs.some(({ kind }) => kind === 'ship') ? [] : ["no workflow's timer has fired"]),
    ]),
  ];
}

/** Checks what one node has stored. Even an order that was not acknowledged may have only one result. */
export function judgeStored({ orders }: ShopHistory, stored: StoredResults): Violation[] {
  const wrong = orders.flatMap((order) => {
    const key = keyOf(order);
    const tokens = stored.get(key);
    if (!tokens) return order.isAcknowledged ? [`${key} was acknowledged, but is lost`] : [];
    if (tokens.length > (order.kind === 'job' ? 1 : 2)) return [`${key} has ${tokens.length} stored results`];
    const isSame = !order.result || order.result.join() === tokens.join();
    return isSame ? [] : [`the stored result of ${key} is not the one that its client got`];
  });
  return violationsOf('T17', wrong);
}
