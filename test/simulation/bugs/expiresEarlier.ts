/** Retention also deletes chunks in earlier timelines (R68). Their cluster may still be running, or be restored again. */

import * as real from '../../../actors/archive/cleaner.ts';
import type { Task } from '../../../actors/archive/tasks.ts';
import type { Index } from '../../../protocol/epoch.ts';

export * from '../../../actors/archive/cleaner.ts';

export class Cleaner extends real.Cleaner {
  readonly #timelines = new Set<string>();

  protected override *deleteChunks(timeline: string, start: Index): Task {
    const { archive } = (yield* this.parts.local.facts()).configuration;
    for (const { name } of archive?.timelines ?? []) this.#timelines.add(name);
    for (const name of this.#timelines.add(timeline)) yield* super.deleteChunks(name, start);
  }
}
