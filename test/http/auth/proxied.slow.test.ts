/** A caller that comes through a proxy on the node's machine must not get what only local callers may have. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { call } from '../../support/httpCall.ts';
import { inWorld } from '../../support/httpWorld.ts';
import { needs } from '../../support/needs.ts';
import { plainNginx } from '../../support/nginx.ts';

const Proxied = suite('a proxied caller');
const WithNginx = needs('nginx') ? Proxied : Proxied.skip;

const withChaos = { tokenFor: 'nothing', kill: () => {}, inspect: () => () => {} } as const;

/** The responses to the calls that even an open node reserves for local callers. */
async function localOnlyAnswers(port: number, headers: Record<string, string> = {}): Promise<unknown> {
  // A local caller gets past the check and then learns that this body, and a plain GET of a WebSocket, are invalid.
  const change = await call(port, '/cluster', { method: 'PATCH', body: '{}', headers });
  const inspect = await call(port, '/inspect', { headers });
  const kill = await call(port, '/kill', { method: 'POST', headers });
  const reset = await call(port, '/metrics/reset', { method: 'POST', headers });
  return { change: change.status, inspect: inspect.status, kill: kill.status < 300, reset: reset.status < 300 };
}
const admitted = { change: 400, inspect: 426, kill: true, reset: true };
const refused = { change: 401, inspect: 404, kill: false, reset: false };

Proxied(
  'is recognized by any of the headers that proxies add',
  inWorld(async ({ port }) => {
    assert.equal(await localOnlyAnswers(port), admitted);
    for (const name of ['Forwarded', 'X-Forwarded-For', 'X-Forwarded-Host', 'X-Forwarded-Proto', 'X-Real-IP', 'Via']) {
      for (const value of ['x', '']) assert.equal(await localOnlyAnswers(port, { [name]: value }), refused, name);
    }
  }, withChaos),
);

WithNginx(
  'is recognized behind a plain proxy_pass, and can still write and read',
  inWorld(async ({ port }) => {
    const nginx = await plainNginx(port);
    try {
      // From 1.29.7 on, nginx speaks HTTP/1.1 by default, and a node cannot recognize it (see docs/proxy.md).
      const { headers } = await call(nginx.port, '/health');
      const version = String(headers.server).replace('nginx/', '');
      if (version.localeCompare('1.29.7', 'en', { numeric: true }) < 0) {
        assert.equal(await localOnlyAnswers(nginx.port), refused);
      }
      assert.is((await call(nginx.port, '/', { body: '{"message":"tea"}' })).status, 200);
      assert.is((await call(nginx.port, '/messages/1')).json.content, 'tea');
    } finally {
      await nginx.stop();
    }
  }, withChaos),
);

Proxied.run();
