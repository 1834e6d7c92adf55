/** Runs the conformance suite of the Durable Streams protocol against real nodes. */
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { findPackageJSON } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import * as assert from 'uvu/assert';
import type { RealCluster } from '../support/realCluster.ts';

/** The settings that the suite expects of the nodes. */
export const env = { LONG_POLL_MS: '1000', ALLOWED_ORIGINS: 'https://example.com' };

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));

/** The suite registers its tests with its own version of Vitest, so only that one can run them. */
const vitest = join(
  findPackageJSON('vitest', import.meta.resolve('@durable-streams/server-conformance-tests'))!,
  '../vitest.mjs',
);

interface Report {
  readonly numPassedTests: number;
  readonly testResults: { assertionResults: { status: string; fullName: string; failureMessages: string[] }[] }[];
}

/** The suite skips six more tests, which are for subscriptions. Its default timeout of five seconds is too short for a busy machine. */
export async function assertConforms({ folder }: RealCluster, port: number): Promise<void> {
  const [config, report] = [join(folder, 'vitest.config.mjs'), join(folder, 'report.json')];
  const test = { include: ['conformanceSuite.ts'], exclude: [], testTimeout: 60_000 };
  writeFileSync(config, `export default ${JSON.stringify({ root: pathOf('.'), cacheDir: folder, test })}`);
  const args = [vitest, 'run', '--config', config, '--reporter=json', `--outputFile=${report}`];
  const options = { env: { ...process.env, STREAMS_URL: `http://127.0.0.1:${port}` } };
  const output = await new Promise((done) =>
    execFile(process.execPath, args, options, (_, out, err) => done(out + err)),
  );
  const { numPassedTests, testResults }: Report = JSON.parse(readFileSync(report, 'utf8'));
  const failed = testResults
    .flatMap(({ assertionResults }) => assertionResults)
    .filter(({ status }) => status === 'failed');
  assert.equal(
    failed.map(({ fullName, failureMessages }) => `${fullName}: ${failureMessages[0]?.slice(0, 300)}`),
    [],
  );
  assert.is(numPassedTests, 332, `${output}`);
}
