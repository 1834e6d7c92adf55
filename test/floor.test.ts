/** Keeps code for old log formats and old releases out of the product (CONTRIBUTING.md, "Adding a log format"). */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import * as formats from '../protocol/formats/logFormats.ts';

const { floorFormat, floorRelease, newestFormat } = formats;
const root = join(import.meta.dirname, '..');
const product =
  '{actors,api,client,command,database,diagnosis,examples,http,protocol,server,storage,testing,transport,ui}/**/*.{ts,tsx,py}';

const lines = globSync(product, { cwd: root })
  .map((path) => path.replaceAll('\\', '/'))
  .filter((path) => !path.includes('/migration/'))
  .flatMap((path) =>
    readFileSync(join(root, path), 'utf8')
      .split('\n')
      .map((text, i) => ({ path, text, place: `${path}:${i + 1}` })),
  );
const placesOf = (found: typeof lines): string[] => found.map(({ place }) => place);

const Floor = suite('the floor of the log formats (R40)');

Floor('is at most one below the newest format', () => {
  assert.ok([0, 1].includes(newestFormat - floorFormat));
});

Floor('lies below every gate', () => {
  const gates = lines.flatMap(({ text, place }) => {
    const [, name, format] = /\bconst (formatOf[A-Z]\w*) = (\d+)/.exec(text) ?? [];
    return name ? [{ name, format: Number(format), place }] : [];
  });
  assert.equal(
    gates.filter(({ format }) => format <= floorFormat || format > newestFormat),
    [],
  );
});

Floor('is not evaded by comparing a format with a number', () => {
  const comparison = /(?:format|agreed)\w*\)? *(?:[<>]=?|[!=]==?) *[1-9]/i;
  assert.equal(placesOf(lines.filter(({ text }) => comparison.test(text))), []);
});

Floor('is not evaded with the versions of the encodings, which only the protocol and the store know', () => {
  const users = lines.filter(({ text }) => /from '.*encodingVersions\.ts'/.test(text));
  assert.equal(placesOf(users.filter(({ path }) => !/^(?:protocol|actors\/store)\//.test(path))), []);
});

Floor('leaves releases before it to the migrations', () => {
  const floorMinor = Number(floorRelease.split('.')[1]);
  const namesOldRelease = (text: string): boolean =>
    [...text.matchAll(/(?<![\d.])0\.([1-9]\d*)\.\d+(?!\.?\d)/g)].some(([, minor]) => Number(minor) < floorMinor);
  const paths = new Set(lines.filter(({ text }) => namesOldRelease(text)).map(({ path }) => path));
  assert.equal([...paths].sort(), [
    'http/live/inspector.ts', // That version is Stately's.
    'protocol/membership/configurations.ts', // It reads the entry of an old rescue.
    'storage/lock/heldFolder.ts', // It says what the lock cannot protect from.
  ]);
});

Floor.run();
