/** What a later deploy does to the restrictions and tokens of a running cluster, against a fake gcloud. */
import { execSync } from 'node:child_process';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { YAML } from 'zx';
import { makeToken } from '../../http/auth/tokenFile.ts';
import { folders, placesOf, zonesByDefault } from '../../scripts/cloud/layout.ts';
import { planOf, userDataFile } from '../../scripts/cloud/plan.ts';
import type { Outcome } from '../../scripts/cloud/world.ts';
import { digest, errors, exitOf, failure, fine, missing, optionsOf, project } from './cloudWorld.ts';
import { FakeCloudCluster } from './playedCluster.ts';

const places = placesOf(zonesByDefault);
const anna = `${makeToken('anna', ['read']).line}\n`;
const ben = `${makeToken('ben', ['read']).line}\n`;
const chosen = {
  'api-token': ['--api-token'],
  tokens: ['--tokens', '/tokens'],
  'allow-cidr': ['--allow-cidr', '203.0.113.7'],
  domain: ['--domain', 'log.example.org'],
};
const all = Object.values(chosen).flat();

/** A running cluster that was deployed with the given options. Its VMs take their tokens only when they boot. */
class Deployed {
  secret = 'the-first-token-of-this-cluster';
  /** Overrides the answer to every command that contains one of these texts. */
  readonly answers = new Map<string, Outcome>();
  readonly cluster = new FakeCloudCluster(zonesByDefault, (line) => this.#answer(line));
  readonly world = this.cluster.world;
  /** The token files of each VM. */
  readonly booted = new Map<string, Readonly<Record<string, string>>>();
  readonly #given: readonly string[];

  constructor(...given: readonly string[]) {
    this.#given = given;
    this.world.files.set('/tokens', anna + ben);
    const { files } = planOf(optionsOf('deploy', ...given), digest, given.includes('--tokens') ? anna + ben : null);
    for (const place of places) {
      this.cluster.vms.get(place.name)!.settings = files.get(userDataFile(project, place))!;
      this.#boot(place.name);
    }
  }

  deploy(...given: readonly string[]): Promise<number> {
    this.world.commands.length = 0;
    return exitOf(this.world, 'deploy', '--image', digest, '--no-wait', ...given);
  }
  indexOf(text: string): number {
    return this.world.ran.findLastIndex((line) => line.includes(text));
  }

  #boot(name: string): void {
    const { settings } = this.cluster.vms.get(name)!;
    const { write_files } = YAML.parse(settings) as { write_files: { path: string; content: string }[] };
    const tokens = write_files.find(({ path }) => path.endsWith('/tokens'))?.content;
    this.booted.set(name, {
      'cluster-secret': 'x',
      ...(settings.includes('API_TOKEN_FILE=') && { 'api-token': this.secret }),
      ...(tokens && { tokens }),
    });
  }

  /** Runs the ssh command in a real shell, on a folder with the VM's files. */
  #runOn(name: string, command: string): Outcome {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'secrets-'));
    for (const [file, content] of Object.entries(this.booted.get(name)!))
      writeFileSync(join(folder.path, file), content);
    const stdout = execSync(command.replace(folders.secrets, folder.path), { encoding: 'utf8' });
    return fine(stdout.replaceAll(folder.path, folders.secrets));
  }

  #answer(line: string): Outcome | undefined {
    for (const [text, answer] of this.answers) if (line.includes(text)) return answer;
    const place = places.find(({ name }) => line.includes(` ${name} `));
    if (place) {
      const vm = this.cluster.vms.get(place.name)!;
      if (/add-metadata .*user-data=/.test(line)) vm.settings = this.world.read(userDataFile(project, place));
      if (line.includes('reboot')) this.#boot(place.name);
      if (line.includes('sha256sum')) return this.#runOn(place.name, /--command=sudo (.*) --project/.exec(line)![1]!);
      if (!line.includes('instances describe')) return undefined;
      const metadata = { items: [{ key: 'user-data', value: vm.settings }] };
      return fine({
        machineType: 'e2-micro',
        networkInterfaces: [{ networkIP: place.ip }],
        status: 'RUNNING',
        metadata,
      });
    }
    if (line.includes('versions access')) return fine(`${this.secret}\n`);
    if (line.includes('backend-services describe')) {
      const securityPolicy = this.#given.includes('--allow-cidr') ? 'x/distributed-log-known-addresses' : undefined;
      return fine({ loadBalancingScheme: 'EXTERNAL_MANAGED', securityPolicy });
    }
    if (line.includes('ssl-certificates describe') && this.#given.includes('--domain'))
      return fine({ managed: { domains: ['log.example.org'] } });
    return / describe /.test(line) && !/projects describe|disks describe/.test(line) ? missing : undefined;
  }
}

const Restrictions = suite('restrictions of a deployed cluster');

Restrictions('are never dropped by a deploy that leaves them out', async () => {
  const cases = {
    'api-token': [...chosen['allow-cidr'], ...chosen.domain, '--no-tokens'],
    tokens: ['--api-token', ...chosen['allow-cidr'], ...chosen.domain],
    'allow-cidr': ['--api-token', ...chosen.tokens, ...chosen.domain],
    domain: ['--api-token', ...chosen.tokens, ...chosen['allow-cidr'], '--plain-http'],
  };
  for (const [name, given] of Object.entries(cases)) {
    const deployed = new Deployed(...all);
    assert.is(await deployed.deploy(...given), 1, name);
    assert.equal(errors.join('').match(/--no-[\w-]+/g), [`--no-${name}`]);
    assert.equal(deployed.world.changes, []);
    assert.is(await deployed.deploy(...given, `--no-${name}`), 0, errors.join(''));
  }
});
Restrictions('include the token when all VMs are gone', async () => {
  const deployed = new Deployed('--api-token', '--plain-http');
  deployed.answers.set('instances list', fine([])).set('secrets describe', fine({}));
  assert.is(await deployed.deploy('--open'), 1);
  assert.match(errors.join(''), '--no-api-token');
});
Restrictions('do not count as absent if Google cannot be asked', async () => {
  const deployed = new Deployed(...chosen['allow-cidr']);
  deployed.answers.set('backend-services describe', failure('HTTPError 503'));
  assert.is(await deployed.deploy('--open'), 1);
  assert.equal(deployed.world.changes, []);
});
Restrictions('keep the address filter until all nodes have the token that replaces it', async () => {
  const deployed = new Deployed(...chosen['allow-cidr']);
  assert.is(await deployed.deploy('--api-token', '--plain-http', '--no-allow-cidr'), 0, errors.join(''));
  assert.ok(deployed.indexOf('reboot') >= 0);
  assert.ok(deployed.indexOf('--security-policy= ') > deployed.indexOf('reboot'));
});
Restrictions('lose the certificate with --no-domain, so that later deploys need not name it', async () => {
  const deployed = new Deployed('--open', ...chosen.domain);
  assert.is(await deployed.deploy('--open', '--no-domain'), 0);
  assert.ok(deployed.indexOf('ssl-certificates delete') >= 0);
});
Restrictions('stop serving plain HTTP with --domain, even if HTTPS cannot be set up', async () => {
  const deployed = new Deployed('--api-token', '--plain-http');
  deployed.answers.set('target-http-proxies describe', fine({ urlMap: 'x/distributed-log' }));
  deployed.answers.set('ssl-certificates create', failure('QUOTA_EXCEEDED'));
  assert.is(await deployed.deploy('--api-token', ...chosen.domain), 1);
  assert.match(deployed.world.changes.join('\n'), /target-http-proxies update .*--url-map=distributed-log-redirect/);
});
Restrictions.run();

const Tokens = suite('tokens of a deployed cluster');
const filesOf = ({ booted }: Deployed, name: string): readonly (string | undefined)[] => [
  ...new Set(booted.values().map((files) => files[name])),
];

Tokens('restart no node if they are unchanged', async () => {
  const deployed = new Deployed(...all);
  assert.is(await deployed.deploy(...all), 0, errors.join(''));
  assert.is(deployed.indexOf('reboot'), -1);
});
Tokens('are gone from every node once the deploy that revokes them succeeds', async () => {
  const deployed = new Deployed(...all);
  deployed.world.files.set('/tokens', anna);
  assert.is(await deployed.deploy(...all), 0, errors.join(''));
  assert.equal(filesOf(deployed, 'tokens'), [anna]);
  assert.equal(deployed.cluster.harm, []);
});
Tokens('fail the deploy while a node may have the old ones, and are applied by the next', async () => {
  for (const broken of ['sha256sum', 'ask-node.sh']) {
    const deployed = new Deployed(...all);
    deployed.world.files.set('/tokens', anna);
    deployed.answers.set(broken, failure('no route to host'));
    assert.is(await deployed.deploy(...all), 1);
    assert.match(errors.join(''), 'MAY STILL WORK');
    deployed.answers.clear();
    assert.is(await deployed.deploy(...all), 0);
    assert.equal(filesOf(deployed, 'tokens'), [anna]);
  }
});
Tokens('refuse a file that differs from the stored token, and take effect once it is stored', async () => {
  const given = ['--api-token-file', '/token', '--plain-http'];
  const deployed = new Deployed(...given);
  const next = 'the-second-token-of-this-cluster';
  deployed.world.files.set('/token', `${next}\n`);
  assert.is(await deployed.deploy(...given), 1);
  assert.match(errors.join(''), 'gcloud secrets versions add distributed-log-api-token --data-file=/token');
  const refusal = errors.join('');
  deployed.secret = next;
  assert.is(await deployed.deploy(...given), 0);
  assert.equal(filesOf(deployed, 'api-token'), [next]);
  assert.not.match([refusal, ...deployed.world.said, ...deployed.world.ran].join(), 'token-of-this-cluster');
});
Tokens('must be waived in the settings before an update restarts a node that has none', async () => {
  const { cluster, world } = new Deployed('--open');
  for (const vm of cluster.vms.values()) vm.settings = vm.settings.replace(/ *API_TOKEN_FOR=nothing\n/, '');
  assert.is(await exitOf(world, 'update', '--image', digest), 1);
  assert.match(errors.join(''), 'First run npm run cloud -- deploy');
  assert.equal(world.changes, []);
});
Tokens.run();
