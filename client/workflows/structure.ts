/** The structure of a machine as workers publish it for the dashboard: its states and transitions, without any code. Pure. */
import { hashOf } from '../streams/calls.ts';

export const stateTypes = ['atomic', 'compound', 'parallel', 'final', 'history'] as const;

export interface Structure {
  readonly version: string;
  /** The root comes first, and a parent comes before its children. Other fields refer to a state by its index here. */
  readonly states: readonly StructureState[];
  /** A transition with several targets has one entry for each, and one without a target has none. */
  readonly transitions: readonly StructureTransition[];
}
export interface StructureState {
  readonly key: string;
  readonly parent: number | null;
  readonly type: (typeof stateTypes)[number];
  readonly initial: boolean;
  /** `id` is what XState calls the invocation, and `name` is its name in `setup()`, if it has one. */
  readonly invokes: readonly { readonly id: string; readonly name: string | null }[];
}
export interface StructureTransition {
  readonly from: number;
  readonly to: number;
  /** The type of the event. It is empty for `always`. */
  readonly event: string;
  readonly guard: string | null;
}

/** No new instance may have an id that begins with this, because its states would be reported to the same stream. */
export const structurePrefix = '$machine/';

/** The stream is below `snapshots/NAME/`, because workers may write there, and no group of the workflow reads it. */
export function structureStreamOf(name: string, version: string): string {
  const part = /^\w[\w.-]{0,49}$/.test(version) ? version : `~${hashOf(version)}`;
  return `snapshots/${name}/${structurePrefix}${part}`;
}
