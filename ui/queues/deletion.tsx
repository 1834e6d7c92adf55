/** The button that deletes a queue, with its question and its progress. */
import { signal } from '@preact/signals';
import { deleteQueue, type LogError, type QueueContents } from '../../client/index.ts';
import type { Relatives } from '../../client/wire.ts';
import { may } from '../access.ts';
import { onFirstClick } from '../clicks.ts';
import { Confirm } from '../confirm.tsx';
import { log } from '../log.ts';
import { isReadOnly } from '../mounted.ts';
import { format, wordsOf } from '../preferences.ts';
import { useDismissal } from '../useDismissal.ts';
import { dictionary } from '../words.ts';
import { describeRelatives, warnOfLeaving } from './actions.tsx';
import { countRelatives } from './changes.ts';
import { words } from './parts.tsx';

const texts = dictionary(
  {
    button: 'Delete queue',
    finish: 'Finish deleting',
    question: (queue: string) => `Delete the queue ${queue}?`,
    contents: (jobs: string, letters: string, schedules: string) =>
      `Jobs: ${jobs}. Dead letters: ${letters}. Schedules: ${schedules}.`,
    effect:
      'All of them are deleted, even running jobs, and so are the settings of the queue. Its workers stop. This cannot be undone.',
    deleting: (queue: string, jobs: string) => `Deleting the queue ${queue}. Jobs left: ${jobs}.`,
    deleted: (queue: string) => `The queue ${queue} is deleted.`,
    unfinished: (queue: string) => `The queue ${queue} may be partly deleted. Delete it again to finish.`,
    unchanged: 'Nothing was deleted.',
  },
  {
    button: 'Borrar la cola',
    finish: 'Terminar de borrar',
    question: (queue: string) => `¿Borrar la cola ${queue}?`,
    contents: (jobs: string, letters: string, schedules: string) =>
      `Trabajos: ${jobs}. Mensajes fallidos: ${letters}. Horarios: ${schedules}.`,
    effect:
      'Se borra todo, incluso los trabajos en curso, y también los ajustes de la cola. Sus trabajadores se detienen. No se puede deshacer.',
    deleting: (queue: string, jobs: string) => `Borrando la cola ${queue}. Trabajos restantes: ${jobs}.`,
    deleted: (queue: string) => `La cola ${queue} se ha borrado.`,
    unfinished: (queue: string) => `Puede que la cola ${queue} esté borrada en parte. Bórrala de nuevo para terminar.`,
    unchanged: 'No se ha borrado nada.',
  },
);

type Deletion = { readonly queue: string } & (
  | { readonly phase: 'counting' | 'deleted' }
  | { readonly phase: 'asking'; readonly total: QueueContents; readonly relatives: Relatives }
  | { readonly phase: 'deleting'; readonly total: QueueContents; readonly left: QueueContents }
  | { readonly phase: 'unchanged' | 'unfinished'; readonly error: string }
);

/** There is one at a time. It goes on while the user looks at other pages. */
const current = signal<Deletion | null>(null);
const isBusy = (): boolean => current.value?.phase === 'counting' || current.value?.phase === 'deleting';

function dismiss(): void {
  if (!isBusy()) current.value = null;
}

async function ask(queue: string): Promise<void> {
  current.value = { queue, phase: 'counting' };
  try {
    const total = await deleteQueue(log, queue, { dryRun: true });
    current.value = { queue, phase: 'asking', total, relatives: await countRelatives(queue) };
  } catch (error) {
    current.value = { queue, phase: 'unchanged', error: (error as Error).message };
  }
}

async function deleteAll(queue: string, total: QueueContents): Promise<void> {
  const progress = (left: QueueContents): void => {
    current.value = { queue, phase: 'deleting', total, left };
  };
  progress(total);
  addEventListener('beforeunload', warnOfLeaving);
  try {
    await deleteQueue(log, queue, { progress });
    current.value = { queue, phase: 'deleted' };
  } catch (error) {
    const { outcome, message } = error as LogError;
    current.value = { queue, phase: outcome === 'not_done' ? 'unchanged' : 'unfinished', error: message };
  }
  removeEventListener('beforeunload', warnOfLeaving);
}

export function DeleteButton({ queue, hasBegun }: { readonly queue: string; readonly hasBegun: boolean }) {
  if (isReadOnly.value) return null;
  const grants = [`write:jobs/${queue}/`, `write=dead/${queue}`, `read=dead/${queue}`] as const;
  const missing = grants.find((grant) => !may(grant));
  return (
    <button
      type="button"
      class="small danger"
      disabled={!!missing || isBusy()}
      title={missing && words.value.needsRight(missing)}
      onClick={onFirstClick(() => ask(queue))}
    >
      {wordsOf(texts)[hasBegun ? 'finish' : 'button']}
    </button>
  );
}

/** A page with that button needs one of these. It stays when the queue and its button are gone. */
export function QueueDeletion() {
  useDismissal(dismiss, () => current.value?.phase === 'asking');
  const deletion = current.value;
  const isShown = deletion && deletion.phase !== 'asking';
  return (
    <>
      <div role="status" class={isShown ? 'banner outcome job-operation' : 'unseen'}>
        {isShown && <Status {...deletion} />}
      </div>
      {deletion?.phase === 'asking' && <Question {...deletion} />}
    </>
  );
}

function Question({ queue, total, relatives }: Extract<Deletion, { phase: 'asking' }>) {
  const w = wordsOf(texts);
  const f = format.value;
  return (
    <Confirm
      ask={w.question(queue)}
      will={[
        w.contents(f.count(total.jobs), f.count(total.deadLetters), f.count(total.schedules)),
        w.effect,
        ...describeRelatives(relatives),
      ]}
      onConfirm={() => deleteAll(queue, total)}
      onClose={() => current.value?.phase === 'asking' && dismiss()}
    />
  );
}

function Status(deletion: Deletion) {
  const w = wordsOf(texts);
  const { queue } = deletion;
  switch (deletion.phase) {
    case 'deleting': {
      const { total, left } = deletion;
      return (
        <>
          <span>{w.deleting(queue, format.value.count(left.jobs))}</span>
          <progress aria-label={w.button} max={total.streams} value={total.streams - left.streams} />
        </>
      );
    }
    case 'deleted':
      return <span class="good">✓ {w.deleted(queue)}</span>;
    case 'unchanged':
      return <span class="bad">{`${w.unchanged} (${deletion.error})`}</span>;
    case 'unfinished':
      return <span class="bad">{`${w.unfinished(queue)} (${deletion.error})`}</span>;
    default:
      return <span>{words.value.counting}</span>;
  }
}
