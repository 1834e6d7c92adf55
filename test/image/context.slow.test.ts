/** Only the soak builds the image. This test notices sooner when its build would lack a folder. */
import { readFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';

const read = (file: string): string => readFileSync(new URL(`../../../${file}`, import.meta.url), 'utf8');

const Context = suite("the image's build context");

Context('has the source of everything that the package ships', () => {
  const shipped = new Set(read('dist/.npmignore').match(/(?<=^!\/).+/gm)); // scripts/build/contents.ts writes it.
  shipped.delete('library'); // The build bundles it from the other folders.
  const included = read('.dockerignore').split(/\r?\n/);
  assert.ok(shipped.has('actors'));
  assert.equal(
    [...shipped].filter((folder) => !included.includes(`!${folder}`)),
    [],
  );
});

Context.run();
