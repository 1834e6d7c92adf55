/** Every page of the dashboard in both languages and themes, on a phone and a wide screen (looks.ts). */
import { suite } from 'uvu';
import { hasBrowser } from '../support/browser.ts';
import { judgePages, pages, readers } from './looks.ts';

const Looks = suite('all dashboard layouts');
const test = hasBrowser() ? Looks : Looks.skip;

for (const reader of readers) test(`are right: ${Object.values(reader).join(' ')}`, () => judgePages(reader, pages));

Looks.run();
