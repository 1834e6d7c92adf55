/**
 * The released tests and programs that are expected to fail with the current build. Any other failure fails the check, and so
 * does an entry that is no longer needed.
 */

export interface Exception {
  /** If several releases have the same test, it runs only as part of the first. */
  readonly release: string;
  /** The name that the check reports: that of a test, or the path of a program. */
  readonly name: string;
  /**
   * Matches the failure's message, so that the entry cannot hide another failure of the same test. `hangs` is for a test that waits
   * for something that no longer happens. It gets only ten seconds.
   */
  readonly failure: RegExp | 'hangs';
  /** The expectation depends on timing, so the test may also pass. */
  readonly isIntermittent?: true;
  readonly reason: string;
}

/** Results that were wrong and have been corrected. The reason says why the old result was wrong. */
const correctedResults: readonly Exception[] = [
  {
    release: '0.9.0',
    name: 'a lost lease aborts the signal, and its results are dropped',
    failure: 'hangs',
    reason:
      'An expired lease counted as a failure of its first message, which may have been handled without fault. ' +
      "So healthy messages could die of another's crashes. A crash now counts only when the message has run alone.",
  },
  ...[2, 4].map(
    (tries): Exception => ({
      release: '0.9.0',
      name: `a message that kills its worker is the only dead letter, with ${tries} tries`,
      failure: 'hangs',
      reason:
        'It stages each crash with `close({ timeoutMs: 0 })`. An orderly stop counted as a crash, so deploys used up the tries ' +
        'of healthy messages. The worker now gives its messages back.',
    }),
  ),
  {
    release: '0.9.0',
    name: 'a task that keeps crashing its worker fails with TaskCrashed, and those that died with it finish',
    failure: /the task ran too often/,
    reason:
      'After two crashes, everything that the worker had held ran alone, which stalled all workers for minutes. The suspects ' +
      'are now narrowed down first, so the guilty task dies after five runs at the earliest.',
  },
  {
    release: '0.9.0',
    name: 'a handler that takes too long fails, and what it returns later is dropped',
    failure: 'hangs',
    reason:
      "A stream's next message started while the handler that had timed out was still running, which broke their order. " +
      'That handler now keeps its place until it ends, or for one more `leaseMs`.',
  },
];

/** Expectations that were never promised: that a call is refused, how an error is worded, or which requests the library sends. */
const neverPromised: readonly Exception[] = [
  {
    release: '0.9.0',
    name: 'does not wait for a consumer that is stopped, has failed or is paused',
    failure: 'hangs',
    reason: 'It makes a worker fail with `tries: 1`, which is now allowed.',
  },
  {
    release: '0.9.0',
    name: 'repeats a task that asks for it with the same key, and fails with what a task throws',
    failure: /the call resolved with 1n/,
    reason: 'It expects a workflow to fail when a task returns a BigInt, which can now be stored.',
  },
  {
    release: '0.9.0',
    name: 'refuses what cannot be durable, also where only running the machine shows it',
    failure: /uses an actor that is not a promise/,
    reason: 'It expects child machines, inline actions, `sendTo` and `spawnChild` to be refused. They now work.',
  },
  {
    release: '0.9.0',
    name: 'refused results fail the lease, and only the culprit becomes a dead letter',
    failure: /Actual:.*"stream":·"bad\*name".*Expected:\s+\+\+··\[\]/s,
    reason:
      "It inspects the body of the library's first `fail` request. The same results are written, and the same message dies.",
  },
  {
    release: '0.9.0',
    name: 'appends and results are written once, and in order, when sockets and the leader die with calls in flight',
    // This is its last line, so the checks of the messages must have passed.
    failure: /to be truthy.*client\/sockets\.test\.ts:75:/s,
    isIntermittent: true,
    reason:
      'It expects the client to have opened three sockets. Since 0.10.0, a client whose new socket breaks uses HTTP for 30 seconds, ' +
      'so their number depends on how long the test takes, and on the nodes that the client picks.',
  },
  {
    release: '0.10.0',
    name: 'bad input gets an error that names it, and changes nothing',
    failure: /Expected value to match `\/in "(?:limit.rate|tenant_limit)"/,
    reason:
      "It expects the node's wording for an invalid limit. The library now refuses it first, and names the option as written.",
  },
  {
    release: '0.10.0',
    name: 'a worker without write=dead/q.dead stops with RIGHT_MISSING',
    failure: 'hangs',
    reason: 'It expects a worker to be refused for a right that it no longer needs, because the nodes record deaths.',
  },
  {
    release: '0.10.0',
    name: 'a large delayed job runs once, even if the message that wakes it dies',
    failure: /has failed: a crash/,
    reason:
      "It lets a plain consumer of the queue's group fail the library's internal wake message. The nodes no longer deliver " +
      'that message, so the consumer gets the job itself, and makes it dead.',
  },
  {
    release: '0.12.0',
    name: "a new client's first burst waits for the queue's declaration, and is one request",
    failure: /"q",\s+Actual:\s+--··"append",\s+····"add-many"/,
    reason:
      'It lists the requests of a new client. Its first job now goes ahead of the burst, because the response tells the client ' +
      'the log format. The same jobs are added, in the same order.',
  },
  {
    release: '0.12.0',
    name: 'behind a proxy that refuses the routes of batches, jobs go alone',
    failure: /"add-many",\s+····"append",\s+····"append",\s+Expected:/,
    reason:
      'It counts the requests behind such a proxy. Jobs that are added together now share an append, which the proxy lets through ' +
      'as before. The same jobs are added, in the same order.',
  },
];

/** Correct programs of 0.9.0 that 0.10.0 broke. Its manual promises the opposite for the same calls, so no library can serve both. */
const knownBreaks: readonly Exception[] = [
  {
    release: '0.9.0',
    name: 'leaves no stream behind if finished instances have a time to live',
    failure: /snapshots\/brief\/\$machine\/v1/,
    reason:
      "Since 0.10.0, workers publish the machine's structure below `snapshots/NAME/`, among the records of the instances. " +
      'The same test of 0.10.0 requires that stream in the same listing.',
  },
  {
    release: '0.9.0',
    name: 'records each state, and lets the records expire even if all events came in one lease',
    // The test takes the structure for the record that it waits for, so it may also read that record too early.
    failure: /snapshots\/quick\/(?:\$machine\/v1|a\b)/,
    reason:
      "Since 0.10.0, workers publish the machine's structure below `snapshots/NAME/`, among the records of the instances. " +
      'The same test of 0.10.0 requires that stream in the same listing.',
  },
  {
    release: '0.9.0',
    name: 'a workflow on a node agrees with XState',
    failure: /status: 'error'/,
    reason:
      'Since 0.10.0, a failed instance keeps its timers for a retry. In 0.9.0 they were cancelled, as in XState. ' +
      'A retry by a process of 0.10.0 does not set them again, so cancelling them would lose its deadlines.',
  },
];

export const exceptions: readonly Exception[] = [...correctedResults, ...neverPromised, ...knownBreaks];
