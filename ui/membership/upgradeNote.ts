/** Tells the operator that the serving node is waiting for `upgrade`. The first page loads this only while a newer format is available. */
import { awaitsUpgrade } from '../../diagnosis/cluster/oldFormat.ts';
import { health, own, state } from '../live.ts';
import { wordsOf } from '../preferences.ts';
import { dictionary } from '../words.ts';

const upgradeWords = dictionary(
  {
    note: (node: number, format: number) =>
      `Node ${node} takes no writes while the log has format ${format}. Run: distributed-log upgrade`,
  },
  {
    note: (node: number, format: number) =>
      `El nodo ${node} no acepta escrituras mientras el registro tenga el formato ${format}. Ejecuta: distributed-log upgrade`,
  },
);

/** Undefined if the node is not waiting, or if the health line has something graver to say. */
export function upgradeNote(): string | undefined {
  if (!['healthy', 'attention', 'degraded'].includes(health.value.kind)) return undefined;
  const cluster = state.cluster.value;
  const self = own.value;
  if (!cluster || !self?.view || !awaitsUpgrade(cluster, self.node, self.view.status.lastId)) return undefined;
  return wordsOf(upgradeWords).note(self.node, cluster.format.agreed);
}
