import { run } from '../../command/running.ts';
import { urlsOf } from '../operator.ts';
import { pause, printNote, type RealCluster } from '../realCluster.ts';
import type { Terminal } from './operator.ts';

export function terminalAt({ nodes }: RealCluster): Terminal {
  const urls = urlsOf(nodes);
  return { urls, run: (words) => run(urls, words), sleep: pause, tell: printNote };
}
