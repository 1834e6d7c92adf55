/** Shows a workflow's stored value as the application sees it. Anyone who may write the instance can store anything. Pure. */
import { restore } from '../../client/workflows/inspection.ts';

const maxDepth = 30;
const maxItems = 1_000;

/** Plain data looks like JSON. `notStored` stands for a part that the workers compute again. */
export function valueText(root: unknown, notStored: string): string {
  function show(stored: unknown, depth: number): string {
    if (typeof stored !== 'object' || stored === null) return JSON.stringify(stored) ?? 'undefined';
    if (depth === maxDepth) return '…';
    const part = (each: unknown): string => show(each, depth + 1);
    const list = (items: unknown): string => block('[]', itemsOf(items), part, depth);
    const pairs = (entries: unknown, sign = ':'): string =>
      block('{}', itemsOf(entries), (pair) => `${part(itemsOf(pair)[0])}${sign} ${part(itemsOf(pair)[1])}`, depth);
    if (Array.isArray(stored)) return list(stored);

    const form = stored as Readonly<Record<string, unknown>>;
    switch (form.$) {
      case 'devalue':
      case 'Buffer':
        return leafText(form) ?? pairs(Object.entries(form));
      case 'Set':
        return `Set ${list(form.items)}`;
      case 'Map':
        return `Map ${pairs(form.entries, ' =>')}`;
      case 'dictionary':
      case 'object':
      case 'Error':
        return `${wordOf(form.class)} ${pairs(form.entries)}`.trimStart();
      case 'class':
        return `${wordOf(form.name)}(${part(form.data)})`;
      case 'extended':
        return itemsOf(form.entries).length > 0 ? `${part(form.base)} ${pairs(form.entries)}` : part(form.base);
      case 'actor':
        return `Actor(${wordOf(form.id)})`;
      case 'same':
        return `→ $${itemsOf(form.path)
          .map((key) => `.${wordOf(key)}`)
          .join('')}`;
      case 'hole':
      case 'unstored':
        return `‹${notStored}›`;
      default:
        return pairs(Object.entries(form));
    }
  }
  return show(root, 0);
}

const itemsOf = (items: unknown): readonly unknown[] => (Array.isArray(items) ? items : []);
const wordOf = (word: unknown): string => (typeof word === 'string' || typeof word === 'number' ? `${word}` : '');

function block(brackets: string, items: readonly unknown[], show: (item: unknown) => string, depth: number): string {
  if (items.length === 0) return brackets;
  const indent = '  '.repeat(depth);
  const lines = [...items.slice(0, maxItems).map(show), ...(items.length > maxItems ? ['…'] : [])];
  return `${brackets[0]}\n${lines.map((line) => `${indent}  ${line}`).join(',\n')}\n${indent}${brackets[1]}`;
}

/** Returns undefined if the form is not that of a value without parts. */
function leafText(form: object): string | undefined {
  try {
    const value = restore(form);
    if (typeof value === 'bigint') return `${value}n`;
    if (typeof value !== 'object' || value === null) return Object.is(value, -0) ? '-0' : String(value);
    if (value instanceof Date) return `Date(${value.toJSON() ?? Number.NaN})`;
    if (Array.isArray(value)) return undefined;
    return `${value.constructor.name}(${'byteLength' in value ? `${value.byteLength} B` : value})`;
  } catch {
    return undefined;
  }
}
