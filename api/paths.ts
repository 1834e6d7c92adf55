/** Matches paths against those of the calls, where Koa's router is not used. Unlike that, it minds case and a final slash. Pure. */
import type { Call } from './call.ts';

export interface PathMatcher {
  matches(path: string): boolean;
  /** Returns the parameter of a path that matches. One with slashes stays percent-encoded. */
  textsIn(path: string): Readonly<Record<string, string>>;
}

export interface RequestLine {
  readonly method?: string | undefined;
  readonly url?: string | undefined;
}

export const withoutQuery = (url: string): string => (url.includes('?') ? url.slice(0, url.indexOf('?')) : url);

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

/**
 * Returns a test of whether a request is for one of these calls, for the decisions that come before routing. It accepts only the plain
 * spelling of a name, so it matches no URL that reaches another route.
 */
export function requestTestOf(calls: readonly Pick<Call, 'method' | 'path'>[]): (request: RequestLine) => boolean {
  const patterns = new Map<string | undefined, RegExp>();
  for (const method of new Set(calls.map((call) => call.method))) {
    const paths = calls
      .filter((call) => call.method === method)
      .map(({ path }) => path.replaceAll('.', '\\.').replace(/\*\w+/, '[^?]+').replace(/:\w+/g, '(?:[\\w.@-]|%40)+'));
    patterns.set(method, new RegExp(`^(?:${paths.join('|')})(?:\\?|$)`));
  }
  return ({ method, url = '' }) => patterns.get(method === 'HEAD' ? 'GET' : method)?.test(url) ?? false;
}
