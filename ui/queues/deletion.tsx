import { deleteQueue, type LogError, type QueueContents } from '../../client/index.ts';
import { may } from '../access.ts';
import { ActionButton, failure, progress, type Result, runOperation, success } from '../actions.tsx';
import { confirm } from '../confirm.tsx';
import { log } from '../log.ts';
import { format, wordsOf } from '../preferences.ts';
import { dictionary } from '../words.ts';
import { describeRelatives } from './actions.tsx';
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

async function askAndDelete(queue: string): Promise<Result | null> {
  const [w, f] = [wordsOf(texts), format.value];
  progress.value = { text: words.value.counting };
  try {
    const total = await deleteQueue(log, queue, { dryRun: true });
    const contents = w.contents(f.count(total.jobs), f.count(total.deadLetters), f.count(total.schedules));
    const effects = [contents, w.effect, ...describeRelatives(await countRelatives(queue))];
    progress.value = null;
    return (await confirm(w.question(queue), effects)) ? deleteAll(queue, total) : null;
  } catch (error) {
    return failure(w.unchanged, error);
  }
}

async function deleteAll(queue: string, total: QueueContents): Promise<Result> {
  const w = wordsOf(texts);
  const showProgress = (left: QueueContents): void => {
    const bar = { value: total.streams - left.streams, max: total.streams };
    progress.value = { text: w.deleting(queue, format.value.count(left.jobs)), bar };
  };
  showProgress(total);
  try {
    await deleteQueue(log, queue, { progress: showProgress });
    return success(w.deleted(queue));
  } catch (error) {
    return failure((error as LogError).outcome === 'not_done' ? w.unchanged : w.unfinished(queue), error);
  }
}

export function DeleteButton({ queue, hasBegun }: { readonly queue: string; readonly hasBegun: boolean }) {
  const grants = [`write:jobs/${queue}/`, `write=dead/${queue}`, `read=dead/${queue}`] as const;
  return (
    <ActionButton
      missing={grants.find((grant) => !may(grant))}
      isDangerous
      disabled={!!progress.value}
      onAct={() => runOperation(() => askAndDelete(queue))}
    >
      {wordsOf(texts)[hasBegun ? 'finish' : 'button']}
    </ActionButton>
  );
}
