/** The half of `npm run test:kubernetes` that runs in private namespaces. It starts Kubernetes and runs the scenarios. */
import { readdirSync, readFileSync } from 'node:fs';
import { isolate } from './isolation.ts';
import { type Paths, startKubernetes } from './kubernetes.ts';
import { Release } from './release.ts';
import { type Scenario, scenarios } from './scenarios.ts';
import { messageOf, say, withProgress } from './shell.ts';

export interface Plan extends Paths {
  /** The names of the scenarios to run. */
  readonly chosen: readonly string[];
  /** Whether Kubernetes keeps running after the last scenario or the first failure. */
  readonly hold: boolean;
}

const plan = JSON.parse(process.argv[2] ?? '') as Plan;
let passed = 0;
let failed = 0;

/** Runs the steps in order. Each builds on the one before, so a failure also fails those that follow. */
async function play(name: string, scenario: Scenario): Promise<void> {
  say(`\n${name}`);
  const release = new Release(name, plan.folder);
  await release.createNamespace();
  const steps = Object.entries(scenario(release));
  for (const [index, [title, step]] of steps.entries()) {
    try {
      const note = await withProgress(`  ${title}`, step);
      if (typeof note === 'string') say(`    ${note}`);
      passed++;
    } catch (error) {
      say(`\n${messageOf(error)}\n\n${await release.describe()}\n`);
      for (const [later] of steps.slice(index + 1)) say(`  ${later} ... FAILED, not run`);
      failed += steps.length - index;
      break;
    }
  }
  if (!plan.hold || failed === 0) await release.remove();
}

/** The CPU time of all processes in this PID namespace, including those that have ended (proc(5), fields 14 to 17). */
function cpuSeconds(): number {
  const ticksOf = (pid: string): number[] => {
    try {
      return readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)!.split(' ').slice(11, 15).map(Number);
    } catch {
      return []; // The process has just ended.
    }
  };
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  return pids.flatMap(ticksOf).reduce((sum, ticks) => sum + ticks, 0) / 100;
}

// When this process exits, so does the namespace's first process, and the kernel kills the rest.
process.stdin.on('close', () => process.exit(130)).resume();
try {
  await isolate(plan.folder);
  await withProgress('starting Kubernetes', () => startKubernetes(plan));
  for (const [name, scenario] of Object.entries(scenarios)) {
    if (plan.chosen.includes(name) && !(plan.hold && failed > 0)) await play(name, scenario);
  }
} catch (error) {
  say(messageOf(error));
  failed++;
}
say(
  `\nKubernetes ran for ${process.uptime().toFixed(0)} s, and everything in it used ${cpuSeconds().toFixed(0)} s of CPU.`,
);
say(`${passed} passed, ${failed} failed`);
if (plan.hold) say('Kubernetes keeps running until Ctrl-C.');
else process.exit(failed === 0 ? 0 : 1);
