/**
 * The node's process: configuration, logging, signals and exit codes. `startNode.ts` assembles the node itself.
 *
 * The JSON log goes to stdout. Startup failures are also explained on stderr.
 *
 * - A failed start says what failed and what to do, and exits with code 1 (2 for an invalid configuration).
 * - SIGTERM, SIGINT, SIGHUP, or the exit of a parent with an IPC channel starts a graceful shutdown: the node drains its clients,
 *   transfers leadership, and exits with 0 within `stopDeadlineMs`. A second signal ends it at once. Signals within
 *   `sameSignalMs` count as one, because npm forwards the terminal's signal a second time.
 * - An unexpected exception is logged as fatal and ends the process, because a node whose state is in doubt must not keep talking
 *   to its peers (PROTOCOL R-D2).
 */
import type { NodeFacade } from '../actors/facade.ts';
import { restingHeartbeatMs } from '../protocol/election/rest.ts';
import { msUntilPulse } from '../protocol/pulse.ts';
import type { NodeReport } from './chaos/messages.ts';
import { faultLines, logFormatOf, readConfig } from './config.ts';
import { createLogger } from './logging/logger.ts';
import { neverWaitFor } from './logging/standardOutput.ts';
import { messageOf } from './messageOf.ts';
import { tuneEngine } from './node/engine.ts';
import type { Serving } from './node/serving.ts';
import { startNode } from './node/startNode.ts';
import { blockedPortWarning, portAdvice } from './portAdvice.ts';
import { StartFault } from './startFault.ts';
import { readTextFile } from './textFile.ts';

/** The deadline for leadership transfer, pending writes and responses together. A stuck disk must not block a shutdown. */
const stopDeadlineMs = 10_000;
const sameSignalMs = 500;
/** The longest delay before the cluster script learns of a new leader, unless the cluster was resting. */
const reportEveryMs = 50;

/** Reports this node's status to the cluster script whenever it changes. */
function reportChanges(facade: NodeFacade): void {
  if (process.send === undefined) return;
  let last = '';
  const look = (): void => {
    const { nodeId, role, leaderId, epoch, clusterId, identityTrouble: trouble, isResting } = facade.status();
    setTimeout(look, isResting ? msUntilPulse(performance.now(), restingHeartbeatMs) : reportEveryMs).unref();
    const formed = clusterId !== null;
    const report: NodeReport = { type: 'status', nodeId, role, leaderId, epoch, formed, trouble };
    const text = JSON.stringify(report);
    if (text === last || !process.connected) return;
    last = text;
    process.send?.(report, undefined, undefined, () => {}); // The parent may have just exited.
  };
  setTimeout(look, reportEveryMs).unref();
}

const printError = (line: string): void => {
  process.stderr.write(`${line}\n`);
};

async function main(): Promise<void> {
  tuneEngine();
  neverWaitFor(process.stderr);
  process.stderr.on('error', () => {});
  let facade: NodeFacade | undefined;
  const outcome = readConfig(process.env, readTextFile);
  const failed = 'faults' in outcome;
  const logger = createLogger({
    nodeId: failed ? 0 : outcome.ok.nodeId,
    level: failed ? 'info' : outcome.ok.logLevel,
    format: logFormatOf(process.env),
    folder: failed ? null : outcome.ok.logDir,
    lamport: () => facade?.status().lamportTime ?? 0,
    stdout: process.stdout,
  });
  const exit = (code: number): never => {
    logger.flushSync();
    process.exit(code);
  };

  if (failed) {
    const lines = faultLines(outcome.faults);
    logger.fatal('config_refused', 'the configuration is not valid', { faults: lines });
    printError(`the configuration is not valid:\n  ${lines.join('\n  ')}`);
    return exit(2);
  }
  const config = outcome.ok;

  const crash = (error: unknown): void => {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    logger.fatal('crashed', messageOf(error), { stack: text });
    printError(`node ${config.nodeId} is exiting: ${text}`);
    exit(1);
  };
  process.on('uncaughtException', crash); // The node's state is in doubt, so it must stop.
  process.on('unhandledRejection', crash);

  let serving: Serving | undefined;
  let stoppingSince: number | undefined;
  const stop = (why: string): void => {
    if (stoppingSince !== undefined) {
      if (performance.now() - stoppingSince > sameSignalMs) exit(1);
      return;
    }
    stoppingSince = performance.now();
    logger.write('info', 'node_stopping', `node ${config.nodeId} is stopping: ${why}`);
    setTimeout(() => {
      logger.write('error', 'stop_late', `node ${config.nodeId} did not stop within ${stopDeadlineMs} ms`);
      exit(1);
    }, stopDeadlineMs);
    if (serving === undefined) exit(0); // The node is still starting, so there is nothing to finish.
    void serving?.stop().then(() => {
      logger.write('info', 'node_stopped', `node ${config.nodeId} has stopped`);
      logger.drained(() => exit(0));
    });
  };
  for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const) process.on(signal, () => stop(signal));
  const isAlone = 'its parent process has exited or asked it to stop';
  process.on('disconnect', () => stop(isAlone));
  if (process.connected === false) stop(isAlone); // The parent exited while this script was loading.

  logger.write('info', 'node_starting', `node ${config.nodeId} is starting (voters: ${config.voters.join(', ')})`, {
    voters: config.voters,
    node_version: process.versions.node,
    memory: config.memory,
    compaction: config.compaction ?? true,
    archive: config.archive?.location.url ?? null,
    chaos: config.chaos,
    inspect: config.inspect,
  });
  const portWarning = blockedPortWarning(config.port);
  if (portWarning !== undefined) logger.write('warn', 'port_blocked', portWarning);
  try {
    serving = await startNode(config, logger, {
      made: (made) => {
        facade = made;
      },
      failed: crash,
    });
  } catch (error) {
    if (!(error instanceof StartFault)) throw error;
    const advice =
      error.event === 'client_port_refused' ? portAdvice(error.cause, config.host, config.port) : undefined;
    logger.fatal(error.event, advice ?? error.message);
    printError(`node ${config.nodeId} cannot start: ${advice ?? error.message}`);
    return exit(1);
  }
  logger.write(
    'info',
    'node_listening',
    `clients on ${config.tls ? 'https' : 'http'}://${config.host}:${config.port}, ${config.isSingle ? 'no peers' : `peers on ${config.peerPort}`}`,
  );
  reportChanges(serving.facade);
}

await main();
