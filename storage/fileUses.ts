/** Tracks the files that are open or being opened, including closed ones with operations in flight. Those must not be recycled. */

interface Use {
  readonly name: string;
  readonly listeners: (() => void)[];
}

export class FileUses {
  readonly #uses = new Set<Use>();

  /** Returns the function that ends this use. */
  begin(name: string): () => void {
    const use: Use = { name, listeners: [] };
    this.#uses.add(use);
    return () => {
      if (this.#uses.delete(use)) for (const listener of use.listeners) listener();
    };
  }

  has(name: string): boolean {
    return this.#usesOf(name).length > 0;
  }

  /** Calls back when the present uses of this name have ended. It does not wait for later ones. */
  whenEnded(name: string, done: () => void): void {
    const uses = this.#usesOf(name);
    let left = uses.length;
    if (left === 0) done();
    for (const { listeners } of uses) listeners.push(() => --left === 0 && done());
  }

  #usesOf(name: string): Use[] {
    return [...this.#uses].filter((use) => use.name === name);
  }
}
