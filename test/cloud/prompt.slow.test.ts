/** The questions of the cloud commands, in a real pseudo-terminal. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { needs } from '../support/needs.ts';

const Prompt = suite('cloud prompt');
const InTerminal = needs('script') ? Prompt : Prompt.skip;

const world = new URL('../../scripts/cloud/world.ts', import.meta.url).href;

/** Types `keys` when the question appears, and returns all that the terminal showed. The answer is shown in upper case. */
async function screenAfter(keys: string, hidden: boolean): Promise<string> {
  const program = `const { realWorld } = await import(${JSON.stringify(world)});
    console.log((await realWorld.ask('API token:', ${hidden})).toUpperCase());`;
  const child = spawn(
    'script',
    ['--quiet', '--command', '"$NODE" --input-type=module --eval "$PROGRAM"', '/dev/null'],
    {
      env: { ...process.env, SHELL: '/bin/sh', NODE: process.execPath, PROGRAM: program },
      stdio: ['pipe', 'pipe', 'inherit'],
      timeout: 60_000,
    },
  );
  let screen = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    const wasAsked = screen.includes('API token:');
    screen += text;
    if (!wasAsked && screen.includes('API token:')) child.stdin.write(keys);
  });
  await once(child, 'close');
  return screen;
}

InTerminal('shows nothing of a hidden answer, even while it is edited', async () => {
  assert.is(await screenAfter('made-up-tokex\x7fn\r', true), 'API token: \r\nMADE-UP-TOKEN\r\n');
});

InTerminal('shows an ordinary answer', async () => {
  assert.match(await screenAfter('yes\r', false), /API token: .*yes.*YES/s);
});

Prompt.run();
