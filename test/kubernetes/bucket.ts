/** An S3 bucket that the pods can reach. Its server runs in the test's namespaces, and ends with them. */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { type Seaweed, startSeaweed } from '../../tools/harness/seaweed.ts';
import { nodeAddress } from './isolation.ts';

/** SeaweedFS listens on loopback, so a relay offers its port on the pods' bridge too. */
export async function startBucket(): Promise<Seaweed> {
  const seaweed = await startSeaweed();
  const { hostname, port } = new URL(seaweed.env.AWS_ENDPOINT_URL);
  const relay = createServer((pod) => pipeline(pod, connect(Number(port), hostname), pod, () => {}));
  await once(relay.listen(Number(port), nodeAddress), 'listening');
  return {
    ...seaweed,
    env: { ...seaweed.env, AWS_ENDPOINT_URL: `http://${nodeAddress}:${port}` },
    stop: () => {
      relay.close();
      return seaweed.stop();
    },
  };
}
