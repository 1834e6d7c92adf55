/**
 * Builds the image on a locally made base image and runs it, both alone and as the three nodes of compose.yaml.
 * Not covered: the Containerfile's own base image (no registry is contacted), and docker.
 */
import { createHash } from 'node:crypto';
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { packInto } from '../package/project.ts';
import { filesIn } from '../support/manual.ts';
import { allowed } from '../support/needs.ts';
import { printNote, until } from '../support/realCluster.ts';
import { writeBaseImage } from './baseImage.ts';
import { LoopbackRegistry } from './loopbackRegistry.ts';
import { apiToken, type Ended, IsolatedPodman, reasonAgainstContainers } from './ownPodman.ts';

const root = join(import.meta.dirname, '../../');
const imageScript = join(import.meta.dirname, '../../scripts/image/main.ts');
const image = 'distributed-log:latest';
/** A marker in the build's .npmrc, which must never appear in the image. */
const npmrcMark = 'only-for-the-build';

const Image = suite('the image');
const run = allowed(reasonAgainstContainers()) ? Image : Image.skip;

interface Inspected {
  readonly Size: number;
  readonly Config: {
    readonly User: string;
    readonly Env: readonly string[];
    readonly Entrypoint: readonly string[];
    readonly Volumes: Readonly<Record<string, unknown>>;
    readonly ExposedPorts: Readonly<Record<string, unknown>>;
  };
  readonly Healthcheck: { readonly [name: string]: unknown };
}
const seconds = 1e9;

/** Built once, for all tests. */
let opened: IsolatedPodman | undefined;
let built: Promise<IsolatedPodman> | undefined;
const podmanWithImage = (): Promise<IsolatedPodman> => {
  built ??= build();
  return built;
};

async function build(): Promise<IsolatedPodman> {
  const own = await IsolatedPodman.open();
  opened = own;
  const base = join(own.folder, 'base');
  const based = await own.outside(['podman', 'build', '--quiet', '--tag=localhost/base:test', ...writeBaseImage(base)]);
  assert.is(based.code, 0, based.stderr);
  const npmrc = join(own.folder, 'npmrc');
  const ownNpmrc = join(homedir(), '.npmrc');
  writeFileSync(npmrc, `${existsSync(ownNpmrc) ? readFileSync(ownNpmrc, 'utf8') : ''}\n# ${npmrcMark}\n`);
  const startedAt = performance.now();
  const options = ['--engine', 'podman', '--base', 'localhost/base:test', '--npmrc', npmrc];
  const { code, stdout, stderr } = await own.outside([process.execPath, imageScript, 'build', ...options]);
  assert.is(code, 0, stderr);
  printNote(
    `${stdout.trim()}, on a base of this machine's node, in ${((performance.now() - startedAt) / 1000).toFixed(0)} s`,
  );
  return own;
}

const live = (own: IsolatedPodman, port: number): Promise<true> =>
  until(
    `/health at ${port}`,
    async () => ((await own.call(port, '/health')).status === 200 ? true : undefined),
    60_000,
    200,
  );

const write = async (own: IsolatedPodman, port: number, message: string): Promise<void> => {
  const { status, text } = await own.call(port, '/', '--data-urlencode', `message=${message}`);
  assert.is(status, 200, text);
};
/** Reads the log. Retries, because a read is refused while there is no leader. */
const messages = async (own: IsolatedPodman, port: number): Promise<readonly string[]> => {
  const read = async (): Promise<string | undefined> => {
    const { status, text } = await own.call(port, '/messages?consistency=linearizable');
    return status === 200 ? text : undefined;
  };
  const text = await until(`a read at ${port}`, read, 60_000, 200);
  return (JSON.parse(text) as { content: string }[]).map(({ content }) => content);
};
/** Waits for a passing health check. Retries, because a check can time out on a busy machine. */
const healthy = (own: IsolatedPodman, name: string): Promise<true> =>
  until(
    `${name} to be healthy`,
    async () => ((await own.inside(['podman', 'healthcheck', 'run', name])).code === 0 ? true : undefined),
    60_000,
    200,
  );
interface Line {
  readonly event: string;
  readonly leader?: number;
}
const logged = async (own: IsolatedPodman, name: string): Promise<readonly Line[]> =>
  (await own.podman('logs', name))
    .split('\n')
    .filter((line) => line.startsWith('{'))
    .map((line) => JSON.parse(line) as Line);

/** Simulates a reboot: stops all containers, then runs the command of podman's own `podman-restart` service. */
async function reboot(own: IsolatedPodman): Promise<void> {
  await own.podman('stop', '--all', '--time=30');
  const unit = readFileSync('/usr/lib/systemd/system/podman-restart.service', 'utf8');
  const [, start = ''] = /^ExecStart=\S+ \$LOGGING (.+)$/m.exec(unit) ?? [];
  await own.podman(...start.split(' '));
}

// --------------------------------------------------------------------------------------------------------- content

run('runs node directly as an unprivileged user, with a health check and two volumes', async () => {
  const own = await podmanWithImage();
  const [inspected] = JSON.parse(await own.podman('image', 'inspect', image)) as [Inspected];
  const { User, Env, Entrypoint, Volumes, ExposedPorts } = inspected.Config;
  assert.is(User, '1000:1000');
  assert.equal(Entrypoint, ['node', 'dist/scripts/serve.js']);
  assert.equal(Object.keys(Volumes).sort(), ['/data', '/logs']);
  assert.equal(Object.keys(ExposedPorts), ['8080/tcp']);
  for (const setting of ['NODE_ENV=production', 'PORT=8080', 'DATA_DIR=/data', 'LOG_DIR=/logs']) {
    assert.ok(Env.includes(setting), setting);
  }
  const { Test, Interval, Timeout, StartPeriod, Retries } = inspected.Healthcheck;
  assert.equal(Test, ['CMD', 'node', 'dist/scripts/health.js']);
  assert.equal([Interval, Timeout, StartPeriod, Retries], [10 * seconds, 5 * seconds, 30 * seconds, 3]);
});

run('holds what a node needs in production, and nothing else', async () => {
  const own = await podmanWithImage();
  const mounted = (await own.outside(['podman', 'image', 'mount', image])).stdout.trim();
  const folder = own.path(mounted);
  assert.equal(readdirSync(join(folder, 'app')).sort(), ['bin', 'dist', 'node_modules', 'package.json']);
  assert.equal(readdirSync(join(folder, 'app/dist')).sort(), [
    'command',
    'library',
    'scripts',
    'server',
    'testing',
    'ui',
  ]);
  const lock = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')) as {
    packages: Record<string, { dev?: true; optional?: true; devOptional?: true }>;
  };
  const wanted = Object.entries(lock.packages)
    .filter(([path, { dev, optional, devOptional }]) => path !== '' && !dev && !optional && !devOptional)
    .map(([path]) => path);
  assert.ok(wanted.length > 30);
  for (const path of wanted) assert.ok(existsSync(join(folder, 'app', path, 'package.json')), path);
  for (const path of ['typescript', 'playwright-core', 'dtrace-provider', '@types']) {
    assert.not(existsSync(join(folder, 'app/node_modules', path)), path);
  }
  const find = async (...what: readonly string[]): Promise<readonly string[]> => {
    const { stdout } = await own.outside(['find', mounted, ...what]);
    const paths = stdout.split('\n').filter((path) => path !== '');
    return paths.map((path) => path.slice(mounted.length)).sort();
  };
  // The image may be built on one architecture for another, so it must contain no native code.
  assert.equal(await find('-path', '*/app/*', '-name', '*.node'), []);
  assert.equal(await find('-path', '*/app/dist/*', '-name', '*.ts'), []);
  assert.equal(await find('-path', '*/app/*', '-name', '.npmrc'), []);
  const secret = await own.outside(['grep', '--recursive', '--files-with-matches', npmrcMark, mounted]);
  assert.equal([secret.code, secret.stdout, secret.stderr], [1, '', ''], 'no match, and no trouble');
  // The node can write only to the two volumes.
  assert.equal(await find('-user', '1000', '-o', '-type', 'f', '-perm', '/o+w'), ['/data', '/logs']);
  const app = await own.outside(['du', '--summarize', '--bytes', join(mounted, 'app')]);
  printNote(`on top of its base the image has ${(Number.parseInt(app.stdout, 10) / 1e6).toFixed(1)} MB`);
  assert.ok(Number.parseInt(app.stdout, 10) < 15e6);
});

// --------------------------------------------------------------------------------------------------------- running

const node = (name: string, ...more: readonly string[]): readonly string[] => [
  'run',
  '--detach',
  `--name=${name}`,
  '--network=host',
  '--read-only',
  '--read-only-tmpfs=false',
  '--cap-drop=ALL',
  '--security-opt=no-new-privileges',
  '--env=NODE_ID=8001',
  '--env=PEERS=8001@127.0.0.1:9000',
  `--env=API_TOKEN=${apiToken}`,
  ...more,
  image,
];

run('serves from a read-only root, stops cleanly on SIGTERM, and keeps its messages', async () => {
  const own = await podmanWithImage();
  await own.podman(...node('alone', '--volume=alone:/data'));
  await live(own, 8080);
  await write(own, 8080, 'before');
  await healthy(own, 'alone');
  assert.match(
    await own.podman('exec', 'alone', 'distributed-log', 'status'),
    /^8001 +http:\/\/127\.0\.0\.1:8080 .* leads$/m,
  );
  assert.is(await own.podman('exec', 'alone', 'distributed-log', 'read'), 'before');
  const seen = `
    const { readFileSync, writeFileSync } = require('node:fs');
    const refused = ['/app/x', '/tmp/x', '/x'].filter((path) => { try { writeFileSync(path, ''); } catch { return true; } });
    const [, capabilities] = /CapEff:\\s+(\\w+)/.exec(readFileSync('/proc/1/status', 'utf8'));
    const first = readFileSync('/proc/1/cmdline', 'utf8').split('\\0').slice(0, 2).join(' ');
    console.log(JSON.stringify({ uid: process.getuid(), refused, capabilities: Number('0x' + capabilities), first }));`;
  assert.equal(JSON.parse(await own.podman('exec', 'alone', 'node', '-e', seen)), {
    uid: 1000,
    refused: ['/app/x', '/tmp/x', '/x'],
    capabilities: 0,
    first: 'node dist/scripts/serve.js',
  });

  const startedAt = performance.now();
  await own.podman('stop', '--time=30', 'alone');
  printNote(`stopped in ${(performance.now() - startedAt).toFixed(0)} ms`);
  assert.is(await own.podman('inspect', '--format={{.State.ExitCode}}', 'alone'), '0');
  assert.is((await logged(own, 'alone')).at(-1)?.event, 'node_stopped');
  await own.podman('rm', 'alone');

  // Another container, the same volume.
  await own.podman(...node('again', '--volume=alone:/data'));
  await live(own, 8080);
  await write(own, 8080, 'after');
  assert.equal(await messages(own, 8080), ['before', 'after']);
  // Make sure that the health check can fail.
  const elsewhere = await own.inside(['podman', 'exec', '--env=PORT=8099', 'again', 'node', 'dist/scripts/health.js']);
  assert.is(elsewhere.code, 1);
  assert.match(elsewhere.stderr, /127\.0\.0\.1:8099.*ECONNREFUSED/);
  await own.podman('rm', '--force', '--time=30', 'again');
});

run('does not start on a bare folder where the data disk should be', async () => {
  const own = await podmanWithImage();
  const folder = join(own.folder, 'disk');
  mkdirSync(folder);
  assert.is((await own.outside(['chown', '1000:1000', folder])).code, 0);
  const onDisk = [`--volume=${folder}:/data`, '--env=DATA_MARKER=.data-disk'];
  await own.podman(...node('bare', ...onDisk));
  assert.is(await own.podman('wait', 'bare'), '1');
  assert.is((await logged(own, 'bare')).at(-1)?.event, 'data_disk_missing');
  assert.equal(readdirSync(folder), []);
  await own.podman('rm', 'bare');

  writeFileSync(join(folder, '.data-disk'), '');
  await own.podman(...node('mounted', ...onDisk));
  await live(own, 8080);
  await own.podman('rm', '--force', '--time=30', 'mounted');
});

run('runs on a dedicated machine as docs/operations.md describes, and survives a reboot', async () => {
  const own = await podmanWithImage();
  const page = readFileSync(join(root, 'docs/operations.md'), 'utf8');
  const [, block = ''] = /```sh\n(podman secret create [^`]+)```/.exec(page) ?? [];
  const folder = join(own.folder, 'single');
  mkdirSync(folder);
  writeFileSync(join(folder, 'secret'), 'a-secret-of-this-test-run\n', { mode: 0o600 });
  writeFileSync(join(folder, 'token'), apiToken, { mode: 0o600 });
  const alone = block.replace(/PEERS=\S+/, 'PEERS=8001@127.0.0.1:9000');
  const { code, stderr } = await own.inside(['sh', '-ec', alone], folder);
  assert.is(code, 0, stderr);
  await live(own, 8001);
  await write(own, 8001, 'before');
  await reboot(own);
  await live(own, 8001);
  assert.equal(await messages(own, 8001), ['before']);
  await own.podman('rm', '--force', '--time=30', 'node1');
});

// --------------------------------------------------------------------------------------------------------- compose

/** Copies compose.yaml to a new folder, away from any .env that the user keeps next to it. */
function composeFolder({ folder }: IsolatedPodman): string {
  const own = join(folder, 'three');
  mkdirSync(own, { recursive: true });
  copyFileSync(join(root, 'compose.yaml'), join(own, 'compose.yaml'));
  return own;
}

run(
  'forms a three-node cluster with compose.yaml, transfers leadership, and keeps its data across down and up',
  async () => {
    const own = await podmanWithImage();
    const folder = composeFolder(own);
    const compose = async (...args: readonly string[]): Promise<void> => {
      const { code, stdout, stderr } = await own.inside(['podman-compose', ...args], folder);
      assert.is(code, 0, `${stdout}${stderr}`);
    };
    const ports = [8001, 8002, 8003];
    const ready = async (): Promise<void> => {
      for (const port of ports) await live(own, port);
    };
    const led = (by: number): Promise<true> =>
      until(
        `${by} to lead`,
        async () => ((await own.call(8001, '/leader')).text.trim() === `${by}` ? true : undefined),
        60_000,
        100,
      );

    await compose('up', '--detach', '--no-build');
    await ready();
    await led(8003);
    await write(own, 8001, 'one');
    assert.equal(await messages(own, 8003), ['one']);
    await healthy(own, 'three_node2_1');

    await led(8003);
    await own.podman('stop', '--time=30', 'three_node3_1');
    assert.is(await own.podman('inspect', '--format={{.State.ExitCode}}', 'three_node3_1'), '0');
    // Other tests check that the transfer succeeds. Three nodes on one busy disk cannot guarantee its timing.
    const told = await logged(own, 'three_node3_1');
    const reign = told.slice(told.findLastIndex(({ event, leader }) => event === 'leader_elected' && leader === 8003));
    const events = reign.map(({ event }) => event);
    const stopping = events.indexOf('node_stopping');
    assert.ok(stopping > 0, events.join());
    // A node that has just stepped down because of a disk stall has no leadership to transfer.
    if (!events.slice(0, stopping).includes('leader_stepped_down'))
      assert.ok(events.indexOf('handover_started') > stopping, events.join());
    assert.is(events.at(-1), 'node_stopped');
    await led(8002);
    await write(own, 8001, 'two');

    await compose('down', '--timeout', '30');
    await compose('up', '--detach', '--no-build');
    await ready();
    await write(own, 8002, 'three');
    for (const port of ports) assert.equal(await messages(own, port), ['one', 'two', 'three']);

    await reboot(own);
    await ready();
    await compose('down', '--timeout', '30');
  },
);

run('is not started by compose.yaml without a secret, which says how to create one', async () => {
  const own = await podmanWithImage();
  const command = ['env', '--unset=CLUSTER_SECRET', 'podman-compose', '--dry-run', 'up', '--no-build'];
  const { code, stdout, stderr } = await own.inside(command, composeFolder(own));
  assert.is.not(code, 0);
  assert.match(stdout + stderr, /compose\.yaml says at its beginning/);
});

run(
  'is not needed by the application of the guide to deploying, which moves from openLog to three containers',
  async () => {
    const own = await podmanWithImage();
    const folder = join(own.folder, 'shop');
    mkdirSync(folder);
    const guide = 'docs/guides/deploying.md';
    for (const [name, text] of Object.entries(filesIn(guide, 'Three containers')))
      writeFileSync(
        join(folder, name),
        text.replace(/^FROM .*/m, 'FROM localhost/base:test').replace('build: .', 'image: localhost/shop'),
      );
    const succeed = async (running: Promise<Ended>): Promise<string> => {
      const { code, stdout, stderr } = await running;
      assert.is(code, 0, `${stdout}${stderr}`);
      return stdout;
    };
    const tarball = basename(packInto(folder));
    const before = `
    const log = await (await import('distributed-log')).openLog({ dir: 'data' });
    await log.queue('greetings').add('Zoe', { id: 'old' });
    await log.close();`;
    const prepare = `cd "$0"; npm init --yes; npm pkg set type=module; npm install "./$1"; node --input-type=module -e "$2"`;
    await succeed(own.outside(['sh', '-ec', prepare, folder, tarball, before]));
    // Compose runs without a network, so the image is built beforehand, with this machine's settings for the registry.
    const npmrc = `--volume=${join(own.folder, 'npmrc')}:/root/.npmrc`;
    await succeed(own.outside(['podman', 'build', npmrc, '--tag=shop', folder]));

    const compose = (...args: string[]) => succeed(own.inside(['podman-compose', ...args], folder));
    const [copy = ''] = /^tar .*/m.exec(readFileSync(join(root, guide), 'utf8')) ?? [];
    await succeed(own.inside(['sh', '-ec', copy.replace('docker compose', 'podman-compose')], folder));
    const greet = (name: string): Promise<string> =>
      until(
        'the web server',
        async () => {
          const { status, text } = await own.call(3000, '/', '--data', name);
          return status === 0 ? undefined : text;
        },
        60_000,
        200,
      );
    await compose('up', '--detach', '--no-build');
    assert.is(await greet('Ann'), 'Hello, Ann!');

    await own.podman('kill', 'shop_log_1');
    const duringCrash = greet('Bob');
    await own.podman('start', 'shop_log_1');
    assert.is(await duringCrash, 'Hello, Bob!');

    for (const name of ['shop_web_1', 'shop_worker_1', 'shop_log_1']) {
      await own.podman('stop', '--time=30', name);
      assert.is(await own.podman('inspect', '--format={{.State.ExitCode}}', name), '0', name);
    }
    assert.not.match(await own.podman('logs', 'shop_log_1'), /EACCES/);
    await compose('down');
    await compose('up', '--detach', '--no-build');
    assert.is(await greet('Cy'), 'Hello, Cy!');
    assert.match((await own.call(8001, '/v1/queues/greetings/job?id=old')).text, 'Hello, Zoe!');
    await compose('down', '--timeout', '30');
  },
);

// ------------------------------------------------------------------------------------------------------------ push

run('is pushed to a registry, and identified by its digest there', async () => {
  const own = await podmanWithImage();
  const registry = await LoopbackRegistry.open();
  try {
    const file = join(own.folder, 'registries.conf');
    writeFileSync(file, `[[registry]]\nlocation = "${registry.address}"\ninsecure = true\n`);
    const name = `${registry.address}/team/distributed-log`;
    const command = [process.execPath, imageScript, 'push', '--engine=podman', `--registry=${name}`];
    const { code, stdout, stderr } = await own.outside(command, { CONTAINERS_REGISTRIES_CONF: file });
    assert.is(code, 0, stderr);
    const manifest = registry.manifests.get('team/distributed-log:latest');
    assert.ok(manifest);
    assert.is(stdout, `${name}@sha256:${createHash('sha256').update(manifest).digest('hex')}\n`);
    const { config, layers } = JSON.parse(manifest.toString()) as {
      config: { digest: string };
      layers: { digest: string; size: number }[];
    };
    for (const { digest } of [config, ...layers]) assert.ok(registry.blobs.has(digest), digest);
    printNote(`pushed ${(layers.reduce((sum, { size }) => sum + size, 0) / 1e6).toFixed(0)} MB, compressed`);
  } finally {
    await registry.close();
  }
});

Image('leaves nothing behind', async () => {
  if (opened === undefined) return; // Skipped.
  await opened.end();
  assert.not(existsSync(opened.folder));
});

Image.run();
