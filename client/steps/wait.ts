/**
 * What `sleep`, `waitFor`, `call` and `callAll` return. A native promise cannot tell whether anybody awaits it. This can, so a job does
 * not park while its handler does other work between the call and the `await` (R170).
 */
export class Wait<T> implements Promise<T> {
  readonly [Symbol.toStringTag] = 'Wait';
  readonly #subscribe: () => Promise<T>;
  #outcome: Promise<T> | undefined;

  constructor(subscribe: () => Promise<T>) {
    this.#subscribe = subscribe;
  }

  // biome-ignore lint/suspicious/noThenProperty: this is meant to be awaited
  then<A = T, B = never>(
    onResult?: ((result: T) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.#outcome ??= this.#subscribe();
    return this.#outcome.then(onResult, onError);
  }

  catch<B = never>(onError?: ((error: unknown) => B | PromiseLike<B>) | null): Promise<T | B> {
    return this.then(undefined, onError);
  }

  finally(onEnd?: (() => void) | null): Promise<T> {
    return this.then().finally(onEnd);
  }
}
