/** Like the test kit, but with a node in this process whose log has format 7. */
import type { Test } from 'uvu';
import * as assert from 'uvu/assert';
import { streamSizes } from '../../../actors/database/schema/limits.ts';
import { nodeRuntime } from '../../../client/runtime/nodeRuntime.ts';
import { connectIn } from '../../../client/session/full.ts';
import { HandlerErrors } from '../../../testing/handlerErrors.ts';
import type { TestLog } from '../../../testing/index.ts';
import { KitNode } from '../../../testing/kitNode.ts';
import { TimeTravel } from '../../../testing/timeTravel.ts';
import { useFormat5 } from '../../formats/format5.ts';
import { atNodes, callAt } from '../../support/nodeCalls.ts';

const options = { nodes: 1, node: { streamSizes: { ...streamSizes, sweepRows: 1e9 } } };

export const format7Tests =
  (suite: Test) =>
  (name: string, run: (log: TestLog, upgrade: () => Promise<void>) => Promise<void>): void =>
    suite(
      `on format 7, ${name}`,
      atNodes(async ([node], cluster) => {
        const upgradeTo = async (format: number): Promise<void> =>
          assert.is((await callAt(node, '/cluster', { method: 'PATCH', body: `{"format":${format}}` })).status, 200);
        await useFormat5(cluster);
        await upgradeTo(7);
        const kit = new KitNode(cluster);
        const errors = new HandlerErrors('ignore');
        const queues = new Set<string>();
        const withDeaths = (group: string): string[] => (queues.has(group) ? [group, `${group}.dead`] : [group]);
        const time = new TimeTravel((step) => kit.step({ ...step, groups: step.groups.flatMap(withDeaths) }), errors);
        const log = connectIn(
          { ...nodeRuntime, warn: () => {} },
          () => 'worker',
          (start) => (source, plan) => {
            for (const { group, noteFormat } of plan.groups) if (noteFormat) queues.add(group);
            return time.watching(start)(source, plan);
          },
        )(node.url);
        const own = { url: node.url, handlerErrors: errors.list, advance: (ms: number) => time.advance(ms, undefined) };
        await run(Object.assign(log, own), () => upgradeTo(8)).finally(() => log.close({ timeoutMs: 0 }));
      }, options),
    );
