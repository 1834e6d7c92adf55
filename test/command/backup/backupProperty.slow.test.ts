/**
 * Whenever `backup` succeeds, restoring its file gives the same messages and ids, and no id is given twice.
 *
 * Each seed is a random history of appends, trims, retention, rescues and replaced logs, with backups that are overtaken, cut
 * off and interrupted. `SEED=7 npm test -- backupProperty` replays one.
 */
import { existsSync, statSync, truncateSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { SeededRandom } from '../../support/seededRandom.ts';
import { seeds } from '../../support/seeds.ts';
import { type BackupWorld, inBackupWorld } from './backupWorld.ts';

const stepCount = 30;
const sizeOf = (path: string): number => (existsSync(path) ? statSync(path).size : 0);

async function runHistory(world: BackupWorld, random: SeededRandom): Promise<void> {
  const lost = new Set<number>();
  /** The last id of the last successful backup, while nothing has happened that could justify a failure of the next one. */
  let savedUpTo: number | undefined;
  const newestId = (): number => [...world.given.keys()].at(-1) ?? 0;

  const append = (): Promise<void> => world.append(1 + random.int(5));
  const trim = async (): Promise<void> => {
    const ids = (await world.node.messages()).map(([id]) => id);
    // The hardest case is a trim that removes exactly what the backup has.
    const wanted = ids.find((id) => id === (savedUpTo ?? 0) + 1 && random.chance(0.6));
    if (ids.length > 0) await world.node.change({ first_id: wanted ?? random.pick(ids) });
  };
  const expire = (): Promise<void> => world.node.expireAll();
  const rescue = (): Promise<void> =>
    world.rescue(async () => {
      const before = newestId();
      if (random.chance(0.7)) await append();
      if (random.chance(0.3)) await backup();
      for (const id of world.given.keys()) if (id > before) lost.add(id);
    });
  const replace = async (): Promise<void> => {
    const count = world.given.size;
    await world.replace();
    await world.append(count + 1);
    lost.clear();
    if (random.chance(0.7)) await trim();
    savedUpTo = undefined;
  };

  async function backup(): Promise<void> {
    const [before, givenUpTo, size] = [await world.node.messages(), newestId(), sizeOf(world.path)];
    const [isStale, isDisturbed] = [random.chance(0.15), random.chance(0.5)];
    let isInterrupted = false;
    const disturbance = {
      linesBeforeBreak: () => 1 + random.int(6),
      beforeRequest: async (interrupt: () => void) => {
        if (random.chance(0.3)) await random.pick([append, append, trim, trim, trim, expire])();
        if (!random.chance(0.05)) return;
        isInterrupted = true;
        interrupt();
      },
    };
    const failure = await world.backup({ isStale, ...(isDisturbed && disturbance) });
    if (failure === undefined) return check(before, isStale ? await appendUnseen() : givenUpTo);

    const lastSaved = savedUpTo;
    const isIntact = (id: number): boolean => id >= world.node.firstId() && !lost.has(id);
    if (!isInterrupted && lastSaved !== undefined && !lost.has(lastSaved)) {
      const canContinue = isIntact(lastSaved) || world.node.firstId() === lastSaved + 1;
      assert.not.ok(canContinue, `the backup failed although nothing was wrong: ${failure}`);
    }
    savedUpTo = undefined;
    if (!existsSync(world.path)) return;
    await world.restored(); // A failure must leave a file that can be restored.
    if (!isInterrupted) world.path = world.newPath();
    // A killed process can leave any part of what it was writing.
    else if (sizeOf(world.path) > size) truncateSync(world.path, size + random.int(sizeOf(world.path) - size));
    if (isInterrupted && (await world.backup()) !== undefined) world.path = world.newPath();
  }

  /** A stale backup must also allow for messages that only the other nodes have. */
  async function appendUnseen(): Promise<number> {
    await append();
    return newestId();
  }

  async function check(before: readonly [number, string][], givenUpTo: number): Promise<void> {
    const { messages, nextId } = await world.restored();
    const [firstId = Number.POSITIVE_INFINITY] = messages[0] ?? [];
    const [lastId = 0] = messages.at(-1) ?? [];
    const expected = [...world.given].filter(([id]) => id >= firstId && id <= lastId && !lost.has(id));
    assert.equal(messages, expected, 'the file has the messages of this log, and leaves none out');
    for (const [id] of before)
      assert.ok(id < world.node.firstId() || (id >= firstId && id <= lastId), `message ${id} is not in the backup`);
    assert.ok(nextId > givenUpTo, `the restored cluster gives id ${nextId} a second time`);
    savedUpTo = lastId || undefined;
  }

  const steps = [append, trim, backup].flatMap((step) => Array<typeof step>(step === trim ? 3 : 6).fill(step));
  for (let i = 0; i < stepCount; i++) await random.pick([...steps, expire, rescue, replace])();
}

const Property = suite('a successful backup restores the same messages and ids, and no id is given twice');
for (const seed of process.env.SEED?.split(',') ?? seeds(12)) {
  Property(
    `seed ${seed}`,
    inBackupWorld((world) => runHistory(world, new SeededRandom(seed))),
  );
}
Property.run();
