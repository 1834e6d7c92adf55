/** The state of the message table: following, frozen, searching, or showing one message in full. */

import { signal } from '@preact/signals';
import type { ComponentType } from 'preact';
import type { MessageView } from '../../actors/observation.ts';
import { readRange } from '../backlog.ts';
import { state } from '../live.ts';
import { oldestOf } from '../rings.ts';
import { LogSearch, OlderRows } from './history.ts';
import { opened } from './opened.ts';
import { isSearch, type Search } from './rowWindow.ts';

interface Frozen {
  readonly rows: readonly MessageView[];
  readonly added: number;
}
/** Null while the table follows the newest messages. */
export const frozen = signal<Frozen | null>(null);
export const search = signal<Search>({ text: '', onlyViolations: false });
export const older = new OlderRows(readRange);
export const logSearch = new LogSearch(readRange);

export function freeze(): void {
  if (frozen.peek() === null) frozen.value = { rows: state.messages.rows, added: state.messages.added };
}
export function follow(): void {
  older.forget();
  frozen.value = null;
}
export function searchFor(next: Search): void {
  logSearch.forget();
  search.value = next;
}
export function showViolations(): void {
  follow();
  searchFor({ text: '', onlyViolations: true });
  document.querySelector('.messages')?.scrollIntoView();
}
export function fetchOlder(): void {
  const oldest = oldestOf(frozen.peek()?.rows ?? []);
  if (oldest !== undefined && !isSearch(search.peek())) void older.more(oldest.id);
}

/** The message dialog's component, loaded on first use. */
export const Opened = signal<ComponentType | 'failed' | null>(null);
export async function open(message: MessageView): Promise<void> {
  freeze();
  opened.value = message;
  if (typeof Opened.peek() === 'function') return;
  Opened.value = await import('./message.tsx').then(
    ({ Message }) => Message,
    () => 'failed' as const,
  );
}
