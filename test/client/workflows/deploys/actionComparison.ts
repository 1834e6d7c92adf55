/** Judges how an action has changed between two builds. That depends on the transition, the delay or the invocation that holds it. */
import type { Build } from './build.ts';
import { Comparison, uidsOf } from './comparison.ts';
import { type Leeway, mayWait, undecidable } from './leeway.ts';
import { type Item, isSame } from './lists.ts';
import { namedListsOf } from './names.ts';
import {
  type Action,
  type Code,
  isCode,
  itemsOf,
  listsOf,
  type Place,
  type State,
  type Transition,
  transitionsOf,
} from './program.ts';

const isInline = (action: Action): action is Code => isCode(action) && action.form !== 'named' && !action.isEnqueued;

export class ActionComparison extends Comparison {
  action(uid: number): Leeway[] {
    const place = this.before.parts.placeOf<Code>(uid);
    const now = this.after.parts.get<Code>(uid);
    if (!place) return mayWait('a pending action was removed');
    const own = place.part;
    const isSameKind = now?.form === own.form && now.isEnqueued === own.isEnqueued;
    const isKept = isSameKind && (own.form !== 'named' || now.name === own.name);
    const changed = isKept ? [] : mayWait('a pending action was removed, renamed or wrapped');
    if (own.isEnqueued) return this.#enqueued();
    return own.form === 'named' ? changed : [...changed, ...this.state(place.state.uid), ...this.#inlineAction(place)];
  }

  /** The library sees the enqueued functions of a step as one list, whichever states and transitions they come from. */
  #enqueued(): Leeway[] {
    const [before, after] = [this.before, this.after].map(({ parts }) =>
      parts.states
        .flatMap(listsOf)
        .flat()
        .filter(isCode)
        .filter(({ isEnqueued }) => isEnqueued),
    ) as [Code[], Code[]];
    const shared = (some: Code[], others: Code[]): Code[] => some.filter(({ uid }) => uidsOf(others).includes(uid));
    const kept = shared(before, after);
    const isReplaced = kept.length < before.length && kept.length < after.length;
    const isReordered = !isSame(uidsOf(kept), uidsOf(shared(after, before)));
    const isMinified = this.before.program.minifier || this.after.program.minifier;
    const keepsText = ({ uid, form, revision }: Code): boolean =>
      !isMinified && form !== 'factory' && this.after.parts.get<Code>(uid)!.revision === revision;
    if (isReplaced || (isReordered && (this.isOld || !kept.every(keepsText)))) return undecidable('reordered');
    // It finds them by taking the events since then again, which almost any change can upset.
    return mayWait('an enqueued function is pending');
  }

  #inlineAction({ part: own, state }: Place<Code>): Leeway[] {
    const now = this.after.parts.get<State>(state.uid);
    if (!now) return [];
    const [name, list] = namedListsOf(this.before, state).find(([, actions]) => actions.includes(own))!;
    const transition = transitionsOf(state).find(({ actions }) => actions === list);
    const actions = transition
      ? (transitionsOf(now).find(({ uid }) => uid === transition.uid)?.actions ?? [])
      : now[name as 'entry' | 'exit'];
    const textsOf = (build: Build, all: readonly Action[]): Item[] =>
      all.filter(isInline).map((code) => ({ uid: code.uid, text: build.textOf(code) }));
    // XState adds an action for each delay to a state's entry and exit, and an old record counts those.
    const growth = this.isOld && !transition ? now.after.length - state.after.length : 0;
    const hasOtherChanges = growth !== 0 || !isSame(uidsOf(list), uidsOf(actions));
    const rivals = textsOf(this.after, actions);
    const leeway = [
      ...(transition ? this.#transition(transition, state, now) : []),
      ...this.list(own.uid, textsOf(this.before, list), rivals, { hasOtherChanges }),
    ];
    if (!this.isOld) return leeway;
    const items = itemsOf(namedListsOf(this.after, now).find(([other]) => other === name)?.[1] ?? []);
    const heir = items.length + growth === itemsOf(list).length ? items[itemsOf(list).indexOf(own)] : undefined;
    return [...leeway, ...this.oldPosition(own, heir && isInline(heir) ? heir : undefined, rivals)];
  }

  /** An inline action is found through its transition, and that through its delay, its invocation, or its event and branch. */
  #transition(own: Transition, before: State, after: State): Leeway[] {
    const delay = before.after.find(({ transition }) => transition === own);
    if (delay) return this.delay(delay.uid, this.isOld ? [delay.uid] : undefined);
    const invocation = before.invoke.find(({ onDone, onError }) => onDone === own || onError === own);
    if (invocation) return this.invocation(invocation.uid);

    const handler = before.on.find(({ branches }) => branches.includes(own))!;
    const now = after.on.find(({ uid }) => uid === handler.uid);
    if (now?.event !== handler.event) return mayWait('the event of a pending action was removed or renamed');
    const textsOf = (build: Build, branches: readonly Transition[]): Item[] =>
      branches.map(({ uid, actions }) => ({
        uid,
        text: actions
          .filter(isInline)
          .map((code) => build.textOf(code))
          .join(),
      }));
    return this.list(own.uid, textsOf(this.before, handler.branches), textsOf(this.after, now.branches));
  }
}
