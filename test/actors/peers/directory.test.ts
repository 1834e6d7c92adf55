/** How nodes share the voters' addresses with each other. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type Addresses, addressAt, Directory } from '../../../actors/peers/directory.ts';
import type { Hello } from '../../../protocol/formats/frames.ts';
import { Configuration, formedWith, type Roster } from '../../../protocol/membership/configuration.ts';
import { aScope, type EventRecorder } from '../../support/actorWorld.ts';

const roster: Roster = new Map([1, 2, 3].map((id) => [id, `disk ${id}`]));
const formed = formedWith(roster);
/** Node 4 has replaced node 1. */
const changed = new Configuration({
  format: 2,
  revision: 9,
  voters: [2, 3, 4].map((id) => ({
    id,
    disk: `disk ${id}`,
    address: id === 4 ? 'four:1' : '',
    isNow: true,
    isBefore: true,
  })),
});

interface DirectoryWorld {
  readonly directory: Directory;
  readonly addresses: Addresses;
  readonly ear: EventRecorder;
  readonly greets: (peer: number, address?: string, disk?: string) => void;
  readonly leaves: (peer: number) => void;
  readonly hears: (revision: number, ...places: readonly (readonly [number, string])[]) => void;
}
/** The directory of node 2. */
function aDirectory(configuration = formed): DirectoryWorld {
  const { scope, ear } = aScope();
  const addresses: Addresses = new Map();
  const directory = new Directory({ self: 2, addresses, roster, configuration }, scope);
  return {
    directory,
    addresses,
    ear,
    greets: (peer, address = `host${peer}:1`, incarnation = `disk ${peer}`) => {
      const hello = { incarnation, about: { release: '1', address, format: 3 } } as Hello;
      directory.receive({ type: 'peer.connected', peer, key: 1, hello });
    },
    leaves: (peer) => directory.receive({ type: 'peer.disconnected', peer, byThisSide: false }),
    hears: (revision, ...places) => {
      const voters = places.map(([id, address]) => ({ id, address }));
      directory.receive({
        type: 'voters.received',
        peer: 3,
        connection: 1,
        frame: { kind: 'voters', revision, voters },
      });
    },
  };
}
const toldTo = ({ ear }: DirectoryWorld, peer: number): readonly string[] =>
  ear.framesOf('voters', peer).map(({ voters }) => voters.map(({ id, address }) => `${id}@${address}`).join(' '));

const Discovery = suite('directory');

Discovery('sends a new node the voter addresses that it knows, and again when another voter connects', () => {
  const world = aDirectory();
  world.greets(3);
  world.greets(7);
  assert.equal(toldTo(world, 7), ['3@host3:1']);
  world.greets(1);
  assert.equal(toldTo(world, 7), ['3@host3:1', '1@host1:1 3@host3:1']);
  world.leaves(1);
  world.greets(1);
  assert.is(toldTo(world, 7).length, 2, 'no news');
  world.leaves(7);
  world.greets(7);
  assert.is(toldTo(world, 7).length, 3, 'it may have forgotten');
});

Discovery('sends nothing to the founders as long as they are the only voters', () => {
  const world = aDirectory();
  for (const id of [1, 3]) world.greets(id);
  assert.equal(world.ear.framesOf('voters'), []);
  world.greets(1, 'host1:1', 'another disk');
  assert.equal(toldTo(world, 1), ['1@host1:1 3@host3:1'], 'that one has not formed it');
  world.directory.receive({ type: 'configuration.changed', configuration: changed });
  assert.equal(toldTo(world, 3), ['3@host3:1 4@four:1']);
});

Discovery('has the node connect to peers that it hears about, but does not pass their addresses on', () => {
  const world = aDirectory();
  world.greets(7);
  world.ear.forget();
  world.hears(0, [3, 'three:1'], [2, 'me:1']);
  assert.equal(world.ear.history, ['node:peers.found']);
  assert.equal(world.ear.named('node', 'peers.found')[0]?.peers, [3, 2]);
  assert.is(addressAt(world.addresses, 3, 0), 'three:1');
});

Discovery('takes only the missing addresses of its own voters from a peer with an older configuration', () => {
  const world = aDirectory(changed);
  world.hears(8, [1, 'one:1'], [3, 'old:3'], [4, 'old:4']);
  assert.equal(world.ear.history, []);
  assert.equal(
    [1, 3, 4].map((id) => addressAt(world.addresses, id, 0)),
    ['', 'old:3', 'four:1'],
  );
  world.hears(9, [3, 'three:1']);
  assert.is(addressAt(world.addresses, 3, 0), 'three:1');
});

Discovery('keeps a known address when a peer or the log has none, and tries several addresses in turn', () => {
  const world = aDirectory(changed);
  world.greets(4, '');
  assert.is(addressAt(world.addresses, 4, 0), 'four:1');
  world.greets(4, 'moved:1');
  world.hears(9, [4, 'by hearsay:1']);
  assert.is(addressAt(world.addresses, 4, 0), 'moved:1', 'it is connected');
  world.leaves(4);
  world.hears(9, [4, 'by hearsay:1']);
  const tried = [0, 1, 2, 3, 4, 5, 6].map((tries) => addressAt(world.addresses, 4, tries));
  const [newest, moved, first] = ['by hearsay:1', 'moved:1', 'four:1'];
  assert.equal(tried, [newest, newest, moved, moved, first, first, newest]);
  for (const host of ['a', 'b', 'c', 'd']) world.hears(9, [4, `${host}:1`]);
  assert.equal(world.addresses.get(4), ['d:1', 'c:1', 'b:1']);
});

Discovery('resends the addresses when the revision increases, because the peer may have ignored them before', () => {
  const world = aDirectory(changed);
  world.greets(7);
  const later = new Configuration({ ...changed, revision: 12 });
  for (const configuration of [later, new Configuration({ ...later, time: 99 })])
    world.directory.receive({ type: 'configuration.changed', configuration });
  assert.equal(toldTo(world, 7), ['4@four:1', '4@four:1']);
});

Discovery.run();
