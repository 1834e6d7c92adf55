/** An operator at a real cluster, who reads what `status` and `/health` say and runs the commands that they print. */
import * as assert from 'uvu/assert';
import type { HealthProblem } from '../../api/health.ts';
import type { RealNode } from '../../tools/harness/realNode.ts';
import { type Ran, run } from '../command/running.ts';
import { until, untilTrue } from './waiting.ts';

export const urlsOf = (nodes: readonly RealNode[]): string[] => nodes.map(({ port }) => `http://127.0.0.1:${port}`);

/** Runs a command with the addresses of these nodes, and expects it to succeed. */
export async function succeeds(nodes: readonly RealNode[], words: readonly string[]): Promise<Ran> {
  const ran = await run(urlsOf(nodes), words);
  assert.is(ran.code, 0, `${words.join(' ')}: ${ran.out}${ran.err}`);
  return ran;
}

/** Runs `status` until its advice matches, because nodes need a moment to notice what has happened. */
export async function statusSays(nodes: readonly RealNode[], advice: RegExp): Promise<Ran> {
  let last: Ran | undefined;
  const look = async (): Promise<Ran | undefined> => {
    last = await run(urlsOf(nodes), ['status']);
    return advice.test(last.err) ? last : undefined;
  };
  return until(`status to say ${advice}`, look, 60_000, 100).catch((error: Error) => {
    throw new Error(`${error.message}; it said:\n${last?.out}${last?.err}`);
  });
}

/** Waits until this node is connected to all the others in a cluster of `count`. */
export const hearsAll = (node: RealNode, count = 3): Promise<void> =>
  untilTrue(`${node.id} to hear ${count} nodes`, async () => {
    const members = (await node.call('/cluster')).json.nodes as readonly { readonly is_up: boolean }[];
    return members.filter(({ is_up }) => is_up).length === count;
  });

export async function problemsAt(node: RealNode): Promise<readonly HealthProblem[]> {
  return ((await node.health())?.json.troubles ?? []) as readonly HealthProblem[];
}

/** Waits until the node's `/health` lists this trouble with such a hint, and resolves with all its hints. */
export function healthSays(node: RealNode, code: HealthProblem['code'], hint = /./): Promise<string> {
  const look = async (): Promise<string | undefined> => {
    const problems = await problemsAt(node);
    const isListed = problems.some((problem) => problem.code === code && hint.test(problem.hint));
    return isListed ? problems.map((problem) => problem.hint).join('\n') : undefined;
  };
  return until(`${code} ${hint} at node ${node.id}`, look, 60_000, 100);
}

/** The arguments of the last command that a text suggests. */
export function commandIn(text: string): readonly string[] {
  const [, command = ''] = [...text.matchAll(/distributed-log ([^.\n]+)/g)].at(-1) ?? [];
  return command.split(' ');
}
