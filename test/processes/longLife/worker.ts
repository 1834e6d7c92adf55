/** A worker process of the long life. It runs this VERSION of the application against these URLS, until it gets SIGTERM. */
import * as currentLibrary from '../../../client/node.ts';
import { lastRelease, libraryOf } from '../../../tools/harness/releases.ts';
import { startWorkers, type Version } from './application.ts';

const version = Number(process.env.VERSION) as Version;
const { connect } = version === 1 ? await libraryOf(lastRelease) : currentLibrary;
const log = connect(String(process.env.URLS).split(','));
const workers = await startWorkers(log, version);
process.once('SIGTERM', () => void log.close());
process.send?.('started');
await Promise.all(workers.map(({ done }) => done));
