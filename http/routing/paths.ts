/** Matches paths against those of the calls, where Koa's router is not used. Unlike that, it minds case and a final slash. Pure. */
import type { Call } from '../api/call.ts';

export interface PathMatcher {
  matches(path: string): boolean;
  /** Returns the parameter of a path that matches. One with slashes stays percent-encoded. */
  textsIn(path: string): Readonly<Record<string, string>>;
}

const noTexts = {};

/** It handles paths with at most one parameter. */
export function pathMatcherOf({ path: pattern }: Call): PathMatcher {
  const [, before = '', sign, name = '', after = ''] = /^([^:*]*)([:*])(\w+)(.*)$/.exec(pattern) ?? [];
  if (!sign) return { matches: (path) => path === pattern, textsIn: () => noTexts };
  const paths = new RegExp(`^${before}${sign === '*' ? '.+' : '[^/]+'}${after}$`);
  const textIn = (path: string): string => path.slice(before.length, path.length - after.length);
  return {
    matches: (path) => paths.test(path),
    textsIn(path) {
      // In the name of a group or a queue, clients escape only the `@`.
      if (sign === ':') return { [name]: textIn(path).replaceAll('%40', '@') };
      // Koa's router also finds a path in another case. That stays whole, and so is refused as the name of a stream.
      return { [name]: path.startsWith(before) ? textIn(path) : path };
    },
  };
}
