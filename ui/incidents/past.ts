/**
 * What the page shows: what the nodes say of the time in the address, asked for again while that goes on; or a file.
 *
 * P1. Whatever is chosen makes the time stand still, and the address names it: what moves cannot be pointed at.
 * P2. Only the newest question counts. While it is open, or failed, what was known before stays.
 */

import { computed, effect, signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { IncidentsView } from '../../http/incidents/view.ts';
import { place, route } from '../address.ts';
import { basePath } from '../basePath.ts';
import { download } from '../download.ts';
import { asOfNodeMs, isLive, state } from '../live.ts';
import { type Asked, type Chosen, placeIn, spanOf, textOf } from './address.ts';
import type { Span } from './drawing.ts';
import { readSaved, type Unreadable, viewIn } from './reading.ts';

export const shownPlace = computed(() => placeIn(route.value === 'incidents' ? place.value : ''));

interface Opened {
  readonly name: string;
  readonly view: IncidentsView;
}
/** Null: what is shown comes from the nodes. */
export const file = signal<Opened | null>(null);
export const unreadable = signal<(Unreadable & { readonly name: string }) | null>(null);
/** With the time that was asked for, as the address has it. */
const answered = signal<{ readonly to: string; readonly view: IncidentsView } | null>(null);
/** Why the last question was in vain. */
export const failure = signal<string | null>(null);
/** The same text as long as nobody asks for another time, whatever is chosen in it. */
const askedText = computed(() => textOf({ asked: shownPlace.value.asked, chosen: null }).slice(1));
/** Null while nobody has said anything of this time: an answer about another one says nothing of it. */
export const shown = computed(
  () => file.value?.view ?? (answered.value?.to === askedText.value ? answered.value.view : null),
);
/** What the line of time reaches over; what goes on reaches as far as the last answer. */
export const shownSpan = computed<Span>(() => {
  const { asked } = shownPlace.value;
  if (!('lastMs' in asked)) return asked;
  const to = asOfNodeMs.value;
  return shown.value ?? { from: to - asked.lastMs, to };
});

// ---------------------------------------------------------------------------------------------------------- asking

/** Often enough to follow what happens, and never so often that it costs the node anything. */
const pauseFor = (lengthMs: number): number => Math.min(60_000, Math.max(5000, lengthMs / 120));
/** Of what has just happened its peers may not know yet. */
const newsMs = 1500;

let asked = 0;
async function ask(to: string): Promise<void> {
  const mine = ++asked;
  const isCurrent = (): boolean => mine === asked;
  const { asked: wanted } = placeIn(to);
  const time = 'lastMs' in wanted ? `since=${wanted.lastMs / 1000}s` : `from=${wanted.from}&to=${wanted.to}`;
  try {
    const response = await fetch(`${basePath}/incidents?${time}`);
    const said: unknown = await response.json();
    if (!isCurrent()) return;
    const view = response.ok ? viewIn(said) : null;
    const isView = view !== null && 'nodes' in view;
    if (isView) answered.value = { to, view };
    failure.value = isView ? null : reasonIn(said, response.status);
  } catch (error) {
    if (isCurrent()) failure.value = error instanceof Error ? error.message : String(error);
  }
}
function reasonIn(said: unknown, status: number): string {
  const { error, detail } = (said ?? {}) as { readonly error?: unknown; readonly detail?: unknown };
  return [error ?? `HTTP ${status}`, detail].filter(Boolean).join(': ');
}

/** Nobody will say more of it: it is over, and all nodes have told. */
const isFinal = (wanted: Asked): boolean => {
  const view = shown.peek();
  if (view === null || 'lastMs' in wanted) return false;
  return view.known_until >= wanted.to && view.nodes.every(({ heard }) => heard !== 'unreachable');
};
const lengthOf = (wanted: Asked): number => ('lastMs' in wanted ? wanted.lastMs : wanted.to - wanted.from);

/** While the page is shown. */
export function useAnswers(): void {
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    const stop = effect(() => {
      if (file.value !== null || !isLive.value) return;
      const text = askedText.value;
      const { asked: wanted } = placeIn(text);
      let isCurrent = true;
      const askIn = (ms: number): void => {
        clearTimeout(timer);
        if (isCurrent && !isFinal(wanted)) timer = setTimeout(again, ms);
      };
      const again = async (): Promise<void> => {
        if (!document.hidden) await ask(text);
        askIn(pauseFor(lengthOf(wanted)));
      };
      if (shown.peek() === null || 'lastMs' in wanted) void again();
      else askIn(newsMs);
      // Something has happened.
      const stopNews = state.stories.subscribe(() => {
        if (shown.peek() !== null) askIn(newsMs);
      });
      return () => {
        isCurrent = false;
        stopNews();
        clearTimeout(timer);
      };
    });
    return () => {
      stop();
      asked++;
    };
  }, []);
}

// --------------------------------------------------------------------------------------------------------- choosing

export function look(next: Asked): void {
  location.hash = `incidents${textOf({ asked: next, chosen: null })}`;
}
/** P1. Replaced, not pushed: the way back leads to the page before, not through all that was looked at. */
export function choose(chosen: Chosen | null): void {
  const view = shown.peek();
  if (view === null) return;
  const { asked: now } = shownPlace.peek();
  const asked = 'lastMs' in now ? wholeSeconds(view) : now;
  if (file.peek() === null) answered.value = { view, to: textOf({ asked, chosen: null }).slice(1) };
  history.replaceState(null, '', `#incidents${textOf({ asked, chosen })}`);
  dispatchEvent(new HashChangeEvent('hashchange'));
}
/** An address that people can read. */
const wholeSeconds = ({ from, to }: Span): Span => spanOf(Math.floor(from / 1000) * 1000, Math.ceil(to / 1000) * 1000);
/** Names this time also where it goes on. */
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

/** As a node would answer it: the same file opens here, and programs can read it. */
export function save(): void {
  const view = shown.peek();
  if (view === null) return;
  const time = new Date(view.from).toISOString().slice(0, 19).replaceAll(/[-:]/g, '');
  download(`incidents-${view.node}-${time}Z.json`, 'application/json', JSON.stringify(view));
}
