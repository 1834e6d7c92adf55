/** Selects what a user could have written from the files of a release, and makes it import the current package. Pure. */
import { withMappedImports } from './imports.ts';
import { type Programs, publicPartsOf } from './publicParts.ts';
import type { Files } from './sources.ts';

/** The tests that do not stand for a user's program, although they import no internals. */
const otherTests: readonly (readonly [file: RegExp, reason: string])[] = [
  [/\/(?:docs\/readme|docs\/testing|examples\/sources)\.test\.ts$/, 'It checks the text of the repository.'],
  [/\/testing\/cluster\.test\.ts$/, 'It checks a test helper.'],
  [/\/examples\.slow\.test\.ts$/, "It runs the manual's programs, which are run one by one instead."],
  [/\/releases\.real\.test\.ts$/, "It runs earlier nodes instead of today's."],
  [/\/(?:runtimes|tabs)\.soak\.test\.ts$/, 'It loads files of the build by their paths.'],
];

export function programsIn(all: Files): Programs {
  const paths = Object.keys(all);
  const others = paths.flatMap((name) =>
    otherTests.filter(([file]) => file.test(name)).map(([, reason]) => ({ name, reason })),
  );
  const kept = new Set(paths.filter((path) => !others.some(({ name }) => name === path)));
  const mapped = Object.entries(all)
    .filter(([path]) => kept.has(path))
    .map(([path, text]) => [path, withMappedImports(path, text, kept)]);
  const { files, leftOut } = publicPartsOf(Object.fromEntries(mapped));
  return { files, leftOut: [...others, ...leftOut] };
}
