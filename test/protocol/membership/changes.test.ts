import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { floorFormat, newestFormat } from '../../../protocol/formats/logFormats.ts';
import {
  type Candidate,
  changeIn,
  initialFormat,
  judgeAdminRequest,
  settled,
} from '../../../protocol/membership/changes.ts';
import { Configuration, formedWith } from '../../../protocol/membership/configuration.ts';

const formed = formedWith(new Map([1, 2, 3].map((id) => [id, `disk ${id}`])));
const connected = (...formats: readonly number[]): readonly Candidate[] =>
  formats.map((format, i) => ({ id: i + 1, disk: `disk ${i + 1}`, address: '', format, isNear: true }));

const Formats = suite('agreeing on a format (R40)');

Formats('leaving the first format takes an empty entry, and then one that names the format', () => {
  const order = { revision: 0, change: { format: 3 } };
  const first = judgeAdminRequest(order, formed, connected(3, 3, 3));
  assert.is(first.kind === 'append' && first.configuration(5), null);
  const second = judgeAdminRequest(order, new Configuration({ ...formed, format: 2 }), connected(3, 3, 3));
  const agreed = second.kind === 'append' && second.configuration(6);
  assert.equal(agreed, new Configuration({ ...formed, format: 3, revision: 6 }));
  assert.is(judgeAdminRequest(order, agreed as Configuration, connected(3, 3, 3)).kind, 'done');
});

Formats('an upgrade needs a connected majority, and every connected voter must support the format', () => {
  const refusal = (format: number, ...formats: readonly number[]): string => {
    const verdict = judgeAdminRequest({ revision: null, change: { format } }, formed, connected(...formats));
    return verdict.kind === 'refused' ? verdict.reason : verdict.kind;
  };
  assert.match(refusal(3, 3, 2, 3), /^2 run an older release/);
  assert.match(refusal(2, 3, 1, 1), /^2, 3 run an older release/);
  assert.is(refusal(2, 3, 2, 3), 'append');
  assert.is(refusal(3, 3, 3), 'append');
  assert.match(refusal(3, 3), /a majority of the voters must be connected/);
  assert.match(refusal(newestFormat + 1, 3, 3, 3), /supports formats up to/);
});

Formats('a new cluster starts with the newest format that its founders knew, and never below the floor', () => {
  const next = floorFormat + 1;
  assert.is(initialFormat(formed, connected(next, next, next), next), next);
  assert.is(initialFormat(formed, connected(next, next), next), next, 'an absent founder');
  assert.is(initialFormat(formed, connected(next, floorFormat), next), floorFormat, 'a founder that went back');
  assert.is(initialFormat(formed, connected(next, next, next), floorFormat), floorFormat, 'a rolling restart');
  assert.is(initialFormat(formed, connected(next, next, next), floorFormat - 1), floorFormat, 'old founders');
  assert.is(initialFormat(formed, connected(next, next, next)), floorFormat, 'no record');
});

Formats.run();

const Ids = suite('the next id');

Ids('a restore can set any next id in an empty log, and otherwise only one after a wide gap', () => {
  const agreed = new Configuration({ ...formed, format: 3 });
  const judged = (next_id: number, nextId: number, configuration = agreed) =>
    judgeAdminRequest({ revision: null, change: { next_id } }, configuration, [], nextId - 1, nextId);
  const gapOf = (wanted: number, nextId: number): unknown => {
    const verdict = judged(wanted, nextId);
    return verdict.kind === 'append' ? verdict.configuration(9)?.gap : verdict.kind;
  };
  assert.equal(gapOf(500, 1), { firstId: 1, nextId: 500, wallTime: 0 });
  assert.equal([gapOf(500, 500), gapOf(501, 500), gapOf(499, 500)], ['done', 'refused', 'refused']);
  assert.equal(gapOf(1_000_500, 500), { firstId: 500, nextId: 1_000_500, wallTime: 0 });
  const rescued = new Configuration({ ...agreed, gap: { firstId: 1, nextId: 500, wallTime: 5 } });
  assert.is(judged(2_000_000, 500, rescued).kind, 'refused');
});

Ids('the next id in an admin request is validated', () => {
  const changes = [
    { next_id: 5 },
    { next_id: 0 },
    { next_id: 2 ** 53 },
    { next_id: 5, format: 3 },
    { nextId: 5 },
    {},
    [],
  ];
  assert.equal(changes.map(changeIn), [{ next_id: 5 }, null, null, null, null, null, null]);
});

Ids.run();

const Changing = suite('a membership change (R28)');

Changing('preserves the rest of the configuration', () => {
  const gap = { firstId: 10, nextId: 1000, wallTime: 5 };
  const before = new Configuration({ ...formed, format: 3, gap, keep: { bytes: 0, seconds: 60 } });
  const order = { revision: null, change: { voters: [{ id: 1 }] } };
  const verdict = judgeAdminRequest(order, before, connected(3, 3, 3));
  const during = verdict.kind === 'append' && verdict.configuration(9);
  assert.ok(during && !during.isSettled && during.revision === 9);
  const after = settled(during);
  for (const each of [during, after]) assert.equal([each.gap, each.keep], [gap, before.keep]);
  assert.equal([after.ids, after.revision, after.isSettled], [[1], 9, true]);
});

Changing('records the addresses of voters that were known only through PEERS', () => {
  const there = connected(3, 3).map((one) => ({ ...one, address: `host${one.id}:1` }));
  const order = { revision: null, change: { voters: [{ id: 1 }] } };
  const verdict = judgeAdminRequest(order, new Configuration({ ...formed, format: 3 }), there);
  const during = verdict.kind === 'append' && verdict.configuration(9);
  assert.ok(during);
  const addressesOf = ({ voters }: Configuration): readonly string[] => voters.map(({ address }) => address);
  assert.equal(addressesOf(during), ['host1:1', 'host2:1', '']);
  assert.equal(addressesOf(settled(during)), ['host1:1']);
  const moved = there.map((one) => ({ ...one, address: 'elsewhere:1' }));
  const next = judgeAdminRequest({ revision: null, change: { voters: [{ id: 2 }] } }, settled(during), moved);
  const known = next.kind === 'append' && next.configuration(12);
  assert.equal(known && addressesOf(known), ['host1:1', 'elsewhere:1'], 'what the log says stays');
});

Changing.run();
