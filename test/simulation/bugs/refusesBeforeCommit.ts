/**
 * The leader refuses its own client's write as soon as it has decided (R44). The write that caused the refusal may never be
 * committed, so the client learns of a state that did not exist.
 */

import type { Core } from '../../../actors/replication/core.ts';
import * as real from '../../../actors/replication/leader/streams/streamWriter.ts';
import { tell } from '../../../actors/runtime/system.ts';
import { operationCodec } from '../../../database/schema/operations.ts';
import type { Lamport } from '../../../protocol/epoch.ts';
import { ByteReader } from '../../../protocol/formats/bytes.ts';
import { type EncodedWrite, readWrite } from '../../../protocol/formats/write.ts';

export * from '../../../actors/replication/leader/streams/streamWriter.ts';

export class StreamWriter extends real.StreamWriter {
  readonly #core: Core;

  constructor(core: Core) {
    super(core);
    this.#core = core;
  }
  override decide(submitted: EncodedWrite, at: Lamport): EncodedWrite {
    const logged = super.decide(submitted, at);
    const { tag, contents } = readWrite(new ByteReader(logged.bytes));
    const steps = operationCodec.decode(contents);
    if (tag.origin === this.#core.self && steps !== 'malformed' && steps[0]?.head.kind === 'refused') {
      const results = [{ n: tag.n, firstId: 0, firstLamport: at, earlier: null, steps }];
      tell(this.#core.scope, 'ingress', { type: 'write.done', answer: { kind: 'forwardOk', results } });
    }
    return logged;
  }
}
