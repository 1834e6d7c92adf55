/** Preloaded into a node (`node --import`) to profile it from start to exit. */
import { writeFileSync } from 'node:fs';
import { Session } from 'node:inspector';

const path = process.env.PROFILE_TO ?? 'node.cpuprofile';
const session = new Session();
session.connect();
session.post('Profiler.enable');
session.post('Profiler.setSamplingInterval', { interval: 250 });
session.post('Profiler.start');
// The callback runs synchronously, because the inspector session is connected to this same thread.
process.on('exit', () => {
  session.post('Profiler.stop', (error, result) => {
    if (!error) writeFileSync(path, JSON.stringify(result.profile));
  });
});
