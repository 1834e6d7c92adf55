import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type Asked, askedBy } from '../../command/main.ts';
import { calledAs } from '../../command/shared/called.ts';
import { waitsForUs } from '../../command/shellBetween.ts';

const Words = suite('command dispatch');
const asked = (line: string): Asked => askedBy(line === '' ? [] : line.split(' '), ['start', 'append']);

Words('defaults to start if there are no arguments, or only options', () => {
  assert.equal(asked(''), { what: 'run', word: 'start', args: [] });
  assert.equal(asked('--nodes 5'), { what: 'run', word: 'start', args: ['--nodes', '5'] });
  assert.equal(asked('append --ndjson x'), { what: 'run', word: 'append', args: ['--ndjson', 'x'] });
});

Words('reports an unknown command', () => {
  assert.equal(asked('strat --nodes 5'), { what: 'unknown', word: 'strat' });
  assert.equal(asked('constructor'), { what: 'unknown', word: 'constructor' });
});

Words('recognizes --help and --version anywhere before --', () => {
  assert.equal(asked('--help'), { what: 'list' });
  assert.is(asked('append -h').what, 'help');
  assert.is(asked('--nodes 5 --help').what, 'help');
  assert.equal(asked('append x --version'), { what: 'version' });
  assert.equal(asked('append -- --help'), { what: 'run', word: 'append', args: ['--', '--help'] });
});

Words('shows the command in hints the way it was invoked', () => {
  assert.is(calledAs('/home/ana/log/node_modules/.bin/distributed-log'), 'npx distributed-log');
  assert.is(calledAs('/home/ana/checkout/scripts/command.mjs'), 'npx distributed-log');
  assert.is(calledAs('/usr/local/bin/distributed-log'), 'distributed-log');
});

Words('detects whether the shell of an npm script waits for this command', () => {
  for (const script of ["'distributed-log'", 'distributed-log start --port 8101', "'distributed-log' read --follow"]) {
    assert.ok(waitsForUs(script), script);
  }
  for (const script of [
    'distributed-log start &',
    'distributed-log status; ls',
    'wait-on x',
    'distributed-logs',
    undefined,
  ]) {
    assert.not.ok(waitsForUs(script), script);
  }
});

Words.run();
