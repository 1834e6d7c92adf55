/**
 * The leader checks the conditions of a stream write before it looks for its key (R45). The first try has changed what the
 * conditions see, so the retry of a successful write is refused.
 */

import type { Core } from '../../../actors/replication/core.ts';
import * as real from '../../../actors/replication/leader/deduplicator.ts';
import type { Submission } from '../../../actors/replication/leader/submissions.ts';
import { decide } from '../../../database/decide/streams/decide.ts';
import { requestCodec } from '../../../database/schema/requests.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import { ByteReader } from '../../../protocol/formats/bytes.ts';
import { readWrite } from '../../../protocol/formats/write.ts';

export * from '../../../actors/replication/leader/deduplicator.ts';

export class Deduplicator extends real.Deduplicator {
  readonly #core: Core;

  constructor(core: Core, uncommitted: readonly Batch[]) {
    super(core, uncommitted);
    this.#core = core;
  }
  override judge(submission: Submission): real.KeyJudgement {
    const judgement = super.judge(submission);
    if (judgement.kind !== 'known' || !submission.write.isStreams) return judgement;
    const requests = requestCodec.decode(readWrite(new ByteReader(submission.write.bytes)).contents);
    const moment = { at: 1, now: 1, format: this.#core.configuration.format, clock: 1, start: 0 };
    const isRefused =
      requests !== 'malformed' && decide(this.#core.applier.table, requests, moment)[0]?.head.kind === 'refused';
    return isRefused ? { kind: 'new' } : judgement;
  }
}
