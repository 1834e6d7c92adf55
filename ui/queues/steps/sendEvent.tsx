/** The form that sends a job an event, and the events that no wait has taken. */

import { useState } from 'preact/hooks';
import { streamOf } from '../../../database/schema/jobNames.ts';
import { stepLimits } from '../../../database/schema/stepEntries.ts';
import { errorCode } from '../../../protocol/unknown.ts';
import { may } from '../../access.ts';
import { actionCount, failure, type Result, success } from '../../actions.tsx';
import { confirm } from '../../confirm.tsx';
import { write } from '../../log.ts';
import { bytesIn, oneLine } from '../../messages/rowWindow.ts';
import { isReadOnly } from '../../mounted.ts';
import { cut } from '../jobs.ts';
import { Text, words } from '../parts.tsx';
import type { JobSteps } from './reader.ts';

const maxOfferedEvents = 10;

interface Draft {
  readonly event: string;
  /** JSON, or empty. It is sent as it was typed, so large numbers keep their digits. */
  readonly data: string;
  /** It changes with every edit. So sending the same draft again, after a response was lost, stores one event. */
  readonly eventId: string;
}

// `randomUUID` is missing on pages without HTTPS.
const draftOf = (event: string, data: string): Draft => ({
  event,
  data,
  eventId: crypto.getRandomValues(new Uint32Array(4)).join('-'),
});

function problemOf({ event, data }: Draft): string | undefined {
  if (!event) return words.value.eventUnnamed;
  if (bytesIn(event) > stepLimits.nameBytes) return words.value.eventTooLong(stepLimits.nameBytes);
  try {
    if (data.trim()) JSON.parse(data);
    return undefined;
  } catch {
    return words.value.dataNotJson;
  }
}

/** The library repeats the call through a change of leader. Its key finds the first outcome, even if the event has ended the job. */
async function post(queue: string, id: string, { event, data, eventId }: Draft): Promise<void> {
  const fields = JSON.stringify({ id, event, event_id: eventId });
  const encoded = data.trim() ? `${fields.slice(0, -1)},"data":${data}}` : fields;
  await write('POST /v1/queues/:name/send', { params: { name: queue }, encoded });
}

interface SendProps extends JobSteps {
  readonly queue: string;
  readonly id: string;
  /** A job that is done or cancelled takes no events. The answer to the last one stays on the page. */
  readonly hasEnded: boolean;
}

export function SendEvent({ queue, id, steps, keptEvents, hasEnded }: SendProps) {
  const w = words.value;
  const [draft, setDraft] = useState(() => draftOf('', ''));
  const [status, setStatus] = useState<Result>();
  const awaited = new Set(steps.flatMap(({ state, events = [] }) => (state === 'waiting' ? events : [])));
  const right = `write=${streamOf(queue, id, 'steps')}` as const;

  const send = async (submission: Event): Promise<void> => {
    submission.preventDefault();
    // Spaces around a name are a slip of the keyboard, unless the job waits for exactly that name.
    const meant = awaited.has(draft.event) ? draft : { ...draft, event: draft.event.trim() };
    const problem = problemOf(meant);
    setDraft(meant);
    setStatus(problem ? { tone: 'bad', text: problem } : undefined);
    const question = w.sendQuestion(oneLine(meant.event), oneLine(cut(id, 255)));
    const effect = awaited.has(meant.event) ? w.eventWillBeTaken : w.eventWillBeKept;
    if (problem || !(await confirm(question, [effect]))) return;
    setStatus({ tone: 'faint', text: w.sending });
    try {
      await post(queue, id, meant);
      setStatus(success(w.eventSent(oneLine(meant.event))));
      setDraft(draftOf('', ''));
    } catch (error) {
      setStatus(
        errorCode(error) === 'JOB_FINISHED' ? { tone: 'bad', text: w.tooLate } : failure(w.notConfirmed, error),
      );
    }
    actionCount.value++;
  };

  if ((hasEnded || isReadOnly.value) && !status && keptEvents.length === 0) return null;
  return (
    <section class="panel job-events" aria-label={w.events}>
      <h3>{w.events}</h3>
      {keptEvents.length > 0 && (
        <p class="warn">
          {w.keptEvents}: <Text of={[...new Set(keptEvents)].join(', ')} />
        </p>
      )}
      {!hasEnded && !isReadOnly.value && (
        <form onSubmit={send}>
          <fieldset disabled={!may(right) || status?.tone === 'faint'}>
            <label>
              {w.eventName}
              <input
                required
                autoCapitalize="off"
                value={draft.event}
                onInput={({ currentTarget }) => setDraft(draftOf(currentTarget.value, draft.data))}
              />
            </label>
            <label>
              {w.eventData}
              <textarea
                rows={1}
                spellcheck={false}
                value={draft.data}
                onInput={({ currentTarget }) => setDraft(draftOf(draft.event, currentTarget.value))}
              />
            </label>
            <button type="submit" class="primary">
              {w.sendEvent}
            </button>
            {awaited.size > 0 && (
              <p>
                <span class="note">{w.awaitedEvents}:</span>
                {[...awaited].slice(0, maxOfferedEvents).map((event) => (
                  <button key={event} type="button" class="small" onClick={() => setDraft(draftOf(event, draft.data))}>
                    <Text of={event} />
                  </button>
                ))}
              </p>
            )}
          </fieldset>
          {!may(right) && <p class="note">{w.needsRight(oneLine(right))}</p>}
        </form>
      )}
      <p role="status" class={status?.tone ?? 'unseen'}>
        {status?.text}
      </p>
    </section>
  );
}
