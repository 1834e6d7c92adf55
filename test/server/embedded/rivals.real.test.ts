/**
 * Real programs want one folder while they start, pause, resume and are killed at random, and while the lock's files are deleted (R106).
 * SEED repeats the choices, and ROUNDS sets their number.
 */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { lastRelease } from '../../../tools/harness/releases.ts';
import { allowed, lacking } from '../../support/needs.ts';
import { SeededRandom } from '../../support/seededRandom.ts';
import { byDepth, isSoak } from '../../support/seeds.ts';
import { pause, untilTrue } from '../../support/waiting.ts';
import { type Kind, type Rival, type Rivals, reasonAgainstOverlays, withRivals } from './rivals.ts';

const Contest = suite('programs that compete for a folder');
const seed = Number(process.env.SEED ?? (isSoak ? Date.now() % 1_000_000 : 1));
const rounds = Number(process.env.ROUNDS ?? byDepth({ quick: 1, ci: 1, full: 40 }));
const population = 3;

interface Field {
  readonly name: string;
  readonly kinds: readonly Kind[];
  /** The program that begins the log. By default, they compete for that too. */
  readonly creator?: Kind;
  readonly reasonAgainst?: () => string | undefined;
}

const container = { view: 'overlay' } as const;
const fields: readonly Field[] = [
  { name: 'containers and their host', kinds: [container, {}], reasonAgainst: reasonAgainstOverlays },
  { name: 'containers and macOS', kinds: [container, { platform: 'darwin' }], reasonAgainst: reasonAgainstOverlays },
  { name: 'containers and Windows', kinds: [container, { platform: 'win32' }], reasonAgainst: reasonAgainstOverlays },
  { name: 'a mount with a cache', kinds: [{ view: 'fuse' }, {}], reasonAgainst: () => lacking('bindfs') },
  { name: 'one mount', kinds: [{}] },
  // This release would begin the log in a format that the last one cannot open.
  { name: 'two releases', kinds: [{ release: lastRelease }, {}], creator: { release: lastRelease } },
];

/** A program may be refused, or lose the folder. Any other end is a fault. */
const expectedEnds =
  /^failed (?:FOLDER_IN_USE: |CLOSED: |NODE_FAILED: .*(?:has taken over the folder|has been deleted or replaced while it was open))/;

async function compete({ kinds, creator }: Field, rivals: Rivals): Promise<void> {
  const dice = new SeededRandom(seed);
  const pick = <T>(choices: readonly T[]): T => choices[Math.floor(dice.next() * choices.length)] as T;
  const paused = new Set<Rival>();
  const living = (): Rival[] => rivals.all.filter(({ child }) => child.exitCode === null && child.signalCode === null);
  const running = (): Rival[] => living().filter((rival) => !paused.has(rival));
  const progressOf = (rival: Rival): number => rival.text().split('\nack ').length;
  const refill = (): void => {
    // Large messages make the log create new segments all the time.
    const env = { LOOP: '1', BYTES: '20000', SHARED: pick(['0', '1']) };
    while (running().length < population) rivals.start({ ...pick(kinds), env });
  };
  const resumeAll = (): void => {
    for (const rival of paused) rival.child.kill('SIGCONT');
    paused.clear();
  };
  /** Resolves with a program that has had writes acknowledged meanwhile. */
  const nextWriter = async (): Promise<Rival> => {
    const before = new Map(rivals.all.map((rival) => [rival, progressOf(rival)]));
    const writer = (): Rival | undefined => living().find((rival) => progressOf(rival) > (before.get(rival) ?? 0) + 20);
    let found: Rival | undefined;
    const look = (): boolean => {
      refill();
      found = writer();
      return found !== undefined;
    };
    await untilTrue('a program to write', look, 120_000);
    return found as Rival;
  };
  const pauseFor = async (rival: Rival, ms: number, meanwhile?: () => void): Promise<void> => {
    rival.child.kill('SIGSTOP');
    meanwhile?.();
    paused.add(rival);
    refill();
    await pause(ms);
  };
  const deleteLock = (): void => {
    rivals.deleteLock(pick([() => true, () => dice.next() < 0.5]));
  };
  const faults: readonly ((victim: Rival) => unknown)[] = [
    // This pause outlasts a takeover, and the others may end in the middle of one.
    (victim) => pauseFor(victim, 8_000, deleteLock),
    (victim) => pauseFor(victim, 3_000 + dice.next() * 3_000, deleteLock),
    (victim) => pauseFor(victim, dice.next() * 6_000),
    (victim) => pauseFor(victim, dice.next() * 6_000).then(() => victim.end('SIGKILL')),
    (victim) => victim.end('SIGKILL'),
    (victim) => victim.end('SIGTERM'),
    deleteLock,
  ];

  if (creator) {
    const first = rivals.start(creator);
    assert.match(await first.append(), /^ack /);
    await first.end('SIGKILL');
  }
  for (let round = 0; round < rounds; round++) {
    refill();
    // Some faults strike a program that is just starting or taking over.
    const victim = round === 0 || dice.next() < 0.75 ? await nextWriter() : pick(running());
    await pause(dice.next() * 300);
    await (round === 0 ? faults[0] : pick(faults))?.(victim);
    resumeAll();
  }
  await nextWriter();

  const writes = await rivals.checkLog();
  const failed = rivals.all
    .filter(({ child }) => child.exitCode)
    .map((rival) => rival.text().replace(/^ack .*\n/gm, ''));
  assert.equal(
    failed.filter((text) => !expectedEnds.test(/^failed .*/m.exec(text)?.[0] ?? '')),
    [],
  );
  const ousted = failed.filter((text) => text.includes('NODE_FAILED')).length;
  process.stdout.write(`${rivals.all.length} programs, ${ousted} lost the folder, ${writes} writes\n`);
}

if (process.platform === 'linux')
  for (const field of isSoak ? fields : fields.slice(0, 1))
    (allowed(field.reasonAgainst?.()) ? Contest : Contest.skip)(`${field.name}: no write is lost (SEED=${seed})`, () =>
      withRivals(async (rivals) => {
        if (field.kinds.some(({ view }) => view === 'fuse')) await rivals.mountFuse();
        await compete(field, rivals);
      }),
    );

Contest.run();
