/** Only the soak builds the image. This test notices sooner when its build would lack a folder. */
import { globSync, readFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { built } from '../../tools/harness/built.ts';

const read = (file: string): string => readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8');

const Context = suite("the image's build context");

Context('has the source of everything that the image holds', () => {
  // A bundle names the source of each of its parts in a comment.
  const bundles = globSync(['{scripts,command}/*.js', 'library/serveNode.cjs'], { cwd: built() });
  const foldersIn = (path: string) => readFileSync(built(path), 'utf8').match(/(?<=^\/\/ )\w+(?=\/.*\.ts$)/gm) ?? [];
  const shipped = new Set(['ui', ...bundles.flatMap(foldersIn)]);
  const included = read('.dockerignore').split(/\r?\n/);
  assert.ok(shipped.has('actors'));
  assert.equal(
    [...shipped].filter((folder) => !included.includes(`!${folder}`)),
    [],
  );
});

Context.run();
