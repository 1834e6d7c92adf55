/**
 * Trims the log during a torture run. The nodes share an archive in a folder, so every node must still serve every acknowledged
 * message, and the checkers need no exception for trimmed ones.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Violation } from '../history/history.ts';
import { type RealCluster, type RealNode, until } from '../support/realCluster.ts';
import type { SeededRandom } from '../support/seededRandom.ts';
import type { Recorder } from './recorder.ts';

/** A node answers an admin request within 15 seconds. */
const answerWithinMs = 20_000;
const retryMs = 200;

export interface TrimCounts {
  readonly count: number;
  /** The id of the first message that is still on the nodes' disks. */
  readonly firstId: number;
}

export class Trims {
  counts: TrimCounts = { count: 0, firstId: 1 };
  readonly #cluster: RealCluster;
  readonly #recorder: Recorder;

  /** The nodes must not have started yet. */
  constructor(cluster: RealCluster, recorder: Recorder) {
    this.#cluster = cluster;
    this.#recorder = recorder;
    const archive = join(cluster.folder, 'archive');
    mkdirSync(archive);
    for (const { env } of cluster.nodes) env.ARCHIVE_URL = pathToFileURL(archive).href;
  }

  /** Trims most of the acknowledged messages. It asks random nodes until one has committed the trim (T16). */
  async trim(random: SeededRandom, withinMs: number): Promise<Violation[]> {
    const { count, firstId: from } = this.counts;
    const newest = this.#recorder.events.reduce(
      (id, event) =>
        event.kind === 'append' && event.outcome.kind === 'done' ? Math.max(id, event.outcome.firstId) : id,
      from,
    );
    const firstId = from + Math.ceil((newest - from) * random.between(0.5, 1));
    if (firstId === from) return [];
    let lastAnswer = 'none';
    const attempt = async (node: RealNode): Promise<true | undefined> => {
      const { json } = await node.call('/cluster', { withinMs: answerWithinMs });
      if ((json.first_id as number) >= firstId) return true;
      const options = { method: 'PATCH', headers: { 'If-Match': `"${json.revision}"` }, withinMs: answerWithinMs };
      lastAnswer = `${(await node.call('/cluster', { ...options, body: JSON.stringify({ first_id: firstId }) })).body}`;
      return undefined;
    };
    try {
      const atAnyNode = () => attempt(random.pick(this.#cluster.nodes)).catch(() => undefined);
      await until(`a trim to message ${firstId}`, atAnyNode, withinMs, retryMs);
    } catch (error) {
      return [{ invariant: 'T16', words: `${(error as Error).message}; the last answer was ${lastAnswer}` }];
    }
    this.counts = { count: count + 1, firstId };
    return [];
  }

  /** T16: the log of a node that has caught up starts where the last trim asked. */
  async judgeAt(node: RealNode): Promise<Violation[]> {
    const { first_id: found } = (await node.call('/cluster', { withinMs: answerWithinMs })).json;
    const { firstId } = this.counts;
    if ((found as number) >= firstId) return [];
    return [
      { invariant: 'T16', words: `the log was trimmed to message ${firstId}, but node ${node.id} starts at ${found}` },
    ];
  }
}
