/**
 * A node's bounded list of events. Pure. Repeated reports of a lasting condition are merged into one event, and the events that
 * describe the current state (such as who leads) never expire.
 */

import type { PastEvent } from '../../api/incidentShapes.ts';
import { settingOf } from './changes.ts';
import type { UntimedEvent } from './logEvents.ts';
import { keptMs } from './slices.ts';

export const maxEvents = 5000;
/** The most events in one response. */
const maxShown = 1000;
/** A condition that is reported again within this time counts as still going on. */
const mergeWindowMs = 2000;
const trimsMs = 600_000;

const lasts: Readonly<Record<string, number>> = {
  link_slow: mergeWindowMs,
  disk_slow: mergeWindowMs,
  trimmed: trimsMs,
};

/** The piece of state that an event describes, if any. The newest event with the same key gives the current value. */
function stateKeyOf(event: PastEvent): string | null {
  const { kind, peer, revision } = event;
  // The newest change of each setting is needed to recognize a node that records it again, or late.
  if (revision !== undefined) return `${settingOf(event)} by request`;
  if (kind === 'format' || kind === 'trimmed' || kind.startsWith('archive_')) return settingOf(event);
  if (kind === 'leads' || kind === 'follows') return 'leader';
  if (kind === 'link_up' || kind === 'link_down') return `link ${peer}`;
  if (kind === 'sick' || kind === 'recovering' || kind === 'fit') return `fitness ${peer}`;
  if (kind === 'clocks_apart' || kind === 'clocks_agree') return 'clocks';
  if (kind === 'disk_full' || kind === 'disk_has_room') return 'room';
  return kind === 'lost_leader' || kind === 'steps_down' || kind === 'voters' || kind === 'started' ? kind : null;
}

/** The newest event for each piece of state. */
function stateEvents(events: readonly PastEvent[]): readonly PastEvent[] {
  const newest = new Map<string, PastEvent>();
  for (const event of events) {
    const name = stateKeyOf(event);
    if (name !== null) newest.set(name, event);
  }
  return events.filter((event) => newest.get(stateKeyOf(event) ?? '') === event);
}

export class EventList {
  #events: PastEvent[] = [];
  /** The list is complete from this time on. Older events may have been dropped. */
  wholeSince = 0;

  get all(): readonly PastEvent[] {
    return this.#events;
  }

  /** Returns the stored event. For a lasting condition, that may be an earlier event that has been extended. */
  add(at: number, observed: UntimedEvent): PastEvent {
    const within = observed.revision === undefined ? lasts[observed.kind] : undefined;
    const ms = observed.ms ?? 0;
    if (within !== undefined) {
      const place = this.#events.findLastIndex(
        (event) => event.kind === observed.kind && event.peer === observed.peer && at - (event.until ?? 0) <= within,
      );
      const before = this.#events[place];
      const begins = observed.kind === 'trimmed' ? at : at - ms;
      const event = { ...observed, at: before?.at ?? begins, until: at, ms: Math.max(before?.ms ?? 0, ms) };
      if (before) this.#events[place] = event;
      else this.put(event);
      return event;
    }
    const event = { ...observed, at };
    this.put(event);
    return event;
  }

  /** Inserts an event in time order. A newer version of a lasting event replaces the older one. */
  put(event: PastEvent): void {
    if (event.until !== undefined) {
      const same = this.#events.findLastIndex(
        ({ at, kind, peer }) => at === event.at && kind === event.kind && peer === event.peer,
      );
      if (same >= 0) {
        this.#events[same] = event;
        return;
      }
    }
    let place = this.#events.length;
    while (place > 0 && (this.#events[place - 1]?.at ?? 0) > event.at) place--;
    this.#events.splice(place, 0, event);
  }

  /** Drops events that are too old or exceed the limit, except those that still describe the state. */
  age(now: number): void {
    const tooMany = this.#events[this.#events.length - maxEvents]?.at ?? 0;
    this.wholeSince = Math.max(this.wholeSince, tooMany, now - keptMs);
    const old = this.#events.findIndex(({ at }) => at >= this.wholeSince);
    const count = old < 0 ? this.#events.length : old;
    if (count > 0) this.#events = [...stateEvents(this.#events.slice(0, count)), ...this.#events.slice(count)];
  }

  /** The result is complete from `since` on. */
  shown(from: number, to: number): { readonly since: number; readonly events: readonly PastEvent[] } {
    const before = this.#events.filter(({ at, until = at }) => until < from);
    const within = this.#events.filter(({ at, until = at }) => until >= from && at <= to);
    const omitted = within.slice(0, -maxShown);
    const events = [...stateEvents([...before, ...omitted]), ...within.slice(-maxShown)];
    return { since: Math.max(this.wholeSince, omitted.at(-1)?.at ?? 0), events };
  }
}
