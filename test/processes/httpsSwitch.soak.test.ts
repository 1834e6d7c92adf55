/** A running cluster switches to HTTPS by the steps in docs/security.md, while one program writes and another one reads. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Running, runProcess as run } from '../command/running.ts';
import { aCertificate } from '../support/certificate.ts';
import { call } from '../support/httpCall.ts';
import { until, withRunningCluster } from '../support/realCluster.ts';

const Switch = suite('switching to HTTPS');

Switch('fails no call, and loses and doubles nothing, when clients have both addresses of each node', () =>
  withRunningCluster({}, async (cluster) => {
    const { cert, key } = aCertificate();
    const files = { TLS_CERT: join(cluster.folder, 'cert.pem'), TLS_KEY: join(cluster.folder, 'key.pem') };
    writeFileSync(files.TLS_CERT, cert);
    writeFileSync(files.TLS_KEY, key);
    const env = { NODE_EXTRA_CA_CERTS: files.TLS_CERT };
    const urlsBy = (scheme: string): string[] => cluster.nodes.map(({ port }) => `${scheme}://127.0.0.1:${port}`);
    const both = [...urlsBy('http'), ...urlsBy('https')];
    const writer = new Running(both, ['append', '--timeout', '60'], env);
    const reader = new Running(both, ['read', '--follow'], env);
    let written = '';
    const passes = (line: string): Promise<void> => {
      written += `${line}\n`;
      writer.child.stdin.write(`${line}\n`);
      return reader.says(new RegExp(`^${line}$`, 'm'));
    };
    try {
      await passes('before');
      for (const node of cluster.nodes) {
        await node.kill('SIGTERM');
        await passes(`without ${node.id}`);
        Object.assign(node.env, files);
        node.start();
        await until(`node ${node.id} to be healthy over HTTPS`, async () => {
          const answer = await call(node.port, '/health', { ca: cert }).catch(() => undefined);
          return answer?.status === 200 || undefined;
        });
        await passes(`with ${node.id}`);
      }
      writer.child.stdin.end();
      assert.is((await writer.ended).code, 0, writer.err);
      assert.is(reader.out, written);
      assert.is((await run(urlsBy('https'), ['read'], { env })).out, written);
    } finally {
      for (const { child } of [writer, reader]) child.kill();
    }
  }),
);

Switch.run();
