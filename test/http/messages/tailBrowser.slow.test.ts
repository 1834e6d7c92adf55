/** Live tails in a real browser, whose `EventSource` decides by itself whether to reconnect. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { hasBrowser, inBrowser, visitOf } from '../../support/browser.ts';
import { requestError } from '../../support/faultyFacade.ts';
import { anHttpWorld, until } from '../../support/httpWorld.ts';
import { untilTrue } from '../../support/waiting.ts';

const Browser = suite('live tails in a browser');
const test = hasBrowser() ? Browser : Browser.skip;

/** Opens two live tails in the page, and records what each receives. */
const follow = `(() => {
  const follow = (query) => {
    const source = new EventSource('/messages' + query);
    const tail = { source, heard: [] };
    source.onmessage = ({ lastEventId }) => tail.heard.push(lastEventId);
    source.addEventListener('replaced', ({ data }) => tail.heard.push(JSON.parse(data).code));
    return tail;
  };
  window.tails = [follow(''), follow('?limit=2')];
})()`;

test('survive a restart, learn that the log was replaced, and end for good at their limit', async () => {
  const first = await anHttpWorld();
  const { port } = first;
  let second: typeof first | undefined;
  try {
    await inBrowser(async (browser) => {
      const { page } = await visitOf(browser, `${first.url}/docs`, { bypassCSP: true });
      const heard = (): Promise<readonly string[]> => page.evaluate('tails.map(({ heard }) => heard.join())');
      const states = (): Promise<readonly number[]> => page.evaluate('tails.map(({ source }) => source.readyState)');
      const all = async (...wanted: readonly string[]): Promise<void> => {
        const isSo = async (): Promise<boolean> => (await heard()).join(' ') === wanted.join(' ');
        await untilTrue(`the page to hear ${wanted.join(' ')}`, isSo).catch(async (error: Error) => {
          throw new Error(`${error.message}; it heard ${(await heard()).join(' ')}`);
        });
      };
      first.node.readError = requestError('STARTING', { retryAfterMs: 50 });
      await page.evaluate(follow);
      await until(() => first.node.reads.length >= 4, 'both come back to a node that is starting');
      first.node.readError = undefined;
      first.node.fill(['1', '2']);
      await all('1,2', '1,2');
      await untilTrue('the limit to end one', async () => (await states()).join() === '1,2');

      await first.stop();
      second = await anHttpWorld({ port });
      second.node.fill(['a', 'b', 'c']); // More than the page has read, so only the log id reveals the change.
      await all('1,2,LOG_REPLACED,1,2,3', '1,2');
      assert.equal(await states(), [1, 2]);
    });
  } finally {
    await first.stop();
    await second?.stop();
  }
});
Browser.run();
