/**
 * Forwards a node's client port to clients outside its network namespace. This process runs inside the namespace and is handed a
 * socket that listens outside (a socket stays in the namespace in which it was created). It exits with its parent.
 */
import { connect, type Server } from 'node:net';

process.on('message', (port: number, outside: Server) => {
  outside.on('connection', (client) => {
    const node = connect({ port, host: '127.0.0.1' });
    client.setNoDelay(true);
    node.setNoDelay(true);
    client.pipe(node).pipe(client);
    client.on('error', () => node.destroy());
    client.on('close', () => node.destroy());
    node.on('error', () => client.resetAndDestroy());
    node.on('close', () => client.destroy());
  });
  process.send?.('open');
});
process.on('disconnect', () => process.exit());
