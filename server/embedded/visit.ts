/** A guest's connection to the embedded instance that runs the node. It reports when that one has ended, and when it has fallen silent. */
import { beatMs, type Presence } from './presence.ts';

/** It is notified only if the owner has greeted the guest. */
export interface VisitListener {
  silent(): void;
  /** The owner is not silent any more. */
  answering(): void;
  gone(): void;
}

const greetingMs = 1_000;
const silenceMs = 2 * beatMs;
/** This process may have been stopped itself, as all are while a laptop sleeps. So it listens for a moment more before it complains. */
const confirmMs = 1_000;

/** `owner` is the id of the embedded instance that runs the node. */
export function visit(
  presence: Presence,
  owner: string,
  listener: VisitListener,
): Promise<'greeted' | 'silent' | 'absent'> {
  return new Promise((resolve) => {
    let state: 'calling' | 'answered' | 'silent' = 'calling';
    let timer = setTimeout(() => {
      hangUp();
      resolve('silent');
    }, greetingMs);
    const complain = (): void => {
      state = 'silent';
      listener.silent();
    };
    const hangUp = presence.watch(owner, 'guest', {
      hear: () => {
        if (state === 'silent') listener.answering();
        state = 'answered';
        clearTimeout(timer);
        timer = setTimeout(() => (timer = setTimeout(complain, confirmMs)), silenceMs);
        resolve('greeted');
      },
      gone: () => {
        clearTimeout(timer);
        if (state === 'calling') resolve('absent');
        else listener.gone();
      },
    });
  });
}
