/** The globals that the actors and the library must not use, because a simulation could not control them. */
import { withoutText } from './scanner.ts';

/** Global time, randomness, timers and environment. Actors must use ports for these (ports.ts). */
const ambient: readonly (readonly [name: string, pattern: RegExp])[] = [
  ['Date.now', /\bDate\s*\.\s*now\b/],
  // With an argument, it reads no clock.
  ['new Date', /\bnew\s+Date\b(?!\s*\(\s*[^\s)])/],
  ['performance', /(?<![.\w])performance\s*\./],
  ['Math.random', /\bMath\s*\.\s*random\b/],
  // Matches only calls of the global. `clock.setTimeout(…)` and its declaration are the port.
  ['a global timer', /(?<![.\w#])(?:set(?:Timeout|Interval|Immediate)|queueMicrotask)\s*\((?!\s*callback\s*:)/],
  ['a global timer', /\bglobalThis\b/],
  ['process', /(?<![.\w])process\s*\./],
  ['fetch', /(?<![.\w#])fetch\s*\(/],
  ['require', /(?<![.\w])require\s*\(/],
];
const promises: readonly (readonly [name: string, pattern: RegExp])[] = [
  ['async', /(?<![.\w])async\b(?!\s*[:=.])/],
  ['await', /(?<![.\w])await\b/],
  ['Promise', /\bPromise\b/],
  ['a promise actor', /\b(?:fromPromise|waitFor|toPromise)\b/],
];
/** Promises are allowed only in the facade's type, its implementation, and the node's shutdown. */
const mayPromise = new Set(['actors/facade.ts', 'actors/nodeFacade.ts', 'actors/node.ts']);

/** The library may use these only in its port (client/runtime/runtime.ts). */
const ambientInClient: readonly (readonly [name: string, pattern: RegExp])[] = [
  ['the clock', /\bDate\s*\.\s*now\b|\bnew\s+Date\s*\(\s*\)|(?<![.\w])performance\s*\./],
  ['global randomness', /\bMath\s*\.\s*random\b|(?<![.\w])crypto\s*\./],
  ['a global timer', /\bset(?:Timeout|Interval|Immediate)\b|\bAbortSignal\s*\.\s*timeout\b/],
  ['fetch', /(?<![.\w#]|typeof )fetch\b(?!\??:)/],
];

export function forbiddenWords(file: string, source: string): string[] {
  if (file.startsWith('client/') && file !== 'client/runtime/runtime.ts')
    return ambientInClient.flatMap(([name, pattern]) =>
      pattern.test(withoutText(source)) ? `${file} must not use ${name}` : [],
    );
  if (!file.startsWith('actors/')) return [];
  const code = withoutText(source);
  const words = mayPromise.has(file) ? ambient : [...ambient, ...promises];
  return words.filter(([, pattern]) => pattern.test(code)).map(([name]) => `${file} must not use ${name}`);
}
