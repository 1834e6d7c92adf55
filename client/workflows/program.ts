/** The application's code, as far as a workflow needs it. */
import type { AnyStateMachine } from 'xstate';
import type { Classes } from './types.ts';

/** Throws if this process has no machine of that version. */
export type MachineOf = (version: string) => AnyStateMachine;

export interface Program {
  readonly machineOf: MachineOf;
  readonly classes?: Classes | undefined;
  /** Warns the application's author of a problem with the machine. A repeated text is left out. */
  readonly warn?: ((text: string) => void) | undefined;
}
