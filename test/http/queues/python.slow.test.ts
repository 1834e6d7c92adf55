/** The Python programs of the manual run as they are printed. Only the node's port differs. */

import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { withLocalPorts } from '../../support/manual.ts';
import { needs } from '../../support/needs.ts';
import { atNodes } from '../../support/nodeCalls.ts';
import { type Json, QueueCalls } from './queueCalls.ts';

const Python = suite('the guide to other languages');
const withPython = needs('python3') ? Python : Python.skip;
const page = readFileSync(new URL('../../../../docs/guides/other-languages.md', import.meta.url), 'utf8');
const run = promisify(execFile);

withPython(
  'has a worker that reports a failure, and a producer that prints its result',
  atNodes(async ([node], cluster) => {
    const queue = new QueueCalls(node, 'words');
    await queue.add('number', { value: 5 });
    const cwd = mkdtempSync(join(tmpdir(), 'dlog-python-'));
    for (const [, code = '', file = ''] of page.matchAll(/^```python\n(# (\S+)\n.*?)^```$/gms))
      writeFileSync(join(cwd, file), await withLocalPorts(code, cluster));
    const end = new AbortController();
    const options = { cwd, env: { ...process.env, no_proxy: '*' }, timeout: 60_000, signal: end.signal };
    try {
      // With -S, only the standard library can be imported. The worker ends only if it fails.
      const { stdout } = await Promise.race(
        ['worker.py', 'producer.py'].map((file) => run('python3', ['-S', file], options)),
      );
      assert.is(stdout, /^```text\n(.*?)^```$/ms.exec(page)?.[1]);
      const [attempt] = (await queue.status('number')).attempts as Json[];
      assert.equal([attempt?.worker, Object(attempt?.error).name], ['python-1', 'AttributeError']);
    } finally {
      end.abort();
      rmSync(cwd, { recursive: true });
    }
  }),
);

Python.run();
