/** The metrics about the nodes' fitness to lead (R100), and the measurements behind it. */
import type { NodeStatus } from '../../actors/status.ts';
import { sicknesses } from '../../api/sicknesses.ts';
import { verdictsIn } from '../../diagnosis/cluster/fitnessProblems.ts';
import { sicknessOf } from '../../diagnosis/cluster/sickness.ts';
import { type Family, gauge } from './prometheus.ts';

const seconds = (ms: number | null): number | null => (ms === null ? null : Math.round(ms * 1000) / 1e6);

/** Each node reports on all, because a node that keeps crashing may be down whenever it is scraped. */
export function fitnessFamilies(status: NodeStatus): Family[] {
  const verdicts = verdictsIn(status);
  return [
    gauge(
      'node_sick',
      '1 if the node is sick for this cause, so that it leads only if no fitter node can; reported by every node.',
      verdicts.flatMap(({ id, fitness }) =>
        sicknesses.map((cause) => ({
          labels: { node: id, cause },
          value: Number(fitness.state === 'sick' && sicknessOf[fitness.cause] === cause),
        })),
      ),
    ),
    gauge(
      'node_rest_seconds',
      'Time until a node that was sick may lead again, or 0; reported by every node.',
      verdicts.map(({ id, fitness }) => ({
        labels: { node: id },
        value: fitness.state === 'recovering' ? Math.ceil(fitness.restMs / 1000) : 0,
      })),
    ),
    gauge(
      'clock_ahead_seconds',
      "How far this node's clock is ahead of the time on which the nodes agree; absent if there is none.",
      seconds(status.clockAheadMs),
    ),
    gauge(
      'clocks_apart_seconds',
      "How far the voters' clocks are apart while no majority of them agrees, or 0.",
      seconds(status.clocksApartMs ?? 0),
    ),
    gauge(
      'disk_write_seconds',
      "Median time of this node's recent writes to its disk; absent while it is idle.",
      seconds(status.writeMs),
    ),
  ];
}
