/** The difference between two JSON values, so that a small change to a large state is stored as a small patch. Pure. */
import { prototypeOf } from '../runtime/realms.ts';

type Fields = Readonly<Record<string, unknown>>;

/**
 * - `set` replaces the value.
 * - `fields` changes an object. Null removes a field.
 * - `items` goes through an array. A positive number keeps that many items, a negative one drops them, and the rest is dropped.
 * - `text` replaces the middle of a string, and keeps `head` and `tail` characters.
 */
export type Patch =
  | { readonly set: unknown }
  | { readonly fields: Readonly<Record<string, Patch | null>> }
  | { readonly items: readonly Edit[] }
  | { readonly text: string; readonly head: number; readonly tail: number };
type Edit = number | { readonly insert: unknown } | { readonly change: Patch };

/** A shorter text is replaced as a whole. */
const minPatchedLength = 200;

const isFields = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && prototypeOf(value) === Object.prototype;

/** Returns undefined if the values are equal. A field that is undefined counts as missing, as it does in JSON. */
export function diff(before: unknown, after: unknown): Patch | undefined {
  if (before === after) return undefined;
  if (Array.isArray(before) && Array.isArray(after)) return diffArrays(before, after);
  if (isFields(before) && isFields(after)) return diffObjects(before, after);
  if (typeof before === 'string' && typeof after === 'string' && after.length >= minPatchedLength)
    return diffTexts(before, after);
  return { set: after };
}

export function patched(before: unknown, patch: Patch | undefined): unknown {
  if (patch === undefined) return before;
  if ('set' in patch) return patch.set;
  if ('items' in patch) return patchedArray(before as readonly unknown[], patch.items);
  if ('text' in patch) {
    const text = before as string;
    return text.slice(0, patch.head) + patch.text + text.slice(text.length - patch.tail);
  }
  const fields = new Map(Object.entries(before as Fields));
  for (const [key, change] of Object.entries(patch.fields))
    if (change === null) fields.delete(key);
    else fields.set(key, patched(fields.get(key), change));
  return Object.fromEntries(fields);
}

function diffObjects(before: Fields, after: Fields): Patch | undefined {
  const has = (fields: Fields, key: string): boolean => Object.hasOwn(fields, key) && fields[key] !== undefined;
  const changes: [string, Patch | null][] = [];
  const kept: string[] = [];
  for (const key of Object.keys(before)) {
    if (!has(before, key)) continue;
    if (has(after, key)) kept.push(key);
    else changes.push([key, null]);
  }
  const keys = Object.keys(after).filter((key) => has(after, key));
  for (const key of keys) {
    const change = has(before, key) ? diff(before[key], after[key]) : { set: after[key] };
    if (change) changes.push([key, change]);
  }
  // Programs can see the order of the fields, and a patch only adds at the end. JavaScript sorts whole numbers by itself.
  const isNamed = (key: string): boolean => !/^(0|[1-9]\d{0,8})$/.test(key);
  const named = keys.filter(isNamed);
  if (kept.filter(isNamed).some((key, i) => key !== named[i])) return { set: after };
  return changes.length > 0 ? { fields: Object.fromEntries(changes) } : undefined;
}

/** How often each item is still to come in an array. */
class Remaining {
  readonly texts: readonly string[];
  readonly #counts = new Map<string | undefined, number>();
  index = 0;

  constructor(items: readonly unknown[]) {
    this.texts = items.map((item) => JSON.stringify(item));
    for (const text of this.texts) this.#counts.set(text, (this.#counts.get(text) ?? 0) + 1);
  }
  get next(): string | undefined {
    return this.texts[this.index];
  }
  has(text: string | undefined): boolean {
    return (this.#counts.get(text) ?? 0) > 0;
  }
  pass(): void {
    this.#counts.set(this.next, (this.#counts.get(this.next) ?? 0) - 1);
    this.index++;
  }
}

function diffArrays(before: readonly unknown[], after: readonly unknown[]): Patch | undefined {
  // Most of a long array is usually untouched, and need not be turned into text.
  const { head, tail } = sharedEndsOf(before, after);
  if (before.length === after.length && head + tail === after.length - 1) {
    const change = diff(before[head], after[head]);
    return change && { items: [head, { change }, tail].filter((edit) => edit !== 0) };
  }
  const old = new Remaining(before.slice(head, before.length - tail));
  const now = new Remaining(after.slice(head, after.length - tail));
  const items: Edit[] = [];
  const count = (amount: number): void => {
    const last = items.at(-1);
    if (typeof last === 'number' && Math.sign(last) === Math.sign(amount)) items[items.length - 1] = last + amount;
    else if (amount !== 0) items.push(amount);
  };
  count(head);
  while (now.next !== undefined) {
    const isSame = old.next === now.next;
    const isGone = old.next !== undefined && !now.has(old.next);
    if (isGone && old.has(now.next)) {
      count(-1);
      old.pass();
      continue;
    }
    const item = after[head + now.index];
    if (isSame) count(1);
    else items.push(isGone ? { change: diff(before[head + old.index], item) ?? { set: item } } : { insert: item });
    if (isSame || isGone) old.pass();
    now.pass();
  }
  if (tail > 0) count(old.index - old.texts.length);
  count(tail);
  const isEqual = before.length === after.length && items.every((edit) => edit === after.length);
  return isEqual ? undefined : { items };
}

function patchedArray(before: readonly unknown[], edits: readonly Edit[]): unknown[] {
  const parts: (readonly unknown[])[] = [];
  let index = 0;
  for (const edit of edits)
    if (typeof edit === 'number') {
      if (edit > 0) parts.push(before.slice(index, index + edit));
      index += Math.abs(edit);
    } else parts.push(['insert' in edit ? edit.insert : patched(before[index++], edit.change)]);
  return parts.flat();
}

function diffTexts(before: string, after: string): Patch {
  const { head, tail } = sharedEndsOf(before, after);
  return { text: after.slice(head, after.length - tail), head, tail };
}

/** How many items are identical at the beginning, and how many more at the end. */
function sharedEndsOf(before: ArrayLike<unknown>, after: ArrayLike<unknown>): { head: number; tail: number } {
  const shared = Math.min(before.length, after.length);
  let head = 0;
  while (head < shared && before[head] === after[head]) head++;
  let tail = 0;
  while (head + tail < shared && before[before.length - 1 - tail] === after[after.length - 1 - tail]) tail++;
  return { head, tail };
}
