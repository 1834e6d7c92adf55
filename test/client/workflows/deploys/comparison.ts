/** Judges how a state, a delay or an invocation has changed between two builds. */
import type { Build } from './build.ts';
import { type Leeway, mayWait, undecidable } from './leeway.ts';
import { type Item, isSame, judgeList, type ListChange } from './lists.ts';
import { pathOf } from './names.ts';
import { type Code, type Delay, type Invocation, isHistory, keyOf, type Place, type State } from './program.ts';

export const uidsOf = (parts: readonly { readonly uid: number }[]): number[] => parts.map(({ uid }) => uid);

function shapeOf(delay: Delay | undefined): string {
  const labels = delay?.transition.actions.map((action) => (action.form === 'named' ? action.name : action.form));
  return `${delay?.transition.target} ${labels}`;
}

/** Whether a delay has changed, and another one has newly got its old transition. That looks as if it had been given another length. */
function isTakenOver({ part: own, state }: Place<Delay>, now: State): boolean {
  const hasChanged = (delay: Delay, others: readonly Delay[]): boolean =>
    shapeOf(delay) !== shapeOf(others.find((other) => keyOf(other) === keyOf(delay)));
  const isHeir = (delay: Delay): boolean =>
    delay.uid !== own.uid && shapeOf(delay) === shapeOf(own) && hasChanged(delay, state.after);
  return hasChanged(own, now.after) && now.after.some(isHeir);
}

export class Comparison {
  protected readonly before: Build;
  protected readonly after: Build;
  /** Whether the record is one of 0.10.0. */
  protected readonly isOld: boolean;

  constructor(before: Build, after: Build, isOld: boolean) {
    this.before = before;
    this.after = after;
    this.isOld = isOld;
  }

  protected list(uid: number, before: readonly Item[], after: readonly Item[], more?: Partial<ListChange>): Leeway[] {
    const isMinified = [this.before, this.after].every(({ program }) => program.minifier);
    return judgeList({ before, after, uid, isMinified, knowsOnlyOwnText: this.isOld, ...more });
  }

  state(uid: number): Leeway[] {
    const [before, after] = [this.before, this.after].map(({ parts }) => {
      const state = parts.get<State>(uid);
      const path = state && parts.pathOf(state).slice(1);
      return path && `${path.map(({ key }) => key).join('.')} ${path.at(-1)?.id}`;
    });
    return before === after ? [] : mayWait('a state that is in use was removed, renamed or moved');
  }

  /** A record of 0.10.0 knows most parts only by names that contain the id of their machine. */
  machineId(part: number): Leeway[] {
    const root = this.before.parts.placeOf(part)?.machine.root;
    const isChanged = root && root.id !== this.after.parts.get<State>(root.uid)?.id;
    return this.isOld && isChanged ? mayWait("an old record depends on the machine's id") : [];
  }

  history(uid: number, remembered: readonly number[]): Leeway[] {
    const history = this.before.parts.get<State>(uid);
    if (!history) return [];
    const { parts } = this.after;
    const moved = [...remembered.flatMap((each) => this.state(each)), ...this.machineId(uid)];
    const parent = parts.get<State>(this.before.parts.parentOf(history)!.uid);
    if (parts.get(uid) || !parent) return [...this.state(uid), ...moved];
    if (parent.children.some(isHistory)) return undecidable('replacedHistory');
    const hasHeir = parts.pathOf(parent).some(({ children }) => children.some(isHistory));
    return hasHeir ? mayWait('a history state was removed, and one further up could be it') : moved;
  }

  /** @param known The delays of which the record knows. By default, those are all of the state's. */
  delay(uid: number, known?: readonly number[]): Leeway[] {
    const place = this.before.parts.placeOf<Delay>(uid);
    const state = this.after.parts.get<State>(place?.state.uid);
    if (!place || !state) return [];
    const recorded = place.state.after.filter((delay) => known?.includes(delay.uid) ?? true);
    const without = (some: readonly Delay[], others: readonly Delay[]): Delay[] =>
      some.filter((delay) => !others.some((other) => keyOf(other) === keyOf(delay)));
    const oldOnes = without(recorded, state.after);
    const newOnes = without(state.after, recorded);
    const takenOver = isTakenOver(place, state) ? mayWait('another delay now does what the pending one did') : [];
    if (!oldOnes.includes(place.part) || newOnes.length === 0) return takenOver;
    if (oldOnes.length > 1 || newOnes.length > 1) return mayWait('several delays of a state have changed');
    const [heir] = newOnes as [Delay];
    const isAlike = shapeOf(heir) === shapeOf(place.part);
    if (heir.uid !== uid && (isAlike || this.isOld)) return undecidable('replacedDelay');
    const textsOf = (build: Build, { transition }: Delay): unknown[] => {
      // A transition whose target was removed stays in its state.
      const target = build.parts.get<State>(transition.target);
      const actions = transition.actions.map((action) =>
        action.form === 'assign' ? action.form : [build.textOf(action), action.isEnqueued === true],
      );
      return [target ? pathOf(build, target) : '', ...actions];
    };
    if (!isAlike || `${textsOf(this.before, place.part)}` !== `${textsOf(this.after, heir)}`)
      return mayWait('a delay has another length and another transition');
    return this.isOld ? mayWait('an old record does not know which delays have fired') : takenOver;
  }

  invocation(uid: number): Leeway[] {
    const { part: own, state } = this.before.parts.placeOf<Invocation>(uid)!;
    const invocations = this.after.parts.get<State>(state.uid)?.invoke ?? [];
    const now = invocations.find((each) => each.uid === uid);
    const nameOf = ({ code }: Invocation): string | undefined => (code.form === 'named' ? code.name : undefined);
    const isRenamed = !now || now.id !== own.id || nameOf(now) !== nameOf(own);
    const renamed = isRenamed ? mayWait('an invocation was removed or renamed') : [];
    const hasOtherChanges = !isSame(uidsOf(state.invoke), uidsOf(invocations));
    if (own.id !== undefined && !(this.isOld && nameOf(own) === undefined)) return renamed;

    // Its rivals are the invocations without an id that have the same actor, or that are inline as it is.
    // An old record finds inline code by its place, even if the invocation has an id.
    const isRival = (each: Invocation): boolean =>
      (each.id === undefined || own.id !== undefined) && nameOf(each) === nameOf(own);
    const textsOf = (build: Build, all: readonly Invocation[]): Item[] =>
      all.map((each) => ({ uid: each.uid, text: build.textOf(each.code) }));
    const before = textsOf(this.before, state.invoke.filter(isRival));
    const after = textsOf(this.after, invocations.filter(isRival));
    const heir = invocations.length === state.invoke.length ? invocations[state.invoke.indexOf(own)] : undefined;
    const isByPosition = this.isOld && heir && nameOf(own) === undefined && nameOf(heir) === undefined;
    const ifOld = isByPosition ? this.oldPosition(own.code, heir.code, textsOf(this.after, invocations)) : [];
    return [...renamed, ...ifOld, ...this.list(uid, before, after, { hasOtherChanges })];
  }

  /** The invocation of a child machine, which may have ended. */
  child(uid: number): Leeway[] {
    const place = this.before.parts.placeOf(uid);
    return place ? [...this.state(place.state.uid), ...this.invocation(uid)] : mayWait('an invocation was removed');
  }

  /** An old record knows only the length of the whole list. If that is the same, a function at its position looks like an edit. */
  protected oldPosition(own: Code, heir: Code | undefined, rivals: readonly Item[]): Leeway[] {
    if (!heir || heir.uid === own.uid) return [];
    const text = this.before.textOf(own);
    const isContradicted = this.after.textOf(heir) !== text && rivals.some((rival) => rival.text === text);
    return isContradicted ? [] : undecidable('reordered');
  }
}
