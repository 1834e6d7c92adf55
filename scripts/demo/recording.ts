/** Saves a timestamped frame to a file whenever the page changes. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import type { Picture } from './film.ts';
import { stageSize } from './stagePage.ts';

const fps = 10;
/** At a lower JPEG quality, text shows artefacts. */
const quality = 92;

export interface Recording {
  readonly pictures: readonly Picture[];
  stop(): Promise<void>;
}

/** The browser sends the next frame only once the previous one is on disk, so a slow disk gives fewer frames. */
export async function record(page: Page, folder: string): Promise<Recording> {
  const pictures: Picture[] = [];
  await page.screencast.start({
    size: stageSize,
    quality,
    fps,
    onFrame: async ({ data, timestamp }) => {
      const file = `${String(pictures.length).padStart(6, '0')}.jpg`;
      pictures.push({ file, atMs: timestamp });
      await writeFile(join(folder, file), data);
    },
  });
  return { pictures, stop: () => page.screencast.stop() };
}
