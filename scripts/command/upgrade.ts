/** `distributed-log upgrade`: agrees on the newest format of the log. */
import { listed } from '../../http/figures/clusterAdvice.ts';
import { clientCommand } from './clientCommand.ts';
import { changeCluster, checkReleases, clusterNow, unchanged } from './clusterCalls.ts';
import { meaningOfUpgrade } from './electorate.ts';
import { confirm } from './question.ts';

export const upgrade = clientCommand({
  word: 'upgrade',
  summary: 'lets the nodes write the newest log format, which older releases cannot read',
  usage: '[--yes]',
  help: `For when all nodes run the new release, and none is to go back. Says what will happen, and asks.

  --yes                 does not ask
  --json                one object: {"format":2}`,
  flags: ['yes'],
  values: [],
  plan: (given) => async (talk) => {
    const { url, view } = await clusterNow(talk);
    const { agreed, known } = view.format;
    const tell = (words: string): Promise<void> =>
      talk.out.say(talk.isJson ? `${JSON.stringify({ format: Math.max(agreed, known) })}\n` : `${words}\n`);
    if (agreed >= known) return tell(`The log has format ${agreed} already, the newest that these nodes know.`);
    checkReleases(view, known);
    const down = view.nodes.filter(({ role, is_up }) => role === 'votes' && !is_up).map(({ id }) => id);
    const warning = down.length > 0 ? `\n${listed(down)} must come back with this release, or be replaced.` : '';
    process.stderr.write(`The log gets format ${known}. ${meaningOfUpgrade}${warning}\n`);
    await confirm(given.has('yes'), talk.signal);
    const told = await changeCluster({ url, revision: view.revision, change: { format: known } }, talk);
    if (told.kind === 'refused') throw unchanged(told.words);
    await tell(`The log has format ${known} now.`);
  },
});
