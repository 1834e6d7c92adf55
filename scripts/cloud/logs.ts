/** The `logs` command: reads the nodes' logs from Cloud Logging, or follows one node's log over ssh. */
import { failureText } from './advice.ts';
import { machineNamed, someMachines } from './discover.ts';
import { names } from './layout.ts';
import type { Options } from './options.ts';
import { gcloudOf } from './planProject.ts';
import { sshCommand } from './reach.ts';
import { asArray, asObject, type Json } from './step.ts';
import { jsonOf, Stop, type World } from './world.ts';

const linesMax = 1000;

const secondsIn: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3600, d: 86_400 };
/** `2d` -> 172800. The format has already been validated with the options. */
export const secondsOf = (since: string): number => Number.parseInt(since, 10) * (secondsIn[since.slice(-1)] ?? 1);

/** The filter for the containers' logs. It includes the time because gcloud's --freshness only works with some sort orders. */
export const logFilter = (severity: string, node: string | null, from: Date): string =>
  [
    'logName:"logs/cos_containers"',
    `jsonPayload."cos.googleapis.com/container_name"="${names.app}"`,
    `timestamp>="${from.toISOString()}"`,
    ...(severity === 'DEBUG' ? [] : [`severity>=${severity}`]),
    ...(node === null ? [] : [`jsonPayload.node_id=${node}`]),
  ].join(' ');

function lineOf({ timestamp, severity, jsonPayload }: Json): string {
  const { node_id: node, event, message } = asObject(jsonPayload);
  const time = String(timestamp).slice(0, 'yyyy-mm-ddThh:mm:ss'.length).replace('T', ' ');
  return [time, node, severity, event, message].map((value) => String(value ?? '')).join('\t');
}

export async function logs(world: World, options: Options): Promise<number> {
  const { project, node, follow, since, severity } = options;
  const machine = node === null ? null : machineNamed(await someMachines(world, project), node);
  const seconds = secondsOf(since);
  if (follow && machine) {
    // docker has no unit for days.
    return world.attach(
      sshCommand(project, machine.place, `sudo docker logs --follow --since=${seconds}s ${names.app}`),
    );
  }
  const filter = logFilter(severity, machine && `${machine.place.id}`, new Date(world.now() - seconds * 1000));
  // Fetch the newest lines in case they exceed the limit, then print them in chronological order.
  const argv = gcloudOf(project).ask('logging', 'read', filter, '--order=desc', `--limit=${linesMax}`);
  const { code, stdout, stderr } = await world.run(argv);
  if (code !== 0) throw new Stop(failureText(argv, stderr));
  const found = asArray(jsonOf(stdout));
  for (const entry of found.toReversed()) world.say(lineOf(entry));
  if (found.length === 0)
    world.say(`nothing in the last ${since}. If a node does not start, npm run cloud -- status shows its last output.`);
  else if (found.length === linesMax)
    world.say(`These are the newest ${linesMax} lines; narrow them down with --since, --severity or --node.`);
  return 0;
}
