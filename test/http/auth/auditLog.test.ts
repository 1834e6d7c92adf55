/** The audit log records who changed the cluster or injected a fault, whatever the outcome. It records nothing private. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { makeToken, tokensIn } from '../../../http/auth/tokenFile.ts';
import { call } from '../../support/httpCall.ts';
import { type HttpWorld, inWorld } from '../../support/httpWorld.ts';

const anna = makeToken('anna', ['admin']);
const ben = makeToken('ben', ['read', 'write']);
const tokens = tokensIn(`${anna.line}\n${ben.line}`);
const by = ({ token }: { readonly token: string }): { readonly Authorization: string } => ({
  Authorization: `Bearer ${token}`,
});
const deedsOf = ({ lines }: HttpWorld): unknown[][] =>
  lines
    .filter(({ event }) => event === 'deed')
    .map(({ fields }) => [fields.by, fields.address, fields.what, fields.outcome]);

const Deeds = suite('audit log entries');
const here = '127.0.0.1';

Deeds('record the caller, the address, the request and the outcome', async () => {
  let killedWith: unknown[][] = [];
  let world: HttpWorld | undefined;
  const kill = (): void => {
    killedWith = world ? deedsOf(world) : [];
  };
  await inWorld(
    async (given) => {
      world = given;
      const { port, node } = given;
      const change = (body: string, who = anna, more = {}): Promise<unknown> =>
        call(port, '/cluster', { method: 'PATCH', body, headers: { ...by(who), ...more } });
      node.orderOutcome = { kind: 'done', revision: 7 };
      await change('{"first_id":7}');
      node.orderOutcome = { kind: 'refused', code: 'CLUSTER_REFUSED', reason: 'because' };
      await change('{"keep":{"bytes":0,"seconds":60}}', anna, { 'X-Forwarded-For': '192.0.2.7' });
      await change('{"format":3}', ben);
      await call(port, '/metrics/reset?x=private', { method: 'POST', headers: by(anna) });
      assert.equal(deedsOf(given), [
        ['anna', here, 'PATCH /cluster {"first_id":7}', 'done'],
        ['anna', here, 'PATCH /cluster {"keep":{"bytes":0,"seconds":60}}', 'CLUSTER_REFUSED, because'],
        ['ben', here, 'PATCH /cluster', 'RIGHT_MISSING, this needs admin; ben only has read, write'],
        ['anna', here, 'POST /metrics/reset', 'done'],
      ]);
      assert.is(given.lines.filter(({ fields }) => fields.forwarded_for === '192.0.2.7').length, 1);
      await call(port, '/kill', { method: 'POST', headers: by(anna) });
      assert.equal(killedWith.at(-1), ['anna', here, 'POST /kill', 'begun'], 'before it ends');
      // Ordinary writes and reads are not audited.
      const count = deedsOf(given).length;
      await call(port, '/', { headers: by(ben), body: '{"message":"a private one"}' });
      await call(port, '/messages', { headers: by(ben) });
      assert.is(deedsOf(given).length, count);
      for (const secret of [anna.token, ben.token, 'private']) assert.not.match(JSON.stringify(given.lines), secret);
    },
    { tokens, kill },
  )();
});

Deeds(
  'name no caller if no token is configured',
  inWorld(async (world) => {
    await call(world.port, '/cluster', { method: 'PATCH', body: '{"format":3}' });
    assert.equal(deedsOf(world), [[null, here, 'PATCH /cluster {"format":3}', 'done']]);
  }),
);
Deeds.run();
