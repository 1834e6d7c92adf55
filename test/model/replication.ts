/**
 * The replication model has a few voters, their disks, and all messages between them. It checks R1-R9 and the rules for reads,
 * damage and identity. It has no notion of time: any node may campaign at any moment. Its results therefore do not depend on
 * R12-R23, which only decide *when* a node campaigns.
 *
 * The model uses production code, and so finds bugs in it: the arithmetic of epochs, positions and majorities, the ballot
 * (whether to promise, who has won, which log is best), the logical log (the predecessor check, truncation and appending), and
 * the read index rounds.
 */
import { ownerOf } from '../../protocol/epoch.ts';
import type { Model, Take } from './checker.ts';
import { replicationSteps } from './replication/copying.ts';
import { electionSteps } from './replication/elections.ts';
import { faultSteps } from './replication/faults.ts';
import { violationOf } from './replication/invariants.ts';
import { readSteps } from './replication/reads.ts';
import type { ReplicationRules, ReplicationWorld } from './replication/rules.ts';
import { Setting } from './replication/setting.ts';
import {
  candidate,
  decodeWorld,
  emptyWorld,
  encodeWorld,
  following,
  leading,
  readWaits,
  refused,
  roundBegun,
  settledRead,
  showWorld,
  type World,
} from './replication/state.ts';
import type { StateReader, StateWriter } from './stateStore.ts';

export class ReplicationModel implements Model<World> {
  readonly initial: World;
  readonly #setting: Setting;

  constructor(size: Partial<ReplicationWorld> = {}, rules: Partial<ReplicationRules> = {}) {
    this.#setting = new Setting(size, rules);
    this.initial = emptyWorld(this.#setting.size.nodes, this.#setting.size.rounds);
  }

  steps(world: World, take: Take<World>): void {
    const setting = this.#setting;
    const next: Take<World> = (after, words) => {
      this.#forgetUseless(after);
      take(after, words);
    };
    for (let i = 0; i < world.nodes.length; i++) {
      if (world.node(i).health === refused) continue;
      electionSteps(setting, world, i, next);
      replicationSteps(setting, world, i, next);
      if (setting.size.reads > 0) readSteps(setting, world, i, next);
      faultSteps(setting, world, i, next);
    }
  }

  violation(world: World): string | undefined {
    return violationOf(this.#setting, world);
  }
  encode(world: World, to: StateWriter): void {
    encodeWorld(world, to);
  }
  decode(from: StateReader): World {
    return decodeWorld(from, this.initial);
  }
  show(world: World): readonly string[] {
    return showWorld(world, this.#setting.logs);
  }

  /**
   * Drops messages that can no longer have an effect: promises to a former candidate, and acknowledgements and read confirmations
   * to a former leader. This greatly reduces the number of distinct states.
   */
  #forgetUseless(world: World): void {
    for (let t = 0; t < world.terms.length; t++) {
      const { opened, promises, acks } = world.term(t);
      if (opened === 0) continue;
      const epoch = this.#setting.epochs[t] as number;
      const owner = world.node(ownerOf(epoch) - 1);
      const office = owner.promised === epoch ? owner.role : following;
      const empty = this.initial.term(t);
      // An owner that forgets its promise may open the same epoch again.
      const isOver = office !== candidate && this.#setting.rules.promiseIsDurable;
      const isOut = office !== leading;
      if ((!isOver || promises === empty.promises) && (!isOut || acks === empty.acks)) continue;
      const term = world.changeTerm(t);
      if (isOver) term.promises = empty.promises;
      if (isOver) term.clocks = empty.clocks;
      if (isOut) term.acks = empty.acks;
    }
    const { stage, epoch } = world.read;
    if (stage !== roundBegun && stage !== readWaits) return;
    const reader = world.node(ownerOf(epoch) - 1);
    if (reader.promised !== epoch || reader.role !== leading) world.read = settledRead;
  }
}
