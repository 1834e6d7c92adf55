/** A process answers `result()` with the first outcome that it has kept, whichever job that belongs to. */
import * as real from '../../../../client/queues/adding/ownJobs.ts';

export class OwnJobs extends real.OwnJobs {
  constructor() {
    super();
    const { outcomes } = this;
    const get = outcomes.get.bind(outcomes);
    let first: ReturnType<typeof get>;
    outcomes.get = (stream) => (first ??= get(stream));
  }
}
