/** Turns parsed JSON back into text. `JSON.parse` reads values of any depth, but `JSON.stringify` runs out of stack. Pure. */

/** Like `JSON.stringify`, for a value without cycles. One that is too deep for that is not indented. */
export function jsonText(value: unknown, indent?: number): string {
  try {
    return JSON.stringify(value, null, indent) ?? 'null';
  } catch {
    return withoutRecursion(value); // Engines disagree on the type of this error.
  }
}

/** Finished text, or a value that is still to be written. */
type Piece = string | { readonly value: unknown };

function withoutRecursion(root: unknown): string {
  const pending: Piece[] = [{ value: root }];
  let text = '';
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    if (typeof next === 'string') text += next;
    else for (const piece of piecesOf(next.value).reverse()) pending.push(piece);
  }
  return text;
}

function piecesOf(value: unknown): Piece[] {
  if (typeof value !== 'object' || value === null || value instanceof Date) return [JSON.stringify(value) ?? 'null'];
  if (Array.isArray(value)) return ['[', ...value.flatMap((item, i) => [i > 0 ? ',' : '', { value: item }]), ']'];
  const members = Object.entries(value)
    .filter(([, member]) => member !== undefined)
    .flatMap(([name, member], i) => [`${i > 0 ? ',' : ''}${JSON.stringify(name)}:`, { value: member }]);
  return ['{', ...members, '}'];
}
