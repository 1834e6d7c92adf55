/** `distributed-log archive verify [URL]`: checks a timeline of the archive, without a cluster. */
import { justAfter } from '../../actors/restore/points.ts';
import { timelinesIn } from '../../actors/restore/timelines.ts';
import { verify } from '../../actors/restore/verify.ts';
import { sizeOf } from '../../diagnosis/cluster/space/size.ts';
import { Arguments, reportFaults } from '../shared/arguments.ts';
import { called } from '../shared/called.ts';
import type { Command } from '../shared/command.ts';
import { counted } from '../shared/counted.ts';
import { locationOf, urlHelp, withArchive } from './archiveSource.ts';
import { warningsOf, wordsOfBefore, wordsOfPoint, wordsOfProgress } from './archiveWords.ts';

const name = `${called} archive verify`;

export const archiveVerify: Command = {
  summary: 'check the archive',
  help: `${name} [URL]

Downloads the archive, and checks every checksum and that no object is missing between the others. Prints what can be restored,
or names the first bad object and exits with 1. It needs no cluster, and does not disturb one that is running.

${urlHelp}`,
  run: async (args, io) => {
    const given = new Arguments(args, { flags: [], values: [], files: [0, Number.POSITIVE_INFINITY] });
    if (given.files.length > 1) given.faults.push('too many arguments; accepted: URL');
    const location = locationOf(given.files[0], given, io);
    if (!location || given.faults.length > 0) return reportFaults(name, given.faults, io.stderr);
    return withArchive(location, 'The archive is not verified', io, async ({ source, timeline, progress, run }) => {
      const { earliest, end, chunks, bytes, earlier, foreign } = await run(
        verify(source, timeline, (done, share) => progress.tell(() => wordsOfProgress('Verifying', done, share))),
      );
      const existing = earlier.length > 0 ? await run(timelinesIn(source)) : [];
      const choices = justAfter(earliest, end);
      return [
        `The timeline ${timeline} is intact: ${sizeOf(bytes)} in ${counted(chunks, 'chunk')} and the deltas.`,
        `At its end, ${wordsOfPoint(end)}.`,
        choices.length > 0
          ? `The earliest point to restore is ${wordsOfBefore(choices)}.`
          : 'It can be restored to any time since its first write.',
        ...earlier.map((other) =>
          existing.includes(other)
            ? `Reads of older history need the timeline ${other}. Keep it, and verify it separately.`
            : `Warning: reads of older history need the timeline ${other}, which is missing. A restore does not need it.`,
        ),
        ...warningsOf(timeline, end, foreign),
      ].join('\n');
    });
  },
};
