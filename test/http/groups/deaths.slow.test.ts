/** This file fakes the global timers, so it needs a process of its own (scripts/test/schedule.ts). */
import { mock } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeFacade } from '../../../actors/facade.ts';
import type { Group } from '../../../database/table/groups/group.ts';
import { unwrittenLettersError, waitForAllLetters } from '../../../http/groups/deaths.ts';

const All = suite('a call on all dead letters');

const errorWith = (code: string, ...dying: number[]) =>
  unwrittenLettersError({ writeRefusal: () => ({ code }) } as NodeFacade, { dying: new Set(dying) });

All('fails only if full disks hold up further letters, and says how many', () => {
  assert.match(`${errorWith('DISK_FULL', 1, 2)?.detail}`, /^2 more dead letters/);
  assert.equal([errorWith('DISK_FULL'), errorWith('OVERLOADED', 1)], [undefined, undefined]);
});

/** Returns how and in which second a wait of five seconds ends, if the leader commits one letter in each of these seconds. */
async function waitWith(letterSeconds: readonly number[], refusal?: string): Promise<string> {
  const dying = new Set(letterSeconds);
  const group = { row: { id: 1 }, dying } as unknown as Group;
  const watchers = new Set<() => void>();
  const streams = {
    view: () => ({ kind: 'view', table: { groups: new Map([[1, group]]) } }),
    watch(_pattern: string, watcher: () => void) {
      watchers.add(watcher);
      return () => watchers.delete(watcher);
    },
  };
  const node = { streams, writeRefusal: () => (refusal ? { code: refusal } : null) } as unknown as NodeFacade;
  mock.timers.enable({ apis: ['setTimeout'] });
  try {
    const ending = waitForAllLetters(node, group, 5_000).then((error) => error?.code ?? 'goes on');
    for (let second = 1; second <= 20; second++) {
      if (dying.delete(second)) for (const watcher of watchers) watcher();
      mock.timers.tick(1_000);
      const outcome = await Promise.race([ending, setImmediate()]);
      if (outcome) return `${outcome} after ${second} s`;
    }
    return 'still waits';
  } finally {
    mock.timers.reset();
  }
}

All('waits for slow disks, for as long as letters keep coming', async () => {
  assert.is(await waitWith([3]), 'goes on after 3 s');
  assert.is(await waitWith([4, 8, 12]), 'goes on after 12 s');
});

All('fails instead of missing a job whose letter does not come in time', async () => {
  assert.is(await waitWith([9]), 'LOG_NOT_CAUGHT_UP after 5 s');
});

All('goes on without the letters that full disks hold up', async () => {
  assert.is(await waitWith([9], 'DISK_FULL'), 'goes on after 1 s');
});

All.run();
