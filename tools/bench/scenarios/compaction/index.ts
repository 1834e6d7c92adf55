/**
 * Measures what compaction frees and what it costs, with default settings. A row's name ends in its number of nodes.
 *
 *   level    the folder under a full load of jobs for 20 minutes (--minutes), and a minute after the last deletion
 *   quiet    the folder of `openLog` after 100,000 single jobs (--jobs) and 15 quiet minutes (--minutes)
 *   pace     the rate of jobs and the CPU time for each, compared with COMPACTION=0 (--runs, --seconds)
 *   written  the bytes written to pass 1 GB of jobs beside 200 MB of older streams (--log-mb), and the folder a minute later
 *   pauses   the slowest write and read while 200 MB are compacted (--log-mb, --runs)
 *   files    the number of files and the time to start after ten million jobs (--messages), compared with 3 % of them
 */
import { type Standalone, wantsRow } from '../../engine/stage.ts';
import type { Part } from './aims.ts';
import { pace, pauses, written } from './costs.ts';
import { files, level, quiet } from './space.ts';

interface Row {
  readonly name: string;
  readonly nodes: number;
  readonly run: (part: Part) => Promise<void>;
}

const rows: readonly Row[] = [
  ...Object.entries({ level, pace, written, pauses, files }).flatMap(([name, run]) =>
    [1, 3].map((nodes) => ({ name: `${name}-${nodes}`, nodes, run })),
  ),
  { name: 'quiet-1', nodes: 1, run: quiet },
];

export const compaction: Standalone = {
  name: 'compaction',
  words: 'what compaction frees and costs, on one node and on three',
  isLong: true,
  rows: rows.map(({ name }) => name),
  parts: (wanted) =>
    rows
      .filter(({ name }) => wantsRow(wanted, name))
      .map(({ name, nodes, run }) => ({
        name,
        run: (bench) => run({ ...bench, nodes, side: nodes === 1 ? 'one node' : 'three nodes' }),
      })),
};
