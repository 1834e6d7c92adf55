/** compose.yaml as docker and podman read it; image.soak.test.ts runs it. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { YAML } from 'zx';

interface Service {
  readonly image: string;
  readonly build?: object;
  readonly pull_policy: string;
  readonly restart: string;
  readonly environment: Readonly<Record<string, string>>;
}
/** The package's types omit the options parameter. */
const parse = YAML.parse as (text: string, options: { merge: boolean }) => { services: Record<string, Service> };
const text = readFileSync(join(import.meta.dirname, '../../compose.yaml'), 'utf8');
const services = Object.values(parse(text, { merge: true }).services);

const Compose = suite('compose.yaml');

Compose('builds one image for all three nodes, and never pulls it', () => {
  assert.equal(
    services.map(({ image, pull_policy }) => [image, pull_policy]),
    Array.from({ length: 3 }, () => ['distributed-log', 'never']),
  );
  assert.is(services.filter(({ build }) => build !== undefined).length, 1);
});
Compose('starts its nodes after a reboot, with podman too', () => {
  for (const { restart } of services) assert.is(restart, 'always');
});
Compose('lets its nodes answer only to listed names, which include those of the services', () => {
  for (const { environment } of services)
    assert.match(environment.ALLOWED_HOSTS ?? '', /^\$\{ALLOWED_HOSTS:-node1,node2,node3[,}]/);
});
Compose.run();
