/** examples/python/distributed_log.py with all kinds of handlers and inputs. The scenarios are in handlers.py, steps.py and calls.py. */
import type { RequestListener } from 'node:http';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../client/node.ts';
import { withLocalNode } from '../command/localNode.ts';
import { behindProxy } from '../command/proxy.ts';
import { asUser } from '../command/user.ts';
import { aCertificate } from '../support/certificate.ts';
import { withServer } from '../support/loopbackServer.ts';
import { needs } from '../support/needs.ts';
import { runPython } from '../support/python.ts';
import { until } from '../support/waiting.ts';

const token = 'the-token-of-the-python-programs';

async function play(file: string, scenario: string, url: string, env: NodeJS.ProcessEnv = {}): Promise<void> {
  await runPython([`test/examples/${file}`, scenario], { DISTRIBUTED_LOG_URLS: url, API_TOKEN: token, ...env });
}

/** The scenarios mostly wait, so they run at the same time. */
async function playAll(file: string, scenarios: readonly string[], url: string, env = {}): Promise<void> {
  const endings = await Promise.allSettled(scenarios.map((scenario) => play(file, scenario, url, env)));
  assert.is(endings.map((ending) => (ending.status === 'rejected' ? `${ending.reason}\n` : '')).join(''), '');
}

const Python = suite('the Python file');
const withPython = needs('python3') ? Python : Python.skip;

withPython('runs, cancels and separates handlers of every kind', () =>
  withLocalNode(({ url }) => {
    const kinds = ['awaitables', 'generators', 'contexts', 'results', 'loops'];
    return playAll('handlers.py', [...kinds, 'failures', 'cancellations', 'shutdown', 'unstarted', 'cleanup'], url);
  }),
);

withPython('stores steps, waits, retries each step, and refuses mistakes', () =>
  withLocalNode(({ url }) => playAll('steps.py', ['waits', 'retries', 'mistakes', 'stopping'], url)),
);

withPython('stops when its queue is deleted, and does not bring it back', () =>
  withLocalNode(({ url }) => play('handlers.py', 'deletion', url)),
);

withPython("leaves its deaths for a library's worker with onDead", () =>
  withLocalNode(async ({ url }) => {
    await play('handlers.py', 'generators', url);
    const log = connect(url, { notice: () => {} });
    let heard: string | undefined;
    log.queue('generators').work(() => {}, { onDead: (_, { name }) => (heard = name) });
    assert.is(await until('onDead', () => heard).finally(() => log.close()), 'PermanentFailure');
  }),
);

withPython('warns of a time without a zone, and mends or refuses tokens and addresses without printing them', () =>
  withLocalNode(({ url }) => playAll('calls.py', ['times', 'tokens', 'addresses'], url, { TZ: 'JST-9' }), {
    http: { apiToken: token },
  }),
);

withPython("keeps the token out of a proxy's error", () => {
  const quote: RequestListener = (req, res) => res.writeHead(502).end(`Bad gateway for ${req.headers.authorization}`);
  return withServer(quote, (url) => play('calls.py', 'proxies', url));
});

const certificate = aCertificate();
withPython(
  'reads the certificate authorities once, and again if they do not suffice',
  asUser(
    (user) => {
      const files = { SSL_CERT_FILE: user.file('trusted', ''), CERTIFICATE: user.file('node', certificate.cert) };
      return play('calls.py', 'https', user.node.url.replace('http:', 'https:'), files);
    },
    { http: { certificate } },
  ),
);

withPython('uses a connection again, but only in the process that has opened it', () =>
  withLocalNode(async ({ url }) => {
    const sockets: unknown[] = [];
    await behindProxy(
      url,
      ({ socket }) => sockets.push(socket),
      (proxy) => play('calls.py', 'connections', proxy),
    );
    assert.is(sockets.length, 22);
    assert.is(sockets.filter((socket) => socket === sockets[20]).length, 1);
    // A busy machine can pause the producer for so long that it opens another one.
    assert.ok(new Set(sockets).size < 10);
  }),
);

Python.run();
