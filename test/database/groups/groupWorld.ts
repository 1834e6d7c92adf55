import { Deadlines } from '../../../database/decide/groups/deadlines.ts';
import type { Receipt } from '../../../database/schema/groupRows.ts';
import { afterDeadline } from '../../../database/table/groups/failures.ts';
import { append, putGroup, StreamWorld, toGroup } from '../../support/streamWorld.ts';

export const ifMissing = { keep: false };

/** The group `g` on `jobs/*`, and the stream `jobs/a`, whose five messages have the offsets 3 to 7. */
export class GroupWorld extends StreamWorld {
  constructor(settings = {}, sizes = {}) {
    super({}, sizes);
    this.write(putGroup('g', 'jobs/*', settings));
    this.write(append('jobs/a', { ifMissing }, ...'12345'));
  }
  get group() {
    return this.table.groups.named('g')!;
  }
  get position() {
    return this.group.positionIn(this.row('jobs/a').id);
  }
  claim(max = 100): string {
    return this.write(toGroup({ kind: 'claim', group: this.group.row.id, worker: 'w', max }));
  }
  /** The receipt of the n-th message of `jobs/a` under the current lease, or the lease's own. */
  receipt(n?: number): Receipt {
    const { stream, lease, offset, count } = this.position;
    return { stream, lease: lease?.number ?? 0, ...(n ? { offset: 2 + n, count: n } : { offset, count }) };
  }
  say(kind: 'ack' | 'fail' | 'renew' | 'postpone', receipt: Receipt, ...appends: ReturnType<typeof append>[]): string {
    return this.write(toGroup({ kind, group: this.group.row.id, receipt, error: 'no' }), ...appends);
  }
  passDeadlines(): void {
    const deadlines = new Deadlines(() => this.now);
    deadlines.startAll(this.table.groups, 0);
    for (const position of deadlines.takeDue(this.table.groups, 1e6, 10))
      this.own({ kind: 'position', position: afterDeadline(this.group.row, position, this.moment) });
  }
}
