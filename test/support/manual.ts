/** Finds the TypeScript programs on the pages of the manual, and runs them. */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { asRecord } from '../../protocol/unknown.ts';
import type { TestCluster } from '../../testing/cluster.ts';
import { freePort } from '../../tools/harness/ports.ts';

const root = new URL('../../', import.meta.url);
const run = promisify(execFile);

export interface Example {
  readonly name: string;
  readonly code: string;
  /** Undefined if the page does not show it. */
  readonly output: string | RegExp | undefined;
}

/** A block that starts with a comment such as `// main.ts` or `# Dockerfile` is a file of the reader's project, and not a whole program. */
const fileNameOf = (code: string): string | undefined => /^(?:\/\/|#) (\S+\.(?:ts|yaml)|Dockerfile)\n/.exec(code)?.[1];

/** The files that a page shows below one of its headings, by their paths. */
export function filesIn(page: string, heading: string): Record<string, string> {
  const sections = readFileSync(new URL(page, root), 'utf8').split(/^## /m);
  const section = sections.find((text) => text.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`${page} has no heading "${heading}"`);
  const blocks = [...section.matchAll(/^```\w+\n(.*?)^```$/gms)].map(([, code = '']) => code);
  return Object.fromEntries(blocks.map((code) => [fileNameOf(code), code]).filter(([name]) => name !== undefined));
}

/** The manual shows a program's output in the `text` block after it, and the README in a comment. */
export function examplesIn(page: string, text = readFileSync(new URL(page, root), 'utf8')): Example[] {
  const blocks = [...text.matchAll(/^```(\w*)\n(.*?)^```$/gms)];
  return blocks.flatMap(([, language, code = ''], i) => {
    if (language !== 'ts' || fileNameOf(code) !== undefined) return [];
    const [, nextLanguage, next] = blocks[i + 1] ?? [];
    const inBlock = nextLanguage === 'text' ? next : undefined;
    const shown = page.startsWith('README') ? /console\.log\(.*\); \/\/ (.*\n)/.exec(code)?.[1] : inBlock;
    const output = code.includes("from 'node:test'") ? /\bpass [1-9]/ : shown;
    return [{ name: `${page.replaceAll(/\W/g, '-')}-${i}`, code, output }];
  });
}

export const guides: readonly string[] = readdirSync(new URL('docs/guides', root)).map((file) => `docs/guides/${file}`);
const references = [
  'client',
  'embedding',
  'jobs',
  'limits',
  'timers',
  'workflows',
  'state',
  'streams',
  'consumers',
  'middleware',
];
const pages = ['README.md', ...guides, ...references.map((name) => `docs/${name}.md`)];

/** The examples of the current manual, all of which test/client/examples.slow.test.ts runs. */
export const examples: readonly Example[] = pages.flatMap((page) => examplesIn(page));

/** Replaces the manual's fixed ports with those of this cluster, and with free ones for `serve`. */
export async function withLocalPorts(code: string, cluster: TestCluster): Promise<string> {
  let local = code.replace(/127\.0\.0\.1:800([123])/g, (_, id) => `127.0.0.1:${cluster.node(Number(id)).port}`);
  for (const port of [/\b8101\b/g, /\b9101\b/g])
    if (code.match(port)) local = local.replace(port, `${await freePort()}`);
  return local;
}

/**
 * Runs a compiled example, and returns what is wrong with it. One that runs until it is stopped gets SIGTERM after its first
 * output, or when `done` settles.
 */
export async function faultsOf(
  folder: string,
  { name, code, output = /(?:)/ }: Example,
  done?: Promise<void>,
): Promise<string[]> {
  const running = run(process.execPath, [`${name}.js`], { cwd: folder, timeout: 60_000, killSignal: 'SIGKILL' });
  const stop = (): boolean => running.child.kill('SIGTERM');
  if (code.includes('SIGTERM')) running.child.stdout?.once('data', stop);
  try {
    const [{ stdout }] = await Promise.all([running, done?.finally(stop)]);
    const isRight = output instanceof RegExp ? output.test(stdout) : stdout === output;
    return isRight ? [] : [`${name} printed:\n${stdout}instead of:\n${output}`];
  } catch (error) {
    return [`${name}: ${(error as Error).message}${asRecord(error).stdout ?? ''}`];
  }
}
