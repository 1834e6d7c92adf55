/** A trim may go as far as the deltas reach (R64). Readers do not use deltas, and no leader could build the next chunk. */

import * as real from '../../../actors/archive/uploader.ts';

export * from '../../../actors/archive/uploader.ts';

export class Uploader extends real.Uploader {
  constructor(...[parts, timeline]: ConstructorParameters<typeof real.Uploader>) {
    super(parts, timeline);
    const report = (): void => {
      if (this.uploaded)
        parts.local.report({
          type: 'archive.advanced',
          purpose: 'trim',
          to: { ...this.uploaded, timeline: timeline.name },
        });
      parts.local.clock.setTimeout(report, 50);
    };
    report();
  }
}
