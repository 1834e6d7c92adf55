/**
 * Counts requests by method, route and status class, and records their durations. Also counts append stream frames. Memory is
 * bounded, because routes come from the router and unknown methods are counted as 'other'.
 */
import { DurationBuckets, type Histogram } from '../../protocol/histogram.ts';
import { latencyBoundsSeconds } from '../health/eventLoop.ts';

const classes = ['1xx', '2xx', '3xx', '4xx', '5xx'];

const methods: ReadonlySet<string | undefined> = new Set(['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS']);

interface RouteCounts {
  readonly method: string;
  readonly route: string;
  /** Indexed by the first digit of the status, minus one. */
  readonly byClass: Float64Array;
  readonly durations: DurationBuckets;
}

interface Asked {
  readonly method: string;
  readonly route: string;
}

export class HttpMetrics {
  /** Frames received and sent on append streams. */
  framesReceived = 0;
  framesSent = 0;
  readonly #routes = new Map<string, RouteCounts>();

  /** `timed` is false for live tails, whose duration is not a latency. `asked` is the request method. */
  observe(route: string, status: number, seconds: number, timed = true, asked?: string): void {
    const method = methods.has(asked) ? (asked as string) : 'other';
    const counts = this.#routes.getOrInsertComputed(`${method} ${route}`, () => ({
      method,
      route,
      byClass: new Float64Array(classes.length),
      durations: new DurationBuckets(latencyBoundsSeconds),
    }));
    const place = Math.floor(status / 100) - 1;
    counts.byClass[place] = (counts.byClass[place] ?? 0) + 1;
    if (timed) counts.durations.add(1000 * seconds);
  }

  /** Yields the nonzero request counts by method, route and status class, such as '2xx'. */
  *requests(): Generator<Asked & { readonly status: string; readonly count: number }> {
    for (const { method, route, byClass } of this.#routes.values()) {
      for (const [place, status] of classes.entries()) {
        const count = byClass[place] as number;
        if (count > 0) yield { method, route, status, count };
      }
    }
  }

  *durations(): Generator<Asked & { readonly histogram: Histogram }> {
    for (const { method, route, durations } of this.#routes.values()) {
      const histogram = durations.read();
      if (Number(histogram.counts.at(-1)) > 0) yield { method, route, histogram };
    }
  }

  reset(): void {
    this.framesReceived = 0;
    this.framesSent = 0;
    this.#routes.clear();
  }
}
