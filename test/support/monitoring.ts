/** Reads the Grafana dashboard and the Prometheus alerts in docs/monitoring/. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The path is relative to the built file, which is one folder deeper than its source. */
export const monitoringFolder = join(import.meta.dirname, '../../docs/monitoring/');
export const monitoringText = (file: string): string => readFileSync(`${monitoringFolder}${file}`, 'utf8');

export interface Panel {
  readonly id: number;
  readonly type: string;
  readonly title: string;
  readonly description?: string;
  readonly gridPos: { readonly x: number; readonly y: number; readonly w: number; readonly h: number };
  /** Absent if the panel is a row. */
  readonly targets?: readonly {
    readonly refId: string;
    readonly expr: string;
    readonly legendFormat: string;
    readonly instant?: boolean;
  }[];
}

export interface Dashboard {
  readonly title: string;
  readonly panels: readonly Panel[];
  readonly templating: {
    readonly list: readonly { readonly type: string; readonly name: string; readonly definition?: string }[];
  };
  readonly annotations: {
    readonly list: readonly { readonly name: string; readonly expr: string; readonly titleFormat: string }[];
  };
}

export const dashboard = JSON.parse(monitoringText('grafana.json')) as Dashboard;

export interface Query {
  readonly panel: string;
  readonly expr: string;
  readonly legend: string;
  readonly instant: boolean;
}

/** Every query of every panel. */
export const queries: readonly Query[] = dashboard.panels.flatMap(({ title, targets = [] }) =>
  targets.map(({ expr, legendFormat, instant = false }) => ({ panel: title, expr, legend: legendFormat, instant })),
);

/** The alert names, in file order. */
export const alertNames: readonly string[] = [...monitoringText('alerts.yml').matchAll(/^ +- alert: (\w+)$/gm)].map(
  ([, name = '']) => name,
);

/** The names of the series that an expression queries. */
export const seriesIn = (text: string): string[] => [...new Set(text.match(/\b(?:dlog|process)_\w+/g))];

/** Maps a series to its metric family. A histogram is queried through its `_bucket`, `_sum` and `_count` series. */
export const familyOf = (series: string): string => series.replace(/_(?:bucket|sum|count)$/, '');
