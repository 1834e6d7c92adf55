/** What the programs in the manual of 0.9.0 need and print. Later manuals show the output below each program. */
import type { TestCluster } from '../../../testing/cluster.ts';
import { withClients } from '../../client/world.ts';
import type { Example } from '../../support/manual.ts';
import { trimAll } from '../../support/nodeCalls.ts';
import { untilTrue } from '../../support/waiting.ts';

export interface Scene {
  readonly output: Example['output'];
  /** Writes the data that the program expects to find. */
  prepare?(cluster: TestCluster): Promise<void>;
  /** For a program that prints nothing and runs until it is stopped: waits until it has done its work. */
  untilDone?(cluster: TestCluster): Promise<void>;
}

/** A prefix read no longer sees the older messages of these kept streams, but the read model must count them. */
const addTrimmedAccounts = (cluster: TestCluster): Promise<void> =>
  withClients(cluster, async ({ log }) => {
    await log.stream('accounts/ann', { keep: true }).append([100]);
    await log.stream('accounts/bob', { keep: true }).append([5]);
    await trimAll(cluster.leader);
    await log.stream('accounts/ann').append([-30]);
  });

const untilOrderIsBilled = (cluster: TestCluster): Promise<void> =>
  withClients(cluster, async ({ log, values }) => {
    await log.stream('orders/17').append([{ total: 30 }]);
    await untilTrue('the invoice', async () => JSON.stringify(await values('invoices/*')) === '[{"due":30}]');
  });

/** By release and program. A program's name ends with the position of its block on the page. */
export const scenes: Readonly<Record<string, Readonly<Record<string, Scene>>>> = {
  '0.9.0': {
    'docs-client-md-1': { output: '1 tea\n' },
    'docs-client-md-2': { output: 'chat/tea hello\nchat/tea anyone?\n' },
    'docs-client-md-3': { output: '' },
    'docs-client-md-4': { output: /^[\da-f-]+@\d+\n$/ },
    'docs-client-md-5': { output: 'Your cart is waiting.\n' },
    'docs-client-md-6': { output: '1\n' },
    'docs-consumers-md-0': { output: '', untilDone: untilOrderIsBilled },
    'docs-state-md-0': { output: '90 10\nEVENT_REFUSED\n' },
    'docs-state-md-1': { output: 'shipped\nEVENT_REFUSED\n' },
    'docs-state-md-2': { output: 'accounts/ann 70\naccounts/bob 5\n', prepare: addTrimmedAccounts },
    'docs-timers-md-0': { output: /'reminder'.*2099-01-31T09:00:00/s },
    'docs-workflows-md-0': { output: 'charging 30\n{ paid: true }\n' },
  },
};
