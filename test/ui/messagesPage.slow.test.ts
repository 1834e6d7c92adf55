/** The Messages page in a browser, against a node in this process: named streams, trimming, and tokens with few rights. */
import type { Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type Log } from '../../client/index.ts';
import { makeToken, tokensIn } from '../../http/auth/tokenFile.ts';
import type { TestCluster } from '../../testing/cluster.ts';
import { accessibilityViolations, hasBrowser, inBrowser, visitOf } from '../support/browser.ts';
import { see, showsRows } from '../support/dashboardPage.ts';
import { heavy } from '../support/seeds.ts';
import { aTestCluster } from '../support/testCluster.ts';

const Messages = suite('the Messages page of a node');
const test = hasBrowser() ? Messages : Messages.skip;

const owner = 'the-token-of-the-owner-of-this-log';
const billing = makeToken('billing', ['read:orders/', 'write:orders/new/']);
const reader = makeToken('reader', ['read']);
let cluster: TestCluster;
let url: string;
let log: Log<string>;

Messages.before(async () => {
  const tokens = tokensIn(`${billing.line}\n${reader.line}`);
  cluster = await aTestCluster({ nodes: 1, http: { apiToken: owner, tokenFor: 'all', tokens } });
  url = cluster.node(1).url;
  log = connect(url, { auth: owner });
});
Messages.after(async () => {
  await log.close();
  await cluster.close();
});

async function call(method: string, path: string, body?: string, type = 'application/json'): Promise<string> {
  const headers = { authorization: `Bearer ${owner}`, 'content-type': type };
  const response = await fetch(url + path, { method, headers, ...(body !== undefined && { body }) });
  const text = await response.text();
  assert.ok(response.ok, text);
  return text;
}

const signedIn = (token: string, hash: string, body: (page: Page) => Promise<void>): Promise<void> =>
  inBrowser(async (browser) => {
    const { page, faults, close } = await visitOf(browser, `${url}/dashboard?lang=en#${hash}`);
    await page.getByLabel('Token').fill(token);
    await page.keyboard.press('Enter');
    await body(page);
    // The browser logs every refusal, such as that for a trimmed message, and a reload cancels requests.
    assert.equal(
      faults.filter((fault) => !/status of 4\d\d|\/live|ERR_ABORTED/.test(fault)),
      [],
    );
    await close();
  });
async function enter(page: Page, label: string, text: string): Promise<void> {
  await page.getByLabel(label, { exact: true }).fill(text);
  await page.keyboard.press('Enter');
}

test('shows, follows, searches and appends to streams exactly, without restarting their time to live', async () => {
  const exact = '{"n":12345678901234567890,"price":1.10}';
  await call('PUT', '/v1/stream/chat/t%C3%A9', `[${exact}]`);
  await call('PUT', '/v1/stream/notes', 'first', 'text/plain');
  await log.stream('blobs').append([new Uint8Array([0, 255, 72, 105])]);
  await signedIn(owner, 'messages/stream/chat/t%C3%A9', async (page) => {
    const reads: string[] = [];
    page.on('request', (request) => reads.push(...(request.url().includes('/v1/stream/') ? [request.url()] : [])));
    await showsRows(page, [exact]);
    await see(page, 'The stream begins here.');
    await enter(page, 'Message', 'not JSON');
    await see(page, 'This stream holds JSON.');
    await enter(page, 'Message', '[9007199254740993]');
    await showsRows(page, ['[9007199254740993]', exact]);
    assert.is(await call('GET', '/v1/stream/chat/t%C3%A9'), `[${exact},[9007199254740993]]`);
    await page.getByRole('searchbox', { name: 'Search', exact: true }).fill('1.10');
    await page.keyboard.press('Enter');
    await showsRows(page, [exact]);
    assert.equal(await accessibilityViolations(page), []);
    await page.getByRole('link', { name: exact }).click();
    await page.reload();
    assert.is(await page.locator('#whole').innerText(), '{\n  "n": 12345678901234567890,\n  "price": 1.10\n}');
    await page.keyboard.press('Escape');

    await page.getByRole('treeitem', { name: 'notes' }).click();
    await see(page, 'text/plain');
    await enter(page, 'Message', 'second');
    await showsRows(page, ['second', 'first']);
    await call('DELETE', '/v1/stream/notes');
    await call('PUT', '/v1/stream/notes', 'anew', 'text/plain');
    await showsRows(page, ['anew']);
    await see(page, 'The stream begins here.');
    await call('DELETE', '/v1/stream/notes');
    await see(page, 'This stream does not exist.');
    await showsRows(page, []);
    await page.getByRole('treeitem', { name: 'blobs' }).click();
    await page.getByRole('link', { name: '00 ff 48 69' }).click();
    await see(page, /000000 +00 ff 48 69 +\.\.Hi/);
    assert.equal([reads.length > 0, reads.filter((read) => !read.endsWith('&touch=false'))], [true, []]);
  });
});

heavy(test)('finds text that JSON has escaped under a prefix, and drops the rows of a deleted stream', async () => {
  const escaped = String.raw`{"name":"Mu\u00f1oz","body":"{\"says\":\"\\\"hi\\\"\"}"}`;
  await call('PUT', '/v1/stream/people/a', `[${escaped}]`);
  await call('PUT', '/v1/stream/people/b', '[2]');
  await call('PUT', '/v1/stream/people/c', '[3]');
  await signedIn(owner, 'messages/stream/people/*', async (page) => {
    await showsRows(page, ['3', '2', escaped]);
    await call('DELETE', '/v1/stream/people/b');
    await showsRows(page, ['3', escaped]);
    for (const [text, shown] of [
      ['MUÑOZ', String.raw`{"name":"Muñoz","body":"{"says":"\"hi\""}"}`],
      ['"hi"', '{"name":"Muñoz","body":"{"says":""hi""}"}'],
    ] as const) {
      await page.getByRole('searchbox', { name: 'Search', exact: true }).fill(text);
      await page.keyboard.press('Enter');
      await showsRows(page, [shown]);
    }
    await page.getByRole('link', { name: 'Muñoz' }).click();
    await page.getByRole('dialog').getByRole('link', { name: 'people/a' }).click();
    await page.getByRole('heading', { name: 'people/a' }).waitFor();
    await page.goBack();
    await showsRows(page, ['3', escaped]);
    assert.is(await page.getByRole('dialog').count(), 0);
  });
});

heavy(test)('lets a token see only its streams, and says why it may not write', async () => {
  await log.appendAll(['orders/1', 'secrets'].map((stream) => ({ stream, values: [stream] })));
  await signedIn(billing.token, 'messages', async (page) => {
    await see(page, 'Choose a stream');
    await page.getByRole('treeitem').first().waitFor();
    assert.not.match(await page.locator('main').innerText(), /secrets|Whole log/);
    await page.evaluate(`location.hash = 'messages/stream/secrets'`);
    await see(page, 'Your token may not read this stream.');
    await page.evaluate(`location.hash = 'messages/stream/orders/1'`);
    await showsRows(page, ['"orders/1"']);
    await see(page, 'The token billing lacks the “write=orders/1” permission');
    assert.ok(await page.getByLabel('Message', { exact: true }).isDisabled());
    await page.evaluate(`location.hash = 'messages/stream/orders/new/2'`);
    await see(page, 'This stream does not exist.');
    await enter(page, 'Message', '2');
    await showsRows(page, ['2']);
  });
  await signedIn(reader.token, 'overview', async (page) => {
    await see(page, 'The token reader lacks the “write” permission');
    assert.ok(await page.getByRole('button', { name: 'Send', exact: true }).isDisabled());
  });
});

heavy(test)('never shows a trimmed message: not on an open page, in an open dialog, or in a new browser', async () => {
  await log.stream('trimmed').append(['before']);
  await signedIn(owner, 'overview', async (page) => {
    await see(page, '"before"');
    for (const text of ['one', 'two', 'three']) await log.append(text);
    await showsRows(page, ['three', 'two', 'one']);
    const stream = await page.context().newPage();
    await stream.goto(`${url}/dashboard?lang=en#messages/stream/trimmed`);
    await showsRows(stream, ['"before"']);
    await page.getByRole('link', { name: 'one', exact: true }).click();
    await page.getByRole('dialog').getByText('one', { exact: true }).waitFor();
    await call('PATCH', '/cluster', '{"first_id":3}');
    await see(page, 'There is no such message.');
    await showsRows(page, ['three']);
    await see(stream, 'Earlier messages were trimmed.');
    await showsRows(stream, []);
  });
  await signedIn(owner, 'overview', async (page) => {
    await showsRows(page, ['three']);
    await page.locator('[aria-labelledby=messages]').getByRole('link', { name: 'Browse and search' }).click();
    await page.getByRole('searchbox', { name: 'Search', exact: true }).fill('two');
    await page.keyboard.press('Enter');
    await see(page, 'Search complete. Messages searched: 1 (3 to 3). Found: 0.');
  });
});

Messages.run();
