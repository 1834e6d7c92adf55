/** The examples without a page, run as `npm run example` runs them. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../client/node.ts';
import { run } from '../support/clusterScript.ts';
import { heavy } from '../support/seeds.ts';
import { runner, withExample } from './runner.ts';

const Programs = suite('npm run example');
const withinMs = 180_000;

heavy(Programs)('ledger keeps its total and overdraws no account, while the leader is killed', () =>
  withExample('ledger', async ({ ends, text }) => {
    assert.is(await ends(withinMs), 0, text());
    assert.match(text(), /Killed the leader.*Teller \d made.*Checked [1-9]\d+ transfers: .* still 600\./s);
    assert.match(text(), /refused [1-9]/);
  }),
);

heavy(Programs)('orders charges and ships each paid order once, while its worker and the leader are killed', () =>
  withExample('orders', async ({ ends, text }) => {
    assert.is(await ends(withinMs), 0, text());
    assert.match(text(), /Killed the leader.*Checked 10 orders: 8 were charged and shipped once/s);
    assert.match(text(), /(Sent order \d to the bank).*Killed the worker.*\1/s);
  }),
);

heavy(Programs)('assistant shows a reader its answer exactly, while its worker and the leader are killed', () =>
  withExample('assistant', async ({ ends, text }) => {
    assert.is(await ends(withinMs), 0, text());
    assert.match(text(), /Killed the leader.*Checked: the reader saw the approved answer exactly/s);
    assert.match(text(), /so far: The \n.*Killed the worker/s);
  }),
);

heavy(Programs)('webhooks delivers every event to a flaky receiver, while the leader is killed', () =>
  withExample('webhooks', async ({ ends, text }) => {
    assert.is(await ends(withinMs), 0, text());
    assert.match(text(), /Killed the leader.*replaying 5 dead letters.*reminder.*Checked: all 27 events arrived/s);
  }),
);

heavy(Programs)('jobs answers the requests that it suggests, and its worker runs their jobs', () =>
  withExample('jobs', async ({ child, says, ends, text }) => {
    await says(/curl.*thumbnails.*'/);
    const urls = [...text().matchAll(/curl -X POST '(.*)'/g)].map(([, url = '']) => url);
    const post = async (url = ''): Promise<string> => {
      const response = await fetch(url, { method: 'POST' });
      return `${response.status} ${await response.text()}`;
    };
    assert.match((await Promise.all(urls.map(post))).join(''), /^201 .*\n202 .*\n200 small-cat\.png\n$/);
    assert.is(await post(urls[0]), '409 This user exists.\n');
    await says(/Mail to ada@example\.com: Welcome!/);
    await says(/The CRM has stored \/acme\//);
    child.kill('SIGINT');
    assert.is(await ends(), 130, text());
  }),
);

heavy(Programs)('exits with 1 when the result of an example does not hold', () =>
  withExample('ledger', async ({ says, ends, text }, ports) => {
    await says(/Opened \d accounts/);
    const log = connect(ports.map((port) => `http://127.0.0.1:${port}`));
    await log.stream('accounts/ada').append([5]); // A deposit that no teller made.
    await log.close();
    assert.is(await ends(withinMs), 1, text());
    assert.match(text(), 'accounts/ada lost or repeated a transfer');
  }),
);

Programs('lists the examples when the name is missing or unknown', async () => {
  for (const args of [[], ['shop']]) {
    const { ends, text } = run(runner, args, {});
    assert.is(await ends(), 2);
    for (const name of ['assistant', 'chat', 'jobs', 'ledger', 'orders', 'webhooks'])
      assert.match(text(), `npm run example -- ${name} `);
  }
});

Programs.run();
