/**
 * A group's limits on concurrency and rate, and the holds that its workers ask for (R84). Times are on the stream clock (R47).
 *
 * A message counts against a rate from its grant until `perMs` after its start. Until a worker has reported that start, the message is
 * *reserved*. So no window has more starts than the limit, however long a lease travels or waits in a worker.
 *
 * The worker reports the start with its next call on the lease. If it reports none, the start is taken to be the time of that call,
 * or the end of the lease.
 *
 * A message counts as one start, unless it has a *cost*. One that costs more than the whole rate needs a window in which nothing counts.
 */

import type { Lamport } from '../../protocol/epoch.ts';
import { type ByteReader, type ByteWriter, readList, writeList } from '../../protocol/formats/bytes.ts';
import { checked, nullable, oneOf, struct, type ValueOf, varint } from '../../protocol/formats/layouts.ts';
import { readNumber, readOptional, readText, shortText, writeNumber, writeOptional } from './rows.ts';

/** A field that is 0 sets no limit. `max` and `perMs` go together. */
export const limitLayout = checked(
  struct({ concurrency: varint, max: varint, perMs: varint }),
  ({ max, perMs }) => (max === 0) === (perMs === 0),
);
export type Limit = ValueOf<typeof limitLayout>;
export const noLimit: Limit = { concurrency: 0, max: 0, perMs: 0 };
export const limitBounds = {
  concurrency: 1_000_000,
  max: 1_000_000_000,
  minPerMs: 10,
  maxPerMs: 31 * 86_400_000,
  /** The tenants of all queues together that have settings of their own. Every node keeps those in memory. */
  tenants: 50_000,
} as const;
export const isLimit = ({ concurrency, max }: Limit): boolean => concurrency + max > 0;

export interface Limits {
  readonly limit: Limit;
  /** It holds for each tenant, but not for the streams without one. */
  readonly tenantLimit: Limit;
}

/** What an operator has set for one tenant of a queue. A tenant with neither a limit nor a pause has no such settings. */
export interface TenantSettings {
  /** It replaces `tenantLimit`, even if it sets no limit. */
  readonly limit: Limit | null;
  readonly isPaused: boolean;
}

/** The leases of a group or a tenant, and the cost of their reserved messages. */
export interface Usage {
  leased: number;
  reserved: number;
}

export const holdScopes = ['group', 'tenant'] as const;
export type HoldScope = (typeof holdScopes)[number];
export const holdScope = oneOf(holdScopes);

/** What an operation on a lease adds to the windows. */
export const chargeLayout = struct({
  clock: varint,
  tenant: shortText,
  /** The cost of the messages that have started, the last of them no later than `at`. */
  count: varint,
  at: varint,
  hold: nullable(struct({ scope: holdScope, until: varint })),
});
export type Charge = ValueOf<typeof chargeLayout>;

/** The hold and the recent starts of a tenant, or with null, of the whole group. */
export interface WindowRow {
  readonly group: Lamport;
  readonly tenant: string | null;
  readonly heldUntil: number;
  /** Pairs of a time and a number of starts, oldest first. */
  readonly starts: readonly number[];
  readonly settings?: TenantSettings;
}

export type LimitKind = 'concurrency' | 'rate' | 'hold';

/** What keeps a lease from being granted, and until when at the latest. Only a tenant can have the kind `pause`. */
export interface Obstacle {
  readonly kind: LimitKind | 'pause';
  readonly until: number;
}

/** Starts are rounded up to this share of the window, which bounds its size. */
const bucketsInWindow = 128;
/** All messages of a lease count from the start of its last one. So a lease gets only a small share of a rate. */
const leasesInWindow = 32;

class Window {
  heldUntil: number;
  readonly starts: number[];
  #total = 0;

  constructor(row?: WindowRow) {
    this.heldUntil = row?.heldUntil ?? 0;
    this.starts = [...(row?.starts ?? [])];
    for (let i = 1; i < this.starts.length; i += 2) this.#total += this.starts[i] as number;
  }

  /** The place of the oldest starts that still count. */
  #firstAfter(time: number): number {
    let i = 0;
    while ((this.starts[i] ?? Infinity) <= time) i += 2;
    return i;
  }
  countAfter(time: number): number {
    let count = this.#total;
    for (let i = this.#firstAfter(time); i > 0; i -= 2) count -= this.starts[i - 1] as number;
    return count;
  }
  oldestAfter(time: number): number {
    return this.starts[this.#firstAfter(time)] ?? Infinity;
  }
  endOf({ perMs }: Limit): number {
    return Math.max(this.heldUntil, this.starts.length > 0 ? (this.starts.at(-2) as number) + perMs : 0);
  }

  add({ clock, count, at }: Charge, { perMs }: Limit): void {
    const { starts } = this;
    this.#total = this.countAfter(clock - perMs) + count;
    starts.splice(0, this.#firstAfter(clock - perMs));
    const bucketMs = Math.ceil(perMs / bucketsInWindow);
    const time = Math.ceil(at / bucketMs) * bucketMs;
    let i = starts.length;
    while (i > 0 && (starts[i - 2] as number) > time) i -= 2;
    if (starts[i - 2] === time) starts[i - 1] = (starts[i - 1] as number) + count;
    else starts.splice(i, 0, time, count);
  }
}

export class Limiter {
  readonly #group: Lamport;
  readonly #limits: () => Limits;
  readonly #noteChange: () => void;
  readonly #windows = new Map<string | null, Window>();
  readonly #tenantSettings = new Map<string, TenantSettings>();
  /** How many of those have a rate. */
  #tenantRates = 0;
  #tidyAt = 1_000;
  /** When the last window closes, and when the last hold ends. */
  openUntil = 0;
  heldUntil = 0;

  constructor(group: Lamport, limits: () => Limits, noteChange: () => void = () => {}) {
    this.#group = group;
    this.#limits = limits;
    this.#noteChange = noteChange;
  }

  get tenantSettings(): ReadonlyMap<string, TenantSettings> {
    return this.#tenantSettings;
  }
  get hasRate(): boolean {
    const { limit, tenantLimit } = this.#limits();
    return limit.max + tenantLimit.max + this.#tenantRates > 0;
  }
  limitOf(tenant: string | null): Limit {
    if (tenant === null) return this.#limits().limit;
    return tenant === '' ? noLimit : (this.#tenantSettings.get(tenant)?.limit ?? this.#limits().tenantLimit);
  }
  isPaused(tenant: string | null | undefined): boolean {
    return !!tenant && this.#tenantSettings.get(tenant)?.isPaused === true;
  }
  startsOf(tenant: string | null, clock: number): number {
    return this.#windows.get(tenant)?.countAfter(clock - this.limitOf(tenant).perMs) ?? 0;
  }

  /** The most messages of this cost that the next lease may have, or what it must wait for. */
  allowanceOf(tenant: string | null, { leased, reserved }: Usage, clock: number, cost = 1): number | Obstacle {
    const { concurrency, max, perMs } = this.limitOf(tenant);
    const window = this.#windows.get(tenant);
    if (this.isPaused(tenant)) return { kind: 'pause', until: Infinity };
    if (window && window.heldUntil > clock) return { kind: 'hold', until: window.heldUntil };
    if (concurrency > 0 && leased >= concurrency) return { kind: 'concurrency', until: Infinity };
    if (max === 0) return Infinity;
    const free = max - reserved - (window?.countAfter(clock - perMs) ?? 0);
    const share = Math.min(free, Math.ceil(max / leasesInWindow));
    if (free >= Math.min(cost, max)) return Math.max(1, Math.floor(share / cost));
    return { kind: 'rate', until: (window?.oldestAfter(clock - perMs) ?? Infinity) + perMs };
  }

  charge(charge: Charge): void {
    const { tenant, count, hold, clock } = charge;
    for (const scope of count > 0 ? [null, tenant] : []) {
      const limit = this.limitOf(scope);
      if (limit.max > 0) this.#change(scope, (window) => window.add(charge, limit));
    }
    if (hold)
      this.#change(hold.scope === 'group' ? null : tenant, (window) => {
        window.heldUntil = Math.max(window.heldUntil, hold.until);
      });
    if (this.#windows.size >= this.#tidyAt) this.tidy(clock);
  }

  #change(
    tenant: string | null,
    change: (window: Window) => void,
    window = this.#windows.get(tenant) ?? new Window(),
  ): void {
    this.#noteChange();
    change(window);
    this.#windows.set(tenant, window);
    this.openUntil = Math.max(this.openUntil, window.endOf(this.limitOf(tenant)));
    this.heldUntil = Math.max(this.heldUntil, window.heldUntil);
  }

  endHolds(): void {
    for (const window of this.#windows.values()) window.heldUntil = 0;
    this.heldUntil = 0;
  }

  /** Forgets the windows that have closed, so that an idle tenant costs nothing. */
  tidy(clock: number): void {
    for (const [tenant, window] of this.#windows)
      if (window.endOf(this.limitOf(tenant)) <= clock) this.#windows.delete(tenant);
    this.#tidyAt = 2 * this.#windows.size + 1_000;
    this.#noteChange();
  }

  get hasWindows(): boolean {
    return this.#windows.size > 0;
  }
  get tenants(): (string | null)[] {
    return [...new Set([...this.#windows.keys(), ...this.#tenantSettings.keys()])];
  }
  rowOf(tenant: string | null): WindowRow {
    const window = this.#windows.get(tenant);
    const row = { group: this.#group, tenant, heldUntil: window?.heldUntil ?? 0, starts: window?.starts.slice() ?? [] };
    const settings = tenant === null ? undefined : this.#tenantSettings.get(tenant);
    return settings ? { ...row, settings } : row;
  }
  restore(row: WindowRow): void {
    if (row.tenant !== null) this.setTenant(row.tenant, row.settings);
    this.#change(row.tenant, () => {}, new Window(row));
  }
  setTenant(tenant: string, settings: TenantSettings | undefined): void {
    if (this.#tenantSettings.get(tenant)?.limit?.max) this.#tenantRates--;
    if (settings?.limit?.max) this.#tenantRates++;
    if (settings) this.#tenantSettings.set(tenant, settings);
    else this.#tenantSettings.delete(tenant);
  }
}

// ------------------------------------------------------------------------------------------------------- encoding

/** Whose window a row is. Before log format 11, no tenant has settings. */
const owners = { group: 0, tenant: 1, tenantWithSettings: 2 };

export function writeWindow(out: ByteWriter, { group, tenant, heldUntil, starts, settings }: WindowRow): void {
  out.varint(group);
  if (tenant === null) out.u8(owners.group);
  else out.u8(settings ? owners.tenantWithSettings : owners.tenant).text(tenant);
  if (settings) writeOptional(out.bool(settings.isPaused), settings.limit, limitLayout.write);
  writeList(out.varint(heldUntil), starts, writeNumber);
}
export function readWindow(from: ByteReader): WindowRow {
  const group = from.varint();
  const owner = from.u8();
  const tenant = owner === owners.group ? null : readText(from);
  const hasSettings = owner === owners.tenantWithSettings;
  const settings = hasSettings && { isPaused: from.bool(), limit: readOptional(from, limitLayout.read) };
  const row = { group, tenant, heldUntil: from.varint(), starts: readList(from, readNumber) };
  if (owner > owners.tenantWithSettings || row.starts.length % 2 > 0) from.fail();
  return settings ? { ...row, settings } : row;
}
