/** How the leader decides stream writes (R43 to R45, R48), and the bounds that it enforces. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { producersToForget } from '../../../database/decide/streams/producers.ts';
import { nameError } from '../../../database/schema/limits.ts';
import { noMessage } from '../../../database/schema/requests.ts';
import { rowsOf } from '../../support/streamRows.ts';
import { append, contentsOf, create, forkOf, json, remove, StreamWorld } from '../../support/streamWorld.ts';

const Decide = suite('deciding stream writes');
const by = (epoch: number, sequence: number, id = 'p') => ({ producer: { id, epoch, sequence } });
const ifMissing = { keep: false };
function aWorld(limits = {}): StreamWorld {
  const world = new StreamWorld(limits);
  world.write(create('a', { contentType: json }));
  return world;
}

Decide('the tail is the time of the last message, or of the creation, and closing does not move it', () => {
  const world = aWorld();
  assert.equal([world.row('a').id, world.row('a').tail], [1, 1]);
  world.write(append('a', {}, '1', '22'));
  world.write(append('a', { close: true }));
  const { first, tail, count, bytes, isClosed } = world.row('a');
  assert.equal({ first, tail, count, bytes, isClosed }, { first: 3, tail: 4, count: 2, bytes: 3, isClosed: true });
});

Decide('creating a stream again changes nothing, and is refused if any setting differs', () => {
  const world = aWorld();
  assert.is(world.write(create('a', { contentType: 'Application/JSON; charset=utf-8' }, '1')), 'alreadyCreated');
  const others = [{ contentType: null }, { ttlSeconds: 0 }, { expiresAt: '2030-01-01T00:00:00Z' }, { keep: true }];
  for (const other of [...others, { close: true }, forkOf('a')])
    assert.is(world.write(create('a', { contentType: json, ...other })), 'settingsDiffer');
  assert.is(world.row('a').count, 0);
});

Decide('exactly one of two writers that expect the same tail wins, and the other learns the new tail', () => {
  const world = aWorld();
  assert.is(world.write(append('a', { expected: 1 }, '1')), 'done');
  assert.is(world.write(append('a', { expected: 1 }, '2')), 'offsetConflict');
  assert.equal(world.last.kind === 'refused' && world.last.stream, { id: 1, tail: 3, isClosed: false });
});

Decide('expecting no message fails once there is one, even an inherited one', () => {
  const world = aWorld();
  const first = (name: string): string => world.write(append(name, { expected: noMessage }, '1'));
  assert.equal([first('a'), first('a')], ['done', 'offsetConflict']);
  world.write(create('before', forkOf('a', 1)));
  world.write(create('after', forkOf('a')));
  assert.equal([first('before'), first('after')], ['done', 'offsetConflict']);
});

Decide('a write to several streams applies whole or not at all, and a refusal names the first that failed', () => {
  const world = aWorld();
  const before = contentsOf(world.table);
  const created = append('b', { ifMissing, expected: noMessage }, '1');
  assert.is(world.write(created, append('a', { expected: 9 }, '2'), append('c', {}, '3')), 'offsetConflict');
  assert.is(world.last.kind === 'refused' && world.last.name, 'a');
  assert.equal(contentsOf(world.table), before);
  assert.is(world.write(created, append('a', { expected: 1 }, '2')), 'done');
  assert.equal([world.row('b').id, world.row('b').tail, world.row('a').tail], [3, 4, 6]);
  assert.is(world.write(append('c', { ifMissing, expected: 1 }, '1')), 'notFound');
});

Decide('a producer must count up from zero in each epoch, and an old epoch is fenced off', () => {
  const world = aWorld();
  const tries = [by(1, 1), by(1, 0), by(1, 0), by(1, 2), by(1, 1), by(2, 1), by(2, 0), by(1, 2)];
  assert.equal(
    tries.map((one) => world.write(append('a', one, '1'))),
    ['sequenceGap', 'done', 'alreadyAppended', 'sequenceGap', 'done', 'epochNotFromZero', 'done', 'staleEpoch'],
  );
  assert.equal(world.last.kind === 'refused' && world.last.producer, by(2, 0).producer);
  assert.is(world.row('a').count, 3);
});

Decide('a repeat is recognised although its first try has broken all its conditions (R45)', () => {
  const world = aWorld();
  const last = append('a', { ...by(0, 0), seq: '5', expected: 1, close: true }, '1');
  assert.equal([world.write(last), world.write(last)], ['done', 'alreadyAppended']);
  assert.is(world.write(append('a', { ...by(0, 1), close: true })), 'closed');
  assert.is(world.write(append('a', { close: true }, '2')), 'closed');
  assert.is(world.write(append('a', { close: true })), 'alreadyClosed');
});

Decide('Stream-Seq must rise in byte order', () => {
  const world = aWorld();
  const results = ['2', '10', '2', '\uffff', '😀'].map((seq) => world.write(append('a', { seq }, '1')));
  assert.equal(results, ['done', 'seqNotHigher', 'seqNotHigher', 'done', 'done']);
});

Decide('an append must have the type of its stream, but raw bytes may go to any stream that is not JSON', () => {
  const world = aWorld();
  world.write(create('text', { contentType: 'text/plain' }));
  const contentType = 'application/octet-stream';
  assert.is(world.write(append('text', { contentType }, '1')), 'typeDiffers');
  assert.is(world.write(append('text', { contentType, ifMissing }, '1')), 'done');
  assert.is(world.write(append('a', { contentType, ifMissing }, '1')), 'typeDiffers');
});

Decide('a stream that is created again after its deletion has a new id and no producers', () => {
  const world = aWorld();
  world.write(append('a', by(3, 0), '1'));
  assert.equal([world.write(remove('a')), world.write(remove('a'))], ['done', 'notFound']);
  assert.is(world.table.producerCount, 0);
  world.write(create('a'));
  assert.is(world.row('a').id, 6);
  assert.is(world.write(append('a', by(0, 0), '1')), 'done');
});

Decide('a fork inherits type, keep and expiry, and cannot start beyond the tail (R48)', () => {
  const world = new StreamWorld();
  world.write(create('a', { contentType: json, keep: true, ttlSeconds: 60 }, '1'));
  world.write(create('b', forkOf('a')));
  const fork = { source: 1, upTo: 2, first: 2, offset: 2, subOffset: 0 };
  assert.equal(world.row('b').settings, { ...world.row('a').settings, fork });
  world.write(append('a', {}, '2'));
  assert.is(world.write(create('b', forkOf('a'))), 'alreadyCreated');
  assert.is(world.write(create('b', forkOf('a', 1))), 'settingsDiffer');
  world.write(create('c', { ...forkOf('a'), expiresAt: '2030-01-01T00:00:00Z' }));
  assert.is(world.row('c').settings.ttlSeconds, null);
  assert.is(world.write(create('d', forkOf('a', 99))), 'forkBeyondTail');
  assert.is(world.write(create('d', forkOf('x'))), 'sourceNotFound');
  assert.is(world.write(create('d', { ...forkOf('a'), contentType: 'text/plain' })), 'typeDiffers');
  const resolvedForOther = { source: 'a', offset: 1, subOffset: 1, resolved: { source: 7, upTo: 2 } };
  assert.is(world.write(create('d', { fork: resolvedForOther })), 'sourceNotFound');
});

Decide('a deleted source stays until its last fork is gone (R48)', () => {
  const world = aWorld();
  for (const [name, source] of ['ba', 'cb', 'da']) world.write(create(name!, forkOf(source!)));
  for (const name of 'ab') world.write(remove(name));
  for (const request of [create('a'), append('a', { ifMissing }, '1'), remove('a')])
    assert.is(world.write(request), 'deleted');
  assert.is(world.write(create('e', forkOf('a'))), 'sourceDeleted');
  const namesAfter = (name: string): string => {
    world.write(remove(name));
    return Array.from(rowsOf(world.table), (row) => row.name).join('');
  };
  assert.equal([namesAfter('c'), namesAfter('d')], ['ad', '']);
});

Decide('the number of streams is bounded, counting those that the same write creates', () => {
  const world = aWorld({ streams: 2 });
  assert.is(world.write(append('b', { ifMissing }, '1'), append('c', { ifMissing }, '1')), 'tooManyStreams');
  assert.equal([world.write(create('b')), world.write(create('c'))], ['done', 'tooManyStreams']);
  assert.is(world.write(append('a', {}, '1')), 'done');
});

Decide('forks go 16 deep', () => {
  const world = new StreamWorld();
  world.write(create('0'));
  const results = Array.from({ length: 17 }, (_, i) => world.write(create(`${i + 1}`, forkOf(`${i}`))));
  assert.equal(results, [...Array(16).fill('done'), 'forkTooDeep']);
});

Decide('only a kept stream can be full, and it can still be closed', () => {
  const world = aWorld({ keptBytes: 3 });
  assert.is(world.write(append('a', {}, '1234')), 'done');
  assert.is(world.write(create('b', { keep: true }, '1234')), 'streamFull');
  assert.is(world.write(create('b', { keep: true }, '123')), 'done');
  assert.is(world.write(append('b', {}, '4')), 'streamFull');
  assert.is(world.write(append('b', { close: true })), 'done');
});

Decide('the producer that has been silent longest is forgotten, in its stream or among all', () => {
  const world = aWorld({ producersInStream: 2, producers: 3 });
  world.write(create('b'));
  const write = (name: string, id: string, sequence = 0): string => {
    world.write(append(name, by(0, sequence, id), '1'));
    world.own(...producersToForget(world.table, world.row(name).id, world.limits));
    return rowsOf(world.table)
      .flatMap((row) => [...world.table.producersOf(row.id).keys()])
      .join('');
  };
  assert.equal(
    [write('a', 'p'), write('a', 'q'), write('a', 'p', 1), write('a', 'r'), write('b', 's'), write('b', 't')],
    ['p', 'pq', 'pq', 'pr', 'prs', 'rst'],
  );
});

Decide('a name is a path of at most 255 bytes', () => {
  for (const name of ['a', 'chat/tea room', 'é'.repeat(127), '😀', 'a/__ds', '...']) assert.is(nameError(name), null);
  const invalid = ['', '/a', 'a/', 'a//b', 'a/./b', '..', 'a*', 'a\n', '\u0085', '\ud800', '__ds', '__ds/a'];
  for (const name of [...invalid, 'é'.repeat(128)]) assert.type(nameError(name), 'string', JSON.stringify(name));
});

Decide.run();
