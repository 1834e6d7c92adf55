/** The lines of the changelog that no correct program of the last release can notice. */
import type { Reason } from './change.ts';

export const reasons: readonly Reason[] = [
  {
    lines: ['forget the keys that the library and the Python file make up'],
    reason:
      "In the release, such a call has failed with `TIMEOUT` and the same unknown outcome. The release's library makes no short-lived keys.",
  },
  {
    lines: ['could have the `unique` key of a newer job'],
    reason: 'Only a wrong holder changes. The tests of backups check that a job without a rival keeps its key.',
  },
  {
    lines: ['too large to reach its worker within its lease'],
    reason:
      "Only a job that never ran now does. The library's simulation checks that other work still goes on beside a suspect.",
  },
  {
    lines: ['could hang if a test had faked the timers'],
    reason: 'Only a call that never ended now resolves. With real timers, the library uses the same ones as before.',
  },
  {
    lines: ['deletes a queue with all that it has', 'where a dead job is'],
    reason:
      'These add a call and change hints. The new errors arise only once that call is made, and a test checks how a worker of the release stops.',
  },
  {
    lines: ['that was traced on Node 20'],
    reason:
      'Those programs did not start. The tests of the package check that it has every file that an entry point loads.',
  },
  {
    lines: ['waiting jobs ran sorted by id'],
    reason:
      'Only a wrong order changes. The tests of backups check that a cluster on an older format can still be restored.',
  },
  {
    lines: ['too long for a single add'],
    reason:
      'A correct program sends each job that is left out alone, and a test checks that both calls take the same jobs.',
  },
  {
    lines: ['Only 800 queues could have workers'],
    reason: 'Only a refusal comes later. The tests of groups check that the older formats keep their limits.',
  },
  {
    lines: ['was set for another program, such as Django'],
    reason: 'Those nodes did not start. The tests of the guards check that a plain name still covers no subdomain.',
  },
  {
    lines: ['could miss one that had just died'],
    reason:
      'These calls could already fail with that code, and now do so only if no letter is committed for a whole timeout. A test checks that they still go on while the disks are full.',
  },
  {
    lines: ['had been idle while the log was trimmed', 'after their machine had slept'],
    reason:
      "Only wrong failures are gone. The library's simulation checks that no write is doubled, and that a call with a timeout of its own still ends by it.",
  },
  {
    lines: ['After ids had leapt by more than'],
    reason: 'Only wrong results change. The tests of slots check that a job just within the limit is stored as before.',
  },
  {
    lines: ['Two processes could write to one folder', 'when its folder is moved or replaced'],
    reason:
      'No correct program has two writers. The tests of `openLog` check that copies of open and closed folders still open, and that the release can open a folder again.',
  },
  {
    lines: ['after it had found damage', 'a copy that was made of hard links'],
    reason: 'Both lost acknowledged data. The simulator checks that a damaged node with peers goes on, and heals.',
  },
  {
    lines: ['gives its new files to the owner'],
    reason:
      'Root can still use those files. The tests of `openLog` check that a root that may not change owners still runs.',
  },
  {
    lines: ['Several processes can share the folder'],
    reason:
      'The release refused the option. The tests of `openLog` check that a second process without it gets the same code as before.',
  },
  {
    lines: [
      "a copy of a running program's folder",
      'that had outlived a SIGHUP',
      'a folder with a long path could not be locked',
    ],
    reason:
      'Only wrong results change. The tests of `openLog` check that commands still reach the original, and that a signal that ends a program costs its jobs nothing.',
  },
  {
    lines: ["a breakpoint or a laptop's sleep"],
    reason:
      'No program can rely on losing a job that it is running. The tests of `openLog` check that a handler that hangs still loses it, and that the leases of other workers are as before.',
  },
  {
    lines: ['The first call to a new cluster with slow disks'],
    reason:
      'Only a wrong refusal is gone. The tests of the stream calls check that a cluster that needs `upgrade` gets the same code as before.',
  },
  {
    lines: ['as if a deploy had added a region'],
    reason:
      'Only a false alarm is gone, and readers were already shown that region. The tests of deploys check that a region that is really new still makes the instance wait.',
  },
  {
    lines: ['a long outage after several short ones'],
    reason: "Only a false report is gone. The release's own test of a real outage still runs.",
  },
  {
    lines: ['A node without peers rests'],
    reason:
      'Only work that nobody had asked for is gone. All programs here run on such a node, with their delays, back-offs and limits.',
  },
  {
    lines: ['An idle leader no longer writes'],
    reason:
      'Only readings of the clock are left out, which no answer shows. The simulator checks that a time to live still ends on time.',
  },
  {
    lines: [
      'failed once a traced build was deployed',
      'Commands with `--dir` reach their node directly',
      'a reverse DNS look-up',
    ],
    reason:
      'Only a failure or a wait is gone. The tests of the installed package run bundled and unbundled programs as before.',
  },
  {
    lines: [
      'a hot reload has left behind',
      'no longer print warnings that need no action',
      'Cleaned-up jobs could fill the disk',
    ],
    reason:
      'Only reports to the author change, whose texts were never promised. Each has a test of the nearest case in which it must stay silent, or must still be printed.',
  },
  {
    lines: ['takes about 0.5 MiB instead of 32'],
    reason:
      'The size of a file shows in no call. The folders of all releases still open, and the tests of full disks still run.',
  },
  {
    lines: ['no longer begin with "0 messages"'],
    reason: 'Only a line for people is gone. The files and the exit codes are the same.',
  },
  {
    lines: ['failed at its streams left an empty file'],
    reason: 'Only a backup that has failed changes. The backup of an empty log still restores.',
  },
  {
    lines: ['in which a message had been changed', 'opened a damaged log', 'overwritten with zeros after a clean stop'],
    reason:
      'Only damaged data is refused. The tests of backups still extend files that are whole or cut, and logs still open after kill -9.',
  },
  {
    lines: ['a founder that restarted after the cluster had grown', 'the outdated log on its disk'],
    reason:
      'Only a loss of acknowledged writes is gone. The simulator checks that such a cluster still begins empty once all have restarted, and that a single node gets the log on its disk back.',
  },
  {
    lines: ['large uploads at once'],
    reason:
      'The node refused large writes under the same load before, only later. The tests of limits still send the largest bodies and frames.',
  },
  {
    lines: ['If the archive was emptied'],
    reason:
      'Only a trim that would lose data is refused. The simulator checks that trims go on during an outage of the store, and with damage to older chunks.',
  },
  {
    lines: ['between `rescue` and its first start'],
    reason: 'Only a damaged folder is treated differently. The tests of rescues still start whole ones.',
  },
  {
    lines: ['reports `DAMAGED` within seconds'],
    reason: 'Only damage is reported sooner. The simulator checks that files which retention deletes raise no alarm.',
  },
  {
    lines: ['lost its end after a crash'],
    reason: 'Only damaged data is refused. The simulator checks that no crash or power cut looks like damage.',
  },
  {
    lines: ['ran in the order of their ids'],
    reason: "Only a wrong order changes. The release's tests of timers and of delayed jobs still run.",
  },
  {
    lines: ['did not wait for an `addAll`'],
    reason: "The manual promised that wait, and it has the same timeout. The release's tests of `close()` still run.",
  },
  { lines: ['ran out of file descriptors'], reason: 'It only adds a line to the log of a node.' },
  {
    lines: ['It now has the mode 700'],
    reason:
      'Another user could not use such a log before either, because its token was private. Whoever makes the folder first still chooses its mode.',
  },
  {
    lines: ['to enable log format 9', 'to enable log format 10'],
    reason: 'It is an instruction. All programs here run on the new format, and the tests of upgrades go through it.',
  },
  {
    lines: ['add or complete up to 1,000 jobs in one call'],
    reason: 'The release answered these paths with 404, and the new header takes the place of none.',
  },
  {
    lines: ['Deeply nested `queue` settings'],
    reason:
      'Only bodies that got a 500, or gave one field two values, are refused. The differential test sends the valid ones.',
  },
  {
    lines: ['could leave that handler'],
    reason: "Only a lease time that nobody had asked for is gone. The release's own tests of the test kit still run.",
  },
  {
    lines: ['no longer print a warning for a disk write'],
    reason: 'Only a line on stderr is gone, which appeared by chance.',
  },
  {
    lines: ['`queue.schedules()`'],
    reason:
      'It is a new method, which no program calls. Only a type that implements all of `Queue` notices, as the line says.',
  },
  {
    lines: ['The Python file [runs', 'The Python file ignores a byte order mark'],
    reason:
      'Programs have their own copy of the file. Its tests check that plain handlers, local times, and every token that could be sent still work.',
  },
  {
    lines: ['One file for Python'],
    reason: 'It is a new example, which no program imports.',
  },
  {
    lines: ['`openLog` takes its limits'],
    reason:
      'It only adds an option, which `openLog` used to refuse. The tests of `openLog` still set limits with `keep`.',
  },
  {
    lines: ['is now called `retention`'],
    reason:
      'Only help and hints have the new name. The tests of the command still run `keep` and `archive keep`, and check the field of the advice.',
  },
  {
    lines: ["The dashboard's Overview shows queues", 'now says to connect again', 'instead of "1 stalled"'],
    reason: 'Only what people read has changed. The codes and the other fields of errors and incidents are the same.',
  },
  {
    lines: ['speak of jobs where a queue is the cause'],
    reason: 'Only sentences for people have changed. The codes of problems and the names of alerts are the same.',
  },
  {
    lines: [
      'Each caller and handler has a tick of its own',
      '`queue` also measures one caller',
      '`jobs-retry` and `jobs-cancel` measure',
      '`--rows` and `--sizes` select',
    ],
    reason: 'The benchmark is not a part of the package.',
  },
];
