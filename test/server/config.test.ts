import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { makeToken, tokensIn } from '../../http/auth/tokenFile.ts';
import { configTable, variables } from '../../server/config/variables.ts';
import {
  type Config,
  type ConfigFault,
  type Environment,
  faultLines,
  logFormatOf,
  readConfig,
} from '../../server/config.ts';
import { readTextFile } from '../../server/textFile.ts';

const Reading = suite('config');

const three = '8001@127.0.0.1:9001,8002@127.0.0.1:9002,8003@127.0.0.1:9003';
const secret = 'correct-horse-battery';

function configOf(env: Environment, files: Readonly<Record<string, string>> = {}): Config {
  const outcome = readConfig({ NODE_ID: '8001', PEERS: three, ...env }, readFrom(files));
  if ('faults' in outcome) throw new Error(faultLines(outcome.faults).join('\n'));
  return outcome.ok;
}
function faultsOf(env: Environment, files: Readonly<Record<string, string>> = {}): readonly ConfigFault[] {
  const outcome = readConfig({ NODE_ID: '8001', PEERS: three, ...env }, readFrom(files));
  return 'faults' in outcome ? outcome.faults : [];
}
const faulty = (env: Environment, files: Readonly<Record<string, string>> = {}): string[] =>
  faultsOf(env, files).map(({ variable }) => variable);
const readFrom =
  (files: Readonly<Record<string, string>>) =>
  (path: string): string => {
    const text = files[path];
    if (text === undefined) throw new Error(`no such file: ${path}`);
    return text;
  };

const single = { NODE_ID: '', PEERS: '', PORT: '65000', DATA_DIR: '/data' };

Reading('describes a single node without NODE_ID and PEERS, which other machines reach only with a token', () => {
  const { nodeId, voters, isSingle, logDir } = configOf(single);
  assert.equal([nodeId, voters, isSingle, logDir], [1, [1], true, null]);
  const hosts = [{}, { API_TOKEN: 't' }, { API_TOKEN: 't', API_TOKEN_FOR: 'writes' }, { API_TOKEN_FOR: 'nothing' }].map(
    (env) => configOf({ ...single, ...env }).host,
  );
  assert.equal(hosts, ['127.0.0.1', '0.0.0.0', '127.0.0.1', '127.0.0.1']);
});

Reading('refuses a single node without a folder, or one that seems meant for a cluster', () => {
  assert.equal(faulty({ ...single, DATA_DIR: '' }), ['DATA_DIR']);
  assert.equal(faulty({ ...single, PORT: '8001', PEERS: three }), ['NODE_ID']);
  for (const env of [{ NODE_ID: '8001', PORT: '8001' }, { CLUSTER_SECRET: secret }, { PEER_PORT: '9000' }])
    assert.equal(faulty({ ...single, ...env }), ['PEERS']);
});

Reading('takes named tokens from a variable, however its lines are separated, and never shows it', () => {
  const lines = [makeToken('web', ['write:jobs/a;b/']).line, makeToken('ann', ['read']).line];
  for (const separator of ['\n', '\r\n\r\n', ';', '; ', ' ']) {
    const { tokens } = configOf({ ...single, TOKENS: lines.join(separator) });
    assert.equal(tokensIn(tokens ?? ''), tokensIn(lines.join('\n')));
  }
  const [refused] = faultsOf({ ...single, TOKENS: 'web read dlog_secret' });
  assert.equal([refused?.variable, JSON.stringify(refused).includes('dlog_secret')], ['TOKENS', false]);
  assert.equal(faulty({ ...single, TOKENS: lines[0], TOKENS_FILE: 'tokens' }), ['TOKENS_FILE']);
});

Reading('compacts by default, and refuses a COMPACTION that it does not know', () => {
  const compacts = (COMPACTION: string): unknown => configOf({ COMPACTION }).compaction;
  assert.equal(['', 'On', '0'].map(compacts), [true, true, false]);
  assert.equal(faulty({ COMPACTION: 'enabled' }), ['COMPACTION']);
});

Reading('takes an archive, but not in memory, and never shows a URL that it refuses', () => {
  assert.is(configOf({}).archive, null);
  const { archive } = configOf({ ARCHIVE_URL: 's3://logs/a/', AWS_REGION: 'eu-west-1', OTHER: '1' });
  assert.equal([archive?.location.url, archive?.env], ['s3://logs/a', { AWS_REGION: 'eu-west-1' }]);
  assert.match(
    faultLines(faultsOf({ ARCHIVE_URL: 's3://logs', MEMORY: '1' })).join(),
    /^ARCHIVE_URL: .*without MEMORY/,
  );
  assert.equal(faultLines(faultsOf({ ARCHIVE_URL: `s3://id:${secret}@logs`, MEMORY: '1' })), [
    'ARCHIVE_URL: (hidden); accepted: a URL without credentials or parameters, which belong in environment variables',
  ]);
});

Reading('needs only an id and the peers', () => {
  const config = configOf({});
  assert.is(config.nodeId, 8001);
  assert.is(config.port, 8001);
  assert.is(config.peerPort, 9001);
  assert.is(config.host, '127.0.0.1');
  assert.is(config.peerHost, '127.0.0.1');
  assert.equal(config.voters, [8001, 8002, 8003]);
  assert.equal(
    config.peers.map(({ id }) => id),
    [8002, 8003],
  );
  assert.is(config.dataDir, 'data/8001');
  assert.is(config.dataMarker, null);
  assert.is(config.logDir, 'logs');
  assert.is(config.clusterSecret, null);
  assert.is(config.apiToken, null);
  assert.is(config.segmentBytes, 32 * 1024 * 1024);
  assert.equal(config.timing, { heartbeatMs: 50, suspectMs: 250, staggerMs: 40, handoverMs: 300, stableMs: 2000 });
});

Reading('accepts the peers with or without the node itself', () => {
  const without = configOf({ PEERS: '8003@127.0.0.1:9003, 8002@127.0.0.1:9002' });
  assert.equal(without.voters, configOf({}).voters);
  assert.equal(without.peers, configOf({}).peers);
  assert.is(without.peerPort, 9001);
});

Reading('listens for peers at its own address in PEERS', () => {
  assert.is(configOf({ PEERS: '8001@127.0.0.1:7777' }).peerPort, 7777);
  assert.is(configOf({ PEERS: '8001@127.0.0.1:7777', PEER_PORT: '7000' }).peerPort, 7000);
  const remote = configOf({
    PEERS: '8001@10.0.0.1:9001,8002@10.0.0.2:9001,8003@db.example:9001',
    CLUSTER_SECRET: secret,
  });
  assert.is(remote.peerHost, '0.0.0.0');
});

Reading('advertises its peer address as far as it is known', () => {
  const addressOf = (env: NodeJS.ProcessEnv): string => configOf({ CLUSTER_SECRET: secret, ...env }).peerAddress;
  assert.is(addressOf({ NODE_ID: '8002', PEERS: three }), '127.0.0.1:9002');
  assert.is(addressOf({ NODE_ID: '8004', PEERS: three }), '127.0.0.1:9004');
  assert.is(addressOf({ NODE_ID: '8004', PEERS: three, PEER_HOST: '10.0.0.4' }), '10.0.0.4:9004');
  assert.is(addressOf({ NODE_ID: '8004', PEERS: three, PEER_HOST: '0.0.0.0' }), ':9004');
});

Reading('takes IPv6 addresses in brackets', () => {
  const { peers } = configOf({ PEERS: '8002@[::1]:9002,8003@[::1]:9003' });
  assert.equal(peers[0], { id: 8002, host: '::1', port: 9002 });
  assert.equal(faulty({ PEERS: '8002@::1:9002,8003@[::1]:9003' }), ['PEERS']);
});

Reading('counts an empty variable as unset', () => {
  assert.is(configOf({ PORT: '', API_TOKEN: '', CHAOS: ' ' }).port, 8001);
});

Reading('reports all errors together, each with variable, value and accepted values', () => {
  const faults = faultsOf({
    NODE_ID: '0',
    PORT: '80x',
    PEERS: 'a@b',
    LOG_LEVEL: 'loud',
    LOG_FORMAT: 'xml',
    NODE_PRIORITY: '1001',
    CHAOS: 'maybe',
    INSPECT: '1',
    HEARTBEAT_MS: '1.5',
    SEGMENT_MB: '4',
    MAX_STREAMS: '0',
    MAX_TIMERS: '1e6',
    MAX_CONNECTIONS: '-1',
    ALLOWED_ORIGINS: 'example.org',
  });
  assert.equal(
    faults.map(({ variable, value }) => `${variable}=${value}`),
    [
      'NODE_ID=0',
      'PORT=80x',
      'PEERS=a@b',
      'HEARTBEAT_MS=1.5',
      'LOG_LEVEL=loud',
      'LOG_FORMAT=xml',
      'NODE_PRIORITY=1001',
      'CHAOS=maybe',
      'INSPECT=1',
      'SEGMENT_MB=4',
      'MAX_STREAMS=0',
      'MAX_TIMERS=1e6',
      'MAX_CONNECTIONS=-1',
      'ALLOWED_ORIGINS=example.org',
    ],
  );
  const lines = faultLines(faults);
  assert.is(lines[0], 'NODE_ID: 0; accepted: integer 1..65535');
  assert.ok(lines.includes('INSPECT: 1; accepted: off, actors, all'));
});

Reading('accepts plain names in ALLOWED_HOSTS, and adds the one that the health check uses', () => {
  const { allowedHosts } = configOf({ ALLOWED_HOSTS: 'Log.Example, app_node1_1,', HOST: 'localhost' });
  assert.equal(allowedHosts, ['log.example', 'app_node1_1', 'localhost']);
  assert.equal(configOf({ ALLOWED_HOSTS: ' ' }).allowedHosts, []);
});

Reading('accepts ALLOWED_HOSTS as web frameworks spell it, and refuses an entry that is no name', () => {
  const hostsIn = (list: string) => configOf({ ALLOWED_HOSTS: list, HOST: 'localhost' }).allowedHosts;
  for (const list of ['*', 'app.example,*', '["*"]', ',', '[]']) assert.equal(hostsIn(list), [], list);
  for (const list of [
    'app,.example.com,[::1]',
    'app .example.com [::1]',
    '["app", "*.example.com"]',
    'https://app/;.example.com:8000',
  ])
    assert.equal(hostsIn(list), ['app', '.example.com', 'localhost'], list);
  for (const list of ['.', '*.', '*:8000', 'app-*.example.com', '^.*$'])
    assert.equal(faulty({ ALLOWED_HOSTS: list }), ['ALLOWED_HOSTS'], list);
});

Reading('accepts NODE_URLS with plain URLs, each id once', () => {
  const { nodeUrls } = configOf({ NODE_URLS: '8001@http://127.0.0.1:8001, 8002@https://two.example' });
  assert.equal([...nodeUrls], [[8001, 'http://127.0.0.1:8001'], [8002, 'https://two.example']]); // biome-ignore format: one line
  assert.is(configOf({}).nodeUrls.size, 0);
  assert.is(configOf({ NODE_URLS: '1@https://x/logs/one' }).nodeUrls.get(1), 'https://x/logs/one');
  for (const wrong of [
    'http://x:1',
    '1@x',
    '1@http://x/',
    '1@http://x/path/',
    '1@http://x/path?query',
    '1@javascript:alert(1)',
    '0@http://x',
    '1@http://x,1@http://y',
  ])
    assert.equal(faulty({ NODE_URLS: wrong }), ['NODE_URLS'], wrong);
});

Reading('reads the log format case-insensitively, even if other settings are invalid', () => {
  assert.is(configOf({}).logFormat, 'bunyan');
  assert.is(configOf({ LOG_FORMAT: 'GCP' }).logFormat, 'gcp');
  assert.equal([{ LOG_FORMAT: ' gcp' }, { LOG_FORMAT: 'xml' }, {}].map(logFormatOf), ['gcp', 'bunyan', 'bunyan']);
});

Reading('turns actor inspection off by default', () => {
  assert.is(configOf({}).inspect, 'off');
  assert.is(configOf({ INSPECT: 'Actors' }).inspect, 'actors');
});

Reading('says what is not set', () => {
  const outcome = readConfig({}, readFrom({}));
  assert.equal('faults' in outcome && faultLines(outcome.faults).map((line) => line.split(';')[0]), [
    'PORT: (not set)',
    'DATA_DIR: (not set)',
  ]);
});

Reading('requires an odd number of voters, with unique ids and addresses', () => {
  assert.equal(faulty({ PEERS: '8001@127.0.0.1:9001,8002@127.0.0.1:9002' }), ['PEERS']);
  assert.equal(faulty({ PEERS: '8002@127.0.0.1:9002,8002@127.0.0.1:9003' }), ['PEERS']);
  assert.equal(faulty({ PEERS: '8002@127.0.0.1:9002,8003@127.0.0.1:9002' }), ['PEERS']);
  const nine = Array.from({ length: 9 }, (_, n) => `${8001 + n}@127.0.0.1:${9001 + n}`).join();
  assert.equal(faulty({ PEERS: nine }), ['PEERS']);
  assert.equal(configOf({ PEERS: '8001@127.0.0.1:9001' }).voters, [8001]);
});

Reading('has no default port for a small id', () => {
  assert.equal(faulty({ NODE_ID: '1', PEERS: '1@127.0.0.1:9001' }), ['PORT']);
  assert.is(configOf({ NODE_ID: '1', PEERS: '1@127.0.0.1:9001', PORT: '80' }).port, 80);
  assert.equal(faulty({ NODE_ID: '65000', PEERS: '2@127.0.0.1:9001,3@127.0.0.1:9002' }), ['PEER_PORT']);
});

Reading('requires different client and peer ports', () => {
  assert.equal(faulty({ PORT: '9001' }), ['PEER_PORT']);
});

Reading('requires the suspicion timeout to be at least three heartbeats', () => {
  assert.equal(faulty({ HEARTBEAT_MS: '100' }), ['SUSPECT_MS']);
  assert.is(configOf({ HEARTBEAT_MS: '100', SUSPECT_MS: '300' }).timing.suspectMs, 300);
});

Reading('requires a secret if a peer is on another machine', () => {
  const PEERS = '8001@127.0.0.1:9001,8002@10.0.0.2:9002,8003@127.0.0.1:9003';
  assert.equal(faulty({ PEERS }), ['CLUSTER_SECRET']);
  assert.equal(faulty({ PEER_HOST: '0.0.0.0' }), ['CLUSTER_SECRET']);
  assert.is(configOf({ PEERS, CLUSTER_SECRET: secret }).clusterSecret, secret);
  assert.is(configOf({ PEERS, CLUSTER_SECRET_FILE: '/s' }, { '/s': `${secret}\n` }).clusterSecret, secret);
  assert.is(configOf({ PEERS: three.replaceAll('127.0.0.1', 'localhost') }).clusterSecret, null);
});

Reading('accepts two secrets during a rotation, on one line or two', () => {
  const other = 'another-horse-battery';
  const both = `${secret} ${other}`;
  for (const text of [both, `${secret}\t ${other}`, `${secret}\n${other}`, `\ufeff\r\n${secret}\r\n\r\n${other}\r\n`]) {
    assert.is(configOf({ CLUSTER_SECRET: text }).clusterSecret, both);
    assert.is(configOf({ CLUSTER_SECRET_FILE: '/s' }, { '/s': text }).clusterSecret, both);
  }
  assert.is(configOf({ CLUSTER_SECRET: `${secret} ${secret}` }).clusterSecret, secret);
  assert.equal(faulty({ CLUSTER_SECRET: `${both} and-a-third-that-is-long` }), ['CLUSTER_SECRET']);
  assert.equal(faulty({ CLUSTER_SECRET: `${secret} tooshort` }), ['CLUSTER_SECRET']);
  assert.equal(faulty({ API_TOKEN: both }), ['API_TOKEN']);
});

Reading('reads a token file in any supported encoding, and refuses one that is not text', () => {
  const folder = mkdtempSync(join(tmpdir(), 'dlog-token-'));
  const env = { NODE_ID: '8001', PEERS: three, CLUSTER_SECRET: secret, API_TOKEN_FILE: join(folder, 'token') };
  const read = (bytes: string | Buffer): string => {
    writeFileSync(env.API_TOKEN_FILE, bytes);
    const outcome = readConfig(env, readTextFile);
    return 'ok' in outcome ? `${outcome.ok.apiToken}` : faultLines(outcome.faults).join();
  };
  try {
    for (const file of [secret, `\ufeff${secret}\r\n`, `${secret}\n\n`]) assert.is(read(file), secret);
    assert.match(read(Buffer.from(secret, 'utf16le')), 'it contains NUL bytes, as UTF-16 does; save the file as UTF-8');
    assert.match(read(Buffer.from(`\ufeff${secret}`, 'utf16le')), 'line 1 is not UTF-8; save the file as UTF-8');
    assert.match(read(Buffer.from(`${secret}\xe9`, 'latin1')), 'line 1 is not UTF-8');
  } finally {
    rmSync(folder, { recursive: true });
  }
});

Reading('never shows a secret', () => {
  const faults = faultsOf({ CLUSTER_SECRET: 'tooshort', API_TOKEN: 'with space' });
  assert.equal(
    faults.map(({ variable, value }) => `${variable}=${value}`),
    ['CLUSTER_SECRET=(hidden)', 'API_TOKEN=(hidden)'],
  );
  const inFile = faultsOf({ CLUSTER_SECRET_FILE: '/s' }, { '/s': 'tooshort' });
  assert.equal(inFile.length, 1);
  assert.not.match(JSON.stringify(inFile), 'tooshort');
});

Reading('names a secret file that cannot be read, and a secret given twice', () => {
  const [fault] = faultsOf({ API_TOKEN_FILE: '/none' });
  assert.match(fault?.accepted ?? '', 'no such file: /none');
  assert.equal(faulty({ API_TOKEN: 'x', API_TOKEN_FILE: '/t' }, { '/t': 'x' }), ['API_TOKEN_FILE']);
});

Reading('requires the token for all calls by default, and refuses an API_TOKEN_FOR that contradicts the tokens', () => {
  const guarded = { API_TOKEN: 'x', CLUSTER_SECRET: secret };
  assert.is(configOf(guarded).tokenFor, 'all');
  assert.is(configOf({ ...guarded, API_TOKEN_FOR: 'writes' }).tokenFor, 'writes');
  for (const API_TOKEN_FOR of ['all', 'writes']) assert.equal(faulty({ API_TOKEN_FOR }), ['API_TOKEN_FOR']);
  for (const API_TOKEN_FOR of ['reads', 'nothing'])
    assert.equal(faulty({ ...guarded, API_TOKEN_FOR }), ['API_TOKEN_FOR']);
});

Reading('requires a token beyond loopback, unless the node is opened by name', () => {
  for (const HOST of ['0.0.0.0', '::', '10.0.0.1', 'node1']) {
    const env = { HOST, CLUSTER_SECRET: secret, API_TOKEN: '' };
    assert.match(faultLines(faultsOf(env)).join(), /^API_TOKEN: .*set API_TOKEN_FOR=nothing$/);
    for (const remedy of [{ API_TOKEN: 'x' }, { TOKENS_FILE: '/t' }, { API_TOKEN_FOR: 'nothing' }])
      assert.equal(faulty({ ...env, ...remedy }), []);
  }
  for (const HOST of ['localhost', '[::1]', '127.0.0.2']) assert.equal(faulty({ HOST }), []);
});

Reading('requires a secret if the node has both tokens and peers', () => {
  for (const tokens of [{ API_TOKEN: 'x' }, { TOKENS_FILE: '/t' }]) {
    assert.equal(faulty(tokens), ['CLUSTER_SECRET']);
    assert.equal(faulty({ ...tokens, PEERS: '8001@127.0.0.1:9001' }), []);
  }
});

Reading('is frozen', () => {
  const config = configOf({});
  assert.ok([config, config.peers, config.peers[0], config.voters, config.timing].every(Object.isFrozen));
});

Reading('reads every variable of its table, and no other', () => {
  const read = new Set<string>();
  const env = new Proxy<Record<string, string>>(
    { NODE_ID: '8001', PEERS: three },
    {
      get: (target, name) => {
        read.add(String(name));
        return target[String(name)];
      },
    },
  );
  readConfig(env, readFrom({}));
  assert.equal([...read].sort(), variables.map(({ name }) => name).sort());
});

const page = new URL('../../docs/configuration.md', import.meta.url);
Reading('has its table in docs/configuration.md', () => {
  assert.ok(existsSync(page), 'there is no docs/configuration.md');
  const [, table] =
    /<!-- configuration -->\n([\s\S]*?)\n<!-- \/configuration -->/.exec(readFileSync(page, 'utf8')) ?? [];
  assert.is(table?.trim(), configTable(), 'run: node server/configTable.ts');
});

Reading.run();
