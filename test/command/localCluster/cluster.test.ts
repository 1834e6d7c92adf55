import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { prepareFolder, warningsOf } from '../../../command/localCluster/folder.ts';
import {
  argumentsOf,
  type ClusterOptions,
  defaultOptions,
  environmentOf,
  planOf,
  restartCommand,
  startCommand,
} from '../../../command/localCluster/plan.ts';
import { quoted } from '../../../command/localCluster/shell.ts';
import { encodeSlot } from '../../../protocol/formats/identityRecord.ts';
import { readConfig } from '../../../server/config.ts';

const Arguments = suite('cluster arguments');
const Planning = suite('cluster plan');
const Folder = suite('cluster folder');

function optionsOf(...words: string[]): ClusterOptions {
  const parsed = argumentsOf(words);
  if (!('ok' in parsed)) throw new Error(JSON.stringify(parsed));
  return parsed.ok;
}
const faultsOf = (...words: string[]): readonly string[] => {
  const parsed = argumentsOf(words);
  return 'faults' in parsed ? parsed.faults : [];
};

Arguments('default to three nodes', () => {
  assert.equal(optionsOf(), defaultOptions);
});

Arguments('take a value after a space or an equals sign', () => {
  const expected = { ...defaultOptions, nodes: 5, firstPort: 8101, dataDir: '/tmp/x y', chaos: true };
  assert.equal(optionsOf('--nodes', '5', '--port', '8101', '--data', '/tmp/x y', '--chaos'), expected);
  assert.equal(optionsOf('--nodes=5', '--port=8101', '--data=/tmp/x y', '--chaos'), expected);
});

Arguments('that are invalid are all reported together', () => {
  const faults = faultsOf('--nodes', '4', '--port', '80', '--loud', '--fresh=1', 'five', '--data');
  assert.equal(
    faults.map((fault) => fault.split(':')[0]),
    ['--loud', '--fresh', '--data', 'five', '--nodes', '--port'],
  );
  assert.match(faults[0] ?? '', '--nodes, --port');
});

Arguments('do not mistake the next option for a value', () => {
  assert.equal(faultsOf('--nodes', '--fresh'), ['--nodes: needs a value; accepted: 1, 3, 5 or 7']);
});

Arguments('leave room for the peer ports', () => {
  assert.equal(faultsOf('--port', '64534').length, 1);
  assert.equal(faultsOf('--port', '64533').length, 0);
});

Arguments('accept peer ports that are in range and beside the client ports', () => {
  for (const port of ['1024', '7998', '8004', '65533']) assert.equal(faultsOf('--peer-port', port), [], port);
  for (const port of ['1023', '65534', 'high'])
    assert.equal(faultsOf('--peer-port', port), [`--peer-port: ${port}; accepted: integer 1024..65533`]);
  for (const port of ['7999', '8001', '8003']) assert.match(faultsOf('--peer-port', port).join(), 'do not overlap');
  assert.match(faultsOf('--nodes', '5', '--peer-port', '8005').join(), 'at least 5 away from 8001');
  assert.equal(faultsOf('--port', '65533', '--peer-port', '7001'), []);
  assert.is(faultsOf('--port', '80', '--peer-port', '8001').length, 1);
});

Planning('counts the peer ports up from --peer-port, also when one node is restarted', () => {
  const options = optionsOf('--peer-port', '7001');
  const plan = planOf(options, 'logs');
  const envs = plan.nodes.map((node) => environmentOf(plan, node, options, {}));
  assert.equal(
    envs.map(({ PEER_PORT }) => PEER_PORT),
    ['7001', '7002', '7003'],
  );
  for (const { PEERS } of envs) assert.is(PEERS, '8001@127.0.0.1:7001,8002@127.0.0.1:7002,8003@127.0.0.1:7003');
  assert.is(restartCommand(options, 8002), 'npm start -- --peer-port 7001 --only 8002');
});

Arguments('accept --only for a member of the cluster, and never with --fresh', () => {
  assert.is(optionsOf('--only', '8002').only, 8002);
  assert.equal(faultsOf('--only', '8004').length, 1);
  assert.equal(faultsOf('--only', '8002', '--fresh').length, 1);
  assert.equal(faultsOf('--only', '__proto__').length, 1);
  assert.equal(faultsOf('__proto__', 'constructor').length, 2);
});

Planning('gives each node its ports and its folder', () => {
  const plan = planOf(optionsOf('--nodes', '3'), 'logs');
  const { finds, ...node } = plan.nodes[2] ?? { finds: new Map() };
  assert.equal(node, { id: 8003, port: 8003, peerPort: 9003, dataDir: join('data', '8003') });
  assert.equal([...finds], [[8001, 9001], [8002, 9002], [8003, 9003]]); // biome-ignore format: one line
  assert.is(plan.started.length, 3);
  assert.equal(
    planOf(optionsOf('--only', '8002'), 'logs').started.map(({ id }) => id),
    [8002],
  );
});

Planning('gives each node an environment that is a valid configuration', () => {
  const options = optionsOf('--memory', '--chaos', '--port', '8101');
  const plan = planOf(options, 'elsewhere');
  const stray = {
    PORT: '3000',
    HOST: 'workstation',
    PEERS: 'x',
    CLUSTER_SECRET: 'y',
    HEARTBEAT_MS: '40',
    PATH: '/bin',
  };
  for (const node of plan.nodes) {
    const env = environmentOf(plan, node, options, stray);
    const outcome = readConfig(env, () => 'a-secret-of-enough-letters');
    if ('faults' in outcome) throw new Error(JSON.stringify(outcome.faults));
    assert.is(outcome.ok.nodeId, node.id);
    assert.is(outcome.ok.port, node.port);
    assert.is(outcome.ok.host, '127.0.0.1');
    assert.is(outcome.ok.peerPort, node.peerPort);
    assert.equal(outcome.ok.voters, [8101, 8102, 8103]);
    assert.is(outcome.ok.timing.heartbeatMs, 40);
    assert.is(outcome.ok.logDir, 'elsewhere');
    assert.is(outcome.ok.nodeUrls.get(8102), 'http://127.0.0.1:8102');
    assert.ok(outcome.ok.memory && outcome.ok.chaos);
    assert.is(env.PATH, '/bin');
  }
});

Planning('shows actors unless the environment says otherwise, and message contents only on request', () => {
  const inspectOf = (words: readonly string[], env: Record<string, string>): unknown => {
    const options = optionsOf(...words);
    const plan = planOf(options, 'logs');
    return environmentOf(plan, plan.nodes[0]!, options, env).INSPECT;
  };
  assert.is(inspectOf([], {}), 'actors');
  assert.is(inspectOf([], { INSPECT: ' ' }), 'actors');
  assert.is(inspectOf([], { INSPECT: 'off' }), 'off');
  assert.is(inspectOf(['--inspect'], { INSPECT: 'off' }), 'all');
});

Planning('gives the chosen leader a higher priority, whatever the environment says', () => {
  const prioritiesOf = (...words: string[]): number[] => {
    const options = optionsOf(...words);
    const plan = planOf(options, 'logs');
    return plan.nodes.map((node) => {
      const env = environmentOf(plan, node, options, { NODE_PRIORITY: '7' });
      const outcome = readConfig(env, () => 'a-secret-of-enough-letters');
      return 'ok' in outcome ? outcome.ok.priority : Number.NaN;
    });
  };
  assert.equal(prioritiesOf(), [0, 0, 0]);
  assert.equal(prioritiesOf('--leader', '8002'), [0, 1, 0]);
  assert.equal(faultsOf('--leader', '8004').length, 1);
  assert.is(restartCommand(optionsOf('--leader=8002'), 8001), 'npm start -- --leader 8002 --only 8001');
});

Planning(
  'turns compaction off for --no-compaction, also after a restart, and otherwise leaves it to COMPACTION',
  () => {
    const compacts = (env: Record<string, string>, ...words: string[]): boolean => {
      const options = optionsOf(...words);
      const plan = planOf(options, 'logs');
      const outcome = readConfig(environmentOf(plan, plan.nodes[0]!, options, env), () => 'a-secret-of-enough-letters');
      return 'ok' in outcome && outcome.ok.compaction === true;
    };
    assert.equal(
      [compacts({}), compacts({ COMPACTION: '0' }), compacts({ COMPACTION: '1' }, '--no-compaction')],
      [true, false, false],
    );
    assert.is(restartCommand(optionsOf('--no-compaction'), 8002), 'npm start -- --no-compaction --only 8002');
  },
);

Planning('prints a restart command that refers to the same cluster', () => {
  assert.is(restartCommand(defaultOptions, 8002), 'npm start -- --only 8002');
  assert.is(startCommand(defaultOptions), 'npm start');
  const options = optionsOf('--nodes', '5', '--port', '8101', '--data', 'my data', '--memory', '--chaos', '--fresh');
  const command = restartCommand(options, 8103);
  assert.is(command, "npm start -- --nodes 5 --port 8101 --data 'my data' --memory --chaos --only 8103");
  const words = command.replace('npm start -- ', '').replace("'my data'", 'my_data').split(' ');
  const again = optionsOf(...words.map((word) => word.replace('my_data', 'my data')));
  assert.equal(again, { ...options, fresh: false, only: 8103 });
});

Planning("quotes words for the platform's shell", () => {
  assert.equal(
    ['C:\\a b\\', 'C:\\data', "it's"].map((word) => quoted(word, 'win32')),
    ['"C:\\a b\\\\"', 'C:\\data', `"it's"`],
  );
  assert.is(quoted("it's", 'linux'), "'it'\\''s'");
});

function aFolder() {
  const data = join(mkdtempSync(join(tmpdir(), 'cluster-')), 'data');
  const options = optionsOf('--data', data);
  const prepare = (...more: string[]): string => {
    const again = optionsOf('--data', data, ...more);
    const outcome = prepareFolder(planOf(again, 'logs'), again);
    return outcome.kind === 'ready' ? `ready: ${outcome.said.join()}` : `refused: ${outcome.reason}`;
  };
  return { options, prepare, data };
}
const nodeFolder = (data: string, id: number, ...files: string[]): void => {
  mkdirSync(join(data, `${id}`), { recursive: true });
  for (const file of files) writeFileSync(join(data, `${id}`, file), '');
};

Folder('for the archive is created, passed to the nodes, and never shared with a --fresh log', () => {
  const { prepare, data } = aFolder();
  const archive = join(data, 'my archive');
  assert.is(prepare('--archive', archive), 'ready: ');
  writeFileSync(join(archive, 'object'), '');
  assert.match(
    prepare('--archive', archive, '--fresh'),
    /^refused: --fresh would begin a new log beside the archived one/,
  );
  assert.ok(existsSync(join(archive, 'object')));
  assert.match(prepare('--archive', join(data, '8001', 'a')), /^refused: .* data folder of node 8001/);
  assert.match(prepare('--archive', join(archive, 'object')), /^refused: --archive: .*choose another folder$/);

  const options = optionsOf('--archive', archive);
  const plan = planOf(options, 'logs');
  for (const node of plan.nodes)
    assert.match(environmentOf(plan, node, options, {}).ARCHIVE_URL ?? '', /^file:.*my%20archive$/);
  assert.is(restartCommand(options, 8001), `npm start -- --archive ${quoted(archive)} --only 8001`);
  assert.match(faultsOf('--archive', archive, '--memory').join(), 'cannot be combined with --memory');
  assert.match(faultsOf('--archive', 's3://logs').join(), 'set the variable ARCHIVE_URL');
});

Folder('that is unusable is refused with a reason; an unusable log folder gets a warning', () => {
  const { options, prepare, data } = aFolder();
  writeFileSync(data, '');
  assert.match(prepare(), /^refused: (EEXIST|ENOTDIR): .*: choose another folder$/);
  const [line = ''] = warningsOf(planOf(options, join(data, 'logs')), { ...options, memory: true });
  assert.match(line, /^log files cannot be written: (EEXIST|ENOTDIR): .*: choose another folder$/);
});

Folder('that nobody has named gets no second log when the port changes', () => {
  const { data } = aFolder();
  const identity = { clusterId: null, nodeId: 8001, incarnation: '0'.repeat(16), roster: null, membership: [8001] };
  const slot = encodeSlot({
    sequence: 1,
    identity: { ...identity, promised: 0, promisedTo: null, boot: 1, damaged: false },
  });
  nodeFolder(data, 8001);
  writeFileSync(join(data, '8001', 'identity'), slot);
  const options = optionsOf('--data', data, '--port', '8101');
  const plan = planOf(options, 'logs');
  const launcher = { ...plan.launcher, defaults: { ...plan.launcher.defaults, dataDir: data } };
  assert.is(prepareFolder({ ...plan, launcher }, options).kind, 'refused');
  assert.is(prepareFolder(plan, options).kind, 'ready');
});

Folder('gets one lasting secret that only its owner can read', () => {
  const { prepare, data } = aFolder();
  assert.is(prepare(), 'ready: ');
  const path = join(data, 'cluster-secret');
  const secret = readFileSync(path, 'utf8');
  assert.ok(secret.trim().length >= 32);
  assert.is(statSync(path).mode & 0o777, 0o600);
  prepare();
  assert.is(readFileSync(path, 'utf8'), secret);
});

Folder('is emptied by --fresh, which says what it removes', () => {
  const { prepare, data } = aFolder();
  prepare();
  nodeFolder(data, 8001, 'identity');
  nodeFolder(data, 8002, 'identity', 'diary', 'diary.new', 'diary.aside');
  assert.match(prepare('--fresh'), `removed ${join(data, '8001')}, ${join(data, '8002')}`);
  assert.not.ok(existsSync(join(data, '8001')));
  assert.is(prepare('--fresh'), 'ready: nothing to remove');
});

Folder('never loses files that do not belong to a node', () => {
  const { prepare, data } = aFolder();
  prepare();
  nodeFolder(data, 8001, 'identity');
  nodeFolder(data, 8002, 'thesis.doc');
  assert.match(prepare('--fresh'), /^refused: .*8002 holds thesis\.doc/);
  assert.equal(readdirSync(join(data, '8001')), ['identity']);
});

Folder('protects a log on disk from a start with --memory', () => {
  const { prepare, data } = aFolder();
  prepare();
  nodeFolder(data, 8001, 'identity');
  assert.match(prepare('--memory'), /^refused: .*--fresh/);
  assert.ok(existsSync(join(data, '8001')));
  assert.match(prepare('--memory', '--fresh'), /^ready: removed/);
});

Folder('starts afresh when the log was in memory', () => {
  const { prepare, data } = aFolder();
  prepare('--memory');
  nodeFolder(data, 8001, 'identity');
  assert.match(prepare('--memory'), /^ready: removed .*the log was in memory only/);
  nodeFolder(data, 8001, 'identity');
  assert.match(prepare(), /^ready: removed .*the log was in memory only/);
  nodeFolder(data, 8001, 'identity');
  assert.is(prepare(), 'ready: ');
});

Folder('keeps the set of nodes', () => {
  const { prepare, data } = aFolder();
  prepare();
  nodeFolder(data, 8001, 'identity');
  assert.match(prepare('--nodes', '5'), /^refused: .*holds a cluster of nodes 8001, 8002, 8003/);
  assert.match(prepare('--nodes', '5', '--fresh'), /^ready/);
});

Folder('accepts --only for a node of its own cluster', () => {
  const { prepare } = aFolder();
  assert.match(prepare('--only', '8002'), /^refused: .*npm start/);
  prepare();
  assert.is(prepare('--only', '8002'), 'ready: ');
  assert.match(prepare('--only', '8002', '--memory'), /^refused/);
  assert.match(prepare('--only', '8002', '--nodes', '5'), /^refused/);
});

for (const each of [Arguments, Planning, Folder]) each.run();
