/** Parses the arguments of `npm run demo`, and reports all errors together. Pure. */
import { type Parsed, parse } from '../../command/shared/arguments.ts';
import { type Language, languages } from './words.ts';

export interface Wanted {
  readonly language: Language;
  /** The directory for the video and its loop, or null to play the demo without recording it. */
  readonly out: string | null;
  readonly headed: boolean;
  /** The reading pauses are divided by this factor. */
  readonly speed: number;
}

export const usage = `npm run demo        runs a failover on a temporary cluster and records it

  --lang L          language of the dashboards and captions: ${languages.join(', ')} (es)
  --out FOLDER      where to write demo.webm and failover.webp (results/demo)
  --headed          shows the browser window; needs a display
  --no-record       runs without recording, so ffmpeg is not needed
  --speed N         shortens the reading pauses by this factor, up to 20 (1)

Needs Chromium, and ffmpeg to record.
Exit code: 0 the demo ran and nothing was lost, 1 something went wrong, 2 bad arguments or missing programs.
`;

const speedMax = 20;

export const parseCommandLine = (args: readonly string[]): Parsed<Wanted> =>
  parse(args, { flags: ['headed', 'no-record'], values: ['lang', 'out', 'speed'] }, (given) => {
    const language = given.oneOf('lang', languages) ?? 'es';
    const speed = given.number('speed', `a number from 1 to ${speedMax}`, (n) => n >= 1 && n <= speedMax) ?? 1;
    const out = given.matching('out', 'a folder') ?? 'results/demo';
    given.exclude('out', 'no-record');
    return { language, out: given.has('no-record') ? null : out, headed: given.has('headed'), speed };
  });
