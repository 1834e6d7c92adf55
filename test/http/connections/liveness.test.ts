/** The liveness checks if ws no longer has the private fields that they read. messages/appendLimits.test.ts covers the usual case. */
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { watch } from '../../../http/connections/liveness.ts';
import type { ServerSocket } from '../../../http/connections/upgrades.ts';

const Liveness = suite('liveness without the private fields of ws');

const receivers = {
  'the receiver': undefined,
  'a field of the receiver': { _fragmented: 0, _bufferedBytes: 0, _messageLength: 0 },
};

for (const [missing, _receiver] of Object.entries(receivers))
  Liveness(`keeps a client until it stops answering pings, if ${missing} is missing`, async () => {
    const pongs = 5;
    const socket = { bytesRead: 0, bytesWritten: 0, writableLength: 0 };
    const ping = (): void => {
      if (socket.bytesRead < pongs) socket.bytesRead++;
    };
    const webSocket = Object.assign(new EventEmitter(), { OPEN: 1, readyState: 1, ping, _receiver });
    let unwatch = (): void => {};
    const verdict = await new Promise<string>((resolve) => {
      const timeouts = { heartbeatMs: 2, stallMs: 2 };
      const listeners = { onGone: resolve, onStalled: resolve };
      unwatch = watch(webSocket as unknown as ServerSocket, socket as Socket, timeouts, listeners);
    });
    unwatch();
    assert.equal([verdict, socket.bytesRead], ['no sign of life for 2 ms', pongs]);
  });

Liveness.run();
