/** Builds JSON around the JSON of users, which must stay text so that large numbers keep all their digits. Pure. */

export type Texts = Readonly<Record<string, string | undefined>>;
/** The JSON of some members of an object. */
export type TextsOf<T> = { readonly [Name in keyof T]?: string | undefined };

/** The members of `texts` are JSON already. Undefined members are left out. `T` is the type of the whole. */
export function objectJson<T = Record<string, unknown>>(
  values: NoInfer<Partial<T>>,
  texts: NoInfer<TextsOf<T>>,
): string {
  let members = JSON.stringify(values).slice(1, -1);
  for (const [name, json] of Object.entries(texts))
    if (json !== undefined) members += `${members && ','}${JSON.stringify(name)}:${json}`;
  return `{${members}}`;
}
