/** Whatever others have stored, the command prints it as harmless text, and its JSON has the same values. */
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { json, type User, userSuite } from './user.ts';

const Printing = userSuite('the output of the command');

const post = async (user: User, path: string, body: string) =>
  JSON.parse(`${await user.call('POST', path, json, body)}`);
const append = (user: User, stream: string, value: string) =>
  post(user, '/v1/append', `{"appends":[{"stream":"${stream}","keep":true,"values":[${value}]}]}`);

/** Stores the JSON in the places that the commands show, and returns those commands. */
async function storeEverywhere(user: User, value: string): Promise<string[]> {
  for (const id of ['done', 'running']) await user.succeeds(`jobs q --add 1 --id ${id}`);
  await append(user, 'jobs/q/done', `{"state":"done","result":${value}}`);
  await post(user, '/v1/groups/q/claim', '{"worker":"w"}');
  await append(user, 'jobs/q/progress/running', value);
  await append(user, 'jobs/q/waiting', `{"value":${value}}`);
  await append(user, 'dead/q', `{"stream":${value},\r"error":${value}}`);
  await append(user, 'flow/1', '{"type":"xstate.init","version":"v1","run":"r"}');
  await append(user, 'snapshots/flow/1', `{"status":"active","tasks":[],"state":{"in":${value}}}`);
  const jobs = ['jobs q done', 'jobs q done --wait', 'jobs q running', 'jobs q --list'];
  return [...jobs, 'groups q --dead', 'workflows flow', 'workflows flow 1'];
}

const values = {
  'control characters': '"a\\u001b[2J\u009b2J\u007f"',
  'a value that is nested 100,000 deep': `${'['.repeat(100_000)}${']'.repeat(100_000)}`,
};

for (const [what, value] of Object.entries(values))
  Printing(`stays text, and keeps its JSON, with ${what}`, async (user) => {
    const escaped = value.replace('\u009b', '\\u009b').replace('\u007f', '\\u007f');
    for (const line of await storeEverywhere(user, value)) {
      const words = await user.succeeds(line);
      const { out } = await user.succeeds(`${line} --json`);
      assert.not.ok(/[^\P{Cc}\n]/u.test(words.out + words.err + out), line);
      assert.ok(out.includes(escaped), `${line}: ${out.slice(0, 200)}`);
      for (const each of out.trimEnd().split('\n')) JSON.parse(each);
    }
  });

Printing('escapes the control characters that an error quotes', async (user) => {
  await user.fails(['append', join(user.folder, 'a\u009bb')], /a\\x9bb/);
  for (const line of ['a\u009bb', 'groups g a\u009bb']) assert.match((await user.exits(2, line)).err, 'a\\x9bb');
});

Printing.run();
