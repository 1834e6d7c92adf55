/** Positions that are restored from a backup (R82). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { PlaceRequest } from '../../../database/schema/groupRequests.ts';
import { append, toGroup } from '../../support/streamWorld.ts';
import { GroupWorld, ifMissing } from './groupWorld.ts';

const Placement = suite('restored positions at the leader');

class World extends GroupWorld {
  pause(): void {
    this.write(toGroup({ kind: 'control', group: this.group.row.id, action: 'pause', stream: null }));
  }
  /** Places the group after so many messages of `jobs/a`. */
  place(count: number, fields: Partial<PlaceRequest> = {}): string {
    const point = { group: this.group.row.id, stream: this.row('jobs/a').id, offset: 2 + count, count };
    const state = { isPaused: false, failures: 0, error: null, isDead: false, retryAt: 0 };
    return this.write(toGroup({ kind: 'place', ...point, ...state, ...fields }));
  }
}

Placement('a position moves only in a paused group, and only while nobody holds its stream', () => {
  const world = new World();
  assert.is(world.place(2), 'groupDiffers');
  world.claim(1);
  world.pause();
  assert.is(world.place(2), 'groupDiffers');
  world.say('ack', world.receipt(1));
  assert.equal([world.place(2), world.group.lag], ['done', 3]);
});

Placement('a position that the group has reached is accepted at any time, and moves nothing back', () => {
  const world = new World();
  world.claim();
  world.say('ack', world.receipt(3));
  world.claim();
  const before = world.position;
  assert.equal([world.place(2, { failures: 1 }), world.place(3)], ['done', 'done']);
  assert.equal(world.position, before);
  assert.equal([world.place(3, { failures: 1 }), world.place(3, { isPaused: true })], ['groupDiffers', 'groupDiffers']);
});

Placement('a position must lie in a stream of the group, and failures need a next message', () => {
  const world = new World();
  world.write(append('other', { ifMissing }, '1'));
  world.pause();
  const answers = [world.place(6), world.place(2, { offset: 3 }), world.place(5, { failures: 1 })];
  assert.equal(answers, Array(3).fill('receiptInvalid'));
  assert.is(world.place(0, { stream: world.row('other').id }), 'streamNotInGroup');
});

Placement.run();
