/**
 * Outside of JSON, a node drops one leading byte order mark, and a node of 0.13.0 also refuses what looks like UTF-16. The library sends
 * a message that way in `appendFrom`, and if it is too large as JSON. It must arrive unchanged between any two releases.
 */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import * as currentLibrary from '../../client/node.ts';
import { lastRelease, libraryOf } from '../../tools/harness/releases.ts';
import { ComparedNode } from './differential/node.ts';

const texts = ['\ufeff', '\ufeff\ufeffa', 'a\0b\0', '\0a\0b', '\uffffa', 'é'];
const tooLargeAsJson = ['a\0'.repeat(300_000), `\ufeff${'\0'.repeat(300_000)}`];

const Texts = suite('messages that begin with U+FEFF or look like UTF-16');

for (const [name, library, release] of [
  ['the current library and node', currentLibrary, undefined],
  [`the current library and a node of ${lastRelease}`, currentLibrary, lastRelease],
  [`the library of ${lastRelease} and a current node`, await libraryOf(lastRelease), undefined],
] as const) {
  Texts(`stay exact with ${name}`, async () => {
    const node = await ComparedNode.start(release, 'nothing');
    const log = library.connect(node.url, { timeoutMs: 60_000 });
    try {
      await log.appendFrom(texts, { session: 'texts' });
      for (const text of tooLargeAsJson) await log.append(text);
      const stored = await Array.fromAsync(log.read(), ({ text }) => text);
      assert.equal(stored.slice(0, texts.length), texts);
      assert.ok(tooLargeAsJson.every((text, i) => stored[texts.length + i] === text));
    } finally {
      await log.close();
      await node.stop();
    }
  });
}
Texts.run();
