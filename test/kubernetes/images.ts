/**
 * Builds the two images that the test's Kubernetes runs, as archives in the cache: the product, from the real Containerfile on
 * a base made of this machine's node, and the pause image that holds each pod's namespaces. No image registry is contacted.
 */
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { writeBaseImage } from '../image/baseImage.ts';
import { IsolatedPodman } from '../image/ownPodman.ts';
import { outputOf, repository, withProgress } from './shell.ts';
import { cache, catatonit, digestOf } from './tools.ts';

const { version } = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8')) as { version: string };
/** The tag is the release's version, which the chart uses by default. */
export const productImage = { repository: 'localhost/distributed-log', tag: version } as const;
export const pauseImage = 'localhost/pause:test';

/** Yields the name and content of every file at or below `path`. */
function* contentsOf(path: string): Generator<string | Buffer> {
  const whole = join(repository, path);
  if (statSync(whole).isFile()) yield* [path, readFileSync(whole)];
  else for (const name of readdirSync(whole).sort()) yield* contentsOf(join(path, name));
}

/** Yields everything that the images depend on. `.dockerignore` lists the build context as exceptions. */
function* inputs(): Generator<string | Buffer> {
  const context = readFileSync(join(repository, '.dockerignore'), 'utf8').match(/(?<=^!).+/gm) ?? [];
  const recipes = ['Containerfile', 'test/image/baseImage.ts', 'test/kubernetes/images.ts'];
  for (const path of [...context, ...recipes]) yield* contentsOf(path);
  yield process.version;
}

async function build(own: IsolatedPodman, archive: string): Promise<void> {
  const run = async (...command: readonly string[]): Promise<string> => outputOf(command, await own.outside(command));
  const pause = join(own.folder, 'pause');
  mkdirSync(pause);
  copyFileSync(catatonit, join(pause, 'pause'));
  writeFileSync(join(pause, 'Containerfile'), 'FROM scratch\nCOPY pause /\nUSER 65535\nENTRYPOINT ["/pause", "-P"]\n');
  await run('podman', 'build', '--quiet', `--tag=${pauseImage}`, pause);

  const base = 'localhost/base:test';
  await run('podman', 'build', '--quiet', `--tag=${base}`, ...writeBaseImage(join(own.folder, 'base')));
  const npmrc = join(homedir(), '.npmrc');
  const options = ['--engine=podman', `--base=${base}`, `--tag=${productImage.tag}`];
  if (existsSync(npmrc)) options.push(`--npmrc=${npmrc}`);
  await run(process.execPath, join(repository, 'scripts/image/main.ts'), 'build', ...options);

  const product = `${productImage.repository}:${productImage.tag}`;
  await run('podman', 'save', '--quiet', '--multi-image-archive', `--output=${archive}`, pauseImage, product);
}

/** Returns the path of an archive with both images. It builds them only if a source has changed since the last run. */
export async function imageArchive(signal: AbortSignal): Promise<string> {
  const folder = join(cache, 'images');
  const archive = join(folder, `${digestOf(inputs())}.tar`);
  if (existsSync(archive)) return archive;
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder);
  await withProgress('building the image from the Containerfile', async () => {
    const own = await IsolatedPodman.open();
    try {
      signal.throwIfAborted();
      const interrupted = new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
      await Promise.race([build(own, `${archive}.part`), interrupted]);
    } finally {
      await own.end();
    }
  });
  renameSync(`${archive}.part`, archive);
  return archive;
}
