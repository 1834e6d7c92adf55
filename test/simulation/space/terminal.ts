/** Lets a simulated process run the real commands against the simulated nodes. */
import { nodeRuntime } from '../../../client/runtime/nodeRuntime.ts';
import { retention } from '../../../command/cluster/retention.ts';
import { status } from '../../../command/cluster/status.ts';
import { trim } from '../../../command/cluster/trim.ts';
import { group } from '../../../command/groups/group.ts';
import { jobs } from '../../../command/jobs/jobs.ts';
import type { Command, Io } from '../../../command/shared/command.ts';
import { streams } from '../../../command/streams/streams.ts';
import { timers } from '../../../command/streams/timers.ts';
import { run } from '../../command/running.ts';
import type { Terminal } from '../../support/space/operator.ts';
import type { World } from './world.ts';

/** The real entry point imports a command when it is needed, which would take real time. */
const commands: Readonly<Record<string, Command>> = { group, jobs, retention, status, streams, timers, trim };

function main([word = '', ...args]: readonly string[], io: Io): Promise<number> {
  const command = commands[word];
  if (!command) throw new Error(`the simulation does not have the command ${word}`);
  return command.run(args, io);
}

/** Until `close` is called, `fetch` and Node's runtime of the library belong to this process, so no command opens a real socket. */
export function openTerminal(world: World): Terminal & { close(): void } {
  const { nodes } = world;
  const { runtime } = world.process;
  const realRuntime = { ...nodeRuntime };
  const realFetch = fetch;
  Object.assign(nodeRuntime, runtime);
  globalThis.fetch = runtime.fetch;
  return {
    urls: nodes.urls,
    run: (words) => run(nodes.urls, words, { main }),
    sleep: (ms) => world.sleep(ms),
    tell: (text) => world.tell(text),
    close: () => {
      Object.assign(nodeRuntime, realRuntime);
      globalThis.fetch = realFetch;
    },
  };
}
