/** Tells the writes that full disks still accept from those that bring new data (R38). */
import { beginsWith, outcomeStateOf } from '../../reading/jobMessages.ts';
import type { AppendRequest, StreamRequest } from '../../schema/requests.ts';
import type { Step } from '../../schema/steps.ts';

const maxCancellationBytes = 64;
/** The library cancels a workflow instance with this event, also before it deletes one. */
const workflowCancellation = Buffer.from('{"type":"xstate.cancel"');

/** A *removal* gets rid of kept data, or changes a setting that decides how long such data stays. */
export const isRemoval = (steps: readonly Step<StreamRequest>[]): boolean => steps.every(removes);

function removes({ head, messages }: Step<StreamRequest>): boolean {
  switch (head.kind) {
    case 'delete':
    case 'truncate':
    case 'deleteGroup':
    case 'putQueue':
    case 'control':
      return true;
    // Streams also expire on full disks, so a reader must be able to keep one alive.
    case 'touch':
      return true;
    case 'change':
      return head.keep !== true;
    case 'takeLetters':
      return head.letters.every(({ origin }) => origin === null);
    case 'actOnJobs':
      return head.action === 'cancel';
    case 'append':
      return onlyCancels(head, messages);
    default:
      return false;
  }
}

/** An append can cancel timers and finish its stream. That is how a job is cancelled while its queue is not ready. */
function onlyCancels({ timers = [], finish }: AppendRequest, messages: readonly Buffer[]): boolean {
  if (timers.some(({ value }) => value !== null)) return false;
  const [message] = messages;
  if (!message) return finish !== undefined || timers.length > 0;
  if (beginsWith(message, workflowCancellation)) return true;
  const isOutcome = finish !== undefined && messages.length === 1 && message.length <= maxCancellationBytes;
  return isOutcome && outcomeStateOf(message) === 'cancelled';
}
