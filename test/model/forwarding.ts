/**
 * The forwarding model checks rules R10 to R10d and R24. It has a gateway (the node that clients write to), its clients' writes,
 * its connections to two other nodes, and leader changes. Violations are reported with these ids:
 *
 * P1. A write reported as "not done" is never committed.
 * P2. No write is committed twice, and neither is a key.
 * P3. A write reported as done is committed, with the reported id.
 * P4. Once the faults stop, every send is eventually resolved (checked only with `settles`).
 */
import { ownerOf } from '../../protocol/epoch.ts';
import type { Model, Take } from './checker.ts';
import { clusterSteps } from './forwarding/cluster.ts';
import { gatewaySteps } from './forwarding/gateway.ts';
import { timePasses } from './forwarding/keys.ts';
import { lineSteps } from './forwarding/lines.ts';
import type { ForwardingRules, ForwardingWorld } from './forwarding/rules.ts';
import { dropUnreadable, Setting } from './forwarding/setting.ts';
import {
  type ClientWrite,
  decodeWorld,
  done,
  encodeWorld,
  firstWorld,
  following,
  notDone,
  pending,
  showWorld,
  type World,
  writeOf,
} from './forwarding/state.ts';
import type { StateReader, StateWriter } from './stateStore.ts';

/** More steps than any world of this size needs to become quiescent. */
const restingSteps = 500;

export class ForwardingModel implements Model<World> {
  readonly initial: World;
  readonly #setting: Setting;
  readonly #calm: Setting;

  constructor(size: Partial<ForwardingWorld> = {}, rules: Partial<ForwardingRules> = {}) {
    this.#setting = new Setting(size, rules);
    this.#calm = new Setting(size, rules, true, this.#setting.logs);
    const { leader, writes } = this.#setting.size;
    this.initial = firstWorld(this.#setting.logs, leader, writes);
  }

  steps(world: World, take: Take<World>): void {
    stepsOf(this.#setting, world, take);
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

  violation(world: World): string | undefined {
    if (world.broken !== '') return world.broken;
    for (const [w, write] of world.writes.entries()) {
      const wrong = this.#wrongAnswer(world, w, write);
      if (wrong !== undefined) return wrong;
    }
    return this.#setting.size.settles ? this.#unresolved(world) : undefined;
  }

  #wrongAnswer({ committed }: World, w: number, { outcome, id }: ClientWrite): string | undefined {
    const { logs, size } = this.#setting;
    const places: number[] = [];
    let isThere = false;
    for (let index = 1; index <= logs.length(committed); index++) {
      const { value } = logs.entry(committed, index);
      if (value === 0) continue;
      isThere ||= writeOf(value) === w;
      if (writeOf(value) === w || (size.repeats && w <= 1 && writeOf(value) <= 1)) places.push(index);
    }
    if (places.length > 1) return `P2: write ${w + 1} is committed twice`;
    if (outcome === notDone && isThere) return `P1: write ${w + 1} was reported as not done, but is committed`;
    if (outcome !== done) return undefined;
    const place = places[0];
    if (place === undefined) return `P3: write ${w + 1} was acknowledged, but is not committed`;
    return this.#setting.idAt(committed, place) === id
      ? undefined
      : `P3: write ${w + 1} was acknowledged with the wrong id`;
  }

  /** Checks liveness (P4). If the newest epoch has a leader, follows one fault-free path until no step is left. */
  #unresolved(world: World): string | undefined {
    const isOpen = ({ outcome, sends }: ClientWrite): boolean => outcome === pending && sends.length > 0;
    if (world.node(ownerOf(world.newest) - 1).role === following || !world.writes.some(isOpen)) return undefined;
    let at = world;
    for (let steps = 0; steps < restingSteps; steps++) {
      let next: World | undefined;
      stepsOf(this.#calm, at, (after) => {
        next ??= after;
      });
      if (next === undefined) return at.writes.some(isOpen) ? 'P4: a send is never resolved' : undefined;
      at = next;
    }
    return 'P4: the system never becomes idle';
  }
}

function stepsOf(setting: Setting, world: World, take: Take<World>): void {
  const next: Take<World> = (after, words) => {
    dropUnreadable(after);
    take(after, words);
  };
  for (let i = 0; i < world.nodes.length; i++) clusterSteps(setting, world, i, next);
  for (let i = 1; i < world.nodes.length; i++) lineSteps(setting, world, i, next);
  gatewaySteps(setting, world, next);
  if (!setting.calm) timePasses(setting, world, next);
}
