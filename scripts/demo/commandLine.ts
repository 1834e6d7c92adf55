/** Parses the arguments of `npm run demo`, and reports all errors together. Pure. */
import { parseArgs } from 'node:util';
import { type Language, languages } from './words.ts';

export interface Wanted {
  readonly language: Language;
  /** The directory for the video and its loop, or null to play the demo without recording it. */
  readonly out: string | null;
  readonly headed: boolean;
  /** The reading pauses are divided by this factor. */
  readonly speed: number;
}
export type ParsedCommandLine =
  | { readonly kind: 'play'; readonly wanted: Wanted }
  | { readonly kind: 'help' }
  | { readonly kind: 'faulty'; readonly faults: readonly string[] };

export const usage = `npm run demo        runs a failover on a temporary cluster and records it

  --lang L          language of the dashboards and captions: ${languages.join(', ')} (es)
  --out FOLDER      where to write demo.webm and failover.webp (results/demo)
  --headed          shows the browser window; needs a display
  --no-record       runs without recording, so ffmpeg is not needed
  --speed N         shortens the reading pauses by this factor, up to 20 (1)

Needs Chromium, and ffmpeg to record.
Exit code: 0 the demo ran and nothing was lost, 1 something went wrong, 2 bad arguments or missing programs.
`;

const options = {
  lang: { type: 'string' },
  out: { type: 'string' },
  headed: { type: 'boolean' },
  'no-record': { type: 'boolean' },
  speed: { type: 'string' },
  help: { type: 'boolean', short: 'h' },
} as const;

const speedMax = 20;
const parsed = (args: readonly string[]) => parseArgs({ args: [...args], options });

export function parseCommandLine(args: readonly string[]): ParsedCommandLine {
  let given: ReturnType<typeof parsed>['values'];
  try {
    given = parsed(args).values;
  } catch (error) {
    return { kind: 'faulty', faults: [(error as Error).message] };
  }
  if (given.help) return { kind: 'help' };
  const { lang = 'es', out, speed: speedText = '1', headed = false } = given;
  const faults: string[] = [];
  const language = languages.find((one) => one === lang);
  if (language === undefined) faults.push(`--lang ${lang || "''"}: accepted: ${languages.join(', ')}`);
  const speed = /^\d+(?:\.\d+)?$/.test(speedText) ? Number(speedText) : Number.NaN;
  if (!(speed >= 1 && speed <= speedMax)) {
    faults.push(`--speed ${speedText || "''"}: accepted: a number from 1 to ${speedMax}`);
  }
  if (out?.trim() === '') faults.push("--out '': accepted: a folder");
  const films = given['no-record'] !== true;
  if (!films && out !== undefined) faults.push('--out: cannot be combined with --no-record');
  if (language === undefined || faults.length > 0) return { kind: 'faulty', faults };
  return { kind: 'play', wanted: { language, out: films ? (out ?? 'results/demo') : null, headed, speed } };
}
