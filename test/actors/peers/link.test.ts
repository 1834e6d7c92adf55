/** The lifecycle of a peer connection and its frames (PROTOCOL §3, R19, R24, R25). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type LinkInput, link } from '../../../actors/peers/link.ts';
import { maxBufferedBytes, Wire } from '../../../actors/peers/wire.ts';
import type { Connection, ConnectionHandlers } from '../../../actors/ports.ts';
import type { WireEvent } from '../../../actors/runtime/events.ts';
import { decodeFrame, encodeFrame } from '../../../protocol/formats/frameCodec.ts';
import type { Frame, Greeted, Hello } from '../../../protocol/formats/frames.ts';
import { formatOfResting } from '../../../protocol/formats/logFormats.ts';
import { VirtualClock } from '../../../testing/virtualClock.ts';
import { aLog, aMachine, aScope, type MachineWorld } from '../../support/actorWorld.ts';
import { aPing } from '../../support/pipelineWorld.ts';

const handshakeTimeoutMs = 2000;
const hello: Hello = {
  kind: 'hello',
  version: 1,
  clusterId: null,
  from: 1,
  incarnation: '0123456789abcdef',
  boot: 1,
  connection: 1,
  membership: [1, 2],
  priority: 0,
  maxFrameBytes: 1024,
  memoryLost: false,
  about: { release: '', address: '', format: 10 },
};
const greeted: Greeted = { kind: 'greeted', epoch: 0, appended: 0, last: 0 };

const aConnection = (peer: number, process?: string): Connection => ({
  peer,
  dialled: process === undefined,
  caller: process === undefined ? null : { process, place: `at ${process}` },
  send: () => undefined,
  bufferedBytes: 0,
  receivedBytes: 0,
  close: () => undefined,
});

interface LinkWorld extends MachineWorld<typeof link> {
  readonly dials: {
    readonly peer: number;
    readonly handlers: ConnectionHandlers & { opened(connection: Connection): void };
  }[];
  readonly state: () => string;
}
function aLink(input: Partial<LinkInput> = {}): LinkWorld {
  const dials: LinkWorld['dials'] = [];
  let key = 0;
  const peer = input.peer ?? 1;
  const world = aMachine(link, `link:${peer}`, {
    self: 2,
    peer,
    callsFirst: false,
    addressOf: () => '',
    links: { listen: () => undefined, dial: (to, handlers) => void dials.push({ peer: to, handlers }) },
    random: { next: () => 0.5 },
    log: aLog(),
    nextKey: () => ++key,
    handshakeTimeoutMs,
    ...input,
  });
  const state = (): string => {
    const { value } = world.snapshot();
    return typeof value === 'string' ? value : String((value as { connected: string }).connected);
  };
  return { ...world, dials, state };
}
/** A link that is fully up, on connection 1. */
function anOpenLink(): LinkWorld {
  const world = aLink();
  world.dials[0]?.handlers.opened(aConnection(1));
  world.send({ type: 'hello.accepted', key: 1, hello } as never);
  world.send({ type: 'peer.answered', key: 1, greeted } as never);
  assert.is(world.state(), 'up');
  world.ear.forget();
  return world;
}
const gone = ['formation', 'pipeline', 'election', 'directory', 'ingress', 'sessions'].map(
  (name) => `${name}:peer.disconnected`,
);

const Links = suite('links');

Links('the higher id dials, the lower waits to be dialled', () => {
  assert.equal(
    aLink({ self: 2, peer: 1 }).dials.map(({ peer }) => peer),
    [1],
  );
  const lower = aLink({ self: 1, peer: 2 });
  assert.equal(lower.dials, []);
  assert.is(lower.state(), 'down');
  lower.send({ type: 'dial.accepted', key: 9, connection: aConnection(2) } as never);
  assert.is(lower.state(), 'greeting');
});

Links('the lower id dials too if it is not dialled, because the peer may not know of it', () => {
  const lower = aLink({ self: 1, peer: 2, addressOf: () => 'there:1' });
  lower.clock.runUntil(5000);
  assert.is(lower.dials.length, 1);
  lower.dials[0]?.handlers.opened(aConnection(2));
  lower.send({ type: 'hello.accepted', key: 1, hello } as never);
  lower.dials[0]?.handlers.closed({ byThisSide: false, reason: 'reset' });
  lower.clock.runUntil(5100);
  assert.is(lower.dials.length, 2, 'it had to call the last time, too');
  lower.send({ type: 'dial.accepted', key: 9, connection: aConnection(2, 'a process') } as never);
  lower.send({ type: 'connection.closed', key: 9, reason: { byThisSide: false, reason: 'reset' } } as never);
  lower.clock.runUntil(7000);
  assert.is(lower.dials.length, 2, 'the other one has called, and may again');
  lower.clock.runUntil(12_000);
  assert.is(lower.dials.length, 3, 'it was started again, say');
});

Links('the lower id dials immediately if it learned of the peer from another node', () => {
  assert.is(aLink({ self: 1, peer: 2, callsFirst: true }).dials.length, 1);
});

Links('if both sides dial, the connection from the higher id wins', () => {
  const declined: string[] = [];
  const call = { ...aConnection(1), close: (reason: string) => void declined.push(reason) };
  for (const world of [aLink(), anOpenLink()]) {
    const state = world.state();
    world.send({ type: 'dial.accepted', key: 8, connection: call } as never);
    assert.is(world.state(), state);
  }
  assert.equal(declined, [
    'the node with the higher id opens the connection',
    'the node with the higher id opens the connection',
  ]);
  const waiting = aLink();
  waiting.dials[0]?.handlers.closed({ byThisSide: true, reason: 'no address' });
  waiting.send({ type: 'dial.accepted', key: 8, connection: call } as never);
  assert.is(waiting.state(), 'greeting');
});

Links('every connection starts with a handshake, and the link is up when both sides have completed it (R24)', () => {
  const world = aLink();
  world.dials[0]?.handlers.opened(aConnection(1));
  assert.equal(world.ear.history, ['wire:1:wire.attach', 'formation:hello.wanted']);
  world.ear.forget();
  world.send({ type: 'peer.answered', key: 1, greeted } as never);
  assert.is(world.state(), 'greeting', 'its HELLO is not accepted yet');
  world.send({ type: 'hello.accepted', key: 1, hello } as never);
  assert.equal(world.ear.history, [
    'wire:1:wire.accept',
    'pipeline:peer.connected',
    'election:peer.connected',
    'directory:peer.connected',
  ]);
  world.send({ type: 'peer.answered', key: 1, greeted } as never);
  assert.is(world.state(), 'up');
  assert.equal(world.ear.history.slice(4), ['ingress:peer.greeted']);
});

Links('events from a connection other than the current one are ignored', () => {
  const world = aLink();
  world.dials[0]?.handlers.opened(aConnection(1));
  world.send({ type: 'hello.accepted', key: 7, hello } as never);
  world.send({ type: 'hello.refused', key: 7, reason: 'no' } as never);
  world.send({ type: 'connection.closed', key: 7, reason: { byThisSide: false, reason: 'old' } } as never);
  assert.is(world.state(), 'greeting');
  assert.equal(world.ear.history.slice(2), []);
});

Links('a closed connection is announced to all actors, with the side that closed it (R19)', () => {
  for (const byThisSide of [true, false]) {
    const world = anOpenLink();
    world.dials[0]?.handlers.closed({ byThisSide, reason: 'reset' });
    assert.equal(world.ear.history, ['wire:1:wire.detach', ...gone]);
    assert.equal(
      world.ear.named('election', 'peer.disconnected').map((event) => event.byThisSide),
      [byThisSide],
    );
    assert.is(world.state(), 'waiting');
  }
});

Links('a refused dial counts as a closed connection (R19)', () => {
  const world = aLink();
  world.dials[0]?.handlers.closed({ byThisSide: false, reason: 'refused' });
  assert.equal(world.ear.history, gone);
});

Links('redialling backs off exponentially, up to one second', () => {
  const world = aLink();
  const waits: number[] = [];
  for (let i = 0; i < 9; i++) {
    const begun = world.clock.now();
    world.dials.at(-1)?.handlers.closed({ byThisSide: false, reason: 'refused' });
    const count = world.dials.length;
    while (world.dials.length === count) world.clock.runNext();
    waits.push(world.clock.now() - begun);
  }
  assert.equal(waits, [40, 80, 160, 320, 640, 1000, 1000, 1000, 1000]);
});

Links('a newer connection replaces the older one, whose end is announced first', () => {
  const world = called('old');
  assert.is(world.state(), 'greeting');
  assert.equal(world.ear.history, ['wire:2:wire.detach', ...gone, 'wire:2:wire.attach', 'formation:hello.wanted']);
  assert.equal(
    world.ear.named('election', 'peer.disconnected').map(({ byThisSide }) => byThisSide),
    [true],
  );
  world.send({ type: 'connection.closed', key: 7, reason: { byThisSide: true, reason: 'replaced' } } as never);
  assert.is(world.state(), 'greeting', 'the end of the older one is no news');
});

/** A link that is up with a peer in process `old`. Process `next` then dials in as the same peer, on connection 8. */
function called(next: string): LinkWorld & { readonly told: string[] } {
  const told: string[] = [];
  const world = aLink({ self: 1, peer: 2 });
  world.send({ type: 'dial.accepted', key: 7, connection: aConnection(2, 'old') } as never);
  world.send({ type: 'hello.accepted', key: 7, hello } as never);
  world.send({ type: 'peer.answered', key: 7, greeted } as never);
  world.ear.forget();
  const connection = {
    ...aConnection(2, next),
    send: (bytes: Buffer) => void told.push(JSON.stringify(decodeFrame(bytes))),
    close: (reason: string) => void told.push(reason),
  };
  world.send({ type: 'dial.accepted', key: 8, connection } as never);
  return { ...world, told };
}
Links('a process that redials is accepted immediately, even if its old connection seems alive', () => {
  const world = called('old');
  assert.is(world.state(), 'greeting');
  assert.equal(world.told, []);
});

Links('a second process with the same identity waits, and is refused once the first proves to be alive', () => {
  const world = called('new');
  assert.equal([world.state(), world.ear.history], ['up', ['wire:2:rival.came']]);
  world.ear.forget();
  world.send({ type: 'peer.lives', rival: 8 } as never);
  const double = { node: 2, first: 'at old', second: 'at new' };
  assert.equal(world.ear.told, [{ to: 'doubles', event: { type: 'double.found', duplicate: double } }]);
  assert.match(world.told[0] ?? '', JSON.stringify({ kind: 'doubled', ...double, toSecond: true }));
  assert.equal(world.told.slice(1), ['another process runs as this node']);
  assert.is(world.state(), 'up');
  // It is now a known duplicate, whether or not the first process is still alive.
  world.send({ type: 'connection.closed', key: 7, reason: { byThisSide: false, reason: 'reset' } } as never);
  world.ear.forget();
  world.send({ type: 'dial.accepted', key: 9, connection: aConnection(2, 'new') } as never);
  assert.equal([world.state(), world.ear.history], ['waiting', ['doubles:double.found']]);
});

Links('a second process is reported as a duplicate even if it disconnects before the first one answers', () => {
  const world = called('new');
  world.send({ type: 'connection.closed', key: 8, reason: { byThisSide: false, reason: 'told elsewhere' } } as never);
  world.ear.forget();
  world.send({ type: 'peer.lives', rival: 8 } as never);
  assert.equal([world.state(), world.ear.history], ['up', ['doubles:double.found']]);
});

Links('a second process is accepted as soon as the first disconnects or falls silent', () => {
  const ends = [
    { type: 'connection.closed', key: 7, reason: { byThisSide: false, reason: 'reset' } },
    { type: 'peer.fell-silent' },
  ];
  for (const end of ends) {
    const world = called('new');
    world.ear.forget();
    world.send(end as never);
    assert.equal([world.state(), world.snapshot().context.key], ['greeting', 8], end.type);
    assert.equal(world.ear.history, ['wire:2:wire.detach', ...gone, 'wire:2:wire.attach', 'formation:hello.wanted']);
  }
  const world = called('new');
  world.send({ type: 'connection.closed', key: 8, reason: { byThisSide: false, reason: 'tired' } } as never);
  world.send({ type: 'peer.fell-silent' } as never);
  assert.is(world.state(), 'waiting', 'who has hung up is not taken');
});

Links('a handshake that takes too long is abandoned', () => {
  const world = aLink();
  world.dials[0]?.handlers.opened(aConnection(1));
  world.clock.advance(handshakeTimeoutMs - 1);
  assert.is(world.state(), 'greeting');
  world.clock.advance(1);
  assert.is(world.state(), 'waiting');
});

Links('a peer that is refused, misbehaves, falls silent or must reconnect is dropped, and that is announced', () => {
  const events = [
    { type: 'hello.refused', key: 1, reason: 'another cluster' },
    { type: 'peer.misbehaved', reason: 'a malformed frame' },
    { type: 'peer.fell-silent' },
    { type: 'link.renew', reason: 'formed' },
  ];
  for (const event of events) {
    const world = anOpenLink();
    world.send(event as never);
    assert.is(world.state(), 'waiting', event.type);
    assert.equal(world.ear.history, ['wire:1:wire.detach', ...gone], event.type);
    const [detach] = world.ear.told as unknown as readonly {
      readonly event: Extract<WireEvent, { type: 'wire.detach' }>;
    }[];
    assert.type(detach?.event.close, 'string', 'the wire closes it, behind what was sent');
    assert.equal(
      world.ear.named('election', 'peer.disconnected').map(({ byThisSide }) => byThisSide),
      [true],
    );
  }
});

Links('a disconnection is announced only once', () => {
  const world = anOpenLink();
  world.send({ type: 'peer.fell-silent' } as never);
  world.ear.forget();
  world.dials[0]?.handlers.closed({ byThisSide: true, reason: 'closed' });
  assert.equal(world.ear.history, []);
});

Links.run();

const Wires = suite('wires');

interface WireWorld {
  readonly clock: VirtualClock;
  readonly wire: Wire;
  readonly out: Buffer[];
  readonly closed: string[];
  readonly connection: { bufferedBytes: number; receivedBytes: number };
  readonly story: () => string[];
  readonly received: () => readonly Frame[];
  /** The `roundTripSentAt` of the last frame that was passed on. */
  readonly roundTripSentAt: () => number | undefined;
  readonly dropped: () => number;
  readonly arrive: (bytes: Buffer, key?: number) => void;
}
/** A wire that has completed the handshake on both sides, unless `greeted` is false. */
function aWire(greeted = true, more: Partial<Connection> = {}): WireWorld {
  const clock = new VirtualClock(1000);
  const { scope, ear } = aScope();
  const log = aLog();
  const wire = new Wire({ peer: 2, clock, log, silentMs: 5000 }, scope);
  const out: Buffer[] = [];
  const closed: string[] = [];
  const connection = {
    peer: 2,
    dialled: false,
    caller: null,
    version: 6,
    bufferedBytes: 0,
    receivedBytes: 0,
    send: (frame: Buffer) => void out.push(frame),
    close: (reason: string) => void closed.push(reason),
    ...more,
  };
  wire.receive({ type: 'wire.attach', key: 1, connection });
  if (greeted) {
    wire.receive({ type: 'frame.out', frame: hello, lamport: 0 });
    wire.receive({ type: 'wire.accept', key: 1 });
    out.length = 0;
    ear.forget();
  }
  return {
    clock,
    wire,
    out,
    closed,
    connection,
    story: () => ear.history.filter((line) => !line.startsWith('metrics')),
    received: () => ear.named('clock', 'frame.received').map(({ frame }) => frame),
    roundTripSentAt: () => ear.named('clock', 'frame.received').at(-1)?.roundTripSentAt,
    dropped: () => ear.history.filter((line) => line === 'metrics:frame.dropped').length,
    arrive: (bytes, key = 1) => wire.receive({ type: 'bytes.arrived', key, bytes }),
  };
}
const probe = encodeFrame({ kind: 'probe', nonce: 5 }, 9);

Wires('encode outgoing frames and decode incoming ones, with their Lamport time', () => {
  const world = aWire();
  world.wire.receive({ type: 'frame.out', frame: { kind: 'probe', nonce: 5 }, lamport: 9 });
  assert.ok(world.out[0]?.equals(probe));
  world.arrive(probe);
  assert.equal(world.story(), ['clock:frame.received']);
});

Wires('drop and count frames that arrive on another connection or while detached', () => {
  const world = aWire();
  world.arrive(probe, 7);
  world.wire.receive({ type: 'wire.detach' });
  world.arrive(probe);
  assert.is(world.dropped(), 2);
  assert.equal(world.story(), []);
  world.wire.receive({ type: 'frame.out', frame: { kind: 'probe', nonce: 5 }, lamport: 9 });
  assert.equal(world.out, []);
});

Wires('send nothing before their HELLO, and accept only the handshake until the peer’s HELLO is accepted', () => {
  const world = aWire(false);
  world.wire.receive({ type: 'frame.out', frame: { kind: 'probe', nonce: 5 }, lamport: 9 });
  assert.equal(world.out, []);
  world.arrive(probe);
  assert.is(world.dropped(), 1);
  assert.equal(world.story(), []);
  world.arrive(encodeFrame(hello, 0));
  assert.equal(world.story(), ['clock:frame.received']);
  world.wire.receive({ type: 'frame.out', frame: hello, lamport: 0 });
  world.wire.receive({ type: 'frame.out', frame: { kind: 'probe', nonce: 5 }, lamport: 9 });
  assert.is(world.out.length, 2);
  world.wire.receive({ type: 'wire.accept', key: 1 });
  world.arrive(probe);
  assert.is(world.story().length, 2);
});

Wires('fill in the host of a peer that does not know its own, from the dialled or the remote address', () => {
  const greets = (address: string, more: Partial<Connection>): string | undefined => {
    const world = aWire(false, more);
    world.arrive(encodeFrame({ ...hello, about: { release: '', address, format: 3 } }, 0));
    const [frame] = world.received();
    return frame?.kind === 'hello' ? frame.about.address : undefined;
  };
  const caller = { process: 'p', place: 'there', host: '10.0.0.9' };
  assert.is(greets(':9000', { caller }), '10.0.0.9:9000');
  assert.is(greets(':9000', { address: 'name:9001' }), 'name:9001');
  assert.is(greets(':9000', {}), '');
  assert.is(greets('own:9000', { address: 'name:9001' }), 'own:9000');
});

Wires('close the connection after the frames already sent, if they are given a reason', () => {
  const world = aWire();
  world.wire.receive({ type: 'frame.out', frame: { kind: 'probe', nonce: 5 }, lamport: 9 });
  world.wire.receive({ type: 'wire.detach', close: 'refused' });
  assert.is(world.out.length, 1);
  assert.equal(world.closed, ['refused']);
  const other = aWire();
  other.wire.receive({ type: 'wire.detach' });
  assert.equal(other.closed, []);
});

Wires('drop a peer that sends malformed data', () => {
  const world = aWire();
  world.arrive(Buffer.from('GET / HTTP/1.1'));
  assert.equal(world.story(), ['link:2:peer.misbehaved']);
});

Wires('drop a peer that does not read what it is sent', () => {
  const world = aWire();
  world.connection.bufferedBytes = maxBufferedBytes + 1;
  world.wire.receive({ type: 'frame.out', frame: { kind: 'probe', nonce: 5 }, lamport: 9 });
  assert.equal(world.story(), ['link:2:peer.misbehaved']);
  assert.equal(world.out, []);
});

Wires('tell only a peer that can rest that this node is idle, because any other would refuse the ping (R104)', () => {
  const idleFor = (format: number): unknown => {
    const world = aWire();
    world.arrive(encodeFrame({ ...hello, about: { ...hello.about, format } }, 0));
    world.wire.receive({ type: 'frame.out', frame: { ...aPing(), idle: 'resting' }, lamport: 0 });
    const read = decodeFrame(world.out.at(-1) as Buffer);
    return read !== 'malformed' && read.frame.kind === 'ping' && read.frame.idle;
  };
  assert.equal([idleFor(formatOfResting - 1), idleFor(formatOfResting)], [undefined, 'resting']);
});

Wires('drop a connection that has been silent for too long', () => {
  const world = aWire();
  const ping = (): void => world.wire.receive({ type: 'frame.out', frame: aPing(), lamport: 0 });
  world.clock.advance(5000);
  ping();
  assert.equal(world.story(), []);
  world.clock.advance(1);
  ping();
  assert.equal(world.story(), ['link:2:peer.fell-silent']);
});

Wires('count incoming bytes as a sign of life when no ping came with them, and tell the peer so', () => {
  const world = aWire();
  const saysReceiving = (): boolean => {
    world.wire.receive({ type: 'frame.out', frame: aPing(), lamport: 0 });
    const read = decodeFrame(world.out.at(-1) as Buffer);
    return read !== 'malformed' && read.frame.kind === 'ping' && read.frame.receiving;
  };
  const story = (): string[] => world.story().filter((event) => event === 'election:peer.receiving');
  assert.not.ok(saysReceiving(), 'nothing came');
  // A partial frame trickles in for longer than the silence timeout.
  for (let i = 1; i <= 3; i++) {
    world.clock.advance(3000);
    world.connection.receivedBytes += 100;
    assert.ok(saysReceiving());
    assert.is(story().length, i);
  }
  world.connection.receivedBytes += 100;
  world.arrive(encodeFrame(aPing(), 0));
  assert.not.ok(saysReceiving(), 'its ping says enough');
  assert.not.ok(saysReceiving(), 'nothing came since');
  assert.is(story().length, 3);
});

Wires('treat a peer that reports receiving data as if it had just echoed a ping', () => {
  const world = aWire();
  const arrived: (number | undefined)[] = [];
  world.clock.advance(900);
  for (const receiving of [false, true]) {
    world.arrive(encodeFrame(aPing({ sentAt: 5, echo: 1000, heldMs: 0, receiving }), 0));
    arrived.push(world.roundTripSentAt());
  }
  assert.equal(arrived, [1000, 1900]);
});

Wires('echo pings with their hold time, and subtract it from the round trip', () => {
  const world = aWire();
  const lastPing = () => {
    const read = decodeFrame(world.out.at(-1) as Buffer);
    if (read === 'malformed' || read.frame.kind !== 'ping') throw new Error('no ping');
    return read.frame;
  };
  world.wire.receive({ type: 'frame.out', frame: aPing(), lamport: 0 });
  assert.equal([lastPing().sentAt, lastPing().echo], [1000, -1]);
  world.clock.advance(30);
  world.arrive(encodeFrame(aPing({ sentAt: 77_000, echo: 1000, heldMs: 18 }), 0));
  assert.is(world.wire.roundTrips.srttMs, 12);
  world.clock.advance(20);
  world.wire.receive({ type: 'frame.out', frame: aPing(), lamport: 0 });
  assert.equal([lastPing().sentAt, lastPing().echo, lastPing().heldMs], [1050, 77_000, 20]);
});

Wires('report the round trip of the last ping, and count each ping once however often it is echoed', () => {
  const { wire, clock, arrive } = aWire();
  const told = (): unknown[] => [wire.pingsAnswered, wire.lastRttMs];
  const echo = (sentAt: number, heldMs: number): void => arrive(encodeFrame(aPing({ echo: sentAt, heldMs }), 0));
  arrive(encodeFrame(aPing(), 0));
  assert.equal(told(), [0, null], 'that ping echoes none');
  clock.advance(30);
  echo(1000, 18);
  assert.equal(told(), [1, 12]);
  clock.advance(50);
  echo(1000, 60);
  assert.equal(told(), [1, 12], 'it beats faster than this side');
  echo(1060, 0);
  assert.equal(told(), [2, 20]);
  assert.ok(wire.roundTrips.srttMs < 20, 'which is smoothed all the same');
});

Wires('confirm that the peer is alive by a ping sent after a second process dialled in as that peer', () => {
  const world = aWire();
  const ping = (): void => world.wire.receive({ type: 'frame.out', frame: aPing(), lamport: 0 });
  const answer = (sentAt: number): void => world.arrive(encodeFrame(aPing({ echo: sentAt }), 0));
  const about = (): string[] => world.story().filter((line) => line.startsWith('link'));
  ping();
  world.clock.advance(10);
  world.wire.receive({ type: 'rival.came', key: 2 });
  answer(1000);
  assert.equal(about(), [], 'that may be the last word of one who is gone');
  world.clock.advance(10);
  ping();
  answer(1020);
  assert.equal(about(), ['link:2:peer.lives']);
});

Wires('give up on a peer with many unanswered pings when a second process dials in, and hear that process', () => {
  const world = aWire();
  const ping = (): void => world.wire.receive({ type: 'frame.out', frame: aPing(), lamport: 0 });
  for (let i = 0; i < 21; i++) ping();
  assert.equal(world.story(), [], 'there is nobody else');
  world.wire.receive({ type: 'rival.came', key: 2 });
  assert.equal(world.story(), ['link:2:peer.fell-silent']);
  world.arrive(encodeFrame(hello, 0), 2);
  world.wire.receive({ type: 'wire.attach', key: 2, connection: world.connection as unknown as Connection });
  assert.equal(world.story().slice(1), ['clock:frame.received'], 'its HELLO has waited');
});

Wires('forget the pings of an earlier connection', () => {
  const world = aWire();
  world.arrive(encodeFrame(aPing({ sentAt: 500 }), 0));
  world.wire.receive({ type: 'wire.attach', key: 2, connection: world.connection as unknown as Connection });
  world.wire.receive({ type: 'frame.out', frame: hello, lamport: 0 });
  world.wire.receive({ type: 'frame.out', frame: aPing(), lamport: 0 });
  const read = decodeFrame(world.out.at(-1) as Buffer);
  assert.is(read !== 'malformed' && read.frame.kind === 'ping' && read.frame.echo, -1);
});

Wires.run();
