/** `distributed-log keep`: how much of the log is kept from now on. */
import { formatOfLimits, keepCommand, keepLess, reasonFor } from '../../http/figures/clusterSteps.ts';
import type { ClusterView } from '../../http/figures/clusterView.ts';
import { called } from './called.ts';
import { clientCommand } from './clientCommand.ts';
import { changeCluster, checkReleases, clusterNow, confirmState, oldestAt, unchanged } from './clusterCalls.ts';
import { ageIn, bothLimits, bytesInGb, type Limits, secondsInDay, sizeIn } from './limits.ts';
import { confirm } from './question.ts';

export const keep = clientCommand({
  word: 'keep',
  summary: 'sets how much of the log is kept: older messages go by themselves',
  usage: '([--days N] [--gb N] | --all) [--yes]',
  help: `Sets both limits: one that you leave out ends. A message goes when it is beyond either of them.
Says what will happen, and asks.

  --days N              messages older than N days go
  --gb N                messages go when the log takes more than N GB at a node
  --all                 no message goes by itself
  --yes                 does not ask
  --json                one object: {"keep":{"bytes":0,"seconds":604800}}`,
  flags: ['all', 'yes'],
  values: ['days', 'gb'],
  plan: (given) => {
    const days = given.integer('days', { min: 1, max: 100_000 }) ?? 0;
    const gb = given.integer('gb', { min: 1, max: 1_000_000 }) ?? 0;
    given.exclude('all', 'days');
    given.exclude('all', 'gb');
    if (!['all', 'days', 'gb'].some((name) => given.has(name)))
      given.faults.push('--days, --gb or --all: (nothing given)');
    const limits: Limits = { bytes: gb * bytesInGb, seconds: days * secondsInDay };
    return async (talk) => {
      const seen = await clusterNow(talk);
      const { url, view } = seen;
      const change = { keep: limits };
      if (view.keep.bytes === limits.bytes && view.keep.seconds === limits.seconds)
        await confirmState(seen, change, talk);
      else {
        checkReleases(view, formatOfLimits);
        process.stderr.write(`${[wordsOf(limits), ...endingLimits(view.keep, limits)].join('\n')}\n`);
        const step = keepLess(view, limits, expectedBytes(view, limits, await oldestAt(url, talk.target)));
        if (step !== null) process.stderr.write(`${reasonFor(step)}: ${called} ${step.command}\n`);
        await confirm(given.has('yes'), talk.signal);
        const told = await changeCluster({ url, revision: view.revision, change }, talk);
        if (told.kind === 'refused') throw unchanged(told.words);
      }
      const { isJson, out } = talk;
      await out.say(
        isJson ? `${JSON.stringify({ keep: limits })}\n` : `It is so from now on: ${bothLimits(limits)}.\n`,
      );
    };
  },
});

/** Of a younger log nobody can say how much comes in a day. */
const leastSeconds = 3600;
/** What the log will take once messages go for their age, if as much comes as until now. */
function expectedBytes({ nodes }: ClusterView, { seconds }: Limits, oldest: number | null): number | null {
  const age = oldest === null ? 0 : Date.now() / 1000 - oldest;
  if (seconds === 0 || age < leastSeconds) return null;
  const bytes = Math.max(...nodes.map(({ log_bytes }) => log_bytes ?? 0));
  return (bytes / age) * seconds;
}

/** Says which limit of `before` ends, and how to keep it. */
function endingLimits(before: Limits, after: Limits): readonly string[] {
  const both = { bytes: after.bytes || before.bytes, seconds: after.seconds || before.seconds };
  const toKeep = after.bytes + after.seconds > 0 ? ` To keep it: ${called} ${keepCommand(both)}` : '';
  return [
    ...(both.seconds > after.seconds ? [`The age limit of ${ageIn(before)} ends.${toKeep}`] : []),
    ...(both.bytes > after.bytes ? [`The size limit of ${sizeIn(before)} ends.${toKeep}`] : []),
  ];
}

function wordsOf(limits: Limits): string {
  const { bytes, seconds } = limits;
  if (bytes + seconds === 0) return 'No message goes by itself any more.';
  const conditions = [
    seconds > 0 ? `are older than ${ageIn(limits)}` : [],
    bytes > 0 ? `have ${sizeIn(limits)} of the log behind them` : [],
  ].flat();
  return `Messages go, at all nodes and for good, once they ${conditions.join(' or ')}.`;
}
