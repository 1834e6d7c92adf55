/**
 * Checks the dashboard's appearance. A page must be accessible (axe), nothing may be clipped or overflow it, and its charts must
 * contrast with their background.
 *
 * Set DASHBOARD_PICTURES=<folder> to save a screenshot of each case.
 */
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import * as assert from 'uvu/assert';
import { accessibilityViolations, clippedTexts } from '../support/browser.ts';
import { goTo, onPage, type World } from '../support/dashboardPage.ts';
import { aHello, aMessage, fakeFeed, type HelloParts, voters } from '../support/fakeFeed.ts';
import { untilTrue } from '../support/waiting.ts';
import { anActorsHello } from './actorsWorld.ts';
import { aTracedHello } from './traceWorld.ts';

const longText = 'a message that is longer than any table is wide, and goes on and on '.repeat(3);
const cutContent = /: (a message that is longer|\{"(stream|offset|type|state|\$step|\$failed)":)/;

export function aBusyHello(parts: HelloParts = {}): ReturnType<typeof aHello> {
  const now = Date.now();
  const story = (wallMs: number, leader: number | null, round: number) => ({
    wallMs,
    lamport: Math.round(wallMs / 1000) % 100_000,
    event: leader === null ? 'lost the leader' : 'follows',
    words: leader === null ? 'nothing heard for 250 ms' : `node ${leader} was promised by a majority`,
    epoch: round * 65_536 + 8003,
    leader,
  });
  return aHello({
    ...parts,
    history: {
      messages: Array.from({ length: 80 }, (_, i) =>
        aMessage(1000 + i * 17, i % 9 === 3 ? { violation: true } : i % 5 === 0 ? { content: longText } : {}),
      ),
      points: Array.from({ length: 300 }, (_, i) => [
        now - (300 - i) * 1000,
        1000 + 400 * Math.sin(i / 20),
        1.2 + 0.3 * Math.sin(i / 9),
        3 + Math.sin(i / 3),
        2 + 0.3 * Math.sin(i / 7),
        5 + Math.sin(i / 3),
      ]),
      stories: voters.map((node) => [
        node,
        [story(now - 280_000, 8002, 4), story(now - 100_000, null, 4), story(now - 97_000, 8003, 5)],
      ]),
    },
  });
}

/** For each canvas, the highest contrast of any pixel against the panel behind it. */
const canvasContrasts = (page: Page): Promise<readonly number[]> =>
  page.evaluate<readonly number[]>(`(() => {
    const parse = (text) => text.match(/[\\d.]+/g).slice(0, 3).map(Number);
    const light = (rgb) => {
      const [r, g, b] = rgb.map((value) => {
        const part = value / 255;
        return part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4;
      });
      return 0.2126 * r + 0.7152 * g + 0.0722 * b;
    };
    return [...document.querySelectorAll('main canvas')].map((canvas) => {
      const ground = light(parse(getComputedStyle(canvas.closest('.panel')).backgroundColor));
      // A copy: Chromium warns of whoever reads a canvas of the page's own more than once.
      const copy = new OffscreenCanvas(canvas.width, canvas.height).getContext('2d', { willReadFrequently: true });
      copy.drawImage(canvas, 0, 0);
      const { data } = copy.getImageData(0, 0, canvas.width, canvas.height);
      let strongest = 1;
      for (let i = 0; i < data.length; i += 4) {
        if (data[i + 3] < 250) continue;
        const ink = light([data[i], data[i + 1], data[i + 2]]);
        const contrast = (Math.max(ink, ground) + 0.05) / (Math.min(ink, ground) + 0.05);
        if (contrast > strongest) strongest = contrast;
      }
      return strongest;
    });
  })()`);

export async function judge(page: Page, label: string): Promise<void> {
  const folder = process.env.DASHBOARD_PICTURES;
  if (folder) await page.screenshot({ path: join(folder, `${label.replace(/[ /]/g, '-')}.png`), fullPage: true });
  assert.equal(await accessibilityViolations(page), [], label);
  // A message is truncated to one line on purpose: a list only needs its beginning.
  const clipped = (await clippedTexts(page)).filter((text) => !cutContent.test(text));
  assert.equal(clipped, [], label);
  const [wide, room] = await page.evaluate<[number, number]>('[document.documentElement.scrollWidth, innerWidth]');
  assert.ok(wide <= room, `${label}: the page is ${wide} wide, there is room for ${room}`);
}

/** Pairwise coverage: for any two of these settings, every combination of values appears. */
export const readers = [
  { width: 360, colorScheme: 'light', locale: 'es-ES' },
  { width: 1280, colorScheme: 'light', locale: 'en-GB' },
  { width: 360, colorScheme: 'dark', locale: 'en-GB' },
  { width: 1280, colorScheme: 'dark', locale: 'es-ES' },
] as const;

const busy = () => aBusyHello({ chaos: { supervised: true, active: [] }, needsToken: true });
const traced = () => aTracedHello(11);
/** Each page with the data that it shows. `busy` has neither a trace nor actors, so those pages appear twice. */
export const pages: readonly (readonly [hash: string, hello: typeof busy])[] = [
  ['overview', busy],
  ['actors', anActorsHello],
  ['messages', busy],
  ['trace', traced],
  ['network', busy],
  ['incidents', busy],
  ['actors/store', anActorsHello],
  ['cluster', busy],
  ['actors/pipeline', anActorsHello],
  ['trace', busy],
  ['actors', busy],
];

export async function judgePages(reader: (typeof readers)[number], shown: typeof pages): Promise<void> {
  for (const [hash, hello] of shown) {
    const label = `${hash} ${hello.name} ${Object.values(reader).join(' ')}`;
    const look = async ({ page, faults }: World): Promise<void> => {
      await page.locator('.connection.live').waitFor();
      await goTo(page, hash);
      if (hello === anActorsHello) await page.locator('.steps li').first().waitFor();
      if (hello === traced) {
        await page.locator('.events tbody tr').first().waitFor();
        await page.locator('.keyed').press('[');
        await page.locator('tr[aria-current]').waitFor();
      }
      if (hash === 'overview')
        await untilTrue(`${label}: both charts to contrast with their panels`, async () => {
          const contrasts = await canvasContrasts(page);
          return contrasts.length === 2 && Math.min(...contrasts) >= 3;
        });
      await judge(page, label);
      assert.is(await page.getAttribute('html', 'lang'), reader.locale.slice(0, 2));
      assert.equal(faults, [], label);
    };
    await onPage(await fakeFeed(hello()), look, { ...reader, hash, lang: null });
  }
}
