/**
 * A browser window whose tabs are hidden unless they are in front. Playwright keeps every page visible, so this drives chromium
 * through its DevTools protocol.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { launchArguments } from '../../tools/harness/chromium.ts';
import { until } from './waiting.ts';

export interface Tab {
  evaluate(expression: string): Promise<unknown>;
  bringToFront(): Promise<unknown>;
}
interface Result {
  readonly targetId: string;
  readonly sessionId: string;
  readonly result?: { readonly value?: unknown };
}

/** `open` opens a tab in front of the others. */
export async function inWindow(body: (open: (url: string) => Promise<Tab>) => Promise<void>): Promise<void> {
  await using profile = await mkdtempDisposable(join(tmpdir(), 'dlog-window-'));
  const options = ['--headless', '--remote-debugging-port=0', `--user-data-dir=${profile.path}`, 'about:blank'];
  const chromium = spawn('chromium', [...launchArguments, ...options]);
  // Its helper processes share the pipes, so none of them writes to the profile after this.
  const closed = once(chromium, 'close');
  let printed = '';
  chromium.stderr.on('data', (text) => (printed += text));
  try {
    const socket = new WebSocket(
      await until('chromium to start', async () => /ws:\S+(?=\s)/.exec(printed)?.[0], 60_000),
    );
    await once(socket, 'open');
    const calls: ((result: Result) => void)[] = [];
    socket.onmessage = ({ data }) => {
      const { id, result } = JSON.parse(data);
      calls[id]?.(result);
    };
    const call = (method: string, params: object, sessionId?: string) =>
      new Promise<Result>((resolve) =>
        socket.send(JSON.stringify({ id: calls.push(resolve) - 1, method, params, sessionId })),
      );
    await body(async (url) => {
      const { targetId } = await call('Target.createTarget', { url });
      const { sessionId } = await call('Target.attachToTarget', { targetId, flatten: true });
      return {
        evaluate: async (expression) => (await call('Runtime.evaluate', { expression }, sessionId))?.result?.value,
        bringToFront: () => call('Target.activateTarget', { targetId }),
      };
    });
  } finally {
    chromium.kill();
    await closed;
  }
}
