/** Logs each committed change to the cluster's voters, log format or log start. */
import type { LogLines } from '../ports.ts';
import type { Configuration } from '../protocol/membership/configuration.ts';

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
    const { ids, format, start } = configuration;
    if (`${ids}` !== `${before.ids}`)
      this.#log.write('info', 'voters_changed', `the voters are now ${ids.join(', ')}`, { voters: ids });
    if (format !== before.format)
      this.#log.write('info', 'format_agreed', `the cluster agreed on log format ${format}`, { format });
    if (start.firstId > before.start.firstId)
      this.#log.write('info', 'log_trimmed', `messages before ${start.firstId} were removed`, {
        first_id: start.firstId,
      });
  }
}
