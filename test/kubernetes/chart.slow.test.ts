/** Renders the Helm chart and checks its manifests. `npm run test:kubernetes` runs them on a real Kubernetes. */
import { type SpawnSyncReturns, spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { parse, parseAllDocuments } from 'yaml';
import { type Config, faultLines, readConfig } from '../../server/config.ts';
import { needs } from '../support/needs.ts';

const root = join(import.meta.dirname, '../../');
const chart = join(root, 'chart');
const textOf = (path: string): string => readFileSync(join(root, path), 'utf8');

/** Parsed YAML, whose shape the assertions check. */
type Yaml = ReturnType<typeof parse>;
/** Manifests by `Kind/name`. */
type Manifests = Readonly<Record<string, Yaml>>;

const required = { image: { repository: 'example.test/log' }, existingSecret: 'keys' };
const archive = { url: 's3://logs/shop/', existingSecret: 'aws', region: 'eu-west-1', endpoint: 'https://s3.test' };

const helm = (words: readonly string[], values: object): SpawnSyncReturns<string> =>
  spawnSync('helm', [...words, chart, '--namespace=shop', '--values=-'], {
    input: JSON.stringify({ ...required, ...values }),
    encoding: 'utf8',
  });

const restoreFlags = ['--api-versions=restore', '--show-only=templates/restore.yaml'];

function render(values: object = {}, release = 'log', flags: readonly string[] = []): Manifests {
  return manifestsOf(helm(['template', release, '--kube-version=1.31.0', ...flags], values));
}

function manifestsOf({ status, stdout, stderr }: SpawnSyncReturns<string>): Manifests {
  assert.is(status, 0, stderr);
  const manifests = parseAllDocuments(stdout).map((document): Yaml => {
    assert.equal(document.errors, []);
    return document.toJS();
  });
  return Object.fromEntries(manifests.map((one) => [`${one.kind}/${one.metadata.name}`, one]));
}

function refusal(values: object, release = 'log', kubernetes = '1.31.0'): string {
  const { status, stderr } = helm(['template', release, `--kube-version=${kubernetes}`], values);
  assert.is(status, 1, JSON.stringify(values));
  return stderr;
}

const podOf = (manifests: Manifests): Yaml => manifests['StatefulSet/log'].spec.template;

/** Returns `Secret/key` for a file in the container. */
function secretAt(manifests: Manifests, path: string): string {
  const { containers, volumes } = podOf(manifests).spec;
  const mount = containers[0].volumeMounts.find(({ mountPath }: Yaml) => mountPath === dirname(path));
  return `${volumes.find(({ name }: Yaml) => name === mount.name).secret.secretName}/${basename(path)}`;
}

/** Reads a pod's configuration as its node does. Each secret file holds its own `Secret/key`. */
function configOf(manifests: Manifests, ordinal: number): Config {
  const [{ env, envFrom }] = podOf(manifests).spec.containers;
  const ofImage = [...textOf('Containerfile').matchAll(/^ENV (.+)$/gm)].flatMap(([, line = '']) => line.split(' '));
  const fields: Yaml = { "metadata.labels['apps.kubernetes.io/pod-index']": `${ordinal}` };
  const environment = {
    ...Object.fromEntries(ofImage.map((setting) => setting.split('='))),
    ...manifests[`ConfigMap/${envFrom.at(-1).configMapRef.name}`].data,
    ...Object.fromEntries(
      env.map(({ name, value, valueFrom }: Yaml) => [name, value ?? fields[valueFrom.fieldRef?.fieldPath]]),
    ),
  };
  const outcome = readConfig(environment, (path) => secretAt(manifests, path));
  if ('faults' in outcome) throw new Error(faultLines(outcome.faults).join('\n'));
  return outcome.ok;
}

const Chart = suite('the Helm chart');
const run = needs('helm') ? Chart : Chart.skip;

Chart('has the version of the package', () => {
  const { version, appVersion } = parse(textOf('chart/Chart.yaml'));
  const expected = JSON.parse(textOf('package.json')).version;
  assert.equal([version, appVersion], [expected, expected]);
});

run('passes helm lint', () => {
  for (const values of [{}, { tlsSecret: 'tls', tokensSecret: 'people', podMonitor: { enabled: true }, archive }]) {
    const { status, stdout, stderr } = helm(['lint', '--strict'], values);
    assert.is(status, 0, stdout + stderr);
  }
});

run('lets the nodes meet before they are ready, and stops them one at a time', () => {
  const manifests = render();
  assert.equal(Object.keys(manifests).sort(), [
    'ConfigMap/log-peers',
    'PodDisruptionBudget/log',
    'Service/log',
    'Service/log-peers',
    'ServiceAccount/log',
    'StatefulSet/log',
  ]);
  const set = manifests['StatefulSet/log'].spec;
  const [clients, peers] = [manifests['Service/log'].spec, manifests['Service/log-peers'].spec];
  const budget = manifests['PodDisruptionBudget/log'].spec;
  const { metadata, spec } = podOf(manifests);
  const [node] = spec.containers;
  assert.equal([set.replicas, set.ordinals.start, set.podManagementPolicy], [3, 1, 'Parallel']);
  assert.equal([set.serviceName, peers.clusterIP, peers.publishNotReadyAddresses], ['log-peers', 'None', true]);
  assert.not(clients.publishNotReadyAddresses);
  assert.is(budget.maxUnavailable, 1);
  for (const selector of [clients.selector, peers.selector, budget.selector.matchLabels, set.selector.matchLabels]) {
    assert.equal(selector, { 'app.kubernetes.io/name': 'distributed-log', 'app.kubernetes.io/instance': 'log' });
    assert.equal({ ...metadata.labels, ...selector }, metadata.labels);
  }
  const { port, peerPort } = configOf(manifests, 1);
  const target = (name: string): number => node.ports.find((one: Yaml) => one.name === name).containerPort;
  assert.equal([clients.ports[0].port, target(clients.ports[0].targetPort)], [8080, port]);
  assert.is(target(peers.ports[0].targetPort), peerPort);
  assert.equal(node.readinessProbe.httpGet, { path: '/health/ready?leader=required', port: 'clients', scheme: 'HTTP' });
  assert.not(node.livenessProbe ?? node.startupProbe);
  assert.is(node.env.find(({ name }: Yaml) => name === 'AUTO_VOTE').value, '1');
  assert.is(node.lifecycle.preStop.sleep.seconds, 5);
  assert.ok(spec.terminationGracePeriodSeconds > 5 + 10);
});

run('has safe defaults', () => {
  const manifests = render();
  const set = manifests['StatefulSet/log'].spec;
  const { spec } = podOf(manifests);
  const [node] = spec.containers;
  assert.is(node.image, `example.test/log:${JSON.parse(textOf('package.json')).version}`);
  assert.equal([spec.enableServiceLinks, spec.automountServiceAccountToken], [false, false]);
  const { runAsNonRoot, fsGroup, seccompProfile } = spec.securityContext;
  assert.equal([runAsNonRoot, fsGroup, seccompProfile.type], [true, 1000, 'RuntimeDefault']);
  assert.equal(node.securityContext, {
    readOnlyRootFilesystem: true,
    allowPrivilegeEscalation: false,
    capabilities: { drop: ['ALL'] },
  });
  assert.not(node.resources.limits);
  assert.equal(spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution, [
    { topologyKey: 'kubernetes.io/hostname', labelSelector: set.selector },
  ]);
  assert.is(spec.topologySpreadConstraints[0].topologyKey, 'topology.kubernetes.io/zone');
  assert.equal(set.persistentVolumeClaimRetentionPolicy, { whenDeleted: 'Retain', whenScaled: 'Retain' });
  const config = configOf(manifests, 1);
  const volumeAt = (path: string): string => node.volumeMounts.find(({ mountPath }: Yaml) => mountPath === path).name;
  assert.equal(
    [volumeAt(config.dataDir), volumeAt(config.logDir ?? '')],
    [set.volumeClaimTemplates[0].metadata.name, 'logs'],
  );
  assert.not('storageClassName' in set.volumeClaimTemplates[0].spec, 'an empty name would turn off the default class');
  assert.equal(
    [config.clusterSecret, config.apiToken, config.tokenFor],
    ['keys/cluster-secret', 'keys/api-token', 'all'],
  );
});

run('configures every node at every size, and scales without restarting a pod', () => {
  const pod = podOf(render());
  for (const replicas of [1, 3, 5, 7]) {
    const manifests = render({ replicas, clusterDomain: 'k8s.test' });
    assert.equal(podOf(manifests), pod);
    const ids = Array.from({ length: replicas }, (_, n) => n + 1);
    for (const id of ids) {
      const { nodeId, voters, peerAddress, host, peerHost } = configOf(manifests, id);
      assert.equal([nodeId, voters, peerAddress], [id, ids, `log-${id}.log-peers.shop.svc.k8s.test:9000`]);
      assert.equal([host, peerHost], ['0.0.0.0', '0.0.0.0']);
    }
  }
});

run('uses HTTPS and tokens for the node, its probe and Prometheus', () => {
  const podMonitor = { enabled: true, labels: { release: 'prometheus' } };
  const manifests = render({ tlsSecret: 'cert', tokensSecret: 'people', podMonitor });
  const { tls, tokensFile } = configOf(manifests, 1);
  assert.equal(
    [tls?.cert, tls?.key, tokensFile].map((path) => secretAt(manifests, path ?? '')),
    ['cert/tls.crt', 'cert/tls.key', 'people/tokens'],
  );
  assert.is(podOf(manifests).spec.containers[0].readinessProbe.httpGet.scheme, 'HTTPS');
  const { metadata, spec } = manifests['PodMonitor/log'];
  const [{ port, scheme, authorization, tlsConfig, relabelings }] = spec.podMetricsEndpoints;
  assert.is(metadata.labels.release, 'prometheus');
  assert.equal(spec.selector, manifests['StatefulSet/log'].spec.selector);
  assert.equal([port, scheme, authorization.credentials], ['clients', 'https', { name: 'keys', key: 'api-token' }]);
  assert.equal(tlsConfig, { serverName: 'log.shop.svc', ca: { secret: { name: 'cert', key: 'ca.crt' } } });
  const label = (name: string): string => relabelings.find(({ targetLabel }: Yaml) => targetLabel === name).replacement;
  assert.match(textOf('docs/monitoring/alerts.yml'), `job="${label('job')}"`);
  assert.is(label('cluster'), 'shop/log');
  const [plain] = render({ podMonitor })['PodMonitor/log'].spec.podMetricsEndpoints;
  assert.equal([plain.scheme, plain.tlsConfig, plain.authorization], [undefined, undefined, authorization]);
});

run("passes on the user's settings", () => {
  const valueFrom = { secretKeyRef: { name: 'other', key: 'key' } };
  const term = { topologyKey: 'rack', labelSelector: { matchLabels: { app: 'database' } } };
  const ofPod = {
    nodeSelector: { disk: 'ssd' },
    tolerations: [{ key: 'storage', operator: 'Exists' }],
    priorityClassName: 'high',
    imagePullSecrets: [{ name: 'registry' }],
    topologySpreadConstraints: [{ ...term, maxSkew: 2, whenUnsatisfiable: 'DoNotSchedule' }],
    affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } },
  };
  const manifests = render({
    ...ofPod,
    onePodPerHost: false,
    env: { KEEP_ALIVE_MS: 3_600_000, API_TOKEN_FOR: 'writes', CHAOS: true, OTHER: { valueFrom } },
    storage: { size: '1Ti', className: 'fast' },
    serviceAccount: { annotations: { role: 'log' } },
  });
  const { spec } = podOf(manifests);
  for (const [field, value] of Object.entries(ofPod)) assert.equal(spec[field], value, field);
  const { keepAliveMs, tokenFor, chaos } = configOf(manifests, 1);
  assert.equal([keepAliveMs, tokenFor, chaos], [3_600_000, 'writes', true]);
  assert.equal(spec.containers[0].env.at(-1), { name: 'OTHER', valueFrom });
  const [{ spec: claim }] = manifests['StatefulSet/log'].spec.volumeClaimTemplates;
  assert.equal([claim.storageClassName, claim.resources.requests.storage], ['fast', '1Ti']);
  assert.equal(manifests[`ServiceAccount/${spec.serviceAccountName}`].metadata.annotations, { role: 'log' });
  // The user's affinity adds to the rule of one pod per host.
  const { podAntiAffinity } = podOf(render({ affinity: ofPod.affinity })).spec.affinity;
  assert.equal(
    podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution.map(({ topologyKey }: Yaml) => topologyKey),
    ['rack', 'kubernetes.io/hostname'],
  );
});

run('exposes nothing outside the Kubernetes cluster, and never runs without a token', () => {
  const manifests = render();
  const exposed = Object.values(manifests).filter(({ kind, spec }) => kind === 'Ingress' || spec?.type !== undefined);
  assert.equal(exposed, []);
  assert.match(refusal({ service: { type: 'LoadBalancer' } }), 'service');
  assert.match(refusal({ env: { API_TOKEN_FOR: 'nothing' } }), 'the chart always gives them one');
  assert.is(configOf(render({ env: { API_TOKEN_FOR: null } }), 1).tokenFor, 'all');
});

run('can leave the user ids to OpenShift, and keep pods without a leader in the Service', () => {
  const { securityContext, containers } = podOf(render({ openShift: true, readyWithoutLeader: true })).spec;
  assert.equal(Object.keys(securityContext), ['runAsNonRoot', 'fsGroupChangePolicy', 'seccompProfile']);
  assert.is(containers[0].readinessProbe.httpGet.path, '/health/ready');
});

// The API server adds apiVersion and kind itself, and ignores them when it checks that the template has not changed.
run('has the claim template of 0.8.0, which no upgrade may change, in the form that Argo CD reads back', () => {
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '10Gi' } } };
  assert.equal(render()['StatefulSet/log'].spec.volumeClaimTemplates, [
    { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'data' }, spec },
  ]);
});

run('works as a dependency with a condition, under a name of its own', () => {
  const parent = mkdtempSync(join(tmpdir(), 'parent-'));
  const values = { ...required, archive, tlsSecret: 'cert', podMonitor: { enabled: true } };
  const renderParent = (own: object): Manifests => {
    const input = JSON.stringify({ 'distributed-log': { ...values, ...own } });
    const words = ['template', 'store', parent, '--namespace=shop', '--kube-version=1.31.0', '--values=-'];
    return manifestsOf(spawnSync('helm', words, { input, encoding: 'utf8' }));
  };
  try {
    cpSync(chart, join(parent, 'charts/distributed-log'), { recursive: true });
    const dependencies = [{ name: 'distributed-log', version: '*', condition: 'distributed-log.enabled' }];
    writeFileSync(
      join(parent, 'Chart.yaml'),
      JSON.stringify({ apiVersion: 'v2', name: 'store', version: '1.0.0', dependencies }),
    );
    assert.equal(renderParent({ enabled: true, fullnameOverride: 'log' }), render(values));
    assert.ok(renderParent({})['StatefulSet/store'], 'another default name would leave existing volumes behind');
  } finally {
    rmSync(parent, { recursive: true });
  }
  const restore = render({ archive, fullnameOverride: 'log' }, 'store', restoreFlags);
  assert.equal(Object.keys(restore), ['ServiceAccount/log', 'PersistentVolumeClaim/data-log-1', 'Job/log-restore']);
  assert.is(restore['ServiceAccount/log'].metadata.annotations['meta.helm.sh/release-name'], 'store');
});

run('gives the nodes the archive and its credentials', () => {
  const manifests = render({ archive });
  const { location, env } = configOf(manifests, 1).archive!;
  assert.is(location.url, 's3://logs/shop');
  assert.equal(env, { AWS_ENDPOINT_URL_S3: 'https://s3.test', AWS_REGION: 'eu-west-1' });
  assert.equal(podOf(manifests).spec.containers[0].envFrom[0], { secretRef: { name: 'aws' } });
  // An empty variable would keep EKS from setting it.
  const bare = render({ archive: { url: 'gs://logs' } });
  assert.equal(configOf(bare, 1).archive?.env, {});
  assert.is(podOf(bare).spec.containers[0].envFrom.length, 1);
  assert.is(configOf(render(), 1).archive, null);
});

run('restores onto the first volume with the settings of a node, and never as part of a release', () => {
  const values = {
    archive,
    restore: { timeline: '0123456789abcdef-01234567', before: 2_000_000_000 },
    storage: { size: '1Ti', className: 'fast' },
    serviceAccount: { annotations: { 'eks.amazonaws.com/role-arn': 'log' } },
    imagePullSecrets: [{ name: 'registry' }],
    nodeSelector: { disk: 'ssd' },
    tolerations: [{ key: 'storage', operator: 'Exists' }],
    env: { AWS_ROLE_SESSION_NAME: 'shop' },
  };
  const [release, restore] = [render(values), render(values, 'log', restoreFlags)];
  assert.equal(Object.keys(release), Object.keys(render()));
  assert.equal(Object.keys(restore), ['ServiceAccount/log', 'PersistentVolumeClaim/data-log-1', 'Job/log-restore']);
  const [{ spec: claim }] = release['StatefulSet/log'].spec.volumeClaimTemplates;
  assert.equal(restore['PersistentVolumeClaim/data-log-1'].spec, claim);
  assert.equal(restore['ServiceAccount/log'].metadata, {
    ...release['ServiceAccount/log'].metadata,
    annotations: {
      ...values.serviceAccount.annotations,
      'meta.helm.sh/release-name': 'log',
      'meta.helm.sh/release-namespace': 'shop',
    },
  });

  const { metadata, spec: pod } = restore['Job/log-restore'].spec.template;
  const nodePod = podOf(release).spec;
  const [[job], [node]] = [pod.containers, nodePod.containers];
  assert.not(metadata?.labels, 'a Service would send requests to the Job');
  for (const field of ['serviceAccountName', 'securityContext', 'imagePullSecrets', 'nodeSelector', 'tolerations'])
    assert.equal(pod[field], nodePod[field], field);
  for (const field of ['image', 'securityContext', 'resources']) assert.equal(job[field], node[field], field);
  assert.equal(job.envFrom, node.envFrom.slice(0, 1));
  assert.equal(job.env, [{ name: 'NODE_ID', value: '1' }, ...node.env.slice(-5)]);
  const { dataDir } = configOf(release, 1);
  assert.equal(job.args, ['s3://logs/shop/0123456789abcdef-01234567', dataDir, '--before=2000000000']);
  assert.equal(job.volumeMounts, [{ name: 'data', mountPath: dataDir }]);
  assert.equal(pod.volumes, [{ name: 'data', persistentVolumeClaim: { claimName: 'data-log-1' } }]);

  const [whole] = render({ archive }, 'log', restoreFlags)['Job/log-restore'].spec.template.spec.containers;
  assert.equal(whole.args, ['s3://logs/shop', dataDir]);
  assert.match(
    helm(['template', 'log', '--kube-version=1.31.0', ...restoreFlags], {}).stderr,
    'archive.url is not set',
  );
});

run('refuses what cannot work, and names it', () => {
  assert.match(refusal({ replicas: 2 }), /schema[\s\S]*replicas/);
  assert.match(refusal({ replicaCount: 3 }), /schema[\s\S]*replicaCount/);
  assert.match(refusal({ storage: { class: 'fast' } }), /schema[\s\S]*class/);
  assert.match(refusal({ storage: { size: '10GB' } }), /schema[\s\S]*size/);
  assert.match(refusal({ existingSecret: '' }), 'existingSecret is not set');
  assert.match(refusal({ image: {} }), 'image.repository is not set');
  assert.match(refusal({ env: { PEERS: '1@a:1' } }), 'env.PEERS conflicts');
  assert.match(refusal({ archive: { url: 'file:///archive' } }), /schema[\s\S]*url/);
  assert.match(refusal({ archive: { existingSecret: 'aws' } }), 'archive.url is not set');
  assert.match(refusal({ archive, env: { AWS_REGION: 'us-east-1' } }), 'env.AWS_REGION conflicts');
  assert.match(refusal({ archive: { url: 'gs://logs', endpoint: 'https://s3.test' } }), 'archive.endpoint is only');
  assert.match(refusal({ enabled: false }), 'enabled=false has no effect');
  assert.match(refusal({ fullnameOverride: 'my.log' }), 'at most 52 characters');
  assert.match(refusal({}, 'log', '1.30.0'), 'kubeVersion');
  for (const name of ['1log', 'my.log', 'x'.repeat(53)]) assert.match(refusal({}, name), 'at most 52 characters');
  assert.ok(render({}, 'x'.repeat(52))[`StatefulSet/${'x'.repeat(52)}`]);
});

Chart.run();
