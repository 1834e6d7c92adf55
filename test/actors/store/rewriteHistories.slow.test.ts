/** Random histories in which rewrites meet truncations, trims, replaced logs, readers, the scrubber and crashes (R139, R140). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { byDepth } from '../../support/seeds.ts';
import { RewriteWorld } from './rewriteWorld.ts';

const Histories = suite('histories with rewrites');

function change(world: RewriteWorld): void {
  const { random, log } = world;
  const draw = random.next();
  if (draw < 0.15) world.trim(1 + random.int(log.recordedCommit));
  else if (draw < 0.2) world.beginAnew();
  else if (draw < 0.4) world.writeDoomed(1 + random.int(60), random.chance(0.15));
  if (draw >= 0.2) for (let i = random.int(12); i >= 0; i--) world.write();
}

function beginSomeRewrite(world: RewriteWorld) {
  const { files, random } = world;
  const firsts = files.filter(({ mayBegin }) => mayBegin);
  const first = firsts.length > 0 && random.pick(firsts).segment;
  const lasts = files.filter(({ segment, mayEnd }) => first && segment >= first && mayEnd);
  return first && lasts.length > 0 ? world.beginRewrite(world.runOf(first, random.pick(lasts).segment)) : null;
}

/** Returns how many files were exchanged. */
function play(seed: number): number {
  const world = new RewriteWorld(seed);
  const { random, clock } = world;
  let exchanged = 0;
  world.write();
  for (let life = 0; life < 6; life++) {
    const scrubber = world.startScrubber();
    clock.advance(random.between(950, 1000));
    const stopReaders = world.startReaders();
    for (let round = random.int(4); round >= 0; round--) {
      change(world);
      const outcomes = beginSomeRewrite(world);
      clock.advance(random.between(0, 20));
      if (random.chance(0.6)) change(world);
      if (!outcomes || round === 0) continue;
      const outcome = world.outcomeOf(outcomes);
      assert.is.not(outcome, 'failed');
      if (outcome === 'exchanged') exchanged++;
    }
    stopReaders();
    world.platter.crash(random.pick(['kill', 'power'] as const));
    scrubber.stop();
    assert.is(world.start(), 'clean');
    world.check();
  }
  return exchanged;
}

Histories('every start finds the whole log, and every read gets what was written', () => {
  let exchanged = 0;
  for (let seed = 1; seed <= byDepth({ quick: 1, ci: 3, full: 100 }); seed++) {
    try {
      exchanged += play(seed);
    } catch (error) {
      throw new Error(`seed ${seed}: ${(error as Error).stack}`, { cause: error });
    }
  }
  assert.ok(exchanged > 0);
});

Histories.run();
