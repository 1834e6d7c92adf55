/** Varies each field of a JSON body, at any depth, by its schema in the released description. */
import type { Schema } from './description.ts';
import { brief } from './request.ts';

type Path = readonly (string | number)[];

interface Change {
  readonly words: string;
  /** The whole body after the change. */
  readonly json: string;
}

const anyValues = ['null', 'true', 'false', '0', '7', '""', '"x"', '[]', '{}'];
const oddTexts = ['"é ✓"', '"\\ud800"', '"a\\u0000\\n"', '"a/../*"', '" x "'];
/** Texts without a stated limit are tried around the lengths at which the node shortens or refuses others. */
const textLengths = [255, 256, 5_000, 70_000];

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const choicesOf = (schema: Schema): readonly Schema[] => (schema.anyOf ?? schema.oneOf)?.flatMap(choicesOf) ?? [schema];

export function numbersFor({ minimum = 0, maximum }: Schema): readonly string[] {
  const bounds = [minimum - 1, minimum, ...(maximum === undefined ? [] : [maximum, maximum + 1])];
  return [...bounds.map(String), '-1', '1.5', '-0', `${minimum}.0`, '2e3', '9007199254740992', '1e400'];
}

function textsFor({ maxLength, enum: words }: Schema, value: unknown): readonly string[] {
  if (words) return [...words, words[0]?.toUpperCase()].map((word) => `"${word}"`);
  const lengths = maxLength === undefined ? textLengths : [maxLength, maxLength + 1];
  const wide = 'é'.repeat(Math.floor((lengths[0] ?? 0) / 2) + 1); // It is too long only if counted in bytes.
  const nearby = typeof value === 'string' ? [`${value}0`] : [];
  const texts = [...lengths.map((length) => 'x'.repeat(length)), wide, ...nearby];
  return [...oddTexts, ...texts.map((text) => JSON.stringify(text))];
}

/** Elements that name a stream, a queue or a job must differ, or the list would be refused for that. */
function listsFor({ maxItems = 1_000 }: Schema, [first]: readonly unknown[]): readonly string[] {
  const json = JSON.stringify(first ?? 1);
  const numbered = (i: number): string =>
    json.replace(/^"(\w+)"$|("(?:stream|queue)":")([^"]+)"/, (_, id, key, name) =>
      id ? `"${id}${i}"` : `${key}${name}${i}"`,
    );
  const listOf = (length: number): string => `[${Array.from({ length }, (_, i) => numbered(i))}]`;
  return [`[${json},${json}]`, listOf(maxItems), listOf(maxItems + 1)];
}

function valuesFor(schema: Schema, value: unknown): readonly string[] {
  const typed = choicesOf(schema).flatMap((choice) => {
    if (choice.type === 'integer') return [...numbersFor(choice), `"${choice.minimum}"`];
    if (choice.type === 'string') return textsFor(choice, value);
    if (choice.type === 'array') return listsFor(choice, Array.isArray(value) ? value : []);
    if (choice.type === 'boolean') return ['"true"'];
    return choice.type ? [] : ['{"a": 1.0, "a":1e400}', '"\\ud800"', `${'['.repeat(200)}${']'.repeat(200)}`];
  });
  return [...new Set([...anyValues, ...typed])].filter((json) => json !== JSON.stringify(value));
}

/** The JSON of `value`, in which `rewrite` has replaced the text of the part at `path`. */
function rewritten(value: unknown, [step, ...rest]: Path, rewrite: () => string): string {
  if (step === undefined) return rewrite();
  const textOf = (member: unknown, key: string | number): string =>
    key === step ? rewritten(member, rest, rewrite) : JSON.stringify(member);
  if (Array.isArray(value)) return `[${value.map(textOf)}]`;
  return `{${Object.entries(value as object).map(([key, member]) => `"${key}":${textOf(member, key)}`)}}`;
}

/** Varies the bodies of one operation. A field gets its values only in the first body that has it. */
export class FieldVariations {
  readonly #schema: Schema;
  readonly #varied = new Set<string>();

  constructor(schema: Schema) {
    this.#schema = schema;
  }

  of(body: unknown): readonly Change[] {
    return [...this.#within(body, [], body, this.#schema)];
  }

  *#within(body: unknown, path: Path, value: unknown, schema: Schema): Generator<Change> {
    const name = ['body', ...path].join('.');
    const replaced = (json: string): string => rewritten(body, path, () => json);
    if (this.#isNew(name))
      for (const json of valuesFor(schema, value)) yield { words: `${name} = ${brief(json)}`, json: replaced(json) };
    const choices = choicesOf(schema);
    const items = choices.find((choice) => choice.items)?.items;
    if (items && Array.isArray(value) && value.length > 0) yield* this.#within(body, [...path, 0], value[0], items);
    if (!isObject(value) || !choices.some(({ type }) => type === 'object')) return;

    const members = Object.entries(value).map(([key, member]) => `"${key}":${JSON.stringify(member)}`);
    const objectOf = (list: readonly string[]): string => replaced(`{${list}}`);
    if (this.#isNew(`${name}.*`))
      for (const added of ['"unknown":1', '"unknown":null', '"__proto__":{}', '"constructor":1', '"":1'])
        yield { words: `${name} with ${added}`, json: objectOf([...members, added]) };
    for (const [i, [key, member]] of Object.entries(value).entries()) {
      if (!this.#varied.has(`${name}.${key}`)) {
        const escaped = `"\\u00${key.charCodeAt(0).toString(16)}${members[i]?.slice(2)}`;
        yield { words: `${name}.${key} absent`, json: objectOf(members.toSpliced(i, 1)) };
        yield { words: `${name}.${key} twice`, json: objectOf([...members, members[i] as string]) };
        yield { words: `${name}.${key} twice, first as null`, json: objectOf([`"${key}":null`, ...members]) };
        yield { words: `${name}.${key} with an escape in its name`, json: objectOf(members.with(i, escaped)) };
      }
      const fields = choices.flatMap((choice) => choice.properties?.[key] ?? choice.additionalProperties ?? []);
      yield* this.#within(body, [...path, key], member, fields[0] ?? {});
    }
  }

  #isNew(name: string): boolean {
    const isNew = !this.#varied.has(name);
    this.#varied.add(name);
    return isNew;
  }
}

/** Adds each field of `other` that `body` lacks, one at a time, because many fields exclude each other. */
export function* combinations(body: unknown, other: unknown): Generator<Change> {
  if (!isObject(body) || !isObject(other)) return;
  for (const [key, value] of Object.entries(other))
    if (!(key in body)) yield { words: `body with ${key}`, json: JSON.stringify({ ...body, [key]: value }) };
}
