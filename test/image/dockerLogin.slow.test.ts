/** Where docker stores the login for a push. Uses the real docker, a fake keychain and a registry on loopback. */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { pushSteps } from '../../scripts/image/plan.ts';
import { pathOf, script } from '../../scripts/image/step.ts';
import { allowed } from '../support/needs.ts';
import { LoopbackRegistry } from './loopbackRegistry.ts';

const Login = suite('the login for a push');
const reason = pathOf('docker') === undefined ? 'docker is not on this machine' : undefined;

(allowed(reason) ? Login : Login.skip)("does not touch the user's own logins", async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dlog-login-'));
  const calls = join(folder, 'calls');
  const registry = await LoopbackRegistry.open();
  try {
    mkdirSync(join(folder, 'bin'));
    // The credential helpers that docker looks for on Linux. macOS and Windows always have one.
    for (const name of ['pass', 'secretservice'])
      writeFileSync(join(folder, 'bin', `docker-credential-${name}`), `#!/bin/sh\necho "$1" >> ${calls}\n`, {
        mode: 0o755,
      });
    const nobody = { engine: 'docker', dockerHost: `unix://${folder}/no-engine` } as const;
    const steps = pushSteps('gcr.io/demo-project/distributed-log', 'latest', nobody);
    const text = script(steps.filter(({ title }) => title.startsWith('logging in')))
      .replaceAll('gcr.io', registry.address)
      .replace('gcloud auth print-access-token', 'echo a-token');
    const env = { ...process.env, HOME: folder, PATH: `${join(folder, 'bin')}:${process.env.PATH}` };
    await promisify(execFile)('bash', ['-c', `${text}\ngrep --quiet '"auth":' "$SCRATCH/config.json"`], { env });
    assert.not.ok(existsSync(calls));
  } finally {
    await registry.close();
    rmSync(folder, { recursive: true, force: true });
  }
});
Login.run();
