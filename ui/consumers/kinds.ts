/** Tells queues and workflows from plain consumer groups, and links to their pages. Pure. */
import type { GroupSummary } from '../../client/index.ts';

type Named = Pick<GroupSummary, 'group' | 'streams'>;

/** A queue, a workflow or a plain group. `helper` is a workflow's NAME.tasks. */
export interface Worker<G extends Named = GroupSummary> {
  readonly kind: 'queue' | 'workflow' | 'group';
  readonly name: string;
  readonly main: G;
  readonly helper?: G;
}

/** Each group is in exactly one of the results. */
export function workersOf<G extends Named>(groups: readonly G[]): Worker<G>[] {
  const byName = new Map(groups.map((each) => [each.group, each]));
  const find = (name: string, streams: string): G | undefined =>
    byName.get(name)?.streams === streams ? byName.get(name) : undefined;
  const all = groups.map((main): Worker<G> => {
    const { group: name, streams } = main;
    if ('queue' in main) return { kind: 'queue', name, main };
    // Until its first worker starts, a workflow has only the group of its tasks.
    const owner = /^(.+)\.tasks$/.exec(name)?.[1];
    if (owner && streams === `tasks/${owner}/*` && !byName.has(owner)) return { kind: 'workflow', name: owner, main };
    const tasks = streams === `${name}/*` && find(`${name}.tasks`, `tasks/${name}/*`);
    return tasks ? { kind: 'workflow', name, main, helper: tasks } : { kind: 'group', name, main };
  });
  const helpers = new Set(all.map(({ helper }) => helper));
  return all.filter(({ main }) => !helpers.has(main));
}

const placeOf = (route: string, ...parts: readonly (string | undefined)[]): string =>
  [route, ...parts.flatMap((part) => (part === undefined ? [] : encodeURIComponent(part)))].join('/');

export const queueLink = (name: string, jobId?: string): string => placeOf('#queues', name, jobId);
export const workflowLink = (name: string, instanceId?: string): string => placeOf('#workflows', name, instanceId);
