/**
 * One application runs at full load for an hour, on disks of 1 GB, with an archive and default settings. LONG_LIFE_MINUTES sets another time.
 *
 *   first minutes    the nodes move from the last release to this build, and then the workers
 *   from then on     most jobs have steps and output, and each minute a node or a worker is killed or restarted
 *   after a quarter  a deploy changes the steps; node 2 and worker 2 then stay alive, so that a leak can show
 *
 * The samples are saved in results/longLife.json as the run goes. The test runner shows the output only after a failure, so to watch a
 * run, start this file with `node`.
 */
import { mkdirSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../../client/node.ts';
import { commit, saveResult, say } from '../../../scripts/test/testRun.ts';
import { lastRelease } from '../../../tools/harness/releases.ts';
import { allowed } from '../../support/needs.ts';
import { hearsAll, succeeds, urlsOf } from '../../support/operator.ts';
import { pause, productionDefaults, type RealCluster, untilTrue } from '../../support/realCluster.ts';
import { ok } from '../../support/wholeReads.ts';
import { type Disks, reasonAgainstDisks, withDisks } from '../../torture/root/disks.ts';
import { startBy } from '../../torture/root/room.ts';
import { keptJobs, schedules, type Version } from './application.ts';
import { Customers } from './customers.ts';
import { bucketOf, Fleet, nodes, patienceMs, workers } from './fleet.ts';
import {
  findTrends,
  formatRate,
  formatSample,
  isSlowingDown,
  type Sample,
  splitIntoThirds,
  takeSample,
} from './samples.ts';

const LongLife = suite('a long life');
const OnDisks = allowed(reasonAgainstDisks()) ? LongLife : LongLife.skip;

const fullMinutes = 60;
const minutes = Number(process.env.LONG_LIFE_MINUTES ?? fullMinutes);
const lifeMs = minutes * 60_000;
const diskMib = Math.floor(1e9 / 2 ** 20);
const sampleGapMs = 15_000;
const samplesPerMinute = 60_000 / sampleGapMs;
const faultGapMs = Math.max(15_000, lifeMs / 60);
/** How long each stage of the upgrade lasts. */
const stageMs = faultGapMs / 4;
const survivor = 2;
/** The archive can level off only if its retention is much shorter than the run. */
const archiveSeconds = 120;
const maxViolations = 20;

/** A violation does not end the run, because the rest of the hour still shows whether the cluster recovers. */
class Life {
  readonly samples: Sample[] = [];
  readonly violations: string[] = [];
  readonly #beganAt = performance.now();
  readonly #fleet: Fleet;
  readonly #disks: Disks;
  readonly #log: ReturnType<typeof connect>;
  readonly #customers: Customers;
  #hasEnded = false;

  constructor(cluster: RealCluster, disks: Disks) {
    this.#fleet = new Fleet(cluster, this.#report);
    this.#disks = disks;
    this.#log = connect(urlsOf(cluster.nodes), { timeoutMs: patienceMs });
    this.#customers = new Customers(this.#log, this.#report);
  }

  async run(): Promise<void> {
    try {
      for (const worker of workers) await this.#fleet.start(worker);
      this.#customers.start();
      await Promise.race([this.#customers.checkReceipts(), Promise.all([this.#operate(), this.#observe()])]);
    } finally {
      this.#hasEnded = true;
      this.#customers.stop();
      await this.#fleet.killWorkers();
      await this.#log.close({ timeoutMs: 1_000 });
    }
  }

  get #elapsedMs(): number {
    return performance.now() - this.#beganAt;
  }

  #print(line: string): void {
    say(`${new Date(this.#elapsedMs).toISOString().slice(11, 19)}  ${line}`);
  }

  readonly #report = (violation: string): void => {
    if (this.#hasEnded || this.violations.length === maxViolations) return;
    this.violations.push(violation);
    this.#print(`VIOLATION: ${violation}`);
  };

  async #operate(): Promise<void> {
    await this.#upgrade();
    for (let round = 0; !this.#hasEnded && this.#elapsedMs + faultGapMs < lifeMs; round++) {
      if (this.#fleet.version === 2 && this.#elapsedMs > lifeMs / 4) await this.#deploy(3);
      await Promise.all([this.#injectFault(round), pause(faultGapMs)]);
      await this.#cleanUp().catch((error) => this.#report(`the cleanup has failed: ${error}`));
    }
    await pause(lifeMs - this.#elapsedMs);
    await this.#finish();
  }

  async #cleanUp(): Promise<void> {
    await this.#customers.cleanUp();
    await succeeds(this.#fleet.cluster.nodes, ['group', 'orders', '--clean']);
  }

  async #upgrade(): Promise<void> {
    const { cluster } = this.#fleet;
    for (const node of nodes) {
      await pause(stageMs);
      cluster.node(node.id).release = undefined;
      await this.#fleet.restart(node, 'SIGTERM');
      this.#print(`node ${node.id} is upgraded`);
    }
    await Promise.all(cluster.nodes.map((node) => hearsAll(node)));
    await succeeds(cluster.nodes, ['upgrade', '--yes']);
    const body = JSON.stringify({ archive: { seconds: archiveSeconds } });
    await ok(cluster.node(3).call('/cluster', { method: 'PATCH', body }));
    await pause(stageMs);
    await this.#deploy(2);
    this.#customers.placesOrders = true;
  }

  async #deploy(version: Version): Promise<void> {
    this.#fleet.version = version;
    for (const worker of workers) {
      await this.#fleet.restart(worker, 'SIGTERM');
      await pause(stageMs / workers.length);
    }
    this.#print(`the workers run version ${version}`);
  }

  /** The members take turns, beginning with the preferred leader. Each is killed twice for each time that it is stopped gracefully. */
  async #injectFault(round: number): Promise<void> {
    const { cluster, version } = this.#fleet;
    const ids = version === 3 ? cluster.ids.filter((id) => id !== survivor) : cluster.ids;
    const id = ids.at(-1 - (Math.floor(round / 2) % ids.length)) as number;
    const role = round % 2 === 0 ? 'node' : 'worker';
    const signal = round % 3 === 2 ? 'SIGTERM' : 'SIGKILL';
    const isLeader = role === 'node' && (await cluster.node(id).health())?.json.is_leader === true;
    this.#print(`${signal} for ${role} ${id}${isLeader ? ', the leader' : ''}`);
    await this.#fleet.restart({ role, id }, signal, faultGapMs / 3);
  }

  /** Waits for all jobs, and then for a later run of each schedule, whose receipt follows any duplicate. */
  async #finish(): Promise<void> {
    const customers = this.#customers;
    customers.stop();
    await untilTrue('all jobs to end', () => customers.active === 0, patienceMs).catch(() =>
      this.#report(
        `${customers.active} jobs never ended, and lack receipts such as ${[...customers.awaited.keys()].slice(0, 10)}`,
      ),
    );
    const endedAtMs = Date.now();
    const hasRunAgain = (name: string): boolean => (customers.lastDueMs.get(name) ?? 0) > endedAtMs;
    await untilTrue('the schedules to run again', () => Object.keys(schedules).every(hasRunAgain), patienceMs);
    const letters = await succeeds(this.#fleet.cluster.nodes, ['streams', 'dead/']);
    this.#print(`all jobs have ended, and these dead letters are still stored:\n${letters.out}`);
    for (const member of [...workers, ...nodes]) await this.#fleet.stop(member, 'SIGTERM');
  }

  async #observe(): Promise<void> {
    const tested = commit();
    for (let i = 0; !this.#hasEnded && i * sampleGapMs <= lifeMs; i++) {
      await pause(i * sampleGapMs - this.#elapsedMs);
      const sample = await takeSample(this.#fleet, this.#disks, this.#customers, this.#beganAt);
      this.samples.push(sample);
      saveResult('longLife.json', { commit: tested, minutes, violations: this.violations, samples: this.samples });
      const minuteAgo = this.samples[i - samplesPerMinute];
      if (minuteAgo && i % samplesPerMinute === 0)
        this.#print(`${formatRate(minuteAgo, sample)}; ${formatSample(sample)}`);
    }
  }
}

const options = { release: lastRelease, diskMib, env: { ...productionDefaults, CHAOS: '0' } };

OnDisks('ends each job exactly once, and levels off in disk, bucket, memory, files and rate', () =>
  withDisks(options, async (cluster, disks) => {
    assert.ok(minutes >= 3, 'LONG_LIFE_MINUTES must be a number of at least 3');
    // Linux divides the CPU time among sessions (sched(7)). With one each, as under `npm start`, busy clients cannot starve the nodes.
    for (const node of cluster.nodes) startBy(node, ['setsid']);
    mkdirSync(bucketOf(cluster));
    for (const { env } of cluster.nodes) env.ARCHIVE_URL = pathToFileURL(bucketOf(cluster)).href;
    cluster.start();
    await cluster.ready();
    const life = new Life(cluster, disks);
    await life.run();

    const thirds = splitIntoThirds(life.samples);
    for (const [i, third] of thirds.entries())
      say(`third ${i + 1}: ${formatRate(third[0] as Sample, third.at(-1) as Sample)}`);
    const trends = findTrends(life.samples, survivor);
    for (const { name, peaks } of trends) say(`the peak of ${name} in each third: ${peaks.join(', ')}`);

    assert.equal(life.violations, []);
    const wasFull = cluster.nodes.some((node) => node.logLines().some(({ event }) => event === 'disk_full'));
    assert.not(wasFull, 'a disk was full');
    if (minutes < fullMinutes) return say('skipped: the check of the levels, which needs the full hour');
    const { orders = 0, mails = 0 } = thirds[1]?.[0]?.finished ?? {};
    const isSteady = orders > keptJobs.orders && mails > keptJobs.mails;
    assert.ok(isSteady, `${orders} orders and ${mails} mails are too few for a steady state`);
    assert.equal(
      trends.filter(({ isGrowing }) => isGrowing),
      [],
    );
    assert.not(isSlowingDown(life.samples), 'the rate falls');
  }),
);

LongLife.run();
