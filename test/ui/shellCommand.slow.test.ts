import { spawnSync } from 'node:child_process';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { quoted } from '../../ui/overview/send.ts';

const Command = suite('command to copy, in a shell');

Command('quotes any message correctly', () => {
  for (const text of ["it's", '$(echo x)', '`id`', '"', '\\', "''", 'a\nb', '-x', '@file', '!']) {
    const { stdout } = spawnSync('sh', ['-c', `printf %s ${quoted(text)}`], { encoding: 'utf8' });
    assert.is(stdout, text);
  }
});

Command.run();
