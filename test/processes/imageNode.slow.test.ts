/**
 * Runs the tests that depend on the internals of Node and ws again, on the major version of Node that the image has.
 * IMAGE_NODE names that executable; `.ci/run` installs one.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { allowed } from '../support/needs.ts';
import { isSoak } from '../support/seeds.ts';

const filesOfSoak = [
  'http/server',
  'http/messages/append',
  'http/messages/appendLimits',
  'storage/fileDisk',
  'client/messages/appendFrom',
  'server/logging/logger',
];
const files = [
  ...['admissionControl', 'plainPosts', 'tls', 'connections'].map((name) => `http/connections/${name}`),
  ...['http/request/bodies', 'http/messages/appendUpgrade', 'transport/peerTls', 'transport/webSocketFrames'],
  ...(isSoak ? filesOfSoak : []),
].map((name) => `test/${name}.`); // The tier follows the dot.

const read = (name: string): string => readFileSync(new URL(`../../../${name}`, import.meta.url), 'utf8');
const major = /^ARG BASE_IMAGE=.*\/node:(\d+)/m.exec(read('Containerfile'))?.[1];
const node = process.env.IMAGE_NODE ?? '';

const ImageNode = suite('versions in the image');
const whySkipped =
  node === '' ? `set IMAGE_NODE to an executable of Node ${major} to test on the image's version` : undefined;

(allowed(whySkipped) ? ImageNode : ImageNode.skip)(`the tests of sockets and disks pass on Node ${major}`, () => {
  const version = spawnSync(node, ['--version'], { encoding: 'utf8' }).stdout ?? '';
  assert.ok(version.startsWith(`v${major}.`), `IMAGE_NODE (${node}) is not an executable of Node ${major}`);
  // The runner starts each file with its own executable.
  const runner = fileURLToPath(new URL('../../scripts/test/main.js', import.meta.url));
  const args = isSoak ? files : ['--ci', ...files];
  const { status, stdout, stderr } = spawnSync(node, [runner, ...args], { encoding: 'utf8', maxBuffer: 2 ** 26 });
  assert.is(status, 0, stdout + stderr);
  for (const file of files) assert.ok(stdout.includes(` ok    ${file}`), `${file} did not run`);
});

ImageNode('ws is pinned to the version that is tested, because we read its private fields', () => {
  const tested = JSON.parse(read('package-lock.json')).packages['node_modules/ws'].version;
  assert.is(JSON.parse(read('package.json')).dependencies.ws, tested);
});

ImageNode.run();
