/**
 * The data of the incidents page: the nodes' history for the range in the URL, polled until it is final, or an opened file.
 *
 * - Selecting anything fixes the time range and puts it in the URL, because a link cannot point into a sliding range.
 * - Only the latest request counts. While it is pending, or if it fails, the previous data stays. The page marks it as old.
 */

import { computed, signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { IncidentsView } from '../../api/incidentShapes.ts';
import { place, route } from '../address.ts';
import { download } from '../download.ts';
import { asOfNodeMs, isLive } from '../live.ts';
import { usePolled } from '../usePolled.ts';
import { type Asked, type Chosen, placeIn, spanOf, textOf } from './address.ts';
import { selectionIn } from './answer.ts';
import type { Span } from './drawing.ts';
import { fetchIncidents, incidentPolling } from './fetching.ts';
import { readSaved, type Unreadable, viewIn } from './reading.ts';

export const shownPlace = computed(() => placeIn(route.value === 'incidents' ? place.value : ''));

interface Opened {
  readonly name: string;
  readonly view: IncidentsView;
}
/** The opened file, or null if the data comes from the nodes. */
export const file = signal<Opened | null>(null);
export const unreadable = signal<(Unreadable & { readonly name: string }) | null>(null);
/** The latest response, with its time range as written in the URL. */
const answered = signal<{ readonly to: string; readonly view: IncidentsView } | null>(null);
/** Why the last request failed. */
export const failure = signal<string | null>(null);
/** The time range as text. It does not change with the selection. */
const askedText = computed(() => textOf({ asked: shownPlace.value.asked, chosen: null }).slice(1));
/** The data to show. Null until there is a response for this time range. */
export const shown = computed(
  () => file.value?.view ?? (answered.value?.to === askedText.value ? answered.value.view : null),
);
export const selection = computed(() => selectionIn(shown.value, shownPlace.value.chosen));
/** Whether the data reaches up to the present. */
export const isCurrent = computed(
  () => isLive.value && file.value === null && failure.value === null && 'lastMs' in shownPlace.value.asked,
);
/** The range of the timeline. A sliding range ends at the latest response. */
export const shownSpan = computed<Span>(() => {
  const { asked } = shownPlace.value;
  if (!('lastMs' in asked)) return asked;
  const to = asOfNodeMs.value;
  return shown.value ?? { from: to - asked.lastMs, to };
});

// --------------------------------------------------------------------------------------------------------- polling

/** The polling interval: short enough to follow events, and long enough to put no real load on the node. */
const pauseFor = (lengthMs: number): number => Math.min(60_000, Math.max(5000, lengthMs / 120));

/** Fetches the range `to`, and returns the pause before the next request. */
async function ask(to: string, signal: AbortSignal): Promise<number> {
  const { asked: wanted } = placeIn(to);
  if (file.peek() !== null || isFinal(wanted)) return Infinity;
  const time =
    'lastMs' in wanted ? { since: `${wanted.lastMs / 1000}s` } : { from: `${wanted.from}`, to: `${wanted.to}` };
  const view = viewIn(await fetchIncidents(time));
  if ('why' in view) throw new Error(`The response has no valid “${view.detail}”`);
  if (!signal.aborted) answered.value = { to, view };
  return pauseFor(lengthOf(wanted));
}

/** Whether the data can no longer change: the range is in the past, and all nodes have responded. */
const isFinal = (wanted: Asked): boolean => {
  const view = shown.peek();
  if (view === null || 'lastMs' in wanted) return false;
  return view.known_until >= wanted.to && view.nodes.every(({ heard }) => heard !== 'unreachable');
};
const lengthOf = (wanted: Asked): number => ('lastMs' in wanted ? wanted.lastMs : wanted.to - wanted.from);

/** Polls for data while the page is mounted. */
export function useAnswers(): void {
  const inputs = [askedText.value, file.value !== null] as const;
  const { error } = usePolled((signal) => ask(inputs[0], signal), { ...incidentPolling, pauseMs: (ms) => ms, inputs });
  useEffect(() => {
    failure.value = error?.message ?? null;
    return () => {
      failure.value = null;
    };
  }, [error]);
}

// -------------------------------------------------------------------------------------------------------- selection

export function look(next: Asked): void {
  location.hash = `incidents${textOf({ asked: next, chosen: null })}`;
}
/** Selects a moment and fixes the range. It replaces the history entry, so that Back skips over earlier selections. */
export function choose(chosen: Chosen | null): void {
  const view = shown.peek();
  if (view === null) return;
  const { asked: now } = shownPlace.peek();
  const asked = 'lastMs' in now ? wholeSeconds(view) : now;
  if (file.peek() === null) answered.value = { view, to: textOf({ asked, chosen: null }).slice(1) };
  history.replaceState(null, '', `#incidents${textOf({ asked, chosen })}`);
  dispatchEvent(new HashChangeEvent('hashchange'));
}
/** Rounds to whole seconds, which keeps the URL readable. */
const wholeSeconds = ({ from, to }: Span): Span => spanOf(Math.floor(from / 1000) * 1000, Math.ceil(to / 1000) * 1000);
/** A link to the range on screen. A sliding range is converted to a fixed one. */
export function linkToThis(): string {
  const view = shown.peek();
  const { asked, chosen } = shownPlace.peek();
  const fixed = 'lastMs' in asked && view !== null ? wholeSeconds(view) : asked;
  return new URL(`#incidents${textOf({ asked: fixed, chosen })}`, location.href).href;
}

// ------------------------------------------------------------------------------------------------------------ files

export async function open(chosen: File): Promise<void> {
  const read = readSaved(new Uint8Array(await chosen.arrayBuffer()));
  unreadable.value = 'why' in read ? { ...read, name: chosen.name } : null;
  if ('why' in read) return;
  file.value = { name: chosen.name, view: read };
  look({ from: read.from, to: read.to });
}
export function closeFile(): void {
  file.value = null;
  unreadable.value = null;
}

/** Saves the data in the format of `GET /incidents`, so that both this page and other programs can read it. */
export function save(): void {
  const view = shown.peek();
  if (view === null) return;
  const time = new Date(view.from).toISOString().slice(0, 19).replaceAll(/[-:]/g, '');
  download(`incidents-${view.node}-${time}Z.json`, 'application/json', JSON.stringify(view));
}
