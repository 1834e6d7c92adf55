/** The whole /docs page, with each width paired with each theme and language. */
import { suite } from 'uvu';
import { hasBrowser } from '../../support/browser.ts';
import { judgeDocs } from './looks.ts';

const Looks = suite('all layouts of the docs');
const test = hasBrowser() ? Looks : Looks.skip;

for (const width of [390, 1280]) {
  test(`are right at ${width} px, light`, () => judgeDocs({ width, colorScheme: 'light', locale: 'en-GB' }, 'whole'));
  test(`are right at ${width} px, dark`, () => judgeDocs({ width, colorScheme: 'dark', locale: 'es-MX' }, 'whole'));
}

Looks.run();
