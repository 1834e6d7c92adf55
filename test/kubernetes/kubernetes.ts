/**
 * Starts a real one-node Kubernetes: etcd, containerd, the control plane, the kubelet and kube-proxy.
 *
 * It has no `stop`: it runs in the namespaces of isolation.ts, and ends with this process. Containers get no resource limits.
 */
import { spawn } from 'node:child_process';
import { mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../support/waiting.ts';
import { adminToken, apiServer, callApi, getObject, isReady, type WithConditions } from './api.ts';
import { authorityIn, issueCertificate } from './authority.ts';
import { serveDns } from './dns.ts';
import { pauseImage } from './images.ts';
import { bridge, nodeAddress, nodeName, podNetwork, serviceNetwork } from './isolation.ts';
import { attempt, run } from './shell.ts';

export interface Paths {
  /** A temporary folder for all files of this run. */
  readonly folder: string;
  /** The archive of the images that pods can use. */
  readonly images: string;
  /** The folder of the CNI plugins. */
  readonly networkPlugins: string;
}

/** The deadline for anything that should happen in Kubernetes. It only ends a run that is stuck. */
const patienceMs = 240_000;
/** Why a part of Kubernetes has exited, if one has. */
let breakdown: Error | undefined;

/** Polls until `look` returns true. It fails at once if a part of Kubernetes has exited. */
export async function waitFor(what: string, look: () => boolean | Promise<boolean>): Promise<void> {
  const check = async (): Promise<true | undefined> => {
    if (breakdown !== undefined) throw breakdown;
    return (await look()) ? true : undefined;
  };
  await until(what, check, patienceMs, 250);
}

export const apply = (...items: readonly object[]): Promise<string> =>
  run(['kubectl', 'apply', '--filename=-'], { input: JSON.stringify({ apiVersion: 'v1', kind: 'List', items }) });

/** Starts a part of Kubernetes in `folder`, where its log goes too. */
function launch(folder: string, program: string, flags: Readonly<Record<string, string | number | boolean>>): void {
  const path = join(folder, `${program}.log`);
  const log = openSync(path, 'w');
  const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  const ended = (how: unknown): void => {
    const lastLines = readFileSync(path, 'utf8').split('\n').slice(-15).join('\n');
    breakdown ??= new Error(`${program} has exited (${how}). Its log ends with:\n${lastLines}`);
  };
  spawn(program, args, { cwd: folder, stdio: ['ignore', log, log] })
    .on('error', ended)
    .on('exit', (code, signal) => ended(signal ?? code));
}

function write(folder: string, name: string, content: string | object): string {
  writeFileSync(join(folder, name), typeof content === 'string' ? content : JSON.stringify(content));
  return join(folder, name);
}

export const kubeconfigIn = (folder: string): string => join(folder, 'kubeconfig');

async function startControlPlane(folder: string): Promise<void> {
  const authority = authorityIn(folder).cert;
  const { cert, key } = await issueCertificate(folder, 'api-server', ['IP:127.0.0.1']);
  const kubeconfig = kubeconfigIn(folder);
  write(folder, 'kubeconfig', {
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'test',
    clusters: [{ name: 'test', cluster: { server: apiServer, 'certificate-authority': authority } }],
    users: [{ name: 'test', user: { token: adminToken } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
  });
  launch(folder, 'etcd', { 'data-dir': '/run/etcd' });
  launch(folder, 'kube-apiserver', {
    'etcd-servers': 'http://127.0.0.1:2379',
    'bind-address': '127.0.0.1',
    'advertise-address': nodeAddress,
    'endpoint-reconciler-type': 'none',
    'tls-cert-file': cert,
    'tls-private-key-file': key,
    'token-auth-file': write(folder, 'tokens.csv', `${adminToken},admin,1,system:masters\n`),
    'authorization-mode': 'RBAC',
    'service-account-issuer': apiServer,
    'service-account-key-file': key,
    'service-account-signing-key-file': key,
    'service-cluster-ip-range': serviceNetwork,
    'kubelet-preferred-address-types': 'InternalIP',
  });
  await waitFor('the API server', async () => (await callApi('/readyz').catch(() => undefined))?.ok === true);
  const alone = { kubeconfig, 'secure-port': 0, 'leader-elect': false };
  launch(folder, 'kube-scheduler', alone);
  launch(folder, 'kube-controller-manager', {
    ...alone,
    'service-account-private-key-file': key,
    'root-ca-file': authority,
    'flex-volume-plugin-dir': join(folder, 'plugins'),
  });
}

async function startRuntime({ folder, images, networkPlugins }: Paths): Promise<void> {
  mkdirSync(join(folder, 'cni'));
  const ipam = { type: 'host-local', subnet: podNetwork, routes: [{ dst: serviceNetwork }] };
  const plugins = [{ type: 'bridge', bridge, isGateway: true, hairpinMode: true, ipam }];
  write(folder, 'cni/pods.conflist', { cniVersion: '1.0.0', name: 'pods', plugins });
  const settings = `
    version = 2
    root = "${folder}/containerd"
    [plugins."io.containerd.internal.v1.opt"]
    path = "${folder}/opt"
    [plugins."io.containerd.grpc.v1.cri"]
    sandbox_image = "${pauseImage}"
    restrict_oom_score_adj = true
    disable_cgroup = true
    disable_apparmor = true
    [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "${networkPlugins}"
    conf_dir = "${folder}/cni"`;
  launch(folder, 'containerd', { config: write(folder, 'containerd.toml', settings) });
  await waitFor('containerd', async () => (await attempt(['ctr', 'version'])).code === 0);
  await run(['ctr', '--namespace=k8s.io', 'images', 'import', images]);
}

async function startNode(folder: string): Promise<void> {
  const kubeconfig = kubeconfigIn(folder);
  const config = write(folder, 'kubelet.json', {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    address: nodeAddress,
    authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
    authorization: { mode: 'AlwaysAllow' },
    containerRuntimeEndpoint: 'unix:///run/containerd/containerd.sock',
    clusterDNS: [nodeAddress],
    clusterDomain: 'cluster.local',
    resolvConf: write(folder, 'resolv.conf', ''),
    volumePluginDir: join(folder, 'plugins'),
    // The kubelet must neither manage this machine's resources nor react to their state.
    cgroupsPerQOS: false,
    enforceNodeAllocatable: [],
    protectKernelDefaults: true,
    oomScoreAdj: 0,
    maxOpenFiles: 20_000,
    failSwapOn: false,
    makeIPTablesUtilChains: false,
    imageGCHighThresholdPercent: 100,
    evictionHard: { 'memory.available': '1Mi' },
  });
  const folders = { 'root-dir': join(folder, 'kubelet'), 'cert-dir': join(folder, 'pki') };
  launch(folder, 'kubelet', { config, kubeconfig, 'node-ip': nodeAddress, ...folders });
  await waitFor('the kubelet', async () => {
    const node = await getObject<WithConditions>(`/api/v1/nodes/${nodeName}`);
    return node !== undefined && isReady(node);
  });
  launch(folder, 'kube-proxy', {
    kubeconfig,
    'proxy-mode': 'nftables',
    'cluster-cidr': podNetwork,
    // Zero leaves each of these kernel settings as it is.
    'conntrack-max-per-core': 0,
    'conntrack-tcp-timeout-established': 0,
    'conntrack-tcp-timeout-close-wait': 0,
    'oom-score-adj': 0,
  });
}

/** Creates a default storage class with enough empty volumes for a run. A released volume is never bound again. */
async function createVolumes(folder: string): Promise<void> {
  const storageClass = {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: 'local', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
    provisioner: 'kubernetes.io/no-provisioner',
    volumeBindingMode: 'WaitForFirstConsumer',
  };
  const onThisNode = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: [nodeName] }] };
  const volumes = Array.from({ length: 30 }, (_, index) => {
    const path = join(folder, 'volumes', `${index}`);
    // A fresh ext4 disk belongs to root and has this folder, and a node must cope with both.
    mkdirSync(join(path, 'lost+found'), { recursive: true });
    const spec = {
      storageClassName: 'local',
      capacity: { storage: '1Ti' },
      accessModes: ['ReadWriteOnce'],
      local: { path },
      nodeAffinity: { required: { nodeSelectorTerms: [onThisNode] } },
    };
    return { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: `volume-${index}` }, spec };
  });
  await apply(storageClass, ...volumes);
}

export async function startKubernetes(paths: Paths): Promise<void> {
  const { folder } = paths;
  await Promise.all([startControlPlane(folder), startRuntime(paths), serveDns(nodeAddress)]);
  await Promise.all([startNode(folder), createVolumes(folder)]);
}
