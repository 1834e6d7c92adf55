/** The dashboard of a node with tokens, in a browser: signing in and out, and what each token is offered. */
import type { Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { makeToken, tokensIn } from '../../http/auth/tokenFile.ts';
import { accessibilityViolations, hasBrowser, inBrowser, visitOf } from '../support/browser.ts';
import { type HttpWorld, inWorld } from '../support/httpWorld.ts';
import { untilTrue } from '../support/waiting.ts';

const SignIn = suite('signing in');
const test = hasBrowser() ? SignIn : SignIn.skip;

const anna = makeToken('anna', ['read', 'write', 'admin']);
const rita = makeToken('rita', ['read']);
const tokens = tokensIn([anna, rita].map(({ line }) => line).join('\n'));
const chaos = { active: () => [], order: async () => undefined, onChange: () => () => {}, supervised: false };

const onPage = (tokenFor: 'all' | 'writes', path: string, body: (page: Page, world: HttpWorld) => Promise<void>) =>
  inWorld((world) => inBrowser(async (browser) => body((await visitOf(browser, world.url + path)).page, world)), {
    tokens,
    tokenFor,
    kill: () => {},
    chaos,
  });
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
async function enter(page: Page, token: string): Promise<void> {
  await page.locator('#api-token').fill(token);
  await page.keyboard.press('Enter');
}

test(
  'asks for the token once, and leaves nothing of the log after signing out',
  onPage('all', '/dashboard', async (page, world) => {
    let sockets = 0;
    page.on('websocket', () => sockets++);
    await enter(page, 'wrong €');
    await page.getByText('Invalid token.').waitFor();
    assert.is(await page.locator('.connection, .identity, nav').count(), 0);
    assert.equal(await accessibilityViolations(page), []);
    const refused: string[] = [];
    page.on('response', (response) => response.status() === 401 && refused.push(response.url()));
    await enter(page, anna.token);
    await page.locator('.connection.live').waitFor();
    await page.locator('header').getByText('anna').waitFor();
    await page.getByRole('textbox', { name: 'Message', exact: true }).fill('from the browser');
    await button(page, 'Send').click();
    await page.getByText('Committed as id 1').waitFor();
    assert.is(world.node.appends.length, 1);
    assert.is(await page.evaluate('document.cookie'), '');
    await page.reload();
    await page.locator('.connection.live').waitFor();
    const [cookie] = await page.context().cookies();
    assert.equal([cookie?.httpOnly, cookie?.sameSite], [true, 'Strict']);
    assert.equal(refused, []);

    await page.route('**/session/end', (route) => route.abort(), { times: 1 });
    await button(page, 'Sign out').click();
    await page.getByText('Signing out failed.').waitFor();
    await Promise.all([page.waitForEvent('load'), button(page, 'Sign out').click()]);
    await page.locator('#api-token').waitFor();
    assert.not.match(await page.content(), /from the browser|anna/);
    assert.equal([await page.context().cookies(), sockets], [[], 2]);
  }),
);

test(
  'says which right a control needs and takes another token, also where reading needs none',
  onPage('writes', '/dashboard#network', async (page) => {
    const kill = page.locator('.chaos .danger').first();
    await page.getByText('This needs a token with the “admin” permission.').waitFor();
    assert.ok(await kill.isDisabled());
    await page.locator('header').getByRole('button', { name: 'Sign in' }).click();
    await enter(page, rita.token);
    await page.getByText('The token rita lacks the “admin” permission.').waitFor();
    assert.ok(await kill.isDisabled());
    await button(page, 'Use another token').click();
    await enter(page, anna.token);
    await untilTrue('the controls to be enabled', () => kill.isEnabled());
    await button(page, 'Sign out').click();
    await untilTrue('the controls to be disabled', () => kill.isDisabled());

    await page.getByRole('link', { name: 'Overview' }).click();
    const box = page.getByRole('textbox', { name: 'Message', exact: true });
    assert.ok(await box.isDisabled());
    await page.locator('.send').getByRole('button', { name: 'Sign in' }).click();
    await enter(page, anna.token);
    await box.fill('signed in');
    await button(page, 'Send').click();
    await page.getByText('Committed as id 1').waitFor();
  }),
);

test(
  'leads from /docs to the form and back but to no other site, and to the form again when the token is withdrawn',
  onPage('all', '/docs?lang=es', async (page, { url, http }) => {
    await page.getByRole('link', { name: 'Iniciar sesión' }).click();
    await enter(page, rita.token);
    await page.waitForURL(`${url}/docs?lang=es`);
    await page.getByRole('heading', { name: 'API HTTP de distributed-log' }).waitFor();
    await page.goto(`${url}/dashboard?next=//localhost/`);
    await button(page, 'Continue as rita').click();
    await page.waitForURL(`${url}///localhost/`);
    await page.goto(`${url}/dashboard`);
    await page.locator('.connection.live').waitFor();
    await Promise.all([page.waitForEvent('load'), http.useTokens([])]);
    await page.locator('#api-token').waitFor();
  }),
);
SignIn.run();
