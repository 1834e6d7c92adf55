/** Logs each committed change to the cluster's voters, log format, log start, retention or archive. */

import type { Configuration } from '../../protocol/membership/configuration.ts';
import type { LogLines } from '../ports.ts';

export class ChangeLines {
  readonly #log: LogLines;
  #known: Configuration;

  constructor(log: LogLines, known: Configuration) {
    this.#log = log;
    this.#known = known;
  }

  committed(configuration: Configuration): void {
    const before = this.#known;
    // A joint configuration is not logged. The change is logged when it is complete.
    if (!configuration.isSettled) return;
    this.#known = configuration;
    const { ids, format, start, keep, archive } = configuration;
    // Only a requested change gets a new revision. It tells the incident history which call in the audit log made the change.
    const revision = configuration.revision === before.revision ? {} : { revision: configuration.revision };
    if (`${ids}` !== `${before.ids}`)
      this.#log.write('info', 'voters_changed', `the voters are now ${ids.join(', ')}`, { voters: ids, ...revision });
    if (format !== before.format)
      this.#log.write('info', 'format_agreed', `the cluster agreed on log format ${format}`, { format, ...revision });
    if (start.firstId > before.start.firstId) {
      const what = `messages before ${start.firstId} were removed${archive ? ' from the disks, and stay in the archive' : ''}`;
      this.#log.write('info', 'log_trimmed', what, { first_id: start.firstId, ...revision });
    }
    if (keep.bytes !== before.keep.bytes || keep.seconds !== before.keep.seconds)
      this.#log.write('info', 'retention_set', 'the retention limits were changed', { ...keep, ...revision });
    if (archive && !before.archive) this.#log.write('info', 'archive_on', 'the log now has an archive');
    if (!archive && before.archive) this.#log.write('info', 'archive_off', 'the archive was turned off', revision);
    if (archive && archive.seconds !== (before.archive?.seconds ?? 0)) {
      const { seconds } = archive;
      const period = seconds > 0 ? `the last ${seconds} seconds` : 'everything';
      this.#log.write('info', 'archive_limited', `the archive now keeps ${period}`, { seconds, ...revision });
    }
  }
}
