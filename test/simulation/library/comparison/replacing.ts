/** Replaces methods of the library for a while. The runs of a comparison take turns, so each sees only its own replacements. */

export type Undo = () => void;

export function replace<T extends object>(owner: T, members: Partial<T> & ThisType<T>): Undo {
  const originals = Object.fromEntries(Object.keys(members).map((name) => [name, Reflect.get(owner, name)]));
  Object.assign(owner, members);
  return () => void Object.assign(owner, originals);
}

export async function whileReplaced<T>(undos: readonly Undo[], run: () => Promise<T>): Promise<T> {
  try {
    return await run();
  } finally {
    for (const undo of undos) undo();
  }
}
