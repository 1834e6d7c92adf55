/**
 * The next copy of a kept stream is due only when the start passes the previous copy itself, instead of its `upTo` (R51). The
 * messages that were written during the copying lie between the two, and are trimmed.
 */

import type { Core } from '../../../actors/replication/core.ts';
import type { OwnWrite, StreamWriter } from '../../../actors/replication/leader/streams/streamWriter.ts';
import type { AppendTask } from '../../../actors/replication/leader/trimming/appendTask.ts';
import * as real from '../../../actors/replication/leader/trimming/copier.ts';

export * from '../../../actors/replication/leader/trimming/copier.ts';

const byPlace = (write: OwnWrite): OwnWrite => ({
  ...write,
  head: (moment) => {
    const head = write.head(moment);
    if (head.kind !== 'copied') return head;
    return { ...head, copy: { ...head.copy, upTo: (head.copy.parts[0]?.at ?? moment.at) - 1 } };
  },
});

export class Copier extends real.Copier {
  constructor(core: Core, writer: StreamWriter, errand: AppendTask) {
    super(core, { table: writer.table, entryOf: (own) => writer.entryOf(own.map(byPlace)) } as StreamWriter, errand);
  }
}
