/** Reports to `notice` the streams that a write wanted to keep, but that exist without that setting. */
import { maxNoticed } from '../common/limits.ts';
import type { Nodes } from '../connection/nodes.ts';

const ofClient = /* @__PURE__ */ new WeakMap<Nodes, Set<string>>();

export function noticeNotKept(nodes: Nodes, streams: readonly string[] = []): void {
  for (const stream of streams) {
    const noticed = ofClient.get(nodes) ?? new Set();
    if (noticed.has(stream)) continue;
    if (noticed.size === maxNoticed) noticed.clear();
    ofClient.set(nodes, noticed.add(stream));
    const text = `${stream} was created without keep, so retention can remove its messages; copy them to a kept stream`;
    nodes.notice(text, new Error(text));
  }
}
