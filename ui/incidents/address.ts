/**
 * Parses and builds the URL fragment of the incidents page: the time range, and the selection within it. Pure.
 *
 *   #incidents                                              the last ten minutes, live
 *   #incidents/1h                                           the last hour, live
 *   #incidents/2026-12-21T03:00:00Z/2026-12-21T03:10:00Z    a fixed range, the same for everyone who gets the link
 *   …/outage@2026-12-21T03:00:30.000Z                       selects the outage that began then
 *   …/no_leader@2026-12-21T03:00:30.000Z                    selects the incident that began then
 *   …/writes-8001@2026-12-21T03:00:31.000Z                  selects the write latency at 8001 at that time
 */

import type { Outage } from '../../api/incidentShapes.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { decodeAddress } from '../messages/parseAddress.ts';

export const minuteMs = 60_000;
/** Nodes keep their history for this long. */
export const longestMs = 7 * 24 * 60 * minuteMs;
const shortestMs = 1000;
const lastByDefaultMs = 10 * minuteMs;

/** `lastMs` is a sliding range that ends now. */
export type Asked = { readonly lastMs: number } | { readonly from: number; readonly to: number };
export interface Chosen {
  readonly kind: string;
  readonly node: NodeId | null;
  readonly at: number;
}
export interface Place {
  readonly asked: Asked;
  readonly chosen: Chosen | null;
}

const units: Readonly<Record<string, number>> = { s: 1000, m: minuteMs, h: 60 * minuteMs, d: 24 * 60 * minuteMs };
const isoPattern = /^\d{4}-\d\d-\d\dT\d\d:\d\d(?::\d\d(?:\.\d+)?)?Z$/;

const timeIn = (text = ''): number | null => {
  const at = isoPattern.test(text) ? Date.parse(text) : Number.NaN;
  return Number.isNaN(at) ? null : at;
};

export function placeIn(text: string): Place {
  // Some programs encode `:` as `%3A` when they pass on a link.
  const parts = decodeAddress(text).split('/');
  const [, count, unit = ''] = /^(\d{1,5})([smhd])$/.exec(parts[0] ?? '') ?? [];
  if (count !== undefined) return { asked: { lastMs: bounded(Number(count) * (units[unit] ?? 0)) }, chosen: null };
  const [from, to] = [timeIn(parts[0]), timeIn(parts[1])];
  if (from === null || to === null) return { asked: { lastMs: lastByDefaultMs }, chosen: null };
  return { asked: spanOf(Math.min(from, to), Math.max(from, to)), chosen: chosenIn(parts[2]) };
}

function chosenIn(text = ''): Chosen | null {
  const [, kind, node, time] = /^([a-z_]+)(?:-(\d{1,5}))?@(.+)$/.exec(text) ?? [];
  const at = timeIn(time);
  return kind === undefined || at === null ? null : { kind, node: node === undefined ? null : Number(node), at };
}

export const bounded = (ms: number): number => Math.min(longestMs, Math.max(shortestMs, ms));
export const spanOf = (from: number, to: number): { readonly from: number; readonly to: number } => ({
  from: to - bounded(to - from),
  to,
});

const iso = (at: number): string => new Date(at).toISOString();
/** Omits the milliseconds if they are zero. */
const short = (at: number): string => iso(at).replace('.000Z', 'Z');

export function textOf({ asked, chosen }: Place): string {
  if ('lastMs' in asked) return asked.lastMs === lastByDefaultMs ? '' : `/${lengthOf(asked.lastMs)}`;
  const what = chosen && `/${chosen.kind}${chosen.node === null ? '' : `-${chosen.node}`}@${iso(chosen.at)}`;
  return `/${short(asked.from)}/${short(asked.to)}${what ?? ''}`;
}

/** The node tells apart two outages that began at the same time. */
export const nameOfOutage = ({ from, cause }: Outage): Chosen => ({
  kind: 'outage',
  node: 'node' in cause ? cause.node : null,
  at: from,
});
/** A link to an outage's card, with half a minute of context on each side. */
export function linkTo(outage: Outage): string {
  const second = (at: number): number => Math.round(at / 1000) * 1000;
  const asked = spanOf(second(outage.from - 30_000), second(outage.to + 30_000));
  return `#incidents${textOf({ asked, chosen: nameOfOutage(outage) })}`;
}

function lengthOf(ms: number): string {
  const [unit = 's', size = 1000] = Object.entries(units).findLast(([, size]) => ms % size === 0) ?? [];
  return `${ms / size}${unit}`;
}
