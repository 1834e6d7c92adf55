/** The leader makes a stream a kept one without regard to a trim in progress (R77). That trim has not copied it, and removes its messages. */

import * as real from '../../../actors/replication/leader/trimming/trimmer.ts';

export * from '../../../actors/replication/leader/trimming/trimmer.ts';

export class Trimmer extends real.Trimmer {
  constructor(...[core, epoch, streams]: ConstructorParameters<typeof real.Trimmer>) {
    super(core, epoch, streams);
    streams.plannedStart = () => 0;
  }
}
